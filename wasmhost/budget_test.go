package wasmhost

import (
	"errors"
	"testing"
	"time"
)

var errBudget = errors.New("over budget")

type testBudget struct {
	Imports
	used, limit int64
}

func (*testBudget) Log(int, []byte) {}

func (b *testBudget) ReserveMemory(bytes int64) error {
	if b.used+bytes > b.limit {
		return errBudget
	}
	b.used += bytes
	return nil
}

func (b *testBudget) ReleaseMemory(bytes int64) { b.used -= bytes }

func TestAnInstanceGrowsOnlyWithinItsBudget(t *testing.T) {
	o, budget := opening(t, newHost(t, Options{}), buildGoGuest(t), "a", ""), &testBudget{limit: 10 << 20}
	o.options.Imports = budget
	in, handle := o.must(t)
	opened := in.Stats().MemoryBytes
	_, err := call(t.Context(), in, handle, text(6, 0, ""), CallOptions{Deadline: time.Now().Add(2 * time.Minute)}) // allocates without end
	if grown := int64(in.Stats().MemoryBytes - opened); err == nil || !errors.Is(in.BudgetError(), errBudget) || grown != budget.used {
		t.Errorf("grew by %d bytes with %d reserved: %v, %v", grown, budget.used, err, in.BudgetError())
	}
	if err := in.Close(t.Context()); err != nil || budget.used != 0 {
		t.Errorf("%d bytes are reserved after closing: %v", budget.used, err)
	}
}
