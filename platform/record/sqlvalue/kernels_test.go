package sqlvalue_test

import (
	"bytes"
	"errors"
	"io"
	"math"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/parquet"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// TestKernelsAgreeWithTheDefinitions compares all pairs of the edge values of every type: alone, nested, and as a map key.
func TestKernelsAgreeWithTheDefinitions(t *testing.T) {
	g := sample.New(testseed.Next(t))
	for _, kind := range model.Kinds {
		inner := g.Type(kind)
		asKey := model.Type{Kind: model.Map, Fields: []model.Type{inner, model.Of(model.Boolean)}}
		for _, shape := range []model.Type{inner, g.Nest(inner), g.Nest(g.Nest(inner)), asKey} {
			c := newColumn(g, shape)
			t.Run(shape.String(), func(t *testing.T) {
				checkDefinitions(t, c)
				checkComparisons(t, c)
				checkRowIdentity(t, c)
				if c.typ.Kind.Nested() {
					checkNestedKeys(t, c)
					return
				}
				for _, c := range []*column{c, c.withoutNulls()} {
					checkKeys(t, c)
					checkHashKeys(t, c)
					checkExtremes(t, c)
					checkDistinct(t, c)
					checkPruning(t, c)
				}
				checkSortKeys(t, c)
			})
		}
	}
	for _, kinds := range [][]model.Kind{{model.TinyInt, model.SmallInt, model.Int, model.BigInt}, {model.Float, model.Double}, {model.Decimal, model.Decimal, model.Decimal}} {
		for _, a := range kinds {
			for _, b := range kinds {
				checkKeysOfTwoTypes(t, newColumn(g, g.Type(a)), newColumn(g, g.Type(b)))
			}
		}
	}
}

func containsNaN(v sqlvalue.Value) bool {
	return math.IsNaN(v.Real) || slices.ContainsFunc(v.Parts, containsNaN)
}

func rowNumbers(n int) []int32 { return new(hashkey.Sequence).First(n) }

// checkDefinitions compares the package with the model. A comparison is a total order if it agrees with a numbering.
func checkDefinitions(t *testing.T, c *column) {
	rank, keys := make([]int, len(c.values)), make([]string, len(c.values))
	for i := range rank {
		keys[i] = model.Key(c.models[i])
		for j := range rank {
			rank[i] += max(c.compare(i, j), 0)
		}
	}
	c.pairs(t, "Compare", func(i, j int) bool { return c.compare(i, j) == min(max(rank[i]-rank[j], -1), 1) })
	c.pairs(t, "NotDistinct", func(i, j int) bool {
		same := keys[i] == keys[j]
		return sqlvalue.NotDistinct(&c.typ, &c.values[i], &c.values[j]) == same && (c.compare(i, j) == 0) == same
	})
	c.pairs(t, "Equal", func(i, j int) bool {
		return sqlvalue.Equal(&c.typ, &c.values[i], &c.values[j]) == (keys[i] == keys[j] && !containsNaN(c.values[i]))
	})
}

// checkComparisons evaluates each comparison as a value and as a filter, with and without a selection.
func checkComparisons(t *testing.T, c *column) {
	n, a, b := len(c.values), expr.Column("a", c.typ), expr.Column("b", c.typ)
	holds := func(operator string, i, j int) model.Value {
		x, y := &c.values[i], &c.values[j]
		switch {
		case operator == "IS DISTINCT FROM":
			return !sqlvalue.NotDistinct(&c.typ, x, y)
		case x.Null || y.Null:
			return nil
		case operator == "=" || operator == "<>":
			return sqlvalue.Equal(&c.typ, x, y) == (operator == "=")
		case containsNaN(*x) || containsNaN(*y):
			return false
		}
		return bytes.IndexByte([]byte(operator), "<=>"[c.compare(i, j)+1]) >= 0
	}
	operators := []string{"IS DISTINCT FROM", "=", "<>", "<", "<=", ">", ">="}
	selections := [][]int32{nil, rowNumbers(n * n)}
	if c.typ.Kind.Nested() { // one loop serves both
		operators, selections = operators[:3], selections[:1]
	}
	pairs := c.product(t)
	for _, operator := range operators {
		condition := must(latest.Call(operator, a, b))
		for _, pairs.Sel = range selections {
			values, kept := evaluate(condition, pairs), load(condition, pairs).Filter(0, make([]int32, n*n+1))
			c.pairs(t, operator, func(i, j int) bool {
				_, passes := slices.BinarySearch(kept, int32(i*n+j))
				want := holds(operator, i, j)
				return sample.ValueAt(values, i*n+j) == want && passes == (want == true)
			})
		}
	}
}

// checkRowIdentity checks that a retraction finds exactly the rows of its group.
func checkRowIdentity(t *testing.T, c *column) {
	b := c.batch(t)
	sorted, rows := []frame.Column{*evaluate(expr.SortEntries(expr.Column("a", c.typ)), b)}, packed.New(b.Schema)
	c.pairs(t, "a packed row", func(i, j int) bool {
		return bytes.Equal(rows.Append(nil, sorted, i), rows.Append(nil, sorted, j)) == (c.compare(i, j) == 0)
	})
}

func checkNestedKeys(t *testing.T, c *column) {
	a := expr.Column("a", c.typ)
	keys := []*expr.Node{expr.KeyText(a)}
	if expr.IsJSONKey(c.typ) {
		keys = append(keys, must(latest.Call("JSON_STRING", a)))
	}
	for _, n := range keys {
		texts := evaluate(n, c.batch(t))
		c.pairs(t, n.Name, func(i, j int) bool {
			return (sample.ValueAt(texts, i) == sample.ValueAt(texts, j)) == (c.compare(i, j) == 0)
		})
	}
}

// nullsFirst is Compare for a sort that puts NULL first.
func (c *column) nullsFirst(i, j int) int {
	if c.values[i].Null || c.values[j].Null {
		return -c.compare(i, j)
	}
	return c.compare(i, j)
}

// checkKeys checks the keys of keyed state, and the hashes that select a key group.
func checkKeys(t *testing.T, c *column) {
	b := c.batch(t)
	keyer := must(batch.NewKeyer(b.Schema, []string{"a"}))
	if err := keyer.Encode(b); err != nil {
		t.Fatal(err)
	}
	c.pairs(t, "a state key", func(i, j int) bool {
		x, y := keyer.Keys.Key(i), keyer.Keys.Key(j)
		return bytes.Compare(x, y) == c.nullsFirst(i, j) && keyer.Hashes[i] == key.Hash(x) && bytes.Equal(x, key.AppendRow(nil, b.Columns, i))
	})
}

func checkHashKeys(t *testing.T, c *column) {
	b, rows := c.batch(t), rowNumbers(len(c.values))
	table := hashkey.NewTable(b.Schema, []string{"a"})
	numbers, hashes := table.Lookup(b.Columns, rows, true), hashkey.New(b.Schema, []string{"a"}).Hash(b.Columns, rows)
	c.pairs(t, "a hash key", func(i, j int) bool {
		same := c.compare(i, j) == 0
		differs := len(hashkey.Mismatches(nil, b.Columns, rows[i:i+1], b.Columns, rows[j:j+1])) > 0
		return (numbers[i] == numbers[j]) == same && differs != same && (!same || hashes[i] == hashes[j])
	})
}

// checkKeysOfTwoTypes checks that the inputs of a join can have numbers of different widths and scales.
func checkKeysOfTwoTypes(t *testing.T, left, right *column) {
	x, y, names := left.batch(t), right.batch(t), []string{"a"}
	xKey, yKey, rows := hashkey.New(x.Schema, names), hashkey.New(y.Schema, names), rowNumbers(max(x.Len(), y.Len()))
	hashkey.Align(xKey, yKey)
	xHashes, yHashes := xKey.Hash(x.Columns, rows[:x.Len()]), yKey.Hash(y.Columns, rows[:y.Len()])
	for i, a := range left.models {
		for j, b := range right.models {
			same, differs := model.Key(a) == model.Key(b), len(hashkey.Mismatches(nil, x.Columns, rows[i:i+1], y.Columns, rows[j:j+1])) > 0
			if differs == same || same && xHashes[i] != yHashes[j] || bytes.Equal(key.AppendRow(nil, x.Columns, i), key.AppendRow(nil, y.Columns, j)) != same {
				t.Fatalf("keys disagree for the %s %s and the %s %s", left.shape, model.Text(a), right.shape, model.Text(b))
			}
		}
	}
}

func checkSortKeys(t *testing.T, c *column) {
	b := c.batch(t)
	for variant := range 4 {
		by := ordering.By{Column: "a", Descending: variant&1 != 0, NullsApart: variant&2 != 0}
		order := must(ordering.New([]ordering.By{by}, b.Schema))
		c.pairs(t, "a sort key", func(i, j int) bool {
			want := c.nullsFirst(i, j)
			if by.NullsApart {
				want = c.compare(i, j)
			}
			if by.Descending {
				want = -want
			}
			// A suffix must only break ties.
			x, y := order.Append(nil, b.Columns, i), order.Append(nil, b.Columns, j)
			return bytes.Compare(x, y) == want && (want == 0 || bytes.Compare(append(x, 0xff), append(y, 0)) == want)
		})
	}
}

// aggregate returns the result of a call over values i and j in row i*len(c.values)+j.
func (c *column) aggregate(t *testing.T, call aggfunc.Call, changes bool) *frame.Column {
	b := c.batch(t)
	call.Column, call.As = "a", "r"
	set := must(aggfunc.New([]aggfunc.Call{call}, b.Schema, changes))
	rows := aggfunc.Rows{Columns: b.Columns, GroupMaps: &aggfunc.MemoryMaps{}}
	c.pairs(t, "", func(i, j int) bool {
		group := uint32(len(rows.Accs))
		rows.Rows, rows.Groups, rows.Accs = append(rows.Rows, int32(i), int32(j)), append(rows.Groups, group, group), append(rows.Accs, make([]byte, set.Width()))
		return true
	})
	out, err := batch.NewBuilder(schema.Must(schema.New(set.Results...))), set.Add(&rows)
	for group, acc := range rows.Accs {
		err = errors.Join(err, set.Write(acc, rows.GroupMaps, uint32(group), out, 0))
	}
	if err != nil {
		t.Fatal(err)
	}
	return out.Rows.View(0)
}

// checkExtremes checks everything that selects the least or the greatest of some values.
func checkExtremes(t *testing.T, c *column) {
	a, b, pairs := expr.Column("a", c.typ), expr.Column("b", c.typ), c.product(t)
	array := must(latest.Call("ARRAY", a, b))
	for sign, names := range map[int][2]string{-1: {"MIN", "LEAST"}, 1: {"MAX", "GREATEST"}} {
		ascending := expr.Literal(sqltype.Of(sqltype.Boolean), sqlvalue.Value{Int: int64(1-sign) / 2})
		sorted := must(latest.Call("ARRAY_SORT", array, ascending, expr.Literal(ascending.Type, sqlvalue.Value{})))
		kernels := map[string]*frame.Column{
			names[0]:                       c.aggregate(t, aggfunc.Call{Fn: names[0], Type: c.typ}, false),
			names[0] + " in batch mode":    c.aggregate(t, aggfunc.Call{Fn: names[0], Type: c.typ, Quick: true}, false),
			names[0] + " with retractions": c.aggregate(t, aggfunc.Call{Fn: names[0], Type: c.typ}, true),
			names[1]:                       evaluate(must(latest.Call(names[1], a, b)), pairs),
			"ARRAY_" + names[0]:            evaluate(must(latest.Call("ARRAY_"+names[0], array)), pairs),
			"ARRAY_SORT":                   evaluate(must(latest.Call("ITEM", sorted, expr.Integer(1))), pairs),
		}
		if c.typ.Kind.Approximate() {
			call := aggfunc.Call{Fn: "PERCENTILE", Fractions: []float64{float64(1+sign) / 2}, Type: sqltype.Of(sqltype.Double).Null()}
			kernels[call.Fn] = c.aggregate(t, call, false)
		}
		for name, results := range kernels {
			c.pairs(t, name, func(i, j int) bool {
				want, got := c.values[j], valueOf(c.shape, sample.ValueAt(results, i*len(c.values)+j))
				switch {
				case name == names[1] && (c.values[i].Null || want.Null):
					return got.Null
				case want.Null || !c.values[i].Null && c.compare(i, j) == sign:
					want = c.values[i]
				}
				return sqlvalue.NotDistinct(&c.typ, &got, &want)
			})
		}
	}
}

func checkDistinct(t *testing.T, c *column) {
	counts := c.aggregate(t, aggfunc.Call{Fn: "COUNT", Distinct: true, Type: sqltype.Of(sqltype.BigInt)}, true)
	c.pairs(t, "COUNT(DISTINCT)", func(i, j int) bool {
		return c.values[i].Null || c.values[j].Null || (counts.IntAt(i*len(c.values)+j) == 1) == (c.compare(i, j) == 0)
	})
}

// checkPruning checks that a Parquet reader returns a row for the narrowest range that contains it.
func checkPruning(t *testing.T, c *column) {
	if kind := c.typ.Kind; !kind.Integer() && !kind.Instant() && kind != sqltype.Date {
		return
	}
	for i, v := range c.values {
		if v.Null {
			continue
		}
		b := c.batchOf(t, []model.Row{{c.models[i]}, {c.models[(i+1)%len(c.models)]}})
		var file bytes.Buffer
		w := must(parquet.NewWriter(&file, b.Schema, format.Options{}))
		if err := errors.Join(w.Write(b.Columns, b.Len()), w.Close()); err != nil {
			t.Fatal(err)
		}
		rows := must(must(parquet.ReadTable(bytes.NewReader(file.Bytes()))).Rows(b.Schema, format.Options{}, format.Place{}))
		rows.(valuerange.Restricter).Restrict([]valuerange.Range{{Column: "a", Min: v.Int, Max: v.Int}})
		out := batch.NewBuilder(b.Schema)
		err := rows.Read(out, 1, func(bad format.BadRow) { t.Error(bad.Why) })
		if err != nil && !errors.Is(err, io.EOF) || out.Len() == 0 || out.Rows.View(0).IntAt(0) != v.Int {
			t.Fatalf("the range of %d returns %d rows: %v", v.Int, out.Len(), err)
		}
	}
}
