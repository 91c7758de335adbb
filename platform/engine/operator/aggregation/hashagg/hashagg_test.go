package hashagg

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

var (
	input = schema.MustParse("all:bool,k:int64?,name:utf8?,f:float64?,v:int64?,s:utf8?,keep:bool?")

	bigint = sqltype.Of(sqltype.BigInt).Or(true)
	text   = sqltype.Type{Kind: sqltype.Varchar, Precision: sqltype.Unbounded, Nullable: true}

	mergeable = []aggfunc.Call{
		{Fn: "COUNT", Type: bigint},
		{Fn: "SUM", Column: "v", Filter: "keep", Type: bigint},
		{Fn: "AVG", Column: "v", Type: bigint},
		{Fn: "MIN", Column: "v", Type: bigint},
		{Fn: "VAR_POP", Column: "v", Type: bigint},
	}
	others = []aggfunc.Call{
		{Fn: "COUNT", Column: "v", Distinct: true, Type: bigint},
		{Fn: "MAX", Column: "s", Type: text},
		{Fn: "FIRST_VALUE", Column: "v", Type: bigint},
		{Fn: "SUM", Column: "v", Filter: "keep", Distinct: true, Type: bigint},
		{Fn: "COUNT", Column: "s", Distinct: true, Type: bigint},
		{Fn: "LISTAGG", Column: "name", Separator: ",", Type: text},
	}
)

func named(calls ...[]aggfunc.Call) []aggfunc.Call {
	all := slices.Concat(calls...)
	for i := range all {
		all[i].As = fmt.Sprint("r", i)
	}
	return all
}

func randomRows(r *rand.Rand, n int, groups int64) (rows []operatortest.Row) {
	floats := []float64{0, math.Copysign(0, -1), math.NaN(), 1.5}
	for range n {
		values := []any{true, r.Int64N(groups), fmt.Sprint("n", r.IntN(3)), floats[r.IntN(4)], r.Int64N(int64(n)), strings.Repeat("ab", r.IntN(20)), r.IntN(2) == 0}
		if r.IntN(4) == 0 {
			values[1+r.IntN(len(values)-1)] = nil
		}
		rows = append(rows, operatortest.Of(batch.NoTime, values...))
	}
	return rows
}

func encode(t *testing.T, config any) string {
	t.Helper()
	b, err := json.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func finalSpec(t *testing.T, c groupagg.Config, in *schema.Schema, keys []string) operatortest.Spec {
	t.Helper()
	if c.AtEnd = true; keys[0] == "all" {
		c.Hidden, c.Always = 1, true
	}
	return operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: encode(t, c), Inputs: []native.Input{{Schema: in}}, Key: keys}
}

func partialSpec(t *testing.T, c PartialConfig) operatortest.Spec {
	t.Helper()
	if c.Keys[0] == "all" {
		c.Hidden = 1
	}
	return operatortest.Spec{Plan: PlanPartial, New: func() operator.Operator { return NewPartial() }, Config: encode(t, c), Inputs: []native.Input{{Schema: input}}}
}

func aggregate(t *testing.T, r *rand.Rand, spec operatortest.Spec, rows []operatortest.Row) *operatortest.Run {
	t.Helper()
	run := operatortest.Open(t, spec, operatortest.KeepRows)
	defer run.Close()
	for part := range slices.Chunk(rows, 1+r.IntN(200)) {
		if err := run.Operator.Process(0, operatortest.Batch(r, spec.Inputs[0].Schema, part)); err != nil {
			t.Fatal(err)
		}
		if !spec.Ephemeral && r.IntN(4) == 0 {
			run.Barrier()
		}
	}
	if err := run.Operator.EndOfInput(0); err != nil {
		t.Fatal(err)
	}
	return run
}

var keyChoices = [][]string{{"all"}, {"k"}, {"name", "f"}, {"k", "name"}}

func TestHashTableMatchesKeyedState(t *testing.T) {
	live := batch.Live()
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		rows, keys := randomRows(r, r.IntN(3)*r.IntN(900), 1+r.Int64N(400)), keyChoices[seed%4]
		spec := finalSpec(t, groupagg.Config{Calls: named(mergeable[:2], others, mergeable[2:])}, input, keys)
		want := operatortest.Materialise(t, aggregate(t, r, spec, rows).Rows)
		spec.Ephemeral = true
		operatortest.SameTexts(t, fmt.Sprint("seed ", seed), operatortest.Materialise(t, aggregate(t, r, spec, rows).Rows), want)
	}
	if n := batch.Live() - live; n != 0 {
		t.Errorf("%d batches or buffers were not released", n)
	}
}

func TestTwoPhasesMatchOne(t *testing.T) {
	for seed := range uint64(24) {
		r := rand.New(rand.NewPCG(seed, 0))
		rows, keys, calls := randomRows(r, r.IntN(3)*r.IntN(900), 1+r.Int64N(400)), keyChoices[seed%4], named(mergeable[:r.IntN(6)])
		if len(calls) == 0 && keys[0] == "all" {
			continue
		}
		want := operatortest.Materialise(t, aggregate(t, r, finalSpec(t, groupagg.Config{Calls: calls}, input, keys), rows).Rows)
		first := partialSpec(t, PartialConfig{Keys: keys, Calls: calls})
		first.Memory = memory.NewRoot(r.Int64N(2)<<14).Child(memory.Operator, "partial", 0)
		partial := aggregate(t, r, first, rows)
		for _, ephemeral := range []bool{false, true} {
			spec := finalSpec(t, groupagg.Config{Calls: calls, Partial: input.String()}, partial.Plan.Output, keys)
			spec.Ephemeral = ephemeral
			operatortest.SameTexts(t, fmt.Sprint("seed ", seed), operatortest.Materialise(t, aggregate(t, r, spec, partial.Rows).Rows), want)
		}
	}
}

func TestGroupsAndDistinctValuesSpill(t *testing.T) {
	for _, keys := range keyChoices[:2] {
		r := rand.New(rand.NewPCG(1, 1))
		rows := randomRows(r, 60_000, 30_000)
		type totals struct {
			rows   int64
			values map[any]bool
		}
		model := map[any]*totals{}
		for _, row := range rows {
			k := row.Values[input.Index(keys[0])]
			if model[k] == nil {
				model[k] = &totals{values: map[any]bool{}}
			}
			model[k].rows++
			if v := row.Values[4]; v != nil {
				model[k].values[v] = true
			}
		}
		var want []operatortest.Row
		for k, m := range model {
			values := []any{k, m.rows, int64(len(m.values))}
			if keys[0] == "all" {
				values = values[1:]
			}
			want = append(want, operatortest.Of(batch.NoTime, values...))
		}
		root := memory.NewRoot(64 << 10)
		spec := finalSpec(t, groupagg.Config{Calls: named(mergeable[:1], others[:1])}, input, keys)
		spec.Ephemeral, spec.Memory = true, root.Child(memory.Operator, "aggregate", 0)
		operatortest.SameTexts(t, keys[0], operatortest.Materialise(t, aggregate(t, r, spec, rows).Rows), operatortest.Materialise(t, want))
		if usage := root.Usage(); usage.Used != 0 || usage.Peak > 512<<10 {
			t.Errorf("key %s: %d bytes remain reserved, and the peak was %d", keys[0], usage.Used, usage.Peak)
		}
	}
}

func TestGlobalResultIsNotRepeatedAfterRestore(t *testing.T) {
	spec := finalSpec(t, groupagg.Config{Calls: named(mergeable[:1])}, input, keyChoices[0])
	first := operatortest.Open(t, spec, operatortest.KeepRows)
	defer first.Close()
	first.Process(0, randomRows(rand.New(rand.NewPCG(1, 1)), 3, 1)...)
	if err := first.Operator.EndOfInput(0); err != nil {
		t.Fatal(err)
	}
	segment := first.Barrier()
	spec.Restored = first.Items
	second := operatortest.Open(t, spec, operatortest.KeepRows, segment)
	defer second.Close()
	if err := second.Operator.EndOfInput(0); err != nil {
		t.Fatal(err)
	}
	operatortest.Equal(t, "both attempts", append(first.Rows, second.Rows...), []operatortest.Row{operatortest.Of(batch.NoTime, int64(3))})
}

func TestPartialAggregationRejectsOversizedKeys(t *testing.T) {
	spec := partialSpec(t, PartialConfig{Keys: []string{"name"}})
	spec.DeadLetters = true
	r := rand.New(rand.NewPCG(1, 1))
	rows := randomRows(r, 2, 1)
	rows[0].Values[2] = strings.Repeat("x", key.MaxWideBytes+1)
	if run := aggregate(t, r, spec, rows); len(run.Rows) != 1 || len(run.Refused) != 1 {
		t.Errorf("got %d groups and dead letters %q, want one of each", len(run.Rows), run.Refused)
	}
}
