package workerjob

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Runner contains the resources of a process that all jobs use.
type Runner struct {
	Blobs      blob.Store
	OpenSource func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error)
	NewState   func(jobgraph.Backend, state.Options) (state.Backend, error)
	// Memory is the account of the process, and MemoryLimit is the limit of each job.
	Memory      *memory.Account
	MemoryLimit int64
	SpillDir    string
	// Redact removes secrets from an error message.
	Redact func(string) string
}

// Execution is a running job. Its context is canceled and its account is closed when the job ends.
type Execution struct {
	Context context.Context
	Cancel  context.CancelCauseFunc
	Account *memory.Account

	spillDir string
}

// Run calls job with a memory account of the given name, which counts as a query of the namespace. It turns a panic into an
// error. If the job fails after it was canceled, the error is the cause of the cancellation.
func (r *Runner) Run(ctx context.Context, namespace string, limits memory.Limits, name string, job func(*Execution) error) error {
	parent := r.Memory.Namespace(namespace)
	parent.SetLimits(limits)
	e := &Execution{Account: parent.Child(memory.Query, name, r.MemoryLimit), spillDir: r.SpillDir}
	e.Context, e.Cancel = context.WithCancelCause(ctx)
	defer e.Cancel(nil)
	defer e.Account.Close()
	e.Account.OnAbort(e.Cancel)
	if err := panics.Catch(func() error { return job(e) }); err != nil {
		return cmp.Or(context.Cause(e.Context), err)
	}
	return nil
}

// SpillContext returns the resources of a spool or a spill buffer, with an account of its own.
func (e *Execution) SpillContext() *operator.Context {
	return &operator.Context{Memory: e.Account.Child(memory.Operator, "comparison", 0), SpillDir: e.spillDir, Lifetime: e.Context}
}
