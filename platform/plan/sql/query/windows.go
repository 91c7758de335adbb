package query

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// windowKinds maps the window table functions to their usage.
var windowKinds = map[string]string{
	"TUMBLE":   "TUMBLE(TABLE t, DESCRIPTOR(time), INTERVAL '10' MINUTES)",
	"HOP":      "HOP(TABLE t, DESCRIPTOR(time), INTERVAL '5' MINUTES, INTERVAL '10' MINUTES), with the slide before the size",
	"CUMULATE": "CUMULATE(TABLE t, DESCRIPTOR(time), INTERVAL '10' MINUTES, INTERVAL '1' DAYS), with the step before the size",
	"SESSION":  "SESSION(TABLE t PARTITION BY key, DESCRIPTOR(time), INTERVAL '5' MINUTES)",
}

// windowParameters are the parameter names of the window functions, in order.
var windowParameters = map[string][]string{
	"TUMBLE":   {"data", "timecol", "size", "offset"},
	"HOP":      {"data", "timecol", "slide", "size", "offset"},
	"CUMULATE": {"data", "timecol", "step", "size", "offset"},
	"SESSION":  {"data", "timecol", "gap"},
}

// parameterIndex returns the position of a named parameter, or -1. The first interval of any window function can be named
// gap, slide or step.
func parameterIndex(function string, parameters []string, name string) int {
	if windowKinds[function] != "" && slices.Contains([]string{"gap", "slide", "step"}, name) {
		return 2
	}
	return slices.Index(parameters, name)
}

func (b *Binder) windowed(t *syntax.TableCall, r *Relation, s *scope, args []*syntax.TableArgument, form string) *Relation {
	time := must(s.Column(args[1].Descriptor[:1]))
	b.timeOf(args[1].Descriptor[0], r, time, t.Name.Text)
	var spans []int64
	for _, a := range args[2:] {
		if a == nil || a.Value == nil {
			fail(t, "use "+form, "%s is missing an interval argument", t.Name.Text)
		}
		spans = append(spans, b.span(a.Value, s))
	}
	if t.Name.Text == "SESSION" {
		var keys []string
		for _, p := range args[0].Partition {
			k := must(b.binder(s).Bind(p))
			if k.Op != expr.OpColumn {
				fail(p, "compute the expression in a subquery", "PARTITION BY supports only column names")
			}
			keys = append(keys, k.Name)
		}
		return b.ofSessions(b.sessions(t, r, time.Name, spans, keys))
	}
	return b.windows(t, r, strings.ToLower(t.Name.Text), time, spans)
}

// timeOf rejects an expression that is not a time attribute.
func (b *Binder) timeOf(at syntax.Node, r *Relation, time *expr.Node, what string) {
	c := r.Find(time.Name)
	if c == nil || !c.Type.Kind.Instant() {
		fail(at, "use a TIMESTAMP or TIMESTAMP_LTZ column", "%s requires a timestamp column, got %s", what, time.Type.Plain())
	}
	if c.Now && !c.Time && !b.Options.Once {
		b.byClock(at, r)
		c.Time = true
		return
	}
	if !c.Time && !b.Options.Once {
		fail(at, "add WATERMARK FOR "+c.Name+" AS "+c.Name+" to the table; regular joins and non-windowed aggregations do not preserve time attributes, and window joins and window top-N preserve only window_time", "column %s is not a time attribute: it has no watermark", c.Name)
	}
}

// byClock makes the watermark of the tables that a relation reads follow processing time.
func (b *Binder) byClock(at syntax.Node, in *Relation) {
	plan := streamedFromTables(in)
	if plan == nil {
		fail(at, "apply the window first, then join or aggregate", "a processing-time window cannot follow an aggregation, a top-N query or a join other than a lookup join")
	}
	for _, r := range plan {
		if scan, ok := r.Op.(*Scan); ok {
			scan.Table = b.Catalog.ByClock(scan.Table)
		}
	}
}

// span returns an interval in microseconds.
func (b *Binder) span(e syntax.Expr, s *scope) int64 {
	n := must(b.binder(s).Bind(e))
	if n.Op != expr.OpConstant || n.Type.Kind != sqltype.Millis || n.Value.Null {
		fail(e, "use an interval such as INTERVAL '10' MINUTE", "expected a constant interval in days, hours, minutes or seconds")
	}
	return n.Value.Int
}

// windows adds the columns of the windows that a row belongs to.
func (b *Binder) windows(at syntax.Node, in *Relation, kind string, time *expr.Node, spans []int64) *Relation {
	op := &Windows{In: in, Kind: kind, Time: time.Name}
	switch {
	case kind == "tumble" && len(spans) <= 2:
		op.Size = spans[0]
	case kind != "tumble" && (len(spans) == 2 || len(spans) == 3):
		op.Slide, op.Size = spans[0], spans[1]
		spans = spans[1:]
	default:
		fail(at, "use "+windowKinds[strings.ToUpper(kind)], "wrong number of interval arguments (%d) for %s", len(spans), strings.ToUpper(kind))
	}
	if len(spans) == 2 {
		op.Offset = spans[1]
	}
	switch {
	case op.Size <= 0 || kind != "tumble" && op.Slide <= 0:
		fail(at, "", "window intervals must be positive")
	case kind == "cumulate" && op.Size%op.Slide != 0:
		fail(at, "change the window size or the step", "the window size must be a multiple of the step")
	}
	out := &Relation{Columns: slices.Clone(in.Columns), Changes: in.Changes, Bounded: in.Bounded, Op: op}
	out.Window = b.windowColumns(out, time.Type)
	return out
}

// windowColumns adds the columns that hold a window.
func (b *Binder) windowColumns(r *Relation, time sqltype.Type) *Window {
	stamp := sqltype.TimeOf(sqltype.Timestamp, 3)
	w := &Window{Start: b.id("window_start"), End: b.id("window_end"), Time: b.id("window_time")}
	r.Columns = append(r.Columns,
		Column{ID: w.Start, Name: "window_start", Type: stamp}, Column{ID: w.End, Name: "window_end", Type: stamp},
		Column{ID: w.Time, Name: "window_time", Type: sqltype.TimeOf(time.Kind, 3), Time: true})
	return w
}

// sessions returns a placeholder for session windows until their use is known. See group.
func (b *Binder) sessions(at syntax.Node, in *Relation, time string, spans []int64, keys []string) *Relation {
	if len(spans) > 1 {
		fail(at, "use "+windowKinds["SESSION"], "SESSION takes only one interval")
	}
	gap := spans[0]
	if gap <= 0 {
		fail(at, "", "the session gap must be positive")
	}
	out := &Relation{Columns: slices.Clone(in.Columns), Changes: in.Changes, Bounded: in.Bounded, Op: &Sessions{In: in, Time: time, Gap: gap, Keys: keys}}
	out.Window = b.windowColumns(out, in.Find(time).Type)
	out.Window.Ambiguous = in.Find(time).Type.Kind == sqltype.TimestampLTZ && b.zone() != "UTC"
	return out
}

// ofSessions returns the rows of sessions, each with its window, which is known when the session ends.
func (b *Binder) ofSessions(r *Relation) *Relation {
	s := r.Op.(*Sessions)
	var columns []*expr.Node
	for _, c := range s.In.Columns {
		columns = append(columns, c.node())
	}
	row := b.call(syntax.Span{}, "ROW", columns...)
	all := Column{ID: b.id("array_agg"), Type: sqltype.Type{Kind: sqltype.Array, Elem: &row.Type, Nullable: true}}
	of := Column{ID: b.id("row"), Type: row.Type}
	op := &Sessions{In: b.extend(s.In, []Column{of}, []*expr.Node{row}), Time: s.Time, Gap: s.Gap, Keys: s.Keys, Calls: []Call{{Fn: "ARRAY_AGG", Column: of.ID, ID: all.ID}}}
	sessions := &Relation{Bounded: r.Bounded, Op: op, Window: r.Window}
	for _, k := range s.Keys {
		c := *s.In.Find(k)
		sessions.Columns = append(sessions.Columns, c)
	}
	ends := r.Columns[len(r.Columns)-3:]
	sessions.Columns = append(append(sessions.Columns, all), ends...)
	rows := &Relation{Bounded: r.Bounded, Window: r.Window, Columns: slices.Clone(sessions.Columns)}
	apart := &Unnest{In: sessions, Column: all.ID}
	var values []*expr.Node
	for _, c := range s.In.Columns {
		part := Column{ID: b.id(c.ID), Type: c.Type}
		apart.As = append(apart.As, part.ID)
		rows.Columns, values = append(rows.Columns, part), append(values, part.node())
	}
	rows.Op = apart
	for _, c := range ends {
		values = append(values, c.node())
	}
	out := b.calc(rows, nil, slices.Clone(r.Columns), values)
	out.grouped = r
	return out
}
