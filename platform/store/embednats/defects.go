package embednats

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/store/embednats/verification"
)

// Defect is a problem with the stored data of one server.
type Defect struct {
	// Server is empty for a single server, and Stream is empty if the defect concerns all streams.
	Server, Stream, Cause string
	// Behind means that the replica is not damaged, but missing or not up to date.
	Behind bool
}

// Defects returns what the servers have found so far, and the number of stream copies. With full, they first read all streams.
func (s *Server) Defects(ctx context.Context, full bool) (defects []Defect, copies int, err error) {
	reports, silent := []storeReport{s.storeReport()}, error(nil)
	if s.guard.options.Cluster != nil {
		var others []storeReport
		others, silent = gather[storeReport](s.disk, reportSubject, s.server.Name())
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
	if full && silent != nil {
		return defects, copies, fmt.Errorf("cannot check all replicas: %w", silent)
	}
	return defects, copies, nil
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
