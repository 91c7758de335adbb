package embednats

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
	"github.com/weirstream/weir/platform/topics/embednats/verification"
)

// Defect is a problem with the stored data of one server.
type Defect struct {
	// Server is empty for a single server, and Stream is empty if the defect concerns all streams.
	Server, Stream, Cause string
	// Behind means that the replica is not damaged, but missing or not up to date.
	Behind bool
	// Consumer means that only a consumer of the stream is unusable.
	Consumer bool
}

// Defects returns what the servers have found so far, and the number of stream copies. With full, they first read all streams.
func (s *Server) Defects(ctx context.Context, full bool) (defects []Defect, copies int, err error) {
	reports, silent := []storeReport{s.storeReport()}, error(nil)
	if s.guard.options.Cluster != nil {
		var others []storeReport
		others, silent = gather[storeReport](s.disk, reportSubject, s.launcher.get().Name())
		reports = append(reports, others...)
	}
	for i, report := range reports {
		if report.Trouble != "" && i > 0 {
			defects = append(defects, Defect{Server: report.Name, Cause: report.Trouble})
		}
		for _, stream := range slices.Sorted(maps.Keys(report.Streams)) {
			cause := report.Damaged[stream]
			if copies++; full && cause == "" {
				response, err := verification.AskAll(ctx, s.disk, report.Name, verification.Request{Stream: stream, To: math.MaxUint64})
				if err != nil && s.guard.streamStore(stream) != nil { // otherwise it has just been deleted
					return defects, copies, err
				}
				cause = response.Damage
			}
			if cause != "" {
				defects = append(defects, Defect{Server: report.Name, Stream: stream, Cause: cause})
			}
		}
	}
	defects = append(defects, laggingReplicas(reports)...)
	if suspects := s.guard.unopenedConsumers(); suspects != nil && backoff.Sleep(ctx, confirmAfter) { // one may be being deleted
		defects = append(defects, slices.DeleteFunc(s.guard.unopenedConsumers(), func(d Defect) bool { return !slices.Contains(suspects, d) })...)
	}
	if full && silent != nil {
		return defects, copies, fmt.Errorf("cannot check all replicas: %w", silent)
	}
	return defects, copies, nil
}

// unopenedConsumers returns the consumers of a single server that have a stored position, but that JetStream has skipped.
func (g *storeGuard) unopenedConsumers() (defects []Defect) {
	if g.options.Cluster != nil || !g.running() {
		return nil
	}
	detail, err := g.launcher.get().JszAccount(&server.JSzOptions{Account: server.DEFAULT_GLOBAL_ACCOUNT, Streams: true, Consumer: true})
	if err != nil { // JetStream is disabled, which Trouble explains
		return nil
	}
	for _, one := range detail.Streams {
		store := storecheck.Stream(g.dir, one.Name)
		for _, name := range store.StartedConsumers() {
			open := slices.ContainsFunc(one.Consumer, func(c *server.ConsumerInfo) bool { return c.Name == name })
			if !open && g.streamStore(one.Name) != nil {
				cause := fmt.Sprintf("consumer %s was not opened from %s; a file may be missing or corrupt", name, store.ConsumerDir(name))
				defects = append(defects, Defect{Stream: one.Name, Cause: cause, Consumer: true})
			}
		}
	}
	return defects
}

// laggingReplicas returns the first replica of each server that cannot take over yet.
func laggingReplicas(reports []storeReport) (defects []Defect) {
	replicated := map[string]bool{}
	for _, report := range reports {
		for stream, r := range report.Streams {
			replicated[stream] = replicated[stream] || r.Replicas == ClusterSize && r.Applied > 0
		}
	}
	for _, report := range reports {
		for _, stream := range slices.Sorted(maps.Keys(replicated)) {
			if r := report.Streams[stream]; replicated[stream] && report.Damaged[stream] == "" && (r.CatchingUp || r.Applied == 0) {
				defects = append(defects, Defect{Server: report.Name, Stream: stream, Cause: "its replica is missing or not up to date", Behind: true})
				break
			}
		}
	}
	return defects
}
