package difference

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func spec(t *testing.T, c Config) operatortest.Spec {
	t.Helper()
	columns, err := schema.Parse("k:int64,v:int64")
	if err != nil {
		t.Fatal(err)
	}
	inputs := []native.Input{{Schema: columns, Changelog: true}}
	if c.Collect {
		inputs = append(inputs, inputs[0])
	}
	states := c.States()
	for _, d := range ImplicitStates {
		states = append(states, jobgraph.State{Name: d.Name, Form: "hosted"})
	}
	return operatortest.Spec{
		Plan: func(_ json.RawMessage, inputs []native.Input, key []string) (native.Plan, error) {
			return native.Plan{Config: c, State: states, Output: inputs[0].Schema, Key: slices.Repeat([][]string{key}, len(inputs))}, nil
		},
		New: func() operator.Operator { return New() }, Inputs: inputs, Key: []string{"k"},
	}
}

func row(kind batch.Kind, k, v int64) operatortest.Row {
	return operatortest.Of(batch.NoTime, k, v).As(kind)
}

func tick(t *testing.T, r *operatortest.Run) {
	t.Helper()
	if err := r.Operator.Timers(1); err != nil {
		t.Fatal(err)
	}
}

// collected returns the state after the new query has produced 1=10, 2=21 and 4=40, and the previous one 1=10, 2=20 and 3=30.
func collected(t *testing.T, c Config) []state.Entry {
	t.Helper()
	c.Collect = true
	r := operatortest.Open(t, spec(t, c), operatortest.KeepRows)
	defer r.Close()
	r.Process(0, row(batch.Insert, 1, 10), row(batch.Insert, 2, 20), row(batch.Insert, 5, 50))
	r.Process(1, row(batch.Insert, 1, 10), row(batch.Insert, 2, 20), row(batch.Insert, 3, 30), row(batch.Insert, 6, 60), row(batch.Delete, 6, 60))
	r.Process(0, row(batch.UpdateBefore, 2, 20), row(batch.UpdateAfter, 2, 21), row(batch.Delete, 5, 50), row(batch.Insert, 4, 40))
	if tick(t, r); len(r.Rows) > 0 {
		t.Errorf("it emitted %v while collecting", r.Rows)
	}
	return r.Barrier()
}

// byKey sorts rows by their key, keeping the order of each key's rows.
func byKey(rows []operatortest.Row) string {
	slices.SortStableFunc(rows, func(a, b operatortest.Row) int { return cmp.Compare(a.Values[0].(int64), b.Values[0].(int64)) })
	return fmt.Sprint(rows)
}

func TestTheDifferenceIsEmittedOnce(t *testing.T) {
	for c, want := range map[Config][]operatortest.Row{
		{}:                            {row(batch.Delete, 2, 20), row(batch.Insert, 2, 21), row(batch.Delete, 3, 30), row(batch.Insert, 4, 40)},
		{Upsert: true}:                {row(batch.UpdateAfter, 2, 21), row(batch.Delete, 3, 30), row(batch.Insert, 4, 40)},
		{Upsert: true, Rewrite: true}: {row(batch.UpdateAfter, 1, 10), row(batch.UpdateAfter, 2, 21), row(batch.Delete, 3, 30), row(batch.Insert, 4, 40)},
	} {
		before := collected(t, c)
		r := operatortest.Open(t, spec(t, c), operatortest.KeepRows, before)
		if tick(t, r); byKey(r.Rows) != byKey(want) {
			t.Errorf("%+v: got %v, want %v", c, r.Rows, want)
		}
		restored := operatortest.Open(t, spec(t, c), operatortest.KeepRows, before, r.Barrier())
		if tick(t, restored); len(restored.Rows) > 0 {
			t.Errorf("%+v: it emitted %v again after a restore", c, restored.Rows)
		}
		r.Close()
		restored.Close()
	}
}

// The original pipeline may have received the two rows of key 1 in the other order.
func TestAKeyWithSeveralPreviousRowsIsRewritten(t *testing.T) {
	collector := operatortest.Open(t, spec(t, Config{Upsert: true, Collect: true}), operatortest.KeepRows)
	defer collector.Close()
	collector.Process(0, row(batch.Insert, 1, 11), row(batch.Insert, 2, 20))
	collector.Process(1, row(batch.Insert, 1, 10), row(batch.Insert, 1, 11), row(batch.Insert, 2, 20), row(batch.Insert, 2, 20))
	r := operatortest.Open(t, spec(t, Config{Upsert: true}), operatortest.KeepRows, collector.Barrier())
	defer r.Close()
	want := []operatortest.Row{row(batch.UpdateAfter, 1, 11)}
	if tick(t, r); byKey(r.Rows) != byKey(want) {
		t.Errorf("got %v, want %v", r.Rows, want)
	}
}

func TestALargeDifferenceIsSpreadOverCheckpoints(t *testing.T) {
	defer func(limit int) { maxEpochBytes = limit }(maxEpochBytes)
	maxEpochBytes = 1
	c := Config{Upsert: true}
	r := operatortest.Open(t, spec(t, c), operatortest.KeepRows, collected(t, c))
	defer r.Close()
	if tick(t, r); len(r.Rows) != 1 {
		t.Fatalf("the first transaction has the rows %v", r.Rows)
	}
	r.Process(0, row(batch.Insert, 3, 31), row(batch.Delete, 4, 40))
	for range 3 {
		r.Barrier()
		tick(t, r)
	}
	want := []operatortest.Row{row(batch.UpdateAfter, 2, 21), row(batch.Delete, 3, 30), row(batch.Insert, 3, 31), row(batch.Insert, 4, 40), row(batch.Delete, 4, 40)}
	if byKey(r.Rows) != byKey(want) {
		t.Errorf("got %v, want %v", r.Rows, want)
	}
}

func TestRowsCanExceedAStateValue(t *testing.T) {
	open := func(c Config, restored ...[]state.Entry) *operatortest.Run {
		s := spec(t, c)
		for i := range s.Inputs {
			s.Inputs[i].Schema = schema.MustParse("k:int64,v:utf8")
		}
		r := operatortest.Open(t, s, operatortest.KeepRows, restored...)
		t.Cleanup(r.Close)
		return r
	}
	text := strings.Repeat("abc", state.MaxValueBytes)
	large := func(k int64, suffix string) operatortest.Row { return operatortest.Of(batch.NoTime, k, text+suffix) }
	for upsert, want := range map[bool][]operatortest.Row{
		false: {large(2, "old").As(batch.Delete), large(2, "new")},
		true:  {large(2, "new").As(batch.UpdateAfter)},
	} {
		r := open(Config{Upsert: upsert, Collect: true})
		r.Process(0, large(1, ""), large(2, "new"), large(3, ""), large(3, "").As(batch.Delete))
		r.Process(1, large(1, ""), large(2, "old"))
		r = open(Config{Upsert: upsert}, r.Barrier())
		if tick(t, r); byKey(r.Rows) != byKey(want) {
			t.Errorf("upsert %t: the %d emitted rows are wrong", upsert, len(r.Rows))
		}
		r.RequireNoState()
	}
}
