package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/service/workerjob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Job is the part of a run that a worker executes: a comparison, or the repair of one sink.
type Job struct {
	Namespace, Name, UID string
	Born                 int64
	Limits               catalog.MemoryLimits // of the namespace
	Graph                *jobgraph.Graph
	Checkpoint           uint64
	Savepoint            snapshot.Digest
	Targets              []*Target
	Mode                 Mode
	// Corrections makes the job a repair of its only target.
	Corrections []Correction
}

// Mode selects the corrections that a comparison returns.
type Mode struct {
	Repairs      bool // for missing and altered rows
	DeletesExtra bool // also for the keys that the query does not produce
	Unlimited    bool // for several transactions
}

// Correction is the expected row of a differing key. Both are packed.
type Correction struct {
	Key, Row []byte
	Missing  bool
	// Extra is set if Row is an actual row, which is to be deleted.
	Extra bool
	// Loose is set if the pipeline can write that row with another spelling of its key.
	Loose bool
}

// Outcome is the result of a job for one target.
type Outcome struct {
	Report      *weirv1.VerifiedResult
	Corrections []Correction
	Truncated   bool // some corrections exceed the limit
}

func (o *Outcome) note(format string, args ...any) {
	o.Report.Notes = append(o.Report.Notes, fmt.Sprintf(format, args...))
}

// Worker executes jobs in this process.
type Worker struct {
	workerjob.Runner
	OpenSink    func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error)
	NewOperator func(kind string) (operator.Operator, error)
}

// execution is a running job.
type execution struct {
	*Worker
	*workerjob.Execution
	job        *Job
	plan       *physical.Plan
	manifest   *snapshot.Manifest
	progress   map[string]source.Progress
	watermarks map[string]int64
}

// Execute returns an outcome for each target of a job. It calls release when the pipeline can publish again.
func (w *Worker) Execute(ctx context.Context, job *Job, release func()) (outcomes []*Outcome, err error) {
	ctx = connector.For(ctx, connector.Caller{PipelineUID: job.UID})
	err = w.Run(ctx, job.Namespace, memory.Limits(job.Limits), "verification of "+job.Name, func(running *workerjob.Execution) (err error) {
		e := &execution{Worker: w, Execution: running, job: job, plan: physical.LoadPlan(job.Graph)}
		if len(job.Corrections) > 0 {
			outcomes, err = e.repair()
		} else {
			outcomes, err = e.compareAll(release)
		}
		return err
	})
	if err != nil {
		return nil, errors.New(w.message(err))
	}
	return outcomes, nil
}

// message returns the text of an error for a report.
func (w *Worker) message(err error) string { return strings.ToValidUTF8(w.Redact(err.Error()), "") }

// explain is like message, but prefers the cause of a cancellation.
func (e *execution) explain(err error) string {
	return e.message(cmp.Or(context.Cause(e.Context), err))
}

func (e *execution) compareAll(release func()) (outcomes []*Outcome, err error) {
	targets := e.job.Targets
	comparisons, failures := make([]*comparison, len(targets)), make([]error, len(targets))
	for i, t := range targets {
		comparisons[i] = e.newComparison(t)
		defer comparisons[i].spool.Close()
	}
	// Tables are copied first, so that the databases need not keep their snapshots during the recomputation.
	var opening, copying sync.WaitGroup
	for i, t := range targets {
		if e.plan.Node(t.Operator).Kind == sink.Kind {
			opening.Add(1)
			copying.Go(func() {
				opened := sync.OnceFunc(opening.Done)
				defer opened()
				failures[i] = panics.Catch(func() error { return e.copyTable(t, comparisons[i], opened) })
			})
		}
	}
	opening.Wait()
	release()
	copying.Wait()
	if err := e.readCheckpoint(); err != nil {
		return nil, fmt.Errorf("cannot read checkpoint %d: %w", e.job.Checkpoint, err)
	}
	for i, c := range comparisons {
		if failures[i] == nil {
			failures[i] = e.compare(targets[i], c)
		}
		if c.spool.Close(); failures[i] != nil {
			c.Outcome = &Outcome{Report: &weirv1.VerifiedResult{Name: c.Report.Name, Verdict: inconclusive, Reason: e.explain(failures[i])}}
		}
		outcomes = append(outcomes, c.Outcome)
	}
	return outcomes, nil
}

func (e *execution) readCheckpoint() (err error) {
	j := e.job
	if e.manifest, err = snapshot.ReadManifest(e.Context, e.Blobs, snapshot.SavepointName(j.UID, j.Checkpoint, j.Savepoint), j.Savepoint); err != nil {
		return err
	}
	if e.progress, err = sourcebound.ProgressIn(e.Context, e.Blobs, j.Graph, e.manifest); err != nil {
		return err
	}
	e.watermarks, err = backfill.WatermarksIn(e.Context, e.Blobs, e.manifest)
	return err
}

func (e *execution) newComparison(t *Target) *comparison {
	n := e.plan.Node(t.Operator)
	rows, key := inputOf(n), sinkKey(n)
	upserts := len(key) > 0
	c := &comparison{
		Outcome: &Outcome{Report: &weirv1.VerifiedResult{Name: deploy.ResultName(n.Stored), Verdict: inconclusive}},
		rounded: t.Rounded, repairs: e.job.Mode.Repairs && upserts, deletesExtra: e.job.Mode.DeletesExtra,
	}
	c.writes = e.job.emptyCorrections()
	c.deletes = c.writes
	if v := physical.As[view.Config](n.Stored); v != nil && !v.Counted {
		key, upserts = n.Key[0], !v.Unordered
	}
	keyless := len(key) == 0
	for _, f := range rows.Fields {
		c.storage = append(c.storage, database.Storage{Converts: containsMap(&f.Type)}) // the order of entries is undefined
		switch rounded := t.Rounded && isFloat(f); {
		case keyless && !rounded:
			key = append(key, f.Name)
		case rounded && slices.Contains(key, f.Name):
			t.doubt(dependsOn(registry.Rounding))
		}
	}
	c.spool = newSpool(e.SpillContext(), rows, key, upserts)
	return c
}

func containsMap(t *schema.Type) bool {
	for i := range t.Children() {
		if containsMap(t.Child(i)) {
			return true
		}
	}
	return t.Kind == schema.Map
}

func (e *execution) compare(t *Target, c *comparison) error {
	rejected, err := e.recompute(t, c.spool)
	if err != nil {
		return err
	}
	if rejected > 0 {
		c.note("rows that cannot be decoded or computed are not part of the expected result (rows: %d)", rejected)
	}
	if n := e.plan.Node(t.Operator); n.Kind == view.Kind {
		if err := e.copyView(n, c.spool); err != nil {
			return fmt.Errorf("cannot read the view: %w", err)
		}
	}
	c.doubt = t.Doubt
	if err := c.spool.Each(c.add); err != nil {
		return err
	}
	if c.conclude(); c.Report.Verdict == different && e.job.Mode.Repairs && !c.repairs {
		c.note("only sinks with a primary key can be repaired; to rebuild a view, apply the pipeline with --backfill")
	}
	return nil
}

func (e *execution) copyView(n *physical.Node, into *packedSpool) error {
	rows, err := view.NewReader(physical.As[view.Config](n.Stored), inputOf(n), n.Key[0], inputOf(n), e.manifest.Meta.TakenMicros, func(b *batch.Batch) error {
		return into.add(b, actual, 0)
	})
	if err != nil {
		return err
	}
	if err := e.readState(n, func(entry state.Entry) error { return rows.Add(&entry) }); err != nil {
		return err
	}
	return rows.Flush()
}

// readState visits the keyed state of a node in the checkpoint.
func (e *execution) readState(n *physical.Node, visit func(state.Entry) error) error {
	if e.manifest.Operator(n.Stored.ID) == nil {
		return nil
	}
	if err := migrate.CheckConverted(n.Stored, e.manifest); err != nil {
		return err
	}
	reader, err := snapshot.OpenReader(e.Context, e.Blobs, e.manifest, n.Stored.ID, snapshot.AllGroups())
	if err != nil {
		return err
	}
	return reader.Range(e.Context, 0, math.MaxUint64, visit)
}
