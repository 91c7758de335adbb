package pipelines

import (
	"context"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// AtRest reports whether a job can be started from another checkpoint or savepoint. A sleeping job counts as running.
func AtRest(p *catalog.Pipeline) bool {
	return !p.Job.State.Active() && p.Job.State != catalog.JobDormant
}

// DescribeSleep adds the time at which a pipeline went to sleep, and the events that would wake it.
func (s *Service) DescribeSleep(ctx context.Context, p *catalog.Pipeline, out *weirv1.Pipeline) {
	if p.Job.State != catalog.JobDormant || p.Desired != catalog.DesiredRunning {
		return
	}
	if status, _ := s.Options.Jobs.Status(p.UID); status.Waiting != "" {
		return // it has been woken, and is dormant only until it gets slots
	}
	out.AsleepSince = Timestamp(p.Job.Since)
	if p.Job.Last != nil {
		out.WakesAt = Timestamp(p.Job.Last.NextTimer)
	}
	u, err := s.UsesOf(ctx, p)
	if err != nil {
		return // the store is unavailable, but the rest is still useful
	}
	for _, topic := range u.Reads {
		if own := catalog.Key(p.Namespace, ""); len(topic) > len(own) && topic[:len(own)] == own {
			topic = topic[len(own):]
		}
		if topic == planner.MessagesTopic(p.Name) {
			topic = functionsWake
		}
		if !slices.Contains(out.WakesOn, topic) {
			out.WakesOn = append(out.WakesOn, topic)
		}
	}
	out.WakesOn = append(out.WakesOn, slices.Compact(slices.Clone(u.outside))...)
}

// SourceWithoutWakeup returns a source that keeps a pipeline awake, because its new input can be detected only by
// reading it.
func SourceWithoutWakeup(g *jobgraph.Graph) (name string) {
	AnyOperator(g, func(o *jobgraph.Operator) bool {
		if c := lineage.ConnectorOf(o); o.Kind == source.Kind && !connectors.CanPoll(c.Kind, c.Options) && !isAlignedViewSource(o) {
			name = Endpoint(o)
		}
		return name != ""
	})
	return name
}

// UsesProcessingTime reports whether the watermark of a source follows the clock, which keeps the pipeline awake.
func UsesProcessingTime(g *jobgraph.Graph) bool {
	return AnyOperator(g, func(o *jobgraph.Operator) bool { return o.Kind == source.Kind && source.UsesProcessingTime(o.Config) })
}

// functionsWake stands for the topic of calls and messages to a pipeline's functions.
const functionsWake = "its functions"
