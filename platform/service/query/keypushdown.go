package query

import (
	"bytes"
	"maps"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/service/pipelines"
)

// maxPushedKeys is the maximum number of keys that a query reads individually. With more, it scans the view.
const maxPushedKeys = 100_000

// narrow restricts the reads of views to the keys or index ranges that a query's filter allows, and to the rows that its LIMIT requires. The
// query's operators still run, so it is safe to read more.
func (t *tables) narrow(f *pipelinespec.Pipeline) {
	for i := range f.Sources {
		s := &f.Sources[i]
		h := t.views.held[s.Name.Value]
		if s.Connector.Value != connectors.View || h == nil {
			continue
		}
		reader := onlyReader(f, s.Name.Value)
		c := calcOf(reader)
		if c == nil {
			continue
		}
		if !h.Counted {
			h.keys, _ = keysOf(&h.View, c.Where)
		}
		h.conditions, h.limit = conjuncts(nil, withKeyColumns(c.Where)), limitAfter(f, reader)
	}
}

// keysOf returns the keys of all rows that can satisfy a condition, or nil if they are unknown. If exact is true, all rows
// with these keys satisfy it.
func keysOf(v *pipelines.View, where *expr.Node) (keys [][]byte, exact bool) {
	by, err := v.Input.Project(v.Key...)
	if err != nil {
		return nil, false
	}
	return keysIn(by, v.Key, where)
}

// keysIn is keysOf for a key whose schema is known.
func keysIn(by *schema.Schema, names []string, where *expr.Node) (keys [][]byte, exact bool) {
	d := disjunction{key: names, exact: true}
	terms := d.terms(where)
	b := frame.NewBuilder(by)
	keys = [][]byte{}
	for _, t := range terms {
		if len(t) < len(names) {
			return nil, false
		}
		b.Reset()
		fits := true
		for i, name := range names {
			fits = fits && appendConstant(b.Column(i), t[name])
		}
		if d.exact = d.exact && fits; fits {
			keys = append(keys, key.AppendRow(nil, b.Columns(), 0))
		}
	}
	slices.SortFunc(keys, bytes.Compare)
	return slices.CompactFunc(keys, bytes.Equal), d.exact
}

// appendConstant appends a value of a type that keyComparable accepts. It returns false if the column cannot hold the value.
func appendConstant(c *frame.ColumnBuilder, v *expr.Constant) bool {
	switch c.Type().Kind {
	case schema.Utf8, schema.Binary:
		c.AppendString(v.Text)
	case schema.Bool:
		c.AppendBool(v.Int != 0)
	case schema.Decimal:
		c.AppendDecimal(v.Wide.Hi, v.Wide.Lo)
	default:
		return c.AppendInt(v.Int)
	}
	return true
}

// term is a conjunction that requires key columns to equal constants. The empty term is always true.
type term map[string]*expr.Constant

// disjunction rewrites conditions as lists of terms, of which a matching row satisfies at least one.
type disjunction struct {
	key   []string
	exact bool // no part of the condition was ignored
}

func (d *disjunction) anyRow() []term {
	d.exact = false
	return []term{{}}
}

func (d *disjunction) terms(n *expr.Node) []term {
	if n == nil || n.Op != expr.OpCall {
		return d.anyRow()
	}
	switch n.Name {
	case "AND":
		out := d.terms(n.Args[0])
		for _, part := range n.Args[1:] {
			out = d.product(out, d.terms(part))
		}
		return out
	case "OR":
		var out []term
		for _, part := range n.Args {
			if out = append(out, d.terms(part)...); len(out) > maxPushedKeys {
				return d.anyRow()
			}
		}
		return out
	case expr.InList:
		if or, err := expr.UnpackList(n); err == nil {
			return d.terms(or)
		}
	case "=":
		column, value := n.Args[0], n.Args[1]
		if bare(column).Op != expr.OpColumn {
			column, value = value, column
		}
		if value = folded(bare(value)); value.Op == expr.OpConstant {
			return d.oneOf(column, value.Type, []expr.Constant{*value.Value})
		}
	case expr.PostgresPrefix + "ANY":
		if n.Args[0].Value.Text == "=" {
			return d.elementOf(n.Args[1], n.Args[2], false)
		}
	case "ARRAY_CONTAINS":
		return d.elementOf(n.Args[1], n.Args[0], true)
	}
	return d.anyRow()
}

// elementOf returns the terms for a column whose value is in an array. With findsNull, NULL matches a NULL element.
func (d *disjunction) elementOf(column, array *expr.Node, findsNull bool) []term {
	array = folded(array)
	if array.Op != expr.OpConstant || array.Type.Elem == nil || findsNull && slices.ContainsFunc(array.Value.Parts, func(c expr.Constant) bool { return c.Null }) {
		return d.anyRow()
	}
	return d.oneOf(column, *array.Type.Elem, array.Value.Parts)
}

// oneOf returns the terms for a column that equals one of some values.
func (d *disjunction) oneOf(column *expr.Node, t sqltype.Type, values []expr.Constant) []term {
	column = bare(column)
	if column.Op != expr.OpColumn || !slices.Contains(d.key, column.Name) || !keyComparable(column.Type, t) || len(values) > maxPushedKeys {
		return d.anyRow()
	}
	var out []term
	for i := range values {
		if !values[i].Null {
			out = append(out, term{column.Name: &values[i]})
		}
	}
	return out
}

// product returns the terms of the conjunction of two disjunctions.
func (d *disjunction) product(left, right []term) []term {
	if len(left)*len(right) > maxPushedKeys {
		return d.anyRow()
	}
	var out []term
	for _, l := range left {
		for _, r := range right {
			both := maps.Clone(r)
			maps.Copy(both, l)
			d.exact = d.exact && len(both) == len(l)+len(r)
			out = append(out, both)
		}
	}
	return out
}

// keyComparable reports whether values of two types are equal exactly if their stored forms are.
func keyComparable(column, value sqltype.Type) bool {
	switch column.Kind {
	case sqltype.Boolean, sqltype.Date, sqltype.Timestamp, sqltype.TimestampLTZ, sqltype.Varbinary:
		return value.Kind == column.Kind
	case sqltype.Decimal:
		return value.Kind == column.Kind && value.Scale == column.Scale
	}
	return column.Kind.Text() && value.Kind.Text() || column.Kind.Integer() && value.Kind.Integer()
}

// bare removes the casts that only widen the type of a value.
func bare(n *expr.Node) *expr.Node {
	for n.Op == expr.OpCall && n.Name == "CAST" {
		from, to := n.Args[0].Type, n.Type
		longer := from.Kind.Text() && to.Kind == sqltype.Varchar || from.Kind == to.Kind && !from.Kind.Text() && keyComparable(from, to)
		wider := from.Kind.Integer() && to.Kind.Integer() && to.Kind >= from.Kind
		if !wider && (!longer || to.Precision < from.Precision) {
			break
		}
		n = n.Args[0]
	}
	return n
}

// folded evaluates the constant parts of an expression.
func folded(n *expr.Node) *expr.Node {
	if n.Op != expr.OpCall {
		return n
	}
	call := *n
	call.Args = make([]*expr.Node, len(n.Args))
	for i, arg := range n.Args {
		call.Args[i] = folded(arg)
	}
	out, _ := expr.Fold(&call)
	return out
}
