package agent

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// start starts an attempt. A startup error is reported as a task failure.
func (a *Agent) start(ctx context.Context, w *wish) {
	p := w.Pipeline
	a.worker.Keep(p.UID, p.Job.Regions) // stop the other regions first to free their resources
	j := &job{name: catalog.Key(p.Namespace, p.Name), attempt: p.Job.Attempt, regions: p.Job.Regions}
	if p.Job.Last != nil {
		j.last = p.Job.Last.ID
	}
	a.mu.Lock()
	a.jobs[p.UID] = j
	delete(a.stuck, p.UID) // discard the previous attempt's unwritten checkpoint
	a.mu.Unlock()
	s, err := a.spec(ctx, w)
	if err == nil && a.options.Admit != nil {
		err = a.options.Admit(ctx, p, s.Graph)
	}
	if err == nil {
		err = failpoint.Hit(failpoint.AttemptStarting)
	}
	if err == nil {
		a.update(p.UID, p.Job.Attempt, func(j *job) { j.graph, j.of = s.Graph, p.Current.Graph })
		err = a.worker.Start(s)
	}
	if err != nil {
		// Attribute the failure to a region that was starting, not to one that keeps running.
		a.Failed(worker.Failure{UID: p.UID, Attempt: p.Job.Attempt, Region: max(slices.Index(p.Job.Regions, p.Job.Attempt), 0), Err: err})
	}
	a.compact(w, p.Job.Attempt)
	a.leader.Wake() // the idle heartbeat interval would delay the first progress report by a second
	if err == nil && p.Job.Awaited() {
		a.preparing.Go(func() { a.hurry(p.UID, p.Job.Attempt) })
	}
}

// spec reads the job graph of an attempt and the checkpoint that the attempt starts from.
func (a *Agent) spec(ctx context.Context, w *wish) (worker.Start, error) {
	p := w.Pipeline
	if p.Succeeded && !p.Job.Unpublished() { // it was resumed during the cutover, and would repeat the output of its successor
		return worker.Start{}, fmt.Errorf("start pipeline %s: a backfill has replaced it", p.Name)
	}
	if (catalog.Settings{Level: w.Level}).Outdated() { // its leader and the other workers may not read what this worker writes
		return worker.Start{}, fmt.Errorf("start pipeline %s: the catalog has format %d, but this worker requires format %d; upgrade all controllers", p.Name, w.Level, catalog.PreviousFormat)
	}
	s := worker.Start{Pipeline: catalog.Key(p.Namespace, p.Name), UID: p.UID, Born: p.Created, Attempt: p.Job.Attempt, Revision: p.Job.Revision, Regions: p.Job.Regions, Self: w.epoch, Woken: p.Job.Rests, Trial: p.OnTrial() && p.Succeeds == nil}
	s.LastUsedID, s.PauseChanged = p.Job.LastUsedID(), a.leader.Wake
	s.Requested = func(attempt uint64, r operator.CheckpointRequest) {
		a.leader.Tell(needed(a.leader.Epoch(), p.UID, attempt, r))
	}
	for i := range p.Job.Slots.Len() {
		epoch := p.Job.Slots.Worker(i)
		s.Slots = append(s.Slots, worker.Peer{Epoch: epoch, Address: w.Workers[epoch]})
	}
	// The catalog stores only the graph of the latest revision. Starting an attempt of an older
	// revision with that graph would not match the tasks that other workers already run.
	if p.Job.Revision != p.Current.Number {
		return s, fmt.Errorf("cannot start attempt %d: revision %d has been superseded by revision %d", p.Job.Attempt, p.Job.Revision, p.Current.Number)
	}
	var err error
	if s.Graph, err = a.graph(ctx, p.Current.Graph); err != nil {
		return s, err
	}
	if err := migrate.Admit(s.Graph, w.Level); err != nil && !p.Succeeded { // a replaced job only publishes its last output
		return s, err
	}
	s.RestoreConverted = migrate.Restore
	if w.RollbackGraph != (catalog.Digest{}) {
		if s.PreviousConfigs, err = a.operatorConfigs(ctx, w.RollbackGraph); err != nil {
			// A lost graph must not prevent the revision that replaces it from starting.
			a.options.Log.Warn("cannot read the previous revision, so all functions are treated as changed", "pipeline", s.Pipeline, "error", err)
		}
	}
	s.Resyncs = resyncRequests(p, s.Graph)
	s.OnePass, s.ChecksLaterOutput = p.Freshness().OnePass, !p.Job.MayRepeat()
	s.Resumed, s.InexactSinks = p.Job.Resumed, p.Restored || p.Divergences > 0
	s.AwaitPublished = func(ctx context.Context, checkpoint uint64) { a.awaitPublished(ctx, p.UID, checkpoint) }
	s.Newest = func(ctx context.Context, region int, attempt uint64) (*snapshot.Manifest, error) {
		return a.newest(ctx, p.UID, region, attempt)
	}
	if last := p.Job.Last; last != nil {
		s.RestoredFrom, s.Published, s.Doubt = last.ID, !p.Job.Unpublished(), doubtOf(p.Job.Doubt)
		s.LossAccepted = p.Job.LossAccepted
		s.Manifest, err = snapshot.ReadManifest(ctx, a.options.Blobs, controller.ManifestName(p.UID, *last), snapshot.Digest(last.Manifest))
		if err != nil {
			return s, fmt.Errorf("cannot read checkpoint %d: %w", last.ID, err)
		}
		return s, nil
	}
	return s, a.based(ctx, p.Job.Base, &s)
}

func (a *Agent) graph(ctx context.Context, digest catalog.Digest) (*jobgraph.Graph, error) {
	b, err := ReadDigest(ctx, a.options.Blobs, objects.Graph(digest), digest)
	var g *jobgraph.Graph
	if err == nil {
		g, err = migrate.DecodeGraph(b)
	}
	if err != nil {
		return nil, fmt.Errorf("read graph: %w", err)
	}
	return g, nil
}

// operatorConfigs returns the configurations of a job graph's operators by ID.
func (a *Agent) operatorConfigs(ctx context.Context, digest catalog.Digest) (map[string]json.RawMessage, error) {
	g, err := a.graph(ctx, digest)
	if err != nil {
		return nil, err
	}
	configs := map[string]json.RawMessage{}
	for _, stage := range g.Stages {
		for _, o := range stage.Operators {
			configs[o.ID] = o.Config
		}
	}
	return configs, nil
}

// Graph returns the job graph with the given digest if the pipeline was started with it on this worker, or nil otherwise.
func (a *Agent) Graph(uid string, digest catalog.Digest) *jobgraph.Graph {
	a.mu.Lock()
	defer a.mu.Unlock()
	if j := a.jobs[uid]; j != nil && j.of == digest {
		return j.graph
	}
	return nil
}

// based configures s to start from the savepoint in base, if there is one.
func (a *Agent) based(ctx context.Context, base *catalog.Base, s *worker.Start) error {
	if base == nil {
		return nil
	}
	digest := snapshot.Digest(base.Manifest)
	m, err := snapshot.ReadManifest(ctx, a.options.Blobs, snapshot.SavepointName(base.UID, base.Checkpoint, digest), digest)
	if err != nil {
		return fmt.Errorf("cannot read savepoint %s: %w", base.Savepoint, err)
	}
	if base.Positions != catalog.PositionsKeep {
		m = m.WithoutItems(snapshot.KindSplit)
		if err := source.StartAt(s.Graph, base.Positions == catalog.PositionsEnd); err != nil {
			return fmt.Errorf("cannot start from savepoint %s: %w", base.Savepoint, err)
		}
	}
	s.Manifest, s.Foreign, s.Published = m, true, true
	return nil
}

// doubtOf converts the catalog's decision about in-doubt output to its connector equivalent.
func doubtOf(d catalog.Doubt) connector.Doubt {
	switch d {
	case catalog.AssumePublished:
		return connector.AssumePublished
	case catalog.PublishAgain:
		return connector.PublishAgain
	}
	return connector.Undecided
}

// ReadDigest reads an object and verifies its digest.
func ReadDigest(ctx context.Context, blobs blob.Store, name string, want catalog.Digest) ([]byte, error) {
	r, err := blobs.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	if sha256.Sum256(b) != [32]byte(want) {
		return nil, fmt.Errorf("object %s is corrupt: digest mismatch", name)
	}
	return b, nil
}
