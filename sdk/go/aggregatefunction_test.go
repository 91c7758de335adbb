package weir_test

import (
	"fmt"
	"testing"

	weir "github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/weirtest"
)

type addition struct{ Sum, N int64 }

var _ = weir.AggregateFunction("total", weir.Accumulator[int64, addition, int64]{
	Add: func(t *addition, values []int64) error {
		for _, v := range values {
			t.Sum += v
		}
		t.N += int64(len(values))
		return nil
	},
	Remove: func(t *addition, values []int64) error {
		for _, v := range values {
			t.Sum -= v
		}
		t.N -= int64(len(values))
		return nil
	},
	Merge:  func(t, part *addition) error { t.Sum, t.N = t.Sum+part.Sum, t.N+part.N; return nil },
	Result: func(t *addition) (int64, error) { return t.Sum, nil },
})

type givenGroup struct {
	State  []byte `weir:"state,null"`
	Add    []int64
	Remove []int64
	Merge  [][]byte
}

type madeGroup struct {
	State []byte
	Value int64
}

func TestAnAggregateFunctionContinuesFromItsState(t *testing.T) {
	next := func(group givenGroup) madeGroup {
		t.Helper()
		h := weirtest.New(t, "total")
		h.Send("in", group)
		rows := weirtest.Rows[madeGroup](h, "out")
		if len(rows) != 1 {
			t.Fatalf("%d rows, failures %v", len(rows), h.Failures())
		}
		return rows[0]
	}
	a := next(givenGroup{Add: []int64{1, 2, 3}, Remove: []int64{}, Merge: [][]byte{}})
	b := next(givenGroup{State: a.State, Add: []int64{10}, Remove: []int64{2}, Merge: [][]byte{}})
	c := next(givenGroup{State: b.State, Add: []int64{}, Remove: []int64{}, Merge: [][]byte{a.State}})
	if got := fmt.Sprint(a.Value, b.Value, c.Value); got != "6 14 20" {
		t.Errorf("the values are %s, want 6 14 20", got)
	}
}
