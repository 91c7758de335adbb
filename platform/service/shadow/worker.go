package shadow

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/record/connector"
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
	Report    *weirv1.ShadowRun // so far; a step of a preview that has one is not executed
	Fork, End *catalog.Savepoint
	Plan      *deploy.ShadowPlan
	// Answers contains what production has recorded. More can arrive unless Final is set.
	Answers map[answerlog.Call][]byte
	Final   bool

	// Steps makes the job a preview. It contains a job without an End for each pipeline, after the producers of its input views.
	Steps []*Job
	// Views contains the savepoints of the views that a preview reads from production, by view.
	Views map[string]*catalog.Savepoint
	// Empty contains the keys of the topics that do not exist yet.
	Empty []string
	// Topics contains the keys of the topics whose rows a step receives from earlier ones.
	Topics []string
	// AllRows makes a step send its differing rows.
	AllRows bool
}

// Result has either the report, or the calls for whose answers the job must be repeated.
type Result struct {
	Report  *weirv1.ShadowRun
	Awaited []answerlog.Call
	// Steps contains the reports of a preview.
	Steps []*weirv1.ShadowRun
}

// Worker executes jobs.
type Worker struct {
	workerjob.Runner
	Modules udf.Modules
	Quotas  *quota.Accounts
	// Secret provides the secrets in the configurations of functions.
	Secret func(ctx context.Context, namespace, name string) (string, error)
	// OpenLookup opens the lookup tables of a preview.
	OpenLookup func(ctx context.Context, kind string, options json.RawMessage, key []string, rows *schema.Schema) (connector.Lookup, error)
}

// execution is a running job.
type execution struct {
	*Job
	*workerjob.Execution
	worker    *Worker
	fork, end *cut // a preview has no end
	awaited   []answerlog.Call
	// production and shadow are the outputs of both versions, when compare has returned.
	production, shadow outputs
	differing          []outputPair

	// The other fields are set only in a preview.
	readViews map[string]bool // the feeds that any step reads; see output.feed
	// oldViews and newViews replace the view sources of each version, unless the fork contains their rows.
	oldViews, newViews viewRows
}

// Execute runs a job. The report contains any error.
func (w *Worker) Execute(ctx context.Context, job *Job, send workerjob.Send) *Result {
	if job.Steps != nil {
		return w.preview(ctx, job, send)
	}
	r, report := &execution{Job: job, worker: w}, proto.CloneOf(job.Report)
	err := w.Run(ctx, job.Fork.Namespace, job.Limits, "replays of shadow run "+job.ID, func(running *workerjob.Execution) error {
		r.Execution = running
		if err := r.load(); err != nil {
			return err
		}
		defer r.close()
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

func (r *execution) isPreview() bool { return r.end == nil }

func (r *execution) close() {
	r.production.close()
	r.shadow.close()
}

// compare replays the input to both versions, and fills in the result. The caller must call close.
func (r *execution) compare(result *weirv1.ShadowRun) error {
	production, err := r.replayDeployed()
	if r.production = production.outputs; err != nil {
		return err
	}
	result.InputRecords = production.records
	if !r.Final && len(production.unanswered) > 0 {
		r.awaited = slices.Collect(maps.Keys(production.unanswered))
		return nil
	}
	shadow, err := r.replayNew()
	r.shadow = shadow.outputs
	c := &comparison{execution: r.Execution, request: r.Request, report: result, storedOnly: r.isPreview()}
	if c.addCalls(production.unanswered, shadow.unanswered); err != nil {
		return fmt.Errorf("the new version failed: %w", err)
	}
	if c.storedOnly {
		result.InputRecords = shadow.records
	}
	if err := c.addOutputs(r.production, r.shadow, nil); err != nil {
		return err
	}
	if c.differingKeys > 0 {
		// Differences between two replays of the same version are not caused by the change.
		control, err := r.replayDeployed()
		defer control.outputs.close()
		if err != nil {
			return err
		}
		if err := c.addOutputs(r.production, r.shadow, control.outputs); err != nil {
			return err
		}
	}
	c.conclude()
	r.differing = c.differing
	return nil
}
