package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// bySlices plans a window aggregation over time slices, so that a row is aggregated once however many windows contain
// it. It returns nil if each row must be aggregated per window.
func (l *lowering) bySlices(r *query.Relation, op *query.Group) *place {
	if op.Close == "" || op.Immediate || op.Emit.Updates() || op.In.Changes {
		return nil
	}
	in := l.merger.Merge(op.In)
	c, ok := in.Op.(*query.Calc)
	if !ok {
		return nil
	}
	w, ok := c.In.Op.(*query.Windows)
	if !ok {
		return nil
	}
	if w.Slide > 0 && w.Size%w.Slide != 0 {
		return nil // the windows start within slices
	}
	rows, parts := beforeWindows(in, c, w)
	if _, byWindow := parts[op.Close]; !byWindow {
		return nil
	}
	from := l.relation(rows)
	var keys []string
	for _, k := range op.Keys {
		if _, ofWindow := parts[k]; !ofWindow {
			keys = append(keys, k)
		}
	}
	config := windowagg.Config{Window: w.Kind, Time: from.names[w.Time], Size: w.Size, Slide: w.Slide, Offset: w.Offset}
	if w.In.Find(w.Time).Type.Kind == sqltype.TimestampLTZ {
		config.Zone = l.zone
	}
	width := 0
	if len(keys) == 0 {
		from = l.one(rows, from, "all")
		keys, width, config.Hidden = []string{""}, 1, 1
	}
	out := &place{names: map[string]string{}}
	taken := map[string]bool{}
	for _, k := range keys[config.Hidden:] {
		out.names[k], taken[from.names[k]] = from.names[k], true
	}
	for _, k := range op.Keys { // a column can occur twice, under two names
		if at, ofWindow := parts[k]; ofWindow {
			if config.As[at] == "" {
				config.As[at] = named([]query.Column{*r.Find(k)}, taken)[0]
			}
			out.names[k] = config.As[at]
		}
	}
	results := r.Columns[len(op.Keys):]
	for i, name := range named(results, taken) {
		out.names[results[i].ID] = name
	}
	config.Calls = l.aggregateCalls(op.Calls, r, from, out)
	if s := schemaOf(rows, from); s == nil || !windowagg.Fits(config.Calls, s) {
		return nil
	}
	out.from = l.add(windowagg.Kind, config, []string{from.from}, from.all(keys), width)
	return out
}

// beforeWindows rewrites a calculation over windows to one over their input. parts are its columns with the start, end
// or time of the window. It returns nil if the calculation computes a value from them.
func beforeWindows(r *query.Relation, c *query.Calc, w *query.Windows) (rows *query.Relation, parts map[string]int) {
	ofWindow := query.IDs(c.In.Columns[len(c.In.Columns)-3:])
	reads := func(n *expr.Node) (found bool) {
		n.Columns(func(name string) { found = found || slices.Contains(ofWindow, name) })
		return found
	}
	if c.Where != nil && reads(c.Where) {
		return nil, nil
	}
	parts = map[string]int{}
	out := &query.Calc{In: w.In, Where: c.Where}
	rows = &query.Relation{Bounded: w.In.Bounded, Op: out}
	timed := false
	for i, col := range r.Columns {
		v := c.Values[i]
		if v.Op == expr.OpColumn && slices.Contains(ofWindow, v.Name) {
			parts[col.ID] = slices.Index(ofWindow, v.Name)
			continue
		}
		if reads(v) {
			return nil, nil
		}
		timed = timed || col.ID == w.Time && v.Op == expr.OpColumn && v.Name == w.Time
		rows.Columns, out.Values = append(rows.Columns, col), append(out.Values, v)
	}
	if !timed {
		t := *w.In.Find(w.Time)
		if rows.Find(t.ID) != nil {
			return nil, nil // another column has its name
		}
		rows.Columns, out.Values = append(rows.Columns, t), append(out.Values, expr.Column(t.ID, t.Type))
	}
	return rows, parts
}

// schemaOf returns the schema of a lowered relation, or nil if a column has no schema type.
func schemaOf(r *query.Relation, p *place) *schema.Schema {
	var fields []schema.Field
	for _, c := range r.Columns {
		t, err := c.Type.Columns()
		if err != nil {
			return nil
		}
		fields = append(fields, schema.Field{Name: p.names[c.ID], Type: t})
	}
	s, err := schema.New(fields...)
	if err != nil {
		return nil
	}
	return s
}
