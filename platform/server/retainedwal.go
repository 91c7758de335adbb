package server

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// The leader asks the databases how much WAL they retain, because a stopped pipeline has no task that could report it.
const (
	walInterval    = time.Minute
	walTimeout     = 3 * time.Second // per pipeline
	maxWALQueries  = 16              // pipelines at a time
	walWarningSize = 1 << 30
)

// retainedWAL is the most WAL that any replication slot of a pipeline retains.
type retainedWAL struct {
	pipeline *catalog.Pipeline
	bytes    int64
	err      error
}

// measureWAL returns the retained WAL of the pipelines that have replication slots, and stores it for the metrics.
func (sr *sourceResources) measureWAL(ctx context.Context) (all []*retainedWAL) {
	var queries sync.WaitGroup
	slots := make(chan struct{}, maxWALQueries)
	known, slotless := sr.slotless.Load(), map[catalog.Digest]bool{}
	defer sr.slotless.Store(&slotless)
	for p := range sr.raft.View().Pipelines("") {
		if known != nil && (*known)[p.Current.Graph] {
			slotless[p.Current.Graph] = true
			continue
		}
		if p.Job.State == catalog.JobDormant { // a pipeline with a CDC source does not sleep
			continue
		}
		g, err := sr.services.pipelines.Graph(ctx, p)
		if err != nil {
			continue // the check of pipelines reports it
		}
		sources := holdingSources(g)
		if len(sources) == 0 {
			slotless[p.Current.Graph] = true
			continue
		}
		w := &retainedWAL{pipeline: p}
		all = append(all, w)
		slots <- struct{}{}
		queries.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{Namespace: p.Namespace}), walTimeout)
			defer cancel()
			for id, c := range sources {
				bytes, err := connectors.RetainedWAL(ctx, sr.exec.environment(), c.Connector, c.Options, connector.Owner(p.UID, id))
				w.bytes, w.err = max(w.bytes, bytes), errors.Join(w.err, err)
			}
		})
	}
	queries.Wait()
	byUID := map[string]int64{}
	for _, w := range all {
		if w.err == nil {
			byUID[w.pipeline.UID] = w.bytes
		}
	}
	sr.wal.Store(&byUID)
	return all
}

// watchWAL keeps the metric current while this node leads.
func (sr *sourceResources) watchWAL(ctx context.Context) {
	for backoff.Sleep(ctx, walInterval) {
		if sr.raft.Leads() {
			sr.measureWAL(ctx)
		}
	}
}

// walOf returns the last measurement for a pipeline, or nil.
func (sr *sourceResources) walOf(uid string) *int64 {
	if byUID := sr.wal.Load(); byUID != nil {
		if bytes, ok := (*byUID)[uid]; ok {
			return &bytes
		}
	}
	return nil
}

// checkWAL reports replication slots that can fill a database's disk.
func (sr *sourceResources) checkWAL() rpc.Check {
	return rpc.Check{Name: "replication slots", Do: func(ctx context.Context) (found []rpc.Finding, _ error) {
		all, most := sr.measureWAL(ctx), int64(0)
		for _, w := range all {
			name := catalog.Key(w.pipeline.Namespace, w.pipeline.Name)
			switch most = max(most, w.bytes); {
			case w.err != nil:
				found = append(found, rpc.Finding{Severity: rpc.Warning, Text: fmt.Sprintf("cannot check the replication slot of pipeline %s: %v", name, w.err),
					Hint: "make sure that the controllers can connect to the database"})
			case w.bytes >= walWarningSize:
				found = append(found, rpc.Finding{Severity: rpc.Warning, Text: fmt.Sprintf("the replication slot of pipeline %s (%s) retains %d MiB of WAL", name, w.pipeline.Shown(), w.bytes>>20),
					Hint: "resume or delete the pipeline, or run weir why to diagnose the lag; to keep the database's disk from filling up, set max_slot_wal_keep_size"})
			}
		}
		if len(found) == 0 {
			found = []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf("pipelines with replication slots: %d; most WAL retained: %d MiB", len(all), most>>20)}}
		}
		return found, nil
	}}
}
