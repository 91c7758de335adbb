// Package verify compares the views and database tables of a pipeline with results that are recomputed from its input.
//
// The leader takes a savepoint, and delays the next checkpoint until a worker has opened a snapshot of each table. The
// worker then recomputes each result up to the savepoint's positions, and compares it by key. A difference is proven only
// if every correct execution has the same result. See ADR 145, and ADR 146 for repairs.
package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/twophase"
	"github.com/weirstream/weir/platform/service/pipelines/completeness"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/service/workerjob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of verifications.
const (
	// MaxDuration limits a run.
	MaxDuration = 6 * time.Hour
	// MaxSnapshotHold and MaxRepairHold limit the delay of a checkpoint while snapshots are opened, and while a sink is repaired.
	MaxSnapshotHold = 10 * time.Second
	MaxRepairHold   = 30 * time.Second

	maxCheckpointWait = 5 * time.Minute
	sweepEvery        = 10 * time.Second
)

// The verdicts, in the order of their precedence.
const (
	equal        = weirv1.Verification_VERDICT_EQUAL
	inconclusive = weirv1.Verification_VERDICT_INCONCLUSIVE
	different    = weirv1.Verification_VERDICT_DIFFERENT
)

// Checkpoints is the leader's checkpoint coordinator.
type Checkpoints interface {
	HeldSavepoint(ctx context.Context, uid, label string, held func(*snapshot.Manifest, snapshot.Digest)) (id string, err error)
	ObserveManifests(uid string, observe func(*snapshot.Manifest)) (stop func())
}

// Service runs verifications on the leader.
type Service struct {
	Pipelines    *deploy.Service
	Savepoints   *savepoints.Service
	Checkpoints  Checkpoints
	Completeness *completeness.Service
	// Dispatch calls Worker.Execute on a worker.
	Dispatch func(ctx context.Context, job *Job, release func()) ([]*Outcome, error)

	admission workerjob.Admission
}

// Verify compares the results of a pipeline.
func (s *Service) Verify(ctx context.Context, r *weirv1.VerifyPipelineRequest) (*weirv1.VerifyPipelineResponse, error) {
	report, err := s.execute(ctx, r.GetNamespace(), r.GetName(), r.GetResults(), Mode{})
	return &weirv1.VerifyPipelineResponse{Verification: report}, err
}

// Repair compares the results of a pipeline, and rewrites the missing and altered rows of its sinks.
func (s *Service) Repair(ctx context.Context, r *weirv1.RepairPipelineRequest) (*weirv1.RepairPipelineResponse, error) {
	report, err := s.execute(ctx, r.GetNamespace(), r.GetName(), r.GetResults(), Mode{Repairs: true, DeletesExtra: r.GetDeleteExtra(), Unlimited: r.GetUnlimited()})
	return &weirv1.RepairPipelineResponse{Verification: report}, err
}

func (s *Service) execute(ctx context.Context, namespace, name string, results []string, mode Mode) (*weirv1.Verification, error) {
	p, err := s.Pipelines.Find("verify", topics.Namespace(namespace), name)
	if err != nil {
		return nil, err
	}
	if err := s.admit(p); err != nil {
		return nil, err
	}
	defer s.leave(context.WithoutCancel(ctx), p)
	ctx, cancel := context.WithTimeoutCause(ctx, MaxDuration, fmt.Errorf("the verification exceeded the time limit of %s", MaxDuration))
	defer cancel()
	g, err := s.Pipelines.StoredGraph(ctx, p.Current.Graph)
	if err != nil {
		return nil, err
	}
	report := &weirv1.Verification{Revision: p.Current.Number}
	r := &run{Service: s, pipeline: p, plan: physical.LoadPlan(twophase.Merge(g)), mode: mode, report: report}
	targets, err := r.selectTargets(ctx, results)
	switch {
	case err != nil:
		return nil, err
	case len(targets) > 0:
		if err := r.verifyAll(ctx, targets); err != nil {
			report.Verdict, report.Reason = inconclusive, cmp.Or(context.Cause(ctx), err).Error()
		}
	case len(report.Results) == 0:
		report.Verdict, report.Reason = inconclusive, "the pipeline has no materialized view and no SQL database sink"
	}
	slices.SortFunc(report.Results, func(a, b *weirv1.VerifiedResult) int { return strings.Compare(a.Name, b.Name) })
	for _, result := range report.Results {
		report.Verdict = max(report.Verdict, result.Verdict)
	}
	return report, nil
}

func (s *Service) admit(p *catalog.Pipeline) error {
	switch err := s.admission.Admit(p); {
	case errors.Is(err, workerjob.ErrPipelineBusy):
		return problem.Hint(problem.Refuse(catalog.ErrConflict, "pipeline %s is already being verified", p.Name), "retry when that verification has finished")
	case err != nil:
		return problem.Hint(problem.Refuse(catalog.ErrLimit, "too many verifications are running (the limits are %d per namespace and %d in total)", workerjob.MaxRunning, workerjob.MaxRunningTotal),
			"retry when another verification has finished")
	}
	return nil
}

func (s *Service) leave(ctx context.Context, p *catalog.Pipeline) {
	s.admission.Leave(p.UID)
	s.deleteSavepoints(ctx, "")
}

// deleteSavepoints deletes the savepoints of the runs that have ended, and of the run of the pipeline with the given UID.
func (s *Service) deleteSavepoints(ctx context.Context, uid string) {
	ctx, cancel := context.WithTimeout(ctx, sweepEvery)
	defer cancel()
	s.Savepoints.DeleteTemporary(ctx, func(sp *catalog.Savepoint) bool {
		return sp.Label == savepoints.VerificationLabel && (sp.UID == uid || !s.admission.Running(sp.UID))
	})
}

// Run deletes the savepoints that interrupted runs have left, until ctx is canceled.
func (s *Service) Run(ctx context.Context) {
	for backoff.Sleep(ctx, sweepEvery) {
		if s.Pipelines.Options.Node.Leads() {
			s.deleteSavepoints(ctx, "")
		}
	}
}
