package pipelines

import (
	"context"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planversion"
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

// Compile compiles a pipeline with the plan version that applies unless the text sets one. It stops when ctx is done, and is charged to
// the memory of the namespace.
func (s *Service) Compile(ctx context.Context, namespace string, text []byte, version planversion.Version) (*pipelinespec.Pipeline, []pipelinespec.Problem, error) {
	state := s.Catalog()
	if _, ok := state.Namespace(namespace); !ok { // the caller reports it; an account would never be closed
		namespace = catalog.DefaultNamespace
	}
	var limits catalog.MemoryLimits
	if n, ok := state.Namespace(namespace); ok {
		limits = n.Limits.Memory
	}
	meter, done := PlanningMeter(ctx, s.Options.Memory, namespace, limits, s.Options.QueryBytes)
	defer done()
	file, problems, err := frontend.ParseMetered(meter, text, version)
	if err != nil && ctx.Err() == nil {
		err = problem.Hint(problem.Refuse(catalog.ErrLimit, "plan the script: %v", err), "simplify the script, or raise the limit named in the error")
	}
	return file, problems, err
}
