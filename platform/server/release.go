package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const (
	// releaseFor bounds the time spent releasing the sources of one pipeline.
	releaseFor = 10 * time.Second
	// settledAfter is how long a revision that takes no checkpoint must run before the sources that it
	// removed are released. Until then a rollback may need them.
	settledAfter = 15 * time.Second
	// releaseRetry is the delay after a failed attempt to release removed sources.
	releaseRetry = 10 * time.Minute
)

// sourceResources measures and releases what sources hold in external systems, such as replication slots.
type sourceResources struct {
	*node
	raft      *raftNode
	ownership *ownership
	exec      *executor
	services  *services

	wal      atomic.Pointer[map[string]int64]        // retained bytes by pipeline UID
	slotless atomic.Pointer[map[catalog.Digest]bool] // the job graphs without replication slots
}

// holdingSources returns the sources that hold a resource in an external system, such as a replication slot,
// by the name of its owner: their operator ID or their shared log.
func holdingSources(graphs ...*jobgraph.Graph) map[string]source.Config {
	sources := map[string]source.Config{}
	for _, g := range graphs {
		for o, c := range physical.Nodes[source.Config](g) {
			if connectors.Holds(c.Connector) {
				sources[cmp.Or(c.SharedLog, o.ID)] = *c
			}
		}
	}
	return sources
}

// removedSources returns the holding sources of past graphs that the current graph no longer has. Their options omit a slot
// that a current source names.
func removedSources(current *jobgraph.Graph, past []*jobgraph.Graph) map[string]source.Config {
	removed, named := holdingSources(past...), map[string]bool{}
	for id, c := range holdingSources(current) {
		delete(removed, id)
		named[c.TextOption("slot")] = true
	}
	for id, c := range removed {
		if !named[c.TextOption("slot")] {
			continue
		}
		if delete(removed, id); physical.EditOptions(&c.Options, func(options map[string]json.RawMessage) { delete(options, "slot") }) == nil {
			removed[id] = c
		}
	}
	return removed
}

// release frees the external resources of a deleted pipeline's sources, and returns warnings about the ones that remain.
func (sr *sourceResources) release(ctx context.Context, p *catalog.Pipeline, g *jobgraph.Graph, past []*jobgraph.Graph) []string {
	return append(sr.releaseSources(ctx, p, holdingSources(g)), sr.releaseSources(ctx, p, removedSources(g, past))...)
}

// releaseSavepoint frees the resources that a deleted pipeline kept for a savepoint, once that is deleted too.
func (sr *sourceResources) releaseSavepoint(ctx context.Context, sp *catalog.Savepoint) {
	if _, exists := sr.raft.View().Pipeline(sp.UID); exists || sp.Cluster != "" {
		return
	}
	if g, err := sr.services.pipelines.StoredGraph(ctx, sp.Graph); err == nil {
		sr.releaseSources(ctx, &catalog.Pipeline{UID: sp.UID, Namespace: sp.Namespace, Name: sp.Pipeline}, holdingSources(g))
	}
}

// releaseMark records the last attempt to release the removed sources of a pipeline.
type releaseMark struct {
	revision uint64
	retry    time.Time // zero after a success
}

// releaseRemoved frees the resources of sources that a new revision has removed from their pipeline.
func (sr *sourceResources) releaseRemoved(ctx context.Context, view *catalog.State, marks map[string]releaseMark) {
	maps.DeleteFunc(marks, func(uid string, _ releaseMark) bool {
		_, exists := view.Pipeline(uid)
		return !exists
	})
	now := sr.options.Clock()
	for p := range view.Pipelines("") {
		last, mark := marks[p.UID], releaseMark{revision: p.Current.Number}
		handled := last.revision == mark.revision && (last.retry.IsZero() || now.Before(last.retry))
		if p.Current.Number == 1 || handled || !revisionSettled(p, now) {
			continue
		}
		if past := sr.services.pipelines.PastGraphs(ctx, p); len(holdingSources(past...)) > 0 {
			g, err := sr.services.pipelines.Graph(ctx, p)
			if latest, ok := sr.raft.View().Pipeline(p.UID); !ok || latest.Current.Number != p.Current.Number {
				continue
			}
			if err != nil || len(sr.releaseSources(ctx, p, removedSources(g, past))) > 0 {
				mark.retry = now.Add(releaseRetry)
			}
		}
		marks[p.UID] = mark
	}
}

// revisionSettled reports whether the current revision has replaced its predecessor.
func revisionSettled(p *catalog.Pipeline, now time.Time) bool {
	job := &p.Job
	if job.Last != nil && job.Last.Revision == p.Current.Number {
		return true
	}
	return job.State == catalog.JobRunning && job.Revision == p.Current.Number && now.Sub(time.UnixMicro(job.Since)) >= settledAfter
}

// releaseSources frees the resources of the given sources. It logs and returns a warning for each source whose resources remain.
func (sr *sourceResources) releaseSources(ctx context.Context, p *catalog.Pipeline, sources map[string]source.Config) (warnings []string) {
	ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{Namespace: p.Namespace}), releaseFor)
	defer cancel()
	for id, c := range sources {
		err := sr.mayRelease(ctx, p)
		if err == nil {
			err = connectors.Forget(ctx, sr.exec.environment(), c.Connector, c.Options, connector.Owner(p.UID, id))
		}
		if err != nil {
			warnings = append(warnings, sr.hidden.Text(fmt.Sprintf("the external resources of %s source %s were not released: %v; a replication slot retains WAL until you drop it", c.Connector, id, err)))
			sr.log().Warn("cannot release the external resources of a removed source, such as its replication slot; remove them manually", "pipeline", catalog.Key(p.Namespace, p.Name), "source", id, "connector", c.Connector, "why", err)
		}
	}
	return warnings
}

// keptForSavepoints reports whether a pipeline has ended with savepoints, from which another one may continue. After a revision or
// a backfill, the pipeline runs on and leaves its savepoints behind, so their slots would retain WAL without a reader.
func keptForSavepoints(view *catalog.State, p *catalog.Pipeline) bool {
	_, exists := view.Pipeline(p.UID)
	if successor, isReplaced := strings.CutSuffix(p.Name, backfill.Suffix); isReplaced && !exists {
		_, exists = view.PipelineNamed(p.Namespace, successor)
	}
	return !exists && view.HasSavepoints(p.UID)
}

func (sr *sourceResources) mayRelease(ctx context.Context, p *catalog.Pipeline) error {
	if keptForSavepoints(sr.raft.View(), p) {
		return errors.New("a savepoint of the pipeline still requires these resources")
	}
	if err := sr.ownership.verifyOwner(ctx); err != nil { // a copy of the catalog names the same resources as the original
		return err
	}
	return sr.ownership.checkInherited(p)
}
