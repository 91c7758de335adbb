package wakeup

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
)

// stand is the position of a source in a checkpoint.
type stand struct {
	topic     jetstream.Topic
	positions map[string]connector.Position // nil if the source has never been read
	outside   *ExternalSource               // nil for a topic
	view      bool                          // the source reads a materialized view
}

// perStream returns a stand for each stream of the source's topic that still has splits to read.
func (s stand) perStream(at map[string]connector.Position) []stand {
	if s.outside != nil || s.view {
		s.positions = at
		return []stand{s}
	}
	var out []stand
	for _, shard := range s.topic.Shards() {
		if own := shard.Positions(at); at == nil || len(own) > 0 {
			out = append(out, stand{topic: shard, positions: own})
		}
	}
	return out
}

// stands reads the positions of all unfinished sources from a checkpoint.
func (b *Watcher) stands(ctx context.Context, l scheduler.Listen) ([]stand, error) {
	g, err := b.graph(ctx, l)
	if err != nil {
		return nil, err
	}
	var m *snapshot.Manifest
	if l.Checkpoint.ID != 0 {
		m, err = snapshot.ReadManifest(ctx, b.options.Blobs, controller.ManifestName(l.UID, l.Checkpoint), snapshot.Digest(l.Checkpoint.Manifest))
		if err != nil {
			return nil, fmt.Errorf("cannot read checkpoint %d: %w", l.Checkpoint.ID, err)
		}
	}
	var out []stand
	for i := range g.Stages {
		for k := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[k]
			if o.Kind != source.Kind {
				continue
			}
			var at map[string]connector.Position
			if m != nil {
				if at, err = b.positions(ctx, m, o.ID); err != nil {
					return nil, fmt.Errorf("source %s: %w", o.ID, err)
				}
				if len(at) == 0 {
					continue
				}
			}
			one, err := b.sourceOf(ctx, l.UID, o)
			if err != nil {
				return nil, err
			}
			out = append(out, one.perStream(at)...)
		}
	}
	return out, nil
}

func (b *Watcher) graph(ctx context.Context, l scheduler.Listen) (*jobgraph.Graph, error) {
	if b.options.Graph != nil {
		if g := b.options.Graph(l.UID, l.Graph); g != nil {
			return g, nil
		}
	}
	text, err := blob.ReadRange(ctx, b.options.Blobs, objects.Graph(l.Graph), 0, -1)
	if err != nil {
		return nil, fmt.Errorf("read graph: %w", err)
	}
	g, err := migrate.DecodeGraph(text)
	if err != nil {
		return nil, fmt.Errorf("cannot read the graph: %w: %w", err, connector.ErrPermanent)
	}
	return g, nil
}

func (b *Watcher) positions(ctx context.Context, m *snapshot.Manifest, operator string) (map[string]connector.Position, error) {
	o := m.Operator(operator)
	if o == nil {
		return nil, nil
	}
	var items []snapshot.Item
	for _, task := range o.Tasks {
		for _, ref := range task.Items {
			if ref.Kind != snapshot.KindSplit {
				continue
			}
			item, err := snapshot.OpenItem(ctx, b.options.Blobs, ref)
			if err != nil {
				return nil, err
			}
			items = append(items, item)
		}
	}
	return source.SplitPositions(items)
}

// sourceOf returns the topic that a source reads, or how to poll the source.
func (b *Watcher) sourceOf(ctx context.Context, uid string, o *jobgraph.Operator) (out stand, err error) {
	c, err := source.ParseConfig(o.Config)
	if err != nil {
		return out, fmt.Errorf("source %s: %w: %w", o.ID, err, connector.ErrPermanent)
	}
	if c.Connector == viewsource.Name && c.SharedLog != "" {
		return stand{view: true}, nil
	}
	if c.Connector != topicConnector {
		if out.outside, err = b.outsideOf(ctx, uid, c.Connector, c.Options); err != nil {
			err = fmt.Errorf("source %s: %w", o.ID, err)
		}
		return out, err
	}
	var topic struct {
		Topic string `json:"topic"`
	}
	if err := json.Unmarshal(c.Options, &topic); err != nil || topic.Topic == "" {
		return out, fmt.Errorf("source %s does not read a topic: %w", o.ID, connector.ErrPermanent)
	}
	namespace, name, ok := strings.Cut(topic.Topic, "/")
	if !ok {
		namespace, name = jetstream.DefaultNamespace, topic.Topic
	}
	t, err := b.options.Topic(ctx, namespace, name)
	out.topic = t.Normalize()
	return out, err
}

const topicConnector = "topic"
