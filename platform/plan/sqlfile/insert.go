package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

func (r *reader) insert(s *syntax.Insert) *syntax.Error {
	t, err := r.insertTarget(s)
	if err != nil {
		return err
	}
	bind := r.query
	if t.acceptsUpdates() {
		bind = r.maintainedQuery
	}
	rows, err := bind(s.Query)
	if err != nil {
		return err
	}
	if rows, err = r.fit(r.withRecordedColumns(s, t), t, rows); err != nil {
		return err
	}
	rows = r.withoutReplacedRows(s, t, rows)
	for i := range r.outputs {
		if o := &r.outputs[i]; o.into == t { // one sink writes the rows of both
			if r.ttlPerQuery && o.ttl != r.options.ttl {
				return refuse(s, "use STATE_TTL hints instead", "all INSERT statements for table %s must have the same %s", t.Name, ttlOption)
			}
			both := &query.Relation{Columns: slices.Clone(rows.Columns), Changes: rows.Changes || o.rows.Changes, Bounded: rows.Bounded && o.rows.Bounded, Op: &query.Union{In: []*query.Relation{o.rows, rows}}}
			for j := range both.Columns {
				both.Columns[j].Type.Nullable = both.Columns[j].Type.Nullable || o.rows.Columns[j].Type.Nullable
			}
			o.rows = both
			return nil
		}
	}
	r.outputs = append(r.outputs, output{into: t, rows: rows, at: s, ttl: r.options.ttl})
	return nil
}

// fit converts rows to the columns of their destination table.
func (r *reader) fit(s *syntax.Insert, t *table, rows *query.Relation) (*query.Relation, *syntax.Error) {
	values := map[string]*expr.Node{}
	targets := t.taken()
	for _, a := range s.Partition {
		if !slices.Contains(t.folders, a.Name.Text) {
			return nil, refuse(a.Name, nearest.Suggest(a.Name.Text, t.folders), "table %s has no partition column named %s", t.Name, a.Name.Text)
		}
		n, err := r.scalarBinder(tableScope{}).Bind(a.Value)
		if err != nil {
			return nil, err
		}
		f := t.field(a.Name.Text)
		v, why := r.coercion().Assign(n, f.Type, false)
		if why != nil {
			return nil, refuse(a.Value, "", "column %s: %v", f.Name, why)
		}
		values[f.Name] = v
		targets = slices.DeleteFunc(targets, func(o query.Field) bool { return o.Name == f.Name })
	}
	if len(s.Columns) > 0 {
		var chosen []query.Field
		for _, c := range s.Columns {
			f := t.field(c.Text)
			if f == nil {
				return nil, refuse(c, "", "table %s has no column %s", t.Name, c.Text)
			}
			if slices.ContainsFunc(chosen, func(o query.Field) bool { return o.Name == f.Name }) {
				return nil, refuse(c, "", "column %s of table %s is specified more than once", f.Name, t.Name)
			}
			chosen = append(chosen, *f)
		}
		targets = chosen
	}
	given := rows.Visible()
	if len(given) != len(targets) {
		return nil, refuse(s.Query, "", "the query returns %d columns, but %d are required for table %s", len(given), len(targets), t.Name)
	}
	r.warnAboutColumnOrder(s, t, given, targets)
	var present []*expr.Node
	for i, f := range targets {
		n, refused := r.assign(s, t, given[i], f)
		if refused != nil {
			return nil, withColumnOrderHint(refused, given[i], f, targets)
		}
		switch {
		case f.Type.Nullable || !n.Type.Nullable:
		case r.options.dropsNull:
			there, err := expr.Call("IS NOT NULL", "", n)
			if err != nil {
				return nil, refuse(s.Query, "", "column %s: %v", f.Name, err)
			}
			present = append(present, there)
			n = expr.As(n, n.Type.Or(false))
		default:
			var err error
			if n, err = expr.Call("REQUIRED", "", n, expr.Text(f.Name+" of "+t.Name)); err != nil {
				return nil, refuse(s.Query, "", "column %s: %v", f.Name, err)
			}
		}
		values[f.Name] = n
	}
	out := &query.Calc{In: rows}
	switch len(present) {
	case 0:
	case 1:
		out.Where = present[0]
	default:
		out.Where, _ = expr.Call("AND", "", present...) // all arguments are boolean
	}
	rel := &query.Relation{Changes: rows.Changes, Bounded: rows.Bounded, Op: out}
	for _, f := range t.written() {
		v := values[f.Name]
		if v == nil {
			if !f.Type.Nullable {
				return nil, refuse(s, "", "column %s of table %s is NOT NULL, but the statement provides no value for it", f.Name, t.Name)
			}
			v = expr.NullOf(f.Type)
		}
		rel.Columns = append(rel.Columns, query.Column{ID: "\x00into." + f.Name, Name: f.Name, Type: v.Type})
		out.Values = append(out.Values, v)
	}
	return rel, nil
}
