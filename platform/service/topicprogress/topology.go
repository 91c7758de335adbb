package topicprogress

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// pipeline is the part of a pipeline that connects it to topics.
type pipeline struct {
	*catalog.Pipeline
	graph   catalog.Digest
	readers map[string]*reader // all sources, by operator ID
	writers []*writer

	last, published *checkpoint // the newest that were read; nil if there is none
	refreshed       uint64      // the round in which they were read
	examined        uint64      // the catalog revision at which Due last found nothing
}

// reader is a source.
type reader struct {
	pipeline *pipeline
	id       string
	topic    string // empty for an external system
	time     source.TimeAttribute
	earliest bool      // without a position, it reads the whole topic
	feeds    []*writer // the sinks that its rows can reach
	wokenFor *int64    // the watermark for which Due has last woken it
}

func (r *reader) hasEventTime() bool { return r.time.Column != "" || r.time.Expression != "" }

// topicOf returns the name of an operator's topic without the namespace, or an empty string.
func topicOf(o *jobgraph.Operator) string {
	name := pipelines.OwnTopic(o)
	return name[strings.IndexByte(name, '/')+1:]
}

// newPipeline derives the readers and writers of a job graph.
func newPipeline(current *catalog.Pipeline, g *jobgraph.Graph) *pipeline {
	p, plan := &pipeline{Pipeline: current, graph: current.Current.Graph, readers: map[string]*reader{}}, physical.LoadPlan(g)
	for o, c := range physical.Nodes[source.Config](g) {
		p.readers[o.ID] = &reader{pipeline: p, id: o.ID, topic: topicOf(o), time: c.TimeAttribute(), earliest: source.IdleUntilFirstRecord(o.Config)}
	}
	for _, n := range plan.Nodes {
		if !physical.Is[sink.Config](n.Stored) || topicOf(n.Stored) == "" || len(n.Inputs) == 0 || n.Inputs[0].Schema.Equal(deadletter.Schema) {
			continue
		}
		w := newWriter(p, n)
		seen := map[*physical.Node]bool{n: true}
		for queue := []*physical.Node{n}; len(queue) > 0; queue = queue[1:] {
			if r := p.readers[queue[0].Stored.ID]; r != nil {
				w.inputs, r.feeds = append(w.inputs, r), append(r.feeds, w)
			}
			for _, from := range queue[0].Producers {
				if !seen[from.Node] {
					queue, seen[from.Node] = append(queue, from.Node), true
				}
			}
		}
		p.writers = append(p.writers, w)
	}
	return p
}

// index brings the namespace's pipelines up to date with the catalog. It reads only job graphs that have changed.
func (n *namespace) index(ctx context.Context, state *catalog.State) error {
	for uid := range state.ChangedPipelines(n.indexed, n.name) {
		n.outdated[uid] = true
	}
	n.indexed = state
	for uid := range n.outdated {
		// One damaged pipeline must not hold all readers. It stays outdated, so the next round reads it again.
		if err := n.indexPipeline(ctx, state, uid); err == nil {
			delete(n.outdated, uid)
		} else if ctx.Err() != nil {
			return err
		}
	}
	if n.writers == nil {
		n.link(state)
	}
	return nil
}

// indexPipeline updates one pipeline, and invalidates the links if its connections to topics have changed.
func (n *namespace) indexPipeline(ctx context.Context, state *catalog.State, uid string) error {
	current, exists := state.Pipeline(uid)
	if !exists {
		n.writers = nil
		return nil
	}
	p := n.pipelines[uid]
	if p != nil {
		if isLive(p.Pipeline) != isLive(current) {
			n.writers = nil
		}
		if p.Pipeline = current; p.graph == current.Current.Graph {
			return nil
		}
	}
	g, err := n.Graph(ctx, current)
	if err == nil {
		n.pipelines[uid], n.writers = newPipeline(current, g), nil
	}
	return err
}

// isLive reports whether a pipeline writes to its sinks. A backfill does so only after its cutover.
func isLive(p *catalog.Pipeline) bool { return p.Succeeds == nil && !p.Succeeded }

// link lists the readers and writers of each topic.
func (n *namespace) link(state *catalog.State) {
	known := n.pipelines
	n.pipelines, n.writers, n.readers = map[string]*pipeline{}, map[string][]*writer{}, map[string][]*reader{}
	n.downstream, n.ends = map[string]map[string]bool{}, map[string]topicEnds{}
	for current := range state.Pipelines(n.name) {
		p := known[current.UID]
		if p == nil {
			continue
		}
		if n.pipelines[p.UID] = p; !isLive(current) {
			continue
		}
		for _, w := range p.writers {
			n.writers[w.topic] = append(n.writers[w.topic], w)
		}
		for _, r := range p.readers {
			n.readers[r.topic] = append(n.readers[r.topic], r)
		}
	}
	n.followers = map[string]bool{}
	for uid, p := range n.pipelines {
		for _, r := range p.readers {
			if r.hasEventTime() && len(n.writers[r.topic]) > 0 {
				n.followers[uid] = true
			}
		}
	}
}

// reaches reports whether rows can flow from one topic to another, or both are the same.
func (n *namespace) reaches(from, to string) bool {
	if n.downstream[from] == nil {
		seen := map[string]bool{from: true}
		for queue := []string{from}; len(queue) > 0; queue = queue[1:] {
			for _, r := range n.readers[queue[0]] {
				for _, w := range r.feeds {
					if !seen[w.topic] {
						queue, seen[w.topic] = append(queue, w.topic), true
					}
				}
			}
		}
		n.downstream[from] = seen
	}
	return n.downstream[from][to]
}

// inCycle reports whether the rows of a reader can reach a writer of its topic.
func (n *namespace) inCycle(r *reader, w *writer) bool {
	return slices.ContainsFunc(r.feeds, func(own *writer) bool {
		return own == w || slices.ContainsFunc(w.inputs, func(in *reader) bool { return n.reaches(own.topic, in.topic) })
	})
}
