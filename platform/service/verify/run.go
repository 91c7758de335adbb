package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// run is the leader's part of one verification.
type run struct {
	*Service
	pipeline *catalog.Pipeline
	plan     *physical.Plan
	mode     Mode
	report   *weirv1.Verification
}

// selectTargets adds the named results to the report, and returns the results that can be recomputed.
func (r *run) selectTargets(ctx context.Context, names []string) (targets []*Target, err error) {
	var known []string
	for _, n := range r.plan.Nodes {
		title := deploy.ResultName(n.Stored)
		_, name, isResult := strings.Cut(title, " ")
		if !isResult {
			continue
		}
		if known = append(known, name); len(names) == 0 && !isVerifiable(n) {
			r.report.SkippedSinks = append(r.report.SkippedSinks, name)
		} else if len(names) == 0 || slices.Contains(names, name) {
			if t, err := r.analyze(ctx, n); err != nil {
				r.report.Results = append(r.report.Results, &weirv1.VerifiedResult{Name: title, Verdict: inconclusive, Reason: err.Error()})
			} else {
				targets = append(targets, t)
			}
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "view or sink %q not found in pipeline %s", name, r.pipeline.Name),
				"its views and sinks are: %s", strings.Join(known, ", "))
		}
	}
	return targets, nil
}

// hold creates a savepoint, and returns a job for its checkpoint. The pipeline publishes no later checkpoint until release is
// called or the limit has passed. Correctness does not depend on that, because workers check the marks in the database.
func (r *run) hold(ctx context.Context, limit time.Duration, targets []*Target) (job *Job, release func(), err error) {
	p := r.pipeline
	job = &Job{Namespace: p.Namespace, Name: p.Name, UID: p.UID, Born: p.Created, Graph: r.plan.Graph, Targets: targets, Mode: r.mode}
	if namespace, ok := r.Pipelines.Catalog().Namespace(p.Namespace); ok {
		job.Limits = namespace.Limits.Memory
	}
	holding, cancel := context.WithCancel(ctx)
	waiting, stop := context.WithTimeout(ctx, maxCheckpointWait)
	held, ended := make(chan error, 2), make(chan struct{})
	go func() {
		defer close(ended)
		defer stop()
		var first sync.Once
		_, err := r.Checkpoints.HeldSavepoint(waiting, p.UID, savepoints.VerificationLabel, func(m *snapshot.Manifest, digest snapshot.Digest) {
			first.Do(func() {
				limited, cancel := context.WithTimeout(holding, limit)
				defer cancel()
				job.Checkpoint, job.Savepoint = m.Meta.Checkpoint, digest
				held <- r.readMarks(limited, m, targets)
				<-limited.Done()
			})
		})
		held <- fmt.Errorf("cannot take a checkpoint: %w", cmp.Or(err, catalog.ErrStale))
	}()
	release = func() {
		cancel()
		<-ended
	}
	if err := <-held; err != nil {
		release()
		return nil, nil, err
	}
	return job, release, nil
}

func (r *run) readMarks(ctx context.Context, m *snapshot.Manifest, targets []*Target) (err error) {
	if want := r.pipeline.Current.Number; m.Meta.Revision != want {
		return fmt.Errorf("the latest checkpoint belongs to revision %d instead of %d; retry when the current revision is running", m.Meta.Revision, want)
	}
	for _, t := range targets {
		if t.Marks, err = sink.StoredMarks(ctx, r.Pipelines.Options.Blobs, m, t.Operator, snapshot.KindMarks, snapshot.KindPendingMarks); err != nil {
			return err
		}
	}
	return nil
}

// verify compares the targets once, and repairs them if the mode requires it.
func (r *run) verify(ctx context.Context, targets []*Target) ([]*Outcome, error) {
	job, release, err := r.hold(ctx, MaxSnapshotHold, targets)
	if err != nil {
		return nil, err
	}
	r.report.Checkpoint = job.Checkpoint
	var written *journal
	if r.mode.Repairs {
		written = newJournal(ctx, r.Pipelines.Options.Blobs, r.plan, targets)
		defer r.Checkpoints.ObserveManifests(job.UID, func(m *snapshot.Manifest) {
			if m.Meta.Revision == r.pipeline.Current.Number {
				written.observe(ctx, m)
			}
		})()
	}
	outcomes, err := r.Dispatch(ctx, job, release)
	if release(); err != nil {
		return nil, err
	}
	for i, o := range outcomes {
		if !r.mode.Repairs {
			continue
		}
		if err := r.repair(ctx, targets[i], o, written); err != nil {
			o.note("the repair failed: %v", err)
		} else if v := o.Report; v.Reason == "" && v.DifferingKeys == v.RepairedKeys+v.SupersededKeys {
			if err := r.Completeness.RecordRepair(ctx, r.pipeline, targets[i].Operator); err != nil {
				o.note("the sink is still reported as incomplete: %v", err)
			}
		}
	}
	return outcomes, nil
}

// repair writes the corrections of a sink.
func (r *run) repair(ctx context.Context, t *Target, o *Outcome, written *journal) error {
	for _, part := range splitTransactions(o.Corrections) {
		if err := r.write(ctx, t, o, part, written); err != nil {
			return err
		}
	}
	return nil
}

// write commits corrections between two transactions of their sink.
func (r *run) write(ctx context.Context, t *Target, o *Outcome, part []Correction, written *journal) error {
	r.deleteSavepoints(ctx, r.pipeline.UID) // the comparison has finished
	job, release, err := r.hold(ctx, MaxRepairHold, []*Target{t})
	if err != nil {
		return err
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, MaxRepairHold)
	defer cancel()
	if job.Corrections, err = written.unchanged(ctx, t, part); err != nil {
		return err
	}
	if o.Report.SupersededKeys += uint64(len(part) - len(job.Corrections)); len(job.Corrections) == 0 {
		return nil
	}
	repaired, err := r.Dispatch(ctx, job, release)
	if err != nil {
		return err
	}
	o.Report.RepairedKeys += repaired[0].Report.GetRepairedKeys()
	o.Report.Notes = append(o.Report.Notes, repaired[0].Report.GetNotes()...)
	return nil
}
