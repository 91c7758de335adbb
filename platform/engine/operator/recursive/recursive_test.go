package recursive

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

type pair [2]any

// scenario propagates labels along edges: SELECT dst, label FROM previous JOIN edges ON src = node.
type scenario struct {
	mode         string // "UNION ALL", "UNION", "MIN" or "MAX"
	join         string
	text         bool // labels are strings with a long common prefix
	start, edges []pair
}

func randomScenario(r *rand.Rand, mode string, text bool) *scenario {
	const nodes = 8000
	s := &scenario{mode: mode, text: text, join: []string{equijoin.Inner, equijoin.Left}[r.IntN(2)]}
	orNull := func(v any) any { return []any{nil, v}[min(r.IntN(50), 1)] }
	for range nodes {
		var label any = []int64{math.MinInt64, math.MaxInt64, r.Int64N(100) - 50}[min(r.IntN(30), 2)]
		if text {
			label = fmt.Sprint(r.IntN(2), " common prefix ", label)
		}
		s.start = append(s.start, pair{orNull(r.Int64N(nodes)), orNull(label)})
		src := r.Int64N(nodes)
		dst := src/8*8 + r.Int64N(8) // small groups with cycles
		if mode == "UNION ALL" {     // must terminate without removing duplicates
			dst, s.join = src+nodes/4+r.Int64N(8), equijoin.Inner
		}
		s.edges = append(s.edges, pair{orNull(src), orNull(dst)})
	}
	s.start = append(s.start, pair{int64(-1), s.start[0][1]})
	for range r.IntN(2) * nodes { // a hot key
		s.edges = append(s.edges, pair{int64(-1), r.Int64N(nodes)})
	}
	return s
}

func (s *scenario) better(a, b any) bool {
	switch {
	case a == nil || b == nil || a == b:
		return a != nil && b == nil
	case s.text:
		return a.(string) < b.(string) == (s.mode == "MIN")
	}
	return a.(int64) < b.(int64) == (s.mode == "MIN")
}

// model follows one row at a time.
func (s *scenario) model() []pair {
	successors, result := map[any][]any{}, map[any]pair{}
	for _, e := range s.edges {
		successors[e[0]] = append(successors[e[0]], e[1])
	}
	delete(successors, nil)
	for queue := slices.Clone(s.start); len(queue) > 0; queue = queue[1:] {
		row, key := queue[0], queue[0][0]
		switch s.mode {
		case "UNION ALL":
			key = len(result)
		case "UNION":
			key = row
		}
		if known, ok := result[key]; ok && !s.better(row[1], known[1]) {
			continue
		}
		result[key] = row
		for _, next := range successors[row[0]] {
			queue = append(queue, pair{next, row[1]})
		}
		if successors[row[0]] == nil && s.join == equijoin.Left {
			queue = append(queue, pair{nil, row[1]})
		}
	}
	return slices.Collect(maps.Values(result))
}

func (s *scenario) spec(t *testing.T, account *memory.Account) operatortest.Spec {
	t.Helper()
	encode := func(config any) []byte {
		data, err := json.Marshal(config)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	number := sqltype.Of(sqltype.BigInt).Or(true)
	label, columns := number, "node:int64?,label:int64?"
	if s.text {
		label, columns = sqltype.String().Or(true), "node:int64?,label:utf8?"
	}
	c := Config{Distinct: s.mode == "UNION", Steps: []Step{
		{Kind: hashjoin.Kind, Inputs: []int{0, 1}, Key: []string{"node"}, Config: encode(hashjoin.Config{Join: s.join, RightKey: []string{"src"}})},
		{Kind: calc.Kind, Inputs: []int{2}, Config: encode(calc.Config{Columns: []calc.Column{
			{Name: "node", Value: expr.Column("dst", number)}, {Name: "label", Value: expr.Column("label", label)},
		}})},
	}}
	if s.mode == "MIN" || s.mode == "MAX" {
		c.Key = &Key{Columns: []string{"node"}, Order: ordering.By{Column: "label", Descending: s.mode == "MAX", NullsApart: s.mode == "MIN"}}
	}
	return operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Config: string(encode(c)), Ephemeral: true, Memory: account,
		Inputs: []native.Input{{Schema: schema.MustParse(columns)}, {Schema: schema.MustParse("src:int64?,dst:int64?")}},
	}
}

func (s *scenario) run(t *testing.T, r *rand.Rand, account *memory.Account) []operatortest.Row {
	t.Helper()
	spec := s.spec(t, account)
	run := operatortest.Open(t, spec, operatortest.KeepRows)
	defer run.Close()
	for _, input := range r.Perm(2) {
		for part := range slices.Chunk([][]pair{s.start, s.edges}[input], 50+r.IntN(500)) {
			if err := run.Operator.Process(input, operatortest.Batch(r, spec.Inputs[input].Schema, rowsOf(part))); err != nil {
				t.Fatal(err)
			}
		}
		if err := run.Operator.EndOfInput(input); err != nil {
			t.Fatal(err)
		}
	}
	return run.Rows
}

func rowsOf(pairs []pair) (rows []operatortest.Row) {
	for _, p := range pairs {
		rows = append(rows, operatortest.Of(batch.NoTime, p[:]...))
	}
	return rows
}

// With the smallest limit, the edges spill, and so do partitions of the spilled result.
func TestSpilledAndInMemoryResultsMatchModel(t *testing.T) {
	r, live := rand.New(rand.NewPCG(testseed.Next(t), 0)), batch.Live()
	for i := range testseed.Size(8, 32) {
		s := randomScenario(r, []string{"UNION ALL", "UNION", "MIN", "MAX"}[i%4], i/4%2 == 1)
		want := operatortest.Materialise(t, rowsOf(s.model()))
		for _, limit := range []int64{0, 2 << 20, 300 << 10} {
			name, root := fmt.Sprintf("scenario %d (%s, %s join) with limit %d", i, s.mode, s.join, limit), memory.NewRoot(limit)
			operatortest.SameTexts(t, name, operatortest.Materialise(t, s.run(t, r, root.Child(memory.Operator, "recursive", 0))), want)
			if usage := root.Usage(); usage.Used != 0 || limit > 0 && usage.Peak > limit+512<<10 { // a batch can exceed the limit
				t.Errorf("%s: %d bytes remain reserved, and the peak was %d", name, usage.Used, usage.Peak)
			}
		}
	}
	if n := batch.Live() - live; n != 0 {
		t.Errorf("%d batches or buffers were not released", n)
	}
}
