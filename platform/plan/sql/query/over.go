package query

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

// placeFunctions depend on a row's position. ahead marks those that read later rows, and ranks those that require an
// order.
var placeFunctions = map[string]struct {
	result sqltype.Kind
	ahead  bool
	ranks  bool
}{
	"ROW_NUMBER": {sqltype.BigInt, false, true}, "RANK": {sqltype.BigInt, true, true}, "DENSE_RANK": {sqltype.BigInt, true, true}, "NTILE": {sqltype.BigInt, true, false},
	"PERCENT_RANK": {sqltype.Double, true, true}, "CUME_DIST": {sqltype.Double, true, true}, "LAG": {sqltype.Null, false, false}, "LEAD": {sqltype.Null, true, false},
}

// over is a window function that is bound over its input rows.
type over struct {
	at        *syntax.Call
	fn        string
	window    string // equal for functions over one window
	ordering  string // the same without the frame
	signature string // equal for equal calls
	id        string
	typ       sqltype.Type
	partition []*expr.Node
	order     []*expr.Node
	sorts     []syntax.Order
	arg       *expr.Node
	otherwise *expr.Node
	offset    int64
	filter    *expr.Node
	rows      bool
	frame     Frame
	distinct  bool
	constants Call // the separator or the fractions of an aggregate
}

// over registers a window function. Its column exists after number has run.
func (x *selection) over(c *syntax.Call) *expr.Node {
	if x.isDerived(c) {
		return (&derivation{x.Binder, c, x.binder(), x.over}).result()
	}
	w := x.window(c.Over, nil)
	o := over{at: c, fn: c.Name.Text, sorts: w.Order, rows: w.Rows, frame: Frame{Preceding: -1}}
	if to := aggfunc.Synonyms[o.fn]; to != "" {
		o.fn = to
	}
	for _, e := range w.Partition {
		o.partition = append(o.partition, x.partitionKey(e, x.bind(e)))
		o.window += o.partition[len(o.partition)-1].String() + ","
	}
	for _, s := range w.Order {
		o.order = append(o.order, x.sortKey(asKey(x.bind(s.By))))
		o.window += "|" + o.order[len(o.order)-1].String() + direction(s)
	}
	x.frame(&o, w)
	o.ordering, o.window = o.window, o.window+"|"+w.Frame
	x.arguments(&o)
	o.signature = o.text()
	for i := range x.overs { // a repeated call
		if known := &x.overs[i]; known.signature == o.signature {
			return x.aggregateValue(expr.Column(known.id, known.typ), o.arg)
		}
	}
	o.id = x.id(strings.ToLower(o.fn))
	x.overs = append(x.overs, o)
	return x.aggregateValue(expr.Column(o.id, o.typ), o.arg)
}

func (b *Binder) partitionKey(at syntax.Node, n *expr.Node) *expr.Node {
	key := b.equalityKey(asKey(n))
	if key.Type.Kind.Nested() { // compared by its JSON, as in GROUP BY
		return b.keyText(at, key)
	}
	return key
}

func direction(s syntax.Order) string {
	text := ""
	if s.Descending {
		text = " DESC"
	}
	if s.NullsLast != nil && *s.NullsLast != s.Descending {
		text += " NULLS APART"
	}
	return text
}

// window merges a window with the named window that it extends. above lists the windows that reference it.
func (x *selection) window(w *syntax.Over, above []string) *syntax.Over {
	if w.Name == nil {
		return w
	}
	name := w.Name.Text
	named := x.windows[name]
	if named == nil || slices.Contains(above, name) {
		fail(w.Name, "add WINDOW "+name+" AS (…)", "unknown window %s", name)
	}
	of := *x.window(named, append(above, name))
	more := w.Frame != "" || len(w.Order) > 0
	switch {
	case len(w.Partition) > 0:
		fail(w, "write out the complete window definition", "cannot override the PARTITION BY clause of window %s", name)
	case len(w.Order) > 0 && len(of.Order) > 0:
		fail(w, "write out the complete window definition", "cannot override the ORDER BY clause of window %s", name)
	case more && of.Frame != "":
		fail(w, "write out the complete window definition", "cannot extend window %s because it has a frame clause", name)
	}
	if len(w.Order) > 0 {
		of.Order = w.Order
	}
	if w.Frame != "" {
		of.Rows, of.From, of.To, of.Frame = w.Rows, w.From, w.To, w.Frame
	}
	return &of
}

func (o *over) text() string {
	text := fmt.Sprintf("%s|%s|%q%v%t", o.fn, o.window, o.constants.Separator, o.constants.Fractions, o.constants.Several)
	for _, n := range []*expr.Node{o.arg, o.otherwise, o.filter} {
		if n != nil {
			text += "|" + n.String()
		}
	}
	if o.distinct {
		text += "|distinct"
	}
	return fmt.Sprint(text, "|", o.offset)
}

func (x *selection) frame(o *over, w *syntax.Over) {
	if w.Frame == "" {
		return
	}
	if !x.Options.Once && (w.From.Following || w.To != syntax.Bound{}) {
		fail(w, "end the frame at CURRENT ROW, or run the query in batch mode", "in streaming mode, a window frame must end at CURRENT ROW")
	}
	o.frame = Frame{}
	switch from := x.distance(o, &w.From, w.From.Following); {
	case w.From.Unbounded:
		o.frame.Preceding = -1
	case w.From.Following:
		o.frame.Skips = from
	default:
		o.frame.Preceding = from
	}
	if o.frame.Following = x.distance(o, &w.To, !w.To.Following); !w.To.Following {
		o.frame.Following = -o.frame.Following
	}
	o.frame.ToLast = w.To.Unbounded && w.To.Following
	if w.From.Unbounded && w.From.Following || w.To.Unbounded && !w.To.Following || o.frame.Skips > 0 && !o.frame.ToLast && o.frame.Skips > o.frame.Following ||
		o.frame.Preceding >= 0 && !o.frame.ToLast && -o.frame.Preceding+o.frame.Skips > o.frame.Following {
		fail(w, "specify the earlier frame boundary first", "the window frame starts after it ends")
	}
}

// distance returns the offset of a frame bound from the row, in rows or as a difference of sort values. If the bound
// excludes the row, a part of a day between dates is rounded up.
func (x *selection) distance(o *over, b *syntax.Bound, excludesRow bool) int64 {
	if b.By == nil {
		return 0
	}
	n := x.bind(b.By)
	if whole, ok := integer(n); ok && whole >= 0 && (o.rows || len(o.order) == 1 && o.order[0].Type.Kind.Integer()) {
		return whole
	}
	if o.rows {
		fail(b.By, "", "the offset of a ROWS frame must be an integer")
	}
	if n.Op != expr.OpConstant || n.Type.Kind != sqltype.Millis || n.Value.Int < 0 || len(o.order) != 1 || !o.order[0].Type.Kind.Temporal() {
		fail(b.By, "order by a time and use an interval such as INTERVAL '10' MINUTE, or order by an integer and use an integer offset",
			"a RANGE frame does not support this offset for its ORDER BY columns")
	}
	const day = 24 * 3600 * 1e6
	switch kind := o.order[0].Type.Kind; {
	case kind == sqltype.Date && excludesRow:
		return (n.Value.Int + day - 1) / day
	case kind == sqltype.Date:
		return n.Value.Int / day
	case kind == sqltype.TimestampLTZ && x.postgres && n.Value.Int != 0 && !inClockUnits(b.By) && !hasFixedOffset(x.zone()):
		fail(b.By, "write the offset in hours, or cast the ORDER BY column to timestamp to use local time",
			"a RANGE frame over timestamptz does not support an offset in days in time zone %s, where days can differ in length", x.zone())
	}
	return n.Value.Int
}

// inClockUnits reports whether e is an interval literal of hours, minutes or seconds.
func inClockUnits(e syntax.Expr) bool {
	l, ok := e.(*syntax.Literal)
	return ok && !strings.HasPrefix(l.Unit, "DAY") && l.Unit != "WEEK"
}

// hasFixedOffset reports whether the UTC offset of a time zone has never changed.
func hasFixedOffset(name string) bool {
	zone, err := timezone.Load(name)
	if err != nil {
		return false
	}
	start, end := time.Unix(0, 0).In(zone).ZoneBounds()
	return start.Year() < 1800 && (end.IsZero() || end.Year() > 9999)
}

func (x *selection) arguments(o *over) {
	args := o.at.Args
	if p, ok := placeFunctions[o.fn]; ok && p.ranks && !slices.ContainsFunc(o.order, func(n *expr.Node) bool { return n.Op != expr.OpConstant }) {
		fail(o.at, "add ORDER BY to the window", "%s requires an ORDER BY clause in the window definition", o.fn)
	}
	if p, ok := placeFunctions[o.fn]; ok {
		o.typ = sqltype.Of(p.result)
		switch o.fn {
		case "LAG", "LEAD":
			x.neighbour(o, args)
		case "NTILE":
			n, ok := int64(0), false
			if len(args) == 1 {
				n, ok = integer(x.bind(args[0]))
			}
			if !ok || n < 1 {
				fail(o.at, "", "NTILE requires a positive number of buckets")
			}
			o.offset = n
		default:
			if len(args) > 0 {
				fail(args[0], "", "%s takes no arguments", o.fn)
			}
		}
		return
	}
	if _, ok := aggfunc.Functions[o.fn]; !ok {
		fail(o.at.Name, "", "%s cannot be used with OVER", o.at.Name.Text)
	}
	o.distinct = o.at.Distinct || o.at.Name.Text == aggfunc.Approximate
	o.constants.Separator = "," // stored plans have it for every function
	if args = parameters(&o.constants, o.at, o.fn, x.bind); len(args) > 1 {
		fail(args[1], "", "too many arguments for %s with OVER", o.fn)
	}
	arg := sqltype.Type{}
	if !x.countsRows(args) {
		o.arg = x.aggregateOperand(o.fn, o.distinct, x.bind(args[0]))
		arg = o.arg.Type
		x.checkRespectNulls(o.at, o.fn, arg)
	} else if o.fn != "COUNT" {
		fail(o.at, "", "%s requires an argument", o.fn)
	}
	t, err := x.aggregateType(o.fn, arg, true)
	if err != nil {
		fail(o.at, "add an explicit CAST", "%v", err)
	}
	if o.typ = t; o.constants.Several {
		o.typ = percentilesType()
	}
	if f := o.frame; (f.Skips > 0 || f.Following < 0) && o.fn != "COUNT" {
		o.typ.Nullable = true // a frame may be empty
	}
	switch {
	case o.at.Filter != nil && o.at.IgnoreNulls:
		fail(o.at, "remove the NULL elements from the result with ARRAY_REMOVE", "IGNORE NULLS is not supported with OVER")
	case o.at.Filter != nil:
		fail(o.at.Filter, "use CASE WHEN … THEN value END as the argument", "FILTER is not supported with OVER")
	case o.distinct && o.arg.Type.Kind.Nested():
		o.arg = x.distinguishable(o.at, o.fn, o.arg)
	}
}

// neighbour binds LAG(x, distance, default) and LEAD.
func (x *selection) neighbour(o *over, args []syntax.Expr) {
	if len(args) < 1 || len(args) > 3 {
		fail(o.at, "", "%s takes a value, an optional offset and an optional default", o.fn)
	}
	o.arg, o.offset = x.bind(args[0]), 1
	o.typ = o.arg.Type.Null()
	if len(args) > 1 {
		n, ok := integer(x.bind(args[1]))
		if !ok || n < 0 {
			fail(args[1], "", "the offset must be a non-negative integer constant")
		}
		o.offset = n
	}
	if len(args) > 2 {
		otherwise := x.bind(args[2])
		o.arg = x.unify(args[0], o.arg, x.coercion(o.at).Widened(o.arg.Type, otherwise))
		o.otherwise = x.cast(args[2], otherwise, o.arg.Type)
		o.typ = o.arg.Type.Or(otherwise.Type.Nullable)
		if !o.typ.Nullable && o.arg.Type.Nullable { // the result has the type of the default
			o.typ = o.typ.Null()
			o.otherwise = x.call(args[2], "CASE", expr.Literal(boolean, expr.Constant{Int: 1}), o.otherwise, expr.NullOf(o.typ))
		}
	}
}

// number adds the results of window functions, with one operator per window.
func (x *selection) number(in *Relation) *Relation {
	done, ordered := map[string]bool{}, map[string]bool{}
	for i := range x.overs {
		o := &x.overs[i]
		if !ordered[o.ordering] {
			in, ordered[o.ordering] = x.breakTies(in, o), true
		}
		switch {
		case o.fn == "ROW_NUMBER":
			in = x.ranked(in, o)
		case !done[o.window]:
			done[o.window] = true
			in = x.windowed(in, o.window)
		}
	}
	return in
}

// ranked numbers rows with updates, because a later row can displace earlier ones.
func (x *selection) ranked(in *Relation, o *over) *Relation {
	op := &Rank{Number: o.id, AtEnd: x.Options.Once}
	in, op.Keys = x.partitioned(in, o)
	in, op.Order = x.orderedBy(in, o)
	op.In = in
	x.rejectFilteredWindow(in, op.Keys)
	x.warnAboutPartialWindow(o.at, in, op.Keys)
	out := &Relation{Columns: append(slices.Clone(in.Columns), Column{ID: o.id, Type: o.typ}), Changes: !op.AtEnd, Bounded: in.Bounded, Op: op}
	if w := in.Window; w.within(op.Keys) && !in.Changes {
		op.Close, op.AtEnd, out.Changes, out.Window = w.Time, false, false, w
		for i := range out.Columns { // rows are emitted after the watermark has passed their other times
			c := &out.Columns[i]
			c.Time = c.Time && c.ID == w.Time
		}
	}
	op.LastWins = x.lastWins(in, op.Order)
	x.rankByTime(out, op)
	return out
}

func (x *selection) partitioned(in *Relation, o *over) (*Relation, []string) {
	keyed, keys := x.keyed(in, o.partition)
	if keyed != in {
		keyed = x.withFullWindow(keyed)
	}
	if w := keyed.Window; w.within(keys) && w.Ambiguous && !slices.Contains(keys, w.Time) {
		keys = append(keys, w.Time)
	}
	return keyed, keys
}

func (x *selection) orderedBy(in *Relation, o *over) (*Relation, []Sort) {
	in, by := x.keyed(in, o.order)
	i := -1
	return in, x.sorts(o.sorts, func(syntax.Expr) string { i++; return by[i] })
}

// windowed adds the results of all functions over one window.
func (x *selection) windowed(in *Relation, window string) *Relation {
	var all []*over
	for i := range x.overs {
		if o := &x.overs[i]; o.window == window && o.fn != "ROW_NUMBER" {
			all = append(all, o)
		}
	}
	first := all[0]
	op := &Over{Rows: first.rows, Frame: first.frame}
	in, op.Keys = x.partitioned(in, first)
	in = x.settled(in, op.Keys)
	in, op.Order = x.orderedBy(in, first)
	if !x.Options.Once {
		// Rows that are ordered by time have final results. Other results are updated.
		ahead := slices.ContainsFunc(all, func(o *over) bool { return placeFunctions[o.fn].ahead })
		if !ahead {
			in = x.inProcessingTime(in, op.Order)
		}
		if op.Live = in.Changes || ahead || len(op.Order) != 1 || op.Order[0].Descending || !in.OrderedByWatermark(op.Order[0].Column); !op.Live {
			op.Time = op.Order[0].Column
		}
		if x.finalizes(in) && in.Window.within(op.Keys) && (op.Live || in.OrderedByWatermark(in.Window.Time)) {
			op.Live, op.Close = false, in.Window.Time
		}
	}
	var results []Column
	in, computed := x.withArguments(in, all)
	column := func(n *expr.Node) string {
		if id, ok := computed[n]; ok || n == nil {
			return id
		}
		var ids []string
		in, ids = x.keyed(in, []*expr.Node{n})
		return ids[0]
	}
	for _, o := range all {
		results = append(results, Column{ID: o.id, Type: o.typ})
		if _, ofPlace := placeFunctions[o.fn]; !ofPlace {
			call := o.constants
			call.Fn, call.Column, call.Filter, call.Distinct, call.ID = o.fn, column(o.arg), column(o.filter), o.distinct, o.id
			op.Calls = append(op.Calls, call)
			continue
		}
		op.Places = append(op.Places, Place{Fn: o.fn, Column: column(o.arg), Default: column(o.otherwise), Offset: o.offset, ID: o.id})
	}
	op.In = in
	return x.split(in, op, results)
}

// withArguments computes the arguments of window functions in one calculation, and returns their columns.
func (x *selection) withArguments(in *Relation, all []*over) (*Relation, map[*expr.Node]string) {
	var values []*expr.Node
	for _, o := range all {
		for _, n := range []*expr.Node{o.arg, o.otherwise, o.filter} {
			if n != nil && n.Op != expr.OpColumn {
				values = append(values, n)
			}
		}
	}
	in, ids := x.keyed(in, values)
	computed := map[*expr.Node]string{}
	for i, n := range values {
		computed[n] = ids[i]
	}
	return in, computed
}

// settled holds back the rows of a changelog until the end of the input, in batch mode.
func (b *Binder) settled(in *Relation, keys []string) *Relation {
	if !in.Changes || !b.Options.Once {
		return in
	}
	return &Relation{Columns: in.Columns, Bounded: in.Bounded, Window: in.Window, Op: &Rank{In: in, Keys: keys, First: 1, AtEnd: true}}
}

// split separates position functions from aggregates, which have another frame.
func (x *selection) split(in *Relation, op *Over, results []Column) *Relation {
	of := func(in *Relation, o *Over, ids func(Column) bool) *Relation {
		o.In = in
		out := &Relation{Columns: slices.Clone(in.Columns), Bounded: in.Bounded, Changes: o.Live, Window: in.Window, Op: o}
		for i := range out.Columns {
			c := &out.Columns[i]
			c.Time = c.Time && !o.Live && (o.Close == "" || o.Time != "" || c.ID == o.Close)
			if o.delays(c.ID) {
				c.Time = false
			}
		}
		for _, c := range results {
			if ids(c) {
				out.Columns = append(out.Columns, c)
			}
		}
		return out
	}
	isPlace := func(c Column) bool {
		return slices.ContainsFunc(op.Places, func(p Place) bool { return p.ID == c.ID })
	}
	if len(op.Calls) > 0 {
		calls := *op
		calls.Places = nil
		in = of(in, &calls, func(c Column) bool { return !isPlace(c) })
	}
	if len(op.Places) > 0 {
		places := *op
		places.Calls, places.Rows, places.Frame = nil, true, Frame{Preceding: -1}
		if places.Time != "" {
			places.Preceding = 0
			for _, p := range places.Places {
				places.Preceding = max(places.Preceding, p.Offset)
			}
		}
		in = of(in, &places, isPlace)
	}
	return in
}
