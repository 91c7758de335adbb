package query

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Options configures how queries are bound.
type Options struct {
	Zone string // of the session, such as Europe/Oslo; empty means UTC
	// Once selects batch mode, which emits results at the end of the input. Otherwise they are emitted immediately and
	// updated.
	Once bool
	// Inner is set for a nested query, whose order has no effect.
	Inner bool
	// Optimize applies the rules that determine the properties of a FROM and a WHERE clause.
	Optimize func(*Relation) *Relation
	// Warn reports a query that is accepted but can give an unexpected result.
	Warn func(at syntax.Node, message, hint string)
	// RejectInexact reports a query that is right only under a condition that the user must vouch for.
	RejectInexact func(at syntax.Node, message, hint string)
	// WarnAboutValue reports an expression whose value can be inexact.
	WarnAboutValue func(at syntax.Node, message, hint string)
	// Span parses a duration in the syntax of options.
	Span func(string) (time.Duration, bool)
	// Emit configures early and late results of window aggregations.
	Emit trigger.Emit
	// Maintained is set if the result can be updated, so that conditions on the current time become temporal filters.
	Maintained bool
	// MarksSubqueries maintains a condition on the current time in the query that computes it as a column. Otherwise the
	// queries that use the column inline it, which requires less state but passes only some operations.
	MarksSubqueries bool
	// Strict makes overflows and invalid dates row errors.
	Strict bool
	// Sharing selects the non-deterministic calls whose subplans are shared.
	Sharing *Sharing
	// Meter, if set, is charged for the plan.
	Meter *budget.Meter
}

// Binder binds the queries of one statement.
type Binder struct {
	Catalog Catalog
	Views   map[string]*syntax.CreateView
	// Functions contains the UDFs by uppercase name.
	Functions map[string]*Function
	Models    map[string]*Model
	Options   Options
	// ClockFilters is a result of Query.
	ClockFilters ClockFilters
	bounded      map[string]bool // see isBounded
	// BoundViews, if set, receives the views that are bound.
	BoundViews map[*syntax.CreateView]bool
	// View is the view whose query is being bound. It is nil for any other query.
	View *syntax.CreateView
	// Records, if set, keeps the meaning of stored definitions.
	Records Records
	root    *syntax.Query                       // the argument of Query
	uses    map[*syntax.Query]*syntax.ColumnUse // see columnUse

	clockColumns map[string]clockUse // by column ID

	collations        map[string]Collation // by column ID; empty until a table has one
	ignoresCollations bool

	postgres      bool // see syntax.Query
	postgresViews int  // the number of views around the query that set postgres
	used          map[string]bool
	numbered      map[string]int       // the highest number that a name was given
	common        []commonTable        // of WITH, the innermost last
	appliedTTLs   map[syntax.Span]bool // the entries of STATE_TTL hints that have had an effect
	// selecting is the query whose FROM clause is being bound.
	selecting  *syntax.Select
	depth      int                          // the nesting depth of queries
	read       map[*syntax.CommonTable]bool // the WITH tables that a query reads
	around     *Relation                    // the rows that a subquery can reference
	within     map[*syntax.CreateView]bool  // the views that are being bound
	sparse     *Group                       // it can omit the row for an empty input
	guards     []*expr.Node                 // of the subquery that is being decorrelated
	outerTimes []string                     // see closingTime
	probing    bool                         // see subqueryReadsRight
	lookingUp  bool                         // the right side of FOR SYSTEM_TIME AS OF is being bound
	reads      int                          // of views and WITH tables
}

type commonTable struct {
	name    string
	query   *syntax.CommonTable
	visible int    // the number of preceding tables that it can use
	outer   *scope // the columns of enclosing queries that it can read
	// recursion is set instead of query while the table's own query is being bound.
	recursion *recursion
}

// Query binds a query. If an operation cannot use collation keys, the query compares bytes, as Comparisons then reports.
func (b *Binder) Query(q *syntax.Query) (*Relation, *syntax.Error) {
	initial := *b
	r, err := b.tryQuery(q)
	if err == nil || len(b.collations) == 0 {
		return r, err
	}
	*b = initial
	b.collations, b.ignoresCollations = nil, true
	return b.tryQuery(q)
}

func (b *Binder) tryQuery(q *syntax.Query) (r *Relation, err *syntax.Error) {
	b.root, b.postgres, b.read = q, q.Postgres, map[*syntax.CommonTable]bool{}
	defer func() {
		switch e := recover().(type) {
		case nil:
		case *syntax.Error:
			err = e
		default:
			panic(e)
		}
	}()
	if b.Options.Inner {
		b.depth++
	}
	r = b.query(q, nil)
	for i := range r.Columns {
		if c := b.collationOf(r.Columns[i].node()); c != (Collation{}) && !c.literal {
			r.Columns[i].Collation = &c
		}
	}
	return r, nil
}

// fail aborts the binding of a query with an error.
func fail(at syntax.Node, hint, format string, args ...any) {
	panic(&syntax.Error{Span: at.At(), Message: fmt.Sprintf(format, args...), Hint: hint})
}

func must[T any](v T, err *syntax.Error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// id returns a name that is unique among the statement's columns.
func (b *Binder) id(name string) string {
	if b.used == nil {
		b.used = map[string]bool{}
	}
	if name == "" {
		name = "column"
	}
	name = name[:min(len(name), 200)]
	out := name
	if b.used[out] {
		if b.numbered == nil {
			b.numbered = map[string]int{}
		}
		i := max(b.numbered[name], 1) // all lower numbers are in use
		for b.used[out] {
			i++
			out = name + "_" + strconv.Itoa(i)
		}
		b.numbered[name] = i
	}
	b.used[out] = true
	return out
}

func (b *Binder) zone() string {
	if b.Options.Zone == "" {
		return "UTC"
	}
	return b.Options.Zone
}

// binder returns a binder for expressions over a scope.
func (b *Binder) binder(s *scope) *scalar.Binder {
	return &scalar.Binder{
		Scope: s, Zone: b.zone(), Functions: b.value, Strict: b.Options.Strict, IsBounded: b.isBounded, Warn: b.Options.WarnAboutValue, Meter: b.Options.Meter,
		Collate: b.collateCall, LiteralZone: b.literalZone(),
	}
}

// value returns the scalar UDF with a name.
func (b *Binder) value(name string) *scalar.Function {
	if f := b.Functions[name]; f != nil {
		return f.Value
	}
	return nil
}

func (b *Binder) call(at syntax.Node, name string, args ...*expr.Node) *expr.Node {
	n, err := b.coercion(at).Call(name, args...)
	if err != nil {
		fail(at, "", "%v", err)
	}
	return n
}

// calc computes columns over a relation. Columns that are passed through keep their properties.
func (b *Binder) calc(in *Relation, where *expr.Node, columns []Column, values []*expr.Node) *Relation {
	if in.Changes && (where != nil && !where.Pure() || slices.ContainsFunc(values, func(v *expr.Node) bool { return !v.Pure() })) {
		in = b.settled(in, nil) // non-deterministic calls see only final rows
	}
	out := &Relation{Columns: columns, Changes: in.Changes, Bounded: in.Bounded, Op: &Calc{In: in, Where: where, Values: values}}
	b.admit(out)
	passed := map[string]string{}
	for i, v := range values {
		b.inheritCollation(columns[i].ID, v)
		if v.Op != expr.OpColumn {
			columns[i].Now = v.Op == expr.OpCall && v.Name == "PROCTIME"
			continue
		}
		if _, twice := passed[v.Name]; !twice {
			passed[v.Name] = columns[i].ID
		}
		if from := in.Find(v.Name); from != nil {
			columns[i].Time, columns[i].Now = from.Time, from.Now
		}
	}
	b.trackClock(columns, values)
	if w := in.Window; w != nil && passed[w.Start] != "" && passed[w.End] != "" && passed[w.Time] != "" {
		out.Window = &Window{Start: passed[w.Start], End: passed[w.End], Time: passed[w.Time], Ambiguous: w.Ambiguous}
	}
	return b.sharedCall(out)
}

// extend adds hidden computed columns.
func (b *Binder) extend(in *Relation, more []Column, values []*expr.Node) *Relation {
	if len(more) == 0 {
		return in
	}
	var columns []Column
	var all []*expr.Node
	for _, c := range in.Columns {
		columns, all = append(columns, c), append(all, c.node())
	}
	return b.calc(in, nil, append(columns, more...), append(all, values...))
}

// filter keeps the rows for which a condition is true.
func (b *Binder) filter(in *Relation, where *expr.Node) *Relation {
	if temporal, others := b.splitTemporal(Conjuncts(where), &in); len(temporal) > 0 {
		return b.filterOverTime(in, temporal, others)
	}
	if w, ok := in.Op.(*Windows); ok { // filter rows before windows are assigned
		var before, after []*expr.Node
		for _, c := range Conjuncts(where) {
			if _, ofWindow := reads(c, w.In); ofWindow || !c.Pure() {
				after = append(after, c)
			} else {
				before = append(before, c)
			}
		}
		if len(before) > 0 {
			chosen, out := *w, *in
			chosen.In = b.filter(w.In, b.all(syntax.Span{}, before))
			out.Op = &chosen
			in, where = &out, b.all(syntax.Span{}, after)
		}
	}
	where = b.pushRank(in, where)
	if where == nil {
		return in
	}
	columns := append([]Column{}, in.Columns...)
	values := make([]*expr.Node, len(columns))
	for i := range columns {
		values[i] = columns[i].node()
	}
	return b.calc(in, where, columns, values)
}

// all returns the conjunction of the parts, or nil if there are none.
func (b *Binder) all(at syntax.Node, parts []*expr.Node) *expr.Node {
	switch len(parts) {
	case 0:
		return nil
	case 1:
		return parts[0]
	}
	return b.call(at, "AND", parts...)
}

// reads reports whether an expression reads columns of the relation, and whether it reads other columns.
func reads(n *expr.Node, r *Relation) (own, others bool) {
	n.Columns(func(name string) {
		if r.Find(name) != nil {
			own = true
		} else {
			others = true
		}
	})
	return own, others
}

// nameOf returns the name of a select item without an alias.
func nameOf(e syntax.Expr, number int) string {
	if c, ok := e.(*syntax.Column); ok {
		return c.Parts[len(c.Parts)-1].Text
	}
	return "EXPR$" + strconv.Itoa(number)
}

func integer(n *expr.Node) (int64, bool) {
	if n.Op != expr.OpConstant || n.Value.Null || !n.Type.Kind.Integer() {
		return 0, false
	}
	return n.Value.Int, true
}

var boolean = sqltype.Of(sqltype.Boolean)
