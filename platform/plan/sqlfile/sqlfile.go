// Package sqlfile compiles SQL scripts to pipelines. It binds the statements and produces a pipeline
// specification.
package sqlfile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/duration"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/rules"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// ResultSink is the sink of a query without INSERT INTO.
const ResultSink = "result"

// Topics provides the tables that require no CREATE TABLE.
type Topics interface {
	// Columns returns the columns of a topic's records, or false if the topic does not exist.
	Columns(name string) ([]query.Field, bool, error)
	Names() []string
}

// KeyedTopics is a Topics that knows which topics receive upserts.
type KeyedTopics interface {
	// Key returns the primary key of a topic whose Columns were requested, or nil if each record is a row.
	Key(name string) []string
}

// StateCatalog is a Topics that also exposes the state of pipelines.
type StateCatalog interface {
	// View returns the columns of a view and its key, if any, or false if the view does not exist.
	View(name string) (columns []query.Field, key []string, found bool, err error)
	// State returns the columns of an operator's state, if the operator exists.
	State(pipeline, operator, at string) (columns []query.Field, err error)
}

// Listed is a Topics that reports which of its Names are views.
type Listed interface{ Views() []string }

// Script is a compiled SQL script.
type Script struct {
	File *pipelinespec.Pipeline
	// Plans are the optimized logical plans of the statements that produce rows.
	Plans []*query.Relation
	// Result contains the columns of the query whose rows are shown, or is nil.
	Result []query.Column
	// Endless lists the unbounded tables, other than topics.
	Endless []pipelinespec.Text
	// Sampled lists the sources of declared tables whose columns were inferred from records.
	Sampled []string
	// Undeclared lists the sources of topics that the script reads without a CREATE TABLE statement.
	Undeclared []string
	// Explain is set if the script has an EXPLAIN statement.
	Explain bool
	// ResultPos is the position of the query whose columns are in Result.
	ResultPos pipelinespec.Pos
	// ExplainPos is the position of the last EXPLAIN.
	ExplainPos pipelinespec.Pos
	// Answer is the result of SHOW or DESCRIBE, or nil.
	Answer *Answer
	// Changes is set if the result can contain retractions.
	Changes bool
	// Once is set in batch mode, which emits results at the end of the input.
	Once bool
	// SkipsInvalid is set if the script sets pipeline.errors to dead_letter.
	SkipsInvalid bool
	// Views are the materialized views that the script creates.
	Views []pipelinespec.Text
	// Notes repeat the warnings that also concern the result of an ad hoc query.
	Notes []string
}

// Parse parses and compiles statements. It returns either a script or problems.
func Parse(name, sql string, topics Topics) (*Script, []pipelinespec.Problem) {
	return parse(name, sql, topics, withDefaults(nil, options{}))
}

// ParseOnce is Parse with batch mode as the default, in which results are emitted at the end of the
// input.
func ParseOnce(name, sql string, topics Topics) (*Script, []pipelinespec.Problem) {
	return parse(name, sql, topics, withDefaults(nil, options{once: true, asks: true}))
}

func parse(name, sql string, topics Topics, o options) (*Script, []pipelinespec.Problem) {
	script, problems, _ := compile(budget.New(context.Background(), nil), name, syntax.Parse(nil, sql), topics, o) // nothing can stop this meter
	return script, problems
}

func newReader(name string, source *syntax.Script, topics Topics, o options) *reader {
	return &reader{source: source, options: o, tables: map[string]*table{}, views: map[string]*syntax.CreateView{}, functions: map[string]*query.Function{}, topics: topics, fileRows: map[*table]float64{}, script: &Script{File: &pipelinespec.Pipeline{Name: text(name)}}}
}

func (r *reader) compile() {
	r.source.Charge(r.meter)
	for _, e := range r.source.Errors {
		r.problem(e)
	}
	if len(r.source.Errors) > 0 {
		return // an invalid statement can define anything that the others use, so their errors could be false
	}
	if r.source.Parsed == nil { // otherwise its dialect has checked them
		r.checkQualifiers()
	}
	statements := withOwnEmbeddedQueries(r.source.Statements)
	r.checkScriptSettings(statements)
	r.findRecords(statements)
	r.foresee(statements)
	for _, s := range statements {
		r.next(s)
	}
	if r.validateViews(); len(r.problems) == 0 {
		r.finish()
	}
}

// reader processes the statements of a script.
type reader struct {
	source     *syntax.Script
	topics     Topics
	tables     map[string]*table
	gone       []*table // tables that no longer have a name
	views      map[string]*syntax.CreateView
	ahead      map[string][]syntax.Statement    // the unprocessed statements that create tables and views, by name
	firstUses  map[syntax.Statement]syntax.Node // of the statements that were processed early
	functions  map[string]*query.Function       // by uppercase name
	models     map[string]*query.Model
	modelCalls map[string]pipelinespec.Call // of local models, by their names in expressions
	unclear    bool                         // the result type of a function is unknown
	options    options
	script     *Script
	outputs    []output
	mirrors    []mirrorPlan
	fileRows   map[*table]float64 // estimated sizes
	problems   []pipelinespec.Problem
	sharing    *query.Sharing
	repeated   []*writtenCall

	meter      *budget.Meter
	current    syntax.Span // the statement that is being planned
	declared   declaredViews
	boundViews map[*syntax.CreateView]bool

	records map[string][]string // the script's recorded columns, by setting
	view    *syntax.CreateView  // see enterView
	probing bool                // a query that the user has not written is being bound

	ttlPerQuery bool // the state TTL changes between queries
	batchScript bool // its queries run in batch mode, even if a SET after the current statement decides that

	catalogs        catalogs
	databases       []string // those that the script has created
	currentDatabase string   // empty before USE
}

// output is a query and its destination.
type output struct {
	into *table // nil if the rows are shown
	view string // the name of the materialized view, if any
	rows *query.Relation
	at   syntax.Node

	ttl     int64 // the setting at the statement, in milliseconds
	viewTTL int64 // the view's own TTL, query.NoTTL, or 0 if it has none

	freshness   time.Duration     // of a materialized table
	nativeTypes map[string]string // as in view.Config
}

func (r *reader) problem(e *syntax.Error) {
	p := pipelinespec.Problem{Pos: r.pos(e.Span), Message: sqltype.InSQLTerms(e.Message), Hint: e.Hint}
	// The statement after an invalid view repeats the view's error if it binds that view.
	if n := len(r.problems); n == 0 || r.problems[n-1] != p {
		r.problems = append(r.problems, p)
	}
}

// pos returns the position at which a span starts. Columns count characters.
func (r *reader) pos(at syntax.Span) pipelinespec.Pos { return Position(r.source.Text, at) }

// Position returns the line and column at which a span of a script starts.
func Position(text string, at syntax.Span) pipelinespec.Pos {
	before := text[:min(max(at.From, 0), len(text))]
	line := strings.Count(before, "\n")
	return pipelinespec.Pos{Line: line + 1, Column: utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:]) + 1}
}

// Offset is the inverse of Position. It returns the length of the text for a position outside it.
func Offset(text string, pos pipelinespec.Pos) int {
	line, column := 1, 1
	for i, r := range text {
		if line == pos.Line && column == pos.Column {
			return i
		}
		if column++; r == '\n' {
			line, column = line+1, 1
		}
	}
	return len(text)
}

func refuse(at syntax.Node, hint, format string, args ...any) *syntax.Error {
	return &syntax.Error{Span: at.At(), Message: fmt.Sprintf(format, args...), Hint: hint}
}

func (r *reader) statement(s syntax.Statement) {
	if v, ok := s.(*syntax.CreateView); !ok || v.Materialized {
		r.validateViews()
	}
	r.current = s.At()
	r.meter.Step(1)
	var err *syntax.Error
	if r.unclear {
		switch s.(type) {
		case *syntax.CreateView, *syntax.CreateIndex, *syntax.Insert, *syntax.Show:
			return // it may call the function
		}
	}
	if err = r.resolveDialect(s); err != nil {
		r.problem(err)
		return
	}
	switch s := s.(type) {
	case *syntax.Persistent, *syntax.Cascading, *syntax.CreatePipeline, *syntax.RenameIndex:
		err = refuse(s, definitionHint, "a persistent definition cannot be part of a query or a pipeline")
	case *syntax.Set:
		err = r.set(s)
	case *syntax.CreateTable:
		err = r.create(s)
	case *syntax.Drop:
		err = r.drop(s)
	case *syntax.CreateView:
		if s.Materialized {
			err = r.materialize(s)
		} else if err = checkViewOptions(s); err == nil {
			r.declareView(s)
		}
	case *syntax.CreateIndex:
		err = r.createIndex(s)
	case *syntax.Database:
		err = r.database(s)
	case *syntax.Mirror:
		err = r.mirror(s)
	case *syntax.Catalog:
		err = r.catalogs.add(s)
	case *syntax.Alter:
		err = r.alter(s)
	case *syntax.CreateFunction:
		err = r.function(s)
		r.unclear = r.unclear || err != nil
	case *syntax.CreateModel:
		err = r.createModel(s)
		r.unclear = r.unclear || err != nil
	case *syntax.Insert:
		err = r.insert(s)
	case *syntax.Show:
		err = r.show(s)
	case *syntax.Look:
		err = r.look(s)
	case *syntax.Explain:
		r.script.Explain, r.script.ExplainPos = true, r.pos(s.At())
		r.statement(s.What)
	case *syntax.Other:
		switch s.Words {
		case "BEGIN STATEMENT SET", "END": // all statements of a script run together anyway
		case "USE CATALOG DEFAULT_CATALOG", "USE DEFAULT_CATALOG": // there is no other catalog
		default:
			err = unknownStatement(s)
		}
	}
	if err != nil {
		r.problem(err)
	}
}

func last(name []syntax.Name) string { return name[len(name)-1].Text }

func (r *reader) query(q *syntax.Query) (*query.Relation, *syntax.Error) { return r.binder().Query(q) }

func (r *reader) binder() *query.Binder {
	b := &query.Binder{Catalog: r, Views: r.views, Functions: r.functions, Models: r.models, BoundViews: r.boundViews, View: r.view, Records: r, Options: query.Options{
		Zone: r.options.zone, Once: r.options.once, Span: duration.ParseSQL, Strict: r.options.strict,
		Optimize: r.optimizer().OptimizeClause, Warn: r.warnOnce, WarnAboutValue: r.rejectInexactValue, RejectInexact: r.rejectInexact, Emit: r.options.windowEmit(), Sharing: r.sharing, Meter: r.meter,
	}}
	if r.probing {
		b.Records = viewRecords{r}
	}
	return b
}

// scalarBinder returns a binder for expressions outside queries.
func (r *reader) scalarBinder(scope scalar.Scope) *scalar.Binder {
	return &scalar.Binder{Scope: scope, Zone: r.zone(), Strict: r.options.strict, Warn: r.rejectInexactValue, Meter: r.meter}
}

func (r *reader) show(s *syntax.Show) *syntax.Error {
	rows, err := r.maintainedQuery(s.Query)
	if err != nil {
		return err
	}
	if r.script.Result != nil {
		return refuse(s, "run the queries separately, or use INSERT INTO", "only one query in a script can return rows")
	}
	r.script.Result, r.script.ResultPos = query.DistinctNames(rows.Visible()), r.pos(s.At())
	r.outputs = append(r.outputs, output{rows: rows, at: s, ttl: r.options.ttl})
	return nil
}

func (r *reader) zone() string {
	return r.options.timeZone()
}

// reportNoQuery reports a script that produces no rows.
func (r *reader) reportNoQuery() {
	for _, name := range slices.Sorted(maps.Keys(r.views)) {
		if v := r.views[name]; v.Materialized {
			r.problem(refuse(v, "save the script and run weir pipeline apply FILE.sql; to preview the view's rows, add SELECT * FROM "+name,
				"materialized view %s can be created only by a pipeline on a server", name))
			return
		}
	}
	r.problems = append(r.problems, pipelinespec.Problem{Pos: pipelinespec.Pos{Line: 1, Column: 1}, Message: "the script contains no query", Hint: r.wayOn()})
}

// wayOn returns the hint for a script without a query.
func (r *reader) wayOn() string {
	for _, t := range r.tables {
		if t.definition != nil && len(r.databases)+len(r.catalogs) == 0 {
			return "add INSERT INTO … SELECT …, or create the tables as persistent tables with weir sql -f FILE.sql"
		}
	}
	return "add INSERT INTO … SELECT …, or a SELECT"
}

// finish builds the pipeline from all outputs.
func (r *reader) finish() {
	if len(r.outputs)+len(r.mirrors) == 0 && r.script.Answer != nil {
		return
	}
	if len(r.outputs)+len(r.mirrors) == 0 {
		r.reportNoQuery()
		return
	}
	r.script.Once, r.script.SkipsInvalid = r.options.once, r.options.errors == pipelinespec.DeadLetter
	l := &lowering{file: r.script.File, zone: r.options.zone, once: r.options.once, ttl: r.options.ttl, sources: map[*query.Table]*source{}, made: map[string]bool{}, leaves: map[query.Op]*place{}, problem: r.problem, pos: r.pos, functions: r.functions, modelCalls: r.modelCalls}
	l.strict, l.usedDefaults, l.checkedScans = r.options.strict, map[string]bool{}, map[*query.Scan]bool{}
	l.meter, l.merger, l.lowered = r.meter, rules.CalcMerger{}, map[*query.Relation]*place{}
	l.observe, l.hasViews = r.options.observer.Lowered, len(r.script.Views) > 0
	l.written, l.variants = map[int]*writtenCall{}, map[string][][]int{}
	if r.sharing.Active() {
		l.equalValues = map[string]string{}
	}
	r.options.apply(r.script.File)
	r.script.File.Freshness = r.freshness()
	l.declareEndpoints()
	r.resolveTTLs()
	r.script.Plans = r.optimizedPlans()
	for i := range r.outputs {
		o := &r.outputs[i]
		o.rows, r.options.ttl = r.script.Plans[i], o.ttl
		flattens := o.rows.Contains(func(plan *query.Relation) bool { _, ok := plan.Op.(*query.ToChangelog); return ok })
		o.rows.Walk(func(plan *query.Relation) {
			r.warnAboutJoins(plan, o.at)
			r.checkExactness(plan, o.at, !flattens)
			noteComparedColumns(plan)
		})
		if !r.options.trustsRetractions {
			l.findCheckedScans(o.rows, o.view == "" && (o.into != nil || !r.options.once))
		}
		l.orderedInputs = append(l.orderedInputs, query.OrderedInputs(o.rows, o.view == "")...)
		l.awaitedFilters = append(l.awaitedFilters, query.AwaitedTemporalFilters(o.rows)...)
	}
	for _, plan := range r.script.Plans {
		l.tables(plan)
	}
	if err := r.sources(l); err != nil {
		r.problem(err)
		return
	}
	r.restrictSources()
	for i := range r.outputs {
		r.current, l.ttl = r.outputs[i].at.At(), r.outputs[i].ttl
		if err := r.sink(l, &r.outputs[i]); err != nil {
			r.problem(err)
		}
		r.noteLines(r.outputs[i].at)
	}
	r.lowerMirrors()
	l.dropUnusedDefaults()
	if len(r.problems) == 0 {
		r.repeated = l.repeatedCalls()
	}
}

// sink writes the rows of a query with the columns' visible names.
func (r *reader) sink(l *lowering, o *output) *syntax.Error {
	columns := o.rows.Visible()
	final := &query.Relation{Changes: o.rows.Changes, Bounded: o.rows.Bounded}
	c := &query.Calc{In: o.rows}
	for _, col := range columns {
		value := expr.Column(col.ID, col.Type)
		if col.Type.Kind.Interval() { // a table cannot store an interval, so it is shown as a string
			if n, err := expr.Call("DURATION", "", value); err == nil {
				value, col.Type = n, n.Type
			}
		}
		final.Columns, c.Values = append(final.Columns, col), append(c.Values, value)
	}
	final.Op = c
	at := l.relation(final)
	if o.view != "" {
		l.keep(o, final, at)
		return nil
	}
	s := pipelinespec.Sink{Name: text(ResultSink), Input: text(at.from), Pos: r.pos(o.at.At())}
	if o.into == nil {
		r.script.Changes = o.rows.Changes
		s.Connector = text(connectors.Result)
		r.script.File.Sinks = append(r.script.File.Sinks, s)
		return nil
	}
	s.Name = text(o.into.Name)
	o.into.inheritServerZone(o.rows)
	r.checkLocalTimestamps(o.into, o.into.written())
	if err := o.into.sink(&s, o.at); err != nil {
		return err
	}
	r.script.File.Sinks = append(r.script.File.Sinks, s)
	return nil
}
