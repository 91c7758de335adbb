package sqlfile

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// source returns the source that reads some columns of a table.
func (t *table) source(read *source, once bool) (pipelinespec.Source, error) {
	fields := read.columns
	columns, err := columnsOf(fields)
	if err != nil {
		return pipelinespec.Source{}, fmt.Errorf("table %s: %w", t.Name, err)
	}
	s := pipelinespec.Source{Name: text(t.Name), Columns: text(columns), Bounded: t.Bounded && t.connector != nil && t.connector.Name == connectors.Topic}
	if t.kept != "" {
		s.Connector, s.Options = text(t.kept), raw(t.where)
	} else if t.connector == nil { // a topic without CREATE TABLE
		s.Topic = text(t.options["topic"])
		s.Format = text(t.options["format"])
		if t.definition == nil { // a field with values of several types is inferred as a string
			s.Options = raw(map[string]any{"json_as_string": true, formatoptions.ExactNumbers: read.exact, formatoptions.ExactDecimalsField.Name: true})
			s.Key = text(strings.Join(t.Key, ";"))
		}
	} else {
		if t.connector.Source == nil {
			return s, fmt.Errorf("table %s is write-only: connector %s has no source", t.Name, t.connector.Name)
		}
		s.Connector, s.Topic, s.File, s.Format, s.Key, s.Options = t.place(t.connector.Source.Spec, fields)
		if len(t.Key) == 0 {
			s.Key = text("") // every record is a row
		}
		if err := t.checkRecordKey(); err != nil && len(t.keyOnly()) > 0 {
			return s, err
		}
		s.Alone = path.Ext(s.File.Value) != "" && !strings.ContainsAny(s.File.Value, "*?[") // a directory has no extension
	}
	switch {
	case once: // nothing is complete before the end, so nothing is late
		stamp := sqltype.TimeOf(sqltype.Timestamp, 3)
		s.EventTime.Time, s.EventTime.Watermark = expr.Literal(stamp, expr.Constant{}), expr.NullOf(stamp)
	case t.Watermark != nil:
		s.EventTime.Time, s.EventTime.Watermark = t.time, t.Watermark
	}
	return s, nil
}

// sourceName returns the name of a table's source. In the name of an operator, a dot precedes an output or a variant.
func sourceName(table string) string { return strings.ReplaceAll(table, ".", "~") }

// tables records the tables and columns that a relation reads.
func (l *lowering) tables(plan *query.Relation) {
	var versioned []*query.Table
	read := map[*source]bool{}
	sensitive := query.RoundingSensitive(plan)
	plan.Walk(func(r *query.Relation) {
		switch op := r.Op.(type) {
		case *query.Scan:
			if l.sources[op.Table] == nil {
				l.sources[op.Table] = &source{name: sourceName(op.Table.Name)}
			}
			var names []string
			for _, c := range r.Columns {
				names = append(names, c.Name)
				l.sources[op.Table].want(query.Field{Name: c.Name, Type: c.Type})
				if sensitive[c.ID] && c.Type.Contains(func(k sqltype.Kind) bool { return k == sqltype.Double }) {
					l.sources[op.Table].exact = true
				}
			}
			l.sources[op.Table].queried = append(l.sources[op.Table].queried, names...)
			if l.checkedScans[op] {
				for _, f := range op.Table.Source.(*table).identifyingColumns() {
					l.sources[op.Table].want(f)
				}
				l.sources[op.Table].checkedScans = append(l.sources[op.Table].checkedScans, len(l.sources[op.Table].scans))
			}
			read[l.sources[op.Table]] = true
			l.sources[op.Table].scans = append(l.sources[op.Table].scans, names)
		case *query.Versions:
			if t := op.VersionedTable(); t != nil {
				versioned = append(versioned, t)
			}
		}
	})
	for s := range read {
		s.readers++
	}
	for _, t := range versioned {
		l.sources[t].versioned = true
	}
}

func (s *source) want(f query.Field) {
	if !slices.ContainsFunc(s.columns, func(o query.Field) bool { return o.Name == f.Name }) {
		s.columns = append(s.columns, f)
	}
}

// sources creates a source for every table that is read.
func (r *reader) sources(l *lowering) *syntax.Error {
	var all []*table
	named := append(slices.Clone(r.gone), slices.Collect(maps.Values(r.tables))...)
	for _, t := range named {
		if l.sources[&t.Table] != nil {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b *table) int { return strings.Compare(a.Name, b.Name) })
	tableOf := map[string]string{} // by source
	for _, t := range all {
		s := l.sources[&t.Table]
		if other, taken := tableOf[s.name]; taken && other != t.Name {
			return refuse(t.at(), "rename one of them", "tables %s and %s would both be read by a source named %s", other, t.Name, s.name)
		}
		tableOf[s.name] = t.Name
		for _, name := range t.requiredColumns() {
			s.want(*t.field(name))
		}
		if !slices.ContainsFunc(s.columns, func(f query.Field) bool { return t.metadata[f.Name].of == "" }) {
			s.want(t.read()[0]) // a source must read at least one column of the value
		}
		order := t.read()
		slices.SortFunc(s.columns, func(a, b query.Field) int {
			at := func(f query.Field) int {
				return slices.IndexFunc(order, func(o query.Field) bool { return o.Name == f.Name })
			}
			return at(a) - at(b)
		})
		t.inLocalZone = r.appliesLocalZone()
		l.guardCollations(t)
		made, err := t.source(s, r.options.once)
		if err != nil {
			return refuse(t.at(), "remove the column", "%v", err)
		}
		made.Name.Value = sourceName(t.Name)
		if s.versioned && t.Changes && !slices.ContainsFunc(t.Key, func(name string) bool { return t.field(name).Value != nil }) {
			made.VersionKey = t.Key
		}
		if s.isolated = r.isolates(l, t, s); !s.isolated {
			s.shareCheck(t)
		}
		if !r.options.asks && t.projects() && (len(t.replaces) == 0 || s.isolated) && made.VersionKey == nil {
			made.Projections = s.projections(t)
		}
		made.Identifying = s.unqueried(t)
		made.Precisions = l.precisions(t, s.columns, slices.Concat(t.Key, t.replaces))
		r.checkKeyOption(t)
		r.checkStart(t)
		r.noteSampledColumns(t)
		if t.definition == nil && t.kept == "" {
			r.script.Undeclared = append(r.script.Undeclared, made.Name.Value)
		}
		t.watermarks.apply(&made.EventTime, r.options.idle)
		r.script.File.Sources = append(r.script.File.Sources, made)
		l.unbounded = l.unbounded || !t.Bounded && !r.options.asks // an ad hoc query reads a topic to its current end
		if !t.Bounded && made.Topic.Value == "" {
			r.script.Endless = append(r.script.Endless, pipelinespec.Text{Value: t.Name, Pos: r.pos(t.at().At())})
		}
	}
	return nil
}

func (t *table) at() syntax.Node {
	if t.definition != nil {
		return t.definition
	}
	return syntax.Span{}
}

// values lowers a VALUES clause.
func (l *lowering) values(r *query.Relation, op *query.Values) *place {
	p := &place{names: map[string]string{}}
	var fields []query.Field
	for i, name := range named(r.Columns, map[string]bool{}) {
		p.names[r.Columns[i].ID] = name
		fields = append(fields, query.Field{Name: name, Type: r.Columns[i].Type})
	}
	columns, err := columnsOf(fields)
	if err != nil {
		l.problem(refuse(syntax.Span{}, "select fewer columns, or CAST the values", "VALUES: %v", err))
		return p
	}
	calls := l.callsIn(op.Rows)
	rows := encodeExpressions(op.Rows)
	name := fmt.Sprintf("values_%d", len(l.file.Sources)+1)
	if content := fmt.Sprint(columns, string(rows), calls); l.equalValues != nil {
		if p.from = l.equalValues[content]; p.from != "" {
			return p
		}
		l.equalValues[content] = name
	}
	l.noteCalls(name, calls...)
	options, _ := json.Marshal(map[string]string{"rows": string(rows)}) // plain data
	checkConfig(options, maxConfigBytes, "the rows of VALUES", "read the rows from a file or a topic")
	l.file.Sources = append(l.file.Sources, pipelinespec.Source{Name: text(name), Columns: text(columns), Connector: text("values"), Options: options})
	p.from = name
	return p
}
