package shadow

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Job is the replays and the comparison of a run.
type Job struct {
	ID string
	// UID and Born identify the pipeline, and Limits are those of its namespace.
	UID    string
	Born   int64
	Limits memory.Limits

	Request   *weirv1.StartShadowRunRequest
	Report    *weirv1.ShadowRun // so far
	Fork, End *catalog.Savepoint
	Plan      *deploy.ShadowPlan
	// Answers contains what production has recorded. More can arrive unless Final is set.
	Answers map[answerlog.Call][]byte
	Final   bool
}

// Result has either the report, or the calls for whose answers the job must be repeated.
type Result struct {
	Report  *weirv1.ShadowRun
	Awaited []answerlog.Call
}

// Worker executes jobs.
type Worker struct {
	Blobs      blob.Store
	Modules    udf.Modules
	Quotas     *quota.Accounts
	OpenSource func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error)
	NewState   func(jobgraph.Backend, state.Options) (state.Backend, error)
	// Memory is the account of the process, and MemoryLimit is the limit of each job.
	Memory      *memory.Account
	MemoryLimit int64
	SpillDir    string
	// Secret provides the secrets in the configurations of functions.
	Secret func(ctx context.Context, namespace, name string) (string, error)
	// Redact removes secrets from an error message.
	Redact func(string) string
}

// execution is a running job.
type execution struct {
	*Job
	worker    *Worker
	ctx       context.Context
	cancel    context.CancelCauseFunc
	memory    *memory.Account
	fork, end *cut
	awaited   []answerlog.Call
}

// Execute runs a job. The report contains any error.
func (w *Worker) Execute(ctx context.Context, job *Job) *Result {
	r, report := &execution{Job: job, worker: w}, proto.CloneOf(job.Report)
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	defer r.cancel(nil)
	namespace := w.Memory.Namespace(job.Fork.Namespace)
	namespace.SetLimits(job.Limits)
	r.memory = namespace.Child(memory.Query, "replays of shadow run "+job.ID, w.MemoryLimit)
	defer r.memory.Close()
	r.memory.OnAbort(r.cancel)
	if err := panics.Catch(func() error { return r.compare(report) }); err != nil {
		reportError(report, cmp.Or(context.Cause(r.ctx), err), w.Redact)
	}
	if r.awaited != nil {
		return &Result{Awaited: r.awaited}
	}
	return &Result{Report: report}
}

func (r *execution) load() (err error) {
	size := 0
	for _, answer := range r.Answers {
		size += len(answer) + entryOverhead
	}
	if err = r.memory.Reserve(int64(size)); err == nil {
		r.fork, err = loadCut(r.ctx, r.worker.Blobs, r.Fork)
	}
	if err == nil {
		r.end, err = loadCut(r.ctx, r.worker.Blobs, r.End)
	}
	return err
}

// compare replays the input to both versions, and fills in the result.
func (r *execution) compare(result *weirv1.ShadowRun) error {
	if err := r.load(); err != nil {
		return err
	}
	deployed := &deploy.ShadowPlan{Graph: r.fork.graph}
	production, err := r.replay(deployed)
	if err != nil {
		return fmt.Errorf("cannot replay the input through the deployed version: %w", err)
	}
	result.InputRecords = production.records
	if !r.Final && len(production.unanswered) > 0 {
		r.awaited = slices.Collect(maps.Keys(production.unanswered))
		return nil
	}
	shadow, err := r.replay(r.Plan)
	c := &comparison{ctx: r.ctx, memory: r.memory, request: r.Request, report: result}
	c.addCalls(production.unanswered, shadow.unanswered)
	if err != nil {
		return fmt.Errorf("the new version failed: %w", err)
	}
	if err := c.addOutputs(production.outputs, shadow.outputs, nil); err != nil {
		return err
	}
	if c.differingKeys > 0 {
		// Differences between two replays of the same version are not caused by the change.
		control, err := r.replay(deployed)
		if err != nil {
			return fmt.Errorf("cannot replay the input through the deployed version: %w", err)
		}
		if err := c.addOutputs(production.outputs, shadow.outputs, control.outputs); err != nil {
			return err
		}
	}
	c.conclude()
	return nil
}
