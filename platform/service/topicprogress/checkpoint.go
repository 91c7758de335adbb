package topicprogress

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// checkpoint is the progress that a committed checkpoint records.
type checkpoint struct {
	id      uint64
	time    time.Time
	sources map[string]source.Progress
	sinks   map[string]element.Watermark
	// pending is the lowest watermark that can produce a result, or element.MaxTime.
	pending int64
}

// refresh reads a pipeline's last checkpoint, once per round. A busy pipeline commits a checkpoint as soon as the previous
// one is published, so the last one is kept until a later round finds it published.
func (n *namespace) refresh(ctx context.Context, p *pipeline) error {
	if p.refreshed == n.round {
		return nil
	}
	last := p.Job.Last
	if last == nil || p.last != nil && last.ID < p.last.id { // it was reset
		p.last, p.published = nil, nil
	}
	p.notePublished()
	if last != nil && (p.last == nil || p.last.id != last.ID) {
		m, err := snapshot.ReadManifest(ctx, n.Blobs, controller.ManifestName(p.UID, *last), snapshot.Digest(last.Manifest))
		if err == nil {
			p.last, err = n.summarize(ctx, p, m)
		}
		if err != nil {
			return fmt.Errorf("read checkpoint %d of pipeline %s: %w", last.ID, p.Name, err)
		}
		p.notePublished()
	}
	p.refreshed = n.round
	return nil
}

func (p *pipeline) notePublished() {
	if p.last != nil && p.last.id <= p.Job.Publish {
		p.published = p.last
	}
}

func (n *namespace) summarize(ctx context.Context, p *pipeline, m *snapshot.Manifest) (*checkpoint, error) {
	c := &checkpoint{
		id: p.Job.Last.ID, time: time.UnixMicro(p.Job.Last.Time), pending: element.MaxTime,
		sources: map[string]source.Progress{}, sinks: map[string]element.Watermark{},
	}
	for id := range p.readers {
		items, err := sourcebound.OpenItems(ctx, n.Blobs, m.Items(id, snapshot.KindSplit))
		if err == nil {
			c.sources[id], err = source.ProgressOf(items)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, w := range p.writers {
		items, err := sourcebound.OpenItems(ctx, n.Blobs, m.Items(w.id, sink.KindWatermark))
		if err != nil {
			return nil, err
		}
		c.sinks[w.id] = sink.WatermarkOf(items)
	}
	for _, o := range m.Operators {
		for _, task := range o.Tasks {
			c.pending = min(c.pending, task.Timers.Event)
		}
		items, err := sourcebound.OpenItems(ctx, n.Blobs, m.Items(o.Operator, snapshot.KindPaneFloor))
		if err != nil {
			return nil, err
		}
		for _, item := range items { // panes have no timers, and their times can be in another time zone
			if panes, listed := item.Panes(); !listed || len(panes) > 0 {
				c.pending = element.MinTime
			}
		}
	}
	return c, nil
}

// covers reports whether a source had read its topic up to the ends. c is nil if the pipeline has published nothing.
func (c *checkpoint) covers(r *reader, ends *jetstream.Ends) bool {
	var splits map[string]source.Bound
	if c != nil {
		if splits = c.sources[r.id].Splits; len(splits) == 0 && !r.earliest {
			return true // the source is new, and takes no checkpoint until it has records
		}
	}
	for partition := range ends.Sequences {
		id := strconv.Itoa(partition)
		if s := splits[id]; !s.Ended && !ends.Reached(id, connector.Position(s.Position)) {
			return false
		}
	}
	return true
}
