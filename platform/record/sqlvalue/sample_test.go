package sqlvalue_test

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// column is a generated list of values, in the forms of the model, of this package and of a batch.
type column struct {
	typ    sqltype.Type
	shape  model.Type
	models []model.Value
	values []sqlvalue.Value
}

// maxNestedValues limits the values of a nested type before they are varied, because all pairs are compared.
const maxNestedValues = 10

// newColumn returns edge values of a type, with other forms of the same values and with their nearest neighbors.
func newColumn(g sample.Generator, shape model.Type) *column {
	c := &column{typ: sqlType(shape), shape: shape}
	values := g.Values(shape, true)
	if sample.IsNested(shape) {
		g.Shuffle(len(values), func(i, j int) { values[i], values[j] = values[j], values[i] })
		values = values[:min(len(values), maxNestedValues)]
	}
	for _, v := range values {
		for i, form := range []model.Value{v, vary(shape, v, false), vary(shape, v, true)} {
			if (i == 0 || model.Text(form) != model.Text(v) || fmt.Sprint(form) != fmt.Sprint(v) || isNaN(v)) && hasUniqueKeys(form) {
				c.models, c.values = append(c.models, form), append(c.values, valueOf(shape, form))
			}
		}
	}
	return c
}

func isNaN(v model.Value) bool {
	f, _ := v.(float64)
	return f != f
}

// vary returns an equal value with the other zero, another NaN and reversed entries. If neighbor is set, it instead changes
// what a text can conceal: a microsecond, an invalid byte, or a JSON null.
func vary(t model.Type, v model.Value, neighbor bool) model.Value {
	switch v := v.(type) {
	case float64:
		if !neighbor && (v == 0 || v != v) {
			return math.Copysign(v, -math.Copysign(1, v))
		}
	case int64:
		if neighbor && t.Is(model.Time, model.Timestamp, model.TimestampLTZ) {
			return v ^ 1 // a source does not truncate to the precision
		}
	case model.Binary:
		if neighbor && v != "" {
			return v[:len(v)-1] + model.Binary([]byte{v[len(v)-1] ^ 1})
		}
	case nil:
		if neighbor && t.Is(model.Variant) {
			return "null"
		}
	case model.Row:
		out := slices.Clone(v)
		for i := range out {
			out[i] = vary(t.Fields[i%len(t.Fields)], v[i], neighbor)
		}
		return out
	case model.Entries:
		out := model.Entries{}
		for _, entry := range slices.Backward(v) {
			out = append(out, model.Row{vary(t.Fields[0], entry[0], neighbor), vary(t.MapValue(), entry[1], neighbor)})
		}
		return out
	}
	return v
}

// hasUniqueKeys reports whether all maps in a value are valid.
func hasUniqueKeys(v model.Value) bool {
	parts, _ := v.(model.Row)
	entries, _ := v.(model.Entries)
	keys := map[string]bool{}
	for _, entry := range entries {
		keys[model.Key(entry[0])], parts = true, append(parts, entry)
	}
	return len(keys) == len(entries) && !slices.ContainsFunc(parts, func(p model.Value) bool { return !hasUniqueKeys(p) })
}

func sqlType(t model.Type) sqltype.Type {
	out := sqltype.Type{Nullable: true, Precision: t.Precision, Scale: t.Scale}
	switch {
	case t.Is(model.String):
		return sqltype.String().Null()
	case t.Is(model.Bytes):
		return sqltype.Bytes().Null()
	case t.Is(model.Array, model.Multiset):
		out.Elem = new(sqlType(t.Fields[0]))
	case t.Is(model.Map):
		out.Key, out.Elem = new(sqlType(t.Fields[0])), new(sqlType(t.Fields[1]))
	default:
		for i, field := range t.Fields {
			out.Fields = append(out.Fields, sqltype.Field{Name: fmt.Sprint("f", i), Type: sqlType(field)})
		}
	}
	if err := out.Kind.UnmarshalText([]byte(t.Kind)); err != nil {
		panic(err)
	}
	return out
}

func valueOf(t model.Type, v model.Value) (out sqlvalue.Value) {
	switch v := v.(type) {
	case nil:
		out.Null = true
	case bool:
		if v {
			out.Int = 1
		}
	case int64:
		out.Int = v
	case float64:
		out.Real = v
	case *big.Rat:
		out.Wide, _ = int128.FromBig(sample.Unscaled(t, v))
	case string:
		out.Text = v
	case model.Binary:
		out.Text = string(v)
	case model.Row:
		for i, part := range v {
			out.Parts = append(out.Parts, valueOf(t.Fields[i%len(t.Fields)], part))
		}
	case model.Entries:
		for _, entry := range v {
			out.Parts = append(out.Parts, valueOf(t.Fields[0], entry[0]), valueOf(t.MapValue(), entry[1]))
		}
	}
	return out
}

// withoutNulls returns the column without its top-level NULL, for which kernels have separate code.
func (c *column) withoutNulls() *column {
	out := &column{typ: c.typ, shape: c.shape}
	for i, v := range c.values {
		if !v.Null {
			out.models, out.values = append(out.models, c.models[i]), append(out.values, v)
		}
	}
	return out
}

func (c *column) compare(i, j int) int { return sqlvalue.Compare(&c.typ, &c.values[i], &c.values[j]) }

// pairs calls visit for all pairs of rows, and stops the test at the first for which it returns false.
func (c *column) pairs(t *testing.T, what string, visit func(i, j int) bool) {
	t.Helper()
	for i := range c.values {
		for j := range c.values {
			if !visit(i, j) {
				t.Fatalf("%s disagrees for %.200s and %.200s", what, model.Text(c.models[i]), model.Text(c.models[j]))
			}
		}
	}
}

// batchOf returns a batch whose columns a, b and so on have the column's type.
func (c *column) batchOf(t *testing.T, rows []model.Row) *batch.Batch {
	var fields []schema.Field
	for i := range rows[0] {
		fields = append(fields, schema.Field{Name: string(rune('a' + i)), Type: sample.ColumnType(c.shape, true)})
	}
	b := sample.Batch(schema.Must(schema.New(fields...)), sample.Changes(batch.Insert, rows))
	t.Cleanup(b.Release)
	return b
}

// batch returns a batch with the values in column a.
func (c *column) batch(t *testing.T) *batch.Batch {
	var rows []model.Row
	for _, v := range c.models {
		rows = append(rows, model.Row{v})
	}
	return c.batchOf(t, rows)
}

// product returns a batch with values i and j in row i*len(c.values)+j.
func (c *column) product(t *testing.T) *batch.Batch {
	var rows []model.Row
	for _, a := range c.models {
		for _, b := range c.models {
			rows = append(rows, model.Row{a, b})
		}
	}
	return c.batchOf(t, rows)
}

// latest binds calls as the planner does.
var latest = expr.Coercion{Zone: "UTC"}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func load(n *expr.Node, b *batch.Batch) *expr.Program {
	p := expr.NewProgram(b.Schema)
	must(p.Add(n))
	p.Load(b, 0)
	return p
}

// evaluate returns the values of an expression. A row that fails is NULL.
func evaluate(n *expr.Node, b *batch.Batch) *frame.Column {
	s := schema.Must(schema.New(schema.Field{Name: "v", Type: must(n.Type.Null().Columns())}))
	return new(load(n, b).Value(0).Column(&s.Fields[0].Type, b.Physical(), b.Sel, b))
}
