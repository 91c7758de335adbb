package pipelines

import (
	"context"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// PlanningMeter returns a meter that stops planning when ctx is done. It charges memory to a namespace as a query with the
// given limit would, until the caller calls done.
func PlanningMeter(ctx context.Context, process *memory.Account, namespace string, limits catalog.MemoryLimits, queryLimit int64) (meter *budget.Meter, done func()) {
	parent := process.Namespace(namespace)
	parent.SetLimits(memory.Limits(limits))
	account := parent.Child(memory.Query, "planning", queryLimit)
	ctx, cancel := context.WithCancelCause(ctx)
	account.OnAbort(cancel)
	return budget.New(ctx, account), func() {
		cancel(nil)
		account.Close()
	}
}
