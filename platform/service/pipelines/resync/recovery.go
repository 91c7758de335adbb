package resync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// recoveryInterval is how often the leader looks for pipelines whose destination has lost output.
const recoveryInterval = 2 * time.Second

// Run resyncs the pipelines with on_data_lost = resync whose destination has lost output, until ctx is canceled.
func (s *Service) Run(ctx context.Context) {
	var handled []catalog.Digest // graphs that require a user's decision
	var failed catalog.Selection
	for backoff.Sleep(ctx, recoveryInterval) {
		if !s.base.Options.Node.Leads() {
			continue
		}
		var manual []catalog.Digest
		for p := range failed.Update(s.base.Catalog(), awaitsRecovery) {
			if slices.Contains(handled, p.Current.Graph) || !s.recoverOutput(ctx, p) {
				manual = append(manual, p.Current.Graph)
			}
		}
		handled = manual
	}
}

// awaitsRecovery excludes a job that fails again before its next checkpoint, which would restart endlessly.
func awaitsRecovery(p *catalog.Pipeline) bool {
	return p.Job.HasLostOutput() && !p.Job.LossAccepted && p.Desired == catalog.DesiredRunning
}

// recoverOutput requests a resync. It returns false if the pipeline does not allow an automatic one.
func (s *Service) recoverOutput(ctx context.Context, p *catalog.Pipeline) bool {
	g, err := s.base.Graph(ctx, p)
	if err == nil {
		if !recoversAutomatically(g) {
			return false
		}
		_, err = s.request(ctx, p, g, "", true)
	}
	if log := s.base.Options.Log.With("pipeline", catalog.Key(p.Namespace, p.Name)); err != nil {
		log.Warn("cannot resync a pipeline whose destination has lost output; retrying", "error", err)
	} else {
		log.Warn("the destination has lost published output; resyncing all tables", "cause", p.Job.Error.Text)
	}
	return true
}

func recoversAutomatically(g *jobgraph.Graph) bool {
	for _, c := range physical.Nodes[source.Config](g) {
		if !c.CapturesChanges() || c.TextOption("on_data_lost") != string(connector.ResyncOnLoss) || c.CheckResync() != nil {
			return false
		}
	}
	sinks := classifySinks(g, nil, true)
	return len(sinks.others) == 0
}

// Repairer is verify.Service.Repair.
type Repairer func(context.Context, *weirv1.RepairPipelineRequest) (*weirv1.RepairPipelineResponse, error)

// repairRetries bounds the attempts at a repair that is rejected or inconclusive.
var repairRetries = backoff.Policy{Initial: recoveryInterval, Max: 10 * time.Minute, Timeout: 24 * time.Hour}

// RunRepairs repairs the keyed sinks of the pipelines that Run has resynced, until ctx is canceled. It deletes no unknown
// rows, so a sink that has any stays diverged.
func (s *Service) RunRepairs(ctx context.Context, repair Repairer) {
	var repairs sync.WaitGroup
	defer repairs.Wait()
	var diverged catalog.Selection
	for started := map[string]uint64{}; backoff.Sleep(ctx, recoveryInterval); {
		wanted := map[string]uint64{}
		for p := range diverged.Update(s.base.Catalog(), awaitsRepair) {
			if !s.base.Options.Node.Leads() {
				continue
			}
			if wanted[p.UID] = p.Divergences; started[p.UID] != p.Divergences {
				repairs.Go(func() { s.repairSinks(ctx, p.UID, p.Divergences, repair) })
			}
		}
		started = wanted
	}
}

func awaitsRepair(p *catalog.Pipeline) bool {
	return p.Resyncs.Repair != 0 && p.Resyncs.Repair == p.Divergences && p.Desired == catalog.DesiredRunning
}

func (s *Service) repairSinks(ctx context.Context, uid string, divergences uint64, repair Repairer) {
	for retry := repairRetries.Start(); backoff.Sleep(ctx, recoveryInterval); {
		p, ok := s.base.Catalog().Pipeline(uid)
		if !ok || !awaitsRepair(p) || !s.base.Options.Node.Leads() || p.Divergences != divergences {
			return
		}
		if !streaming(p, s.status.Tables(ctx, p)) {
			continue
		}
		err := s.repairOnce(ctx, p, repair)
		if err == nil || ctx.Err() != nil {
			return
		}
		s.base.Options.Log.Warn("cannot repair the sinks after a resync", "pipeline", catalog.Key(p.Namespace, p.Name), "error", err)
		if !retry.Wait(ctx) {
			return
		}
	}
}

// streaming reports whether all requested snapshots have been committed.
func streaming(p *catalog.Pipeline, tables []*weirv1.TableStatus) bool {
	return !p.AwaitsResync() && len(tables) > 0 && !slices.ContainsFunc(tables, func(t *weirv1.TableStatus) bool {
		return t.GetResyncPending() || t.GetPhase() != string(connector.TableStreaming)
	})
}

func (s *Service) repairOnce(ctx context.Context, p *catalog.Pipeline, repair Repairer) error {
	g, err := s.base.Graph(ctx, p)
	if err != nil {
		return err
	}
	sinks := slices.DeleteFunc(classifySinks(g, nil, true).repairable, func(name string) bool {
		return !s.completeness.Diverged(ctx, p, planner.SinkID(name)) || !s.completeness.Diverged(ctx, p, name) // the ID in a pipeline file has no prefix
	})
	if len(sinks) == 0 {
		return nil
	}
	r, err := repair(ctx, &weirv1.RepairPipelineRequest{Namespace: p.Namespace, Name: p.Name, Results: sinks, Unlimited: true})
	if reason := r.GetVerification().GetReason(); reason != "" {
		return errors.New(reason)
	}
	for _, result := range r.GetVerification().GetResults() {
		if result.GetVerdict() == weirv1.Verification_VERDICT_INCONCLUSIVE {
			return fmt.Errorf("sink %s: %s", result.GetName(), result.GetReason())
		}
	}
	return err
}
