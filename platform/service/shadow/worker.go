package shadow

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/workerjob"
	"github.com/weirstream/weir/raftmeta/catalog"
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
	workerjob.Runner
	Modules udf.Modules
	Quotas  *quota.Accounts
	// Secret provides the secrets in the configurations of functions.
	Secret func(ctx context.Context, namespace, name string) (string, error)
}

// execution is a running job.
type execution struct {
	*Job
	*workerjob.Execution
	worker    *Worker
	fork, end *cut
	awaited   []answerlog.Call
}

// Execute runs a job. The report contains any error.
func (w *Worker) Execute(ctx context.Context, job *Job) *Result {
	r, report := &execution{Job: job, worker: w}, proto.CloneOf(job.Report)
	err := w.Run(ctx, job.Fork.Namespace, job.Limits, "replays of shadow run "+job.ID, func(running *workerjob.Execution) error {
		r.Execution = running
		return r.compare(report)
	})
	if reportError(report, err, w.Redact); r.awaited != nil {
		return &Result{Awaited: r.awaited}
	}
	return &Result{Report: report}
}

func (r *execution) load() (err error) {
	size := 0
	for _, answer := range r.Answers {
		size += len(answer) + entryOverhead
	}
	if err = r.Account.Reserve(int64(size)); err == nil {
		r.fork, err = loadCut(r.Context, r.worker.Blobs, r.Fork)
	}
	if err == nil {
		r.end, err = loadCut(r.Context, r.worker.Blobs, r.End)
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
	defer production.close()
	if err != nil {
		return fmt.Errorf("cannot replay the input through the deployed version: %w", err)
	}
	result.InputRecords = production.records
	if !r.Final && len(production.unanswered) > 0 {
		r.awaited = slices.Collect(maps.Keys(production.unanswered))
		return nil
	}
	shadow, err := r.replay(r.Plan)
	defer shadow.close()
	c := &comparison{execution: r.Execution, request: r.Request, report: result}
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
		defer control.close()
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
