package backfill

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/planner"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// What a pipeline writes into topics can be built anew like its views. Its successor writes
// to topics beside those, which become their beginnings; and it reads no further than the
// pipeline that it succeeds, so that whoever stands in the topic misses nothing and gets
// nothing twice when one writes on for the other.

// SinksTo lists the sinks of a graph that write to topics, dead letters apart, by topic.
func SinksTo(g *jobgraph.Graph) map[string][]*jobgraph.Operator {
	out := map[string][]*jobgraph.Operator{}
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			if kind, at := pipelines.Connection(o); o.Kind == sink.Kind && kind == connectors.Topic && !planner.IsDeadLetters(o.ID) {
				out[at.Topic] = append(out[at.Topic], o)
			}
		}
	}
	return out
}

// StagingGraph is what a successor runs until it has the name.
type StagingGraph struct {
	Digest  catalog.Digest
	Encoded []byte
}

// HoldsAt are the places at which readers stand, by topic.
func HoldsAt(readings []pipelines.Reading) (map[string]string, error) {
	out := map[string]string{}
	for _, r := range readings {
		hold, err := jetstream.Hold(r.Positions)
		if err != nil {
			return nil, fmt.Errorf("topic %s: %w", r.Topic, err)
		}
		out[r.Topic] = hold
	}
	return out, nil
}

// holdsIn are those at which a graph waits.
func holdsIn(g *jobgraph.Graph) map[string]string {
	out := map[string]string{}
	for i := range g.Stages {
		o := &g.Stages[i].Operators[0]
		var c source.Config
		if _, at := pipelines.Connection(o); o.Kind == source.Kind && json.Unmarshal(o.Config, &c) == nil && c.Hold != "" {
			out[at.Topic] = c.Hold
		}
	}
	return out
}

// detours are the topics that a graph writes to in place of those that another one does.
func detours(plain, built *jobgraph.Graph) map[string]string {
	out := map[string]string{}
	for topic, sinks := range SinksTo(plain) {
		for _, o := range sinks {
			if _, now, ok := built.Operator(o.ID); ok {
				if _, at := pipelines.Connection(now); at.Topic != topic {
					out[topic] = at.Topic
				}
			}
		}
	}
	return out
}

// Stage makes of a graph the one that runs until the pipeline has its name.
func Stage(encoded []byte, to, holds map[string]string) (*StagingGraph, error) {
	g, err := jobgraph.Decode(encoded)
	if err != nil {
		return nil, err
	}
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			kind, at := pipelines.Connection(o)
			if kind != connectors.Topic {
				continue
			}
			switch {
			case o.Kind == source.Kind && holds[at.Topic] != "":
				err = edit(o, func(c map[string]json.RawMessage) error {
					c["hold"], err = json.Marshal(holds[at.Topic])
					return err
				})
			case o.Kind == sink.Kind && to[at.Topic] != "" && !planner.IsDeadLetters(o.ID):
				err = edit(o, func(c map[string]json.RawMessage) error {
					options := map[string]json.RawMessage{}
					if err := json.Unmarshal(c["options"], &options); err != nil {
						return err
					}
					options["topic"], _ = json.Marshal(to[at.Topic]) // a text
					c["options"], err = json.Marshal(options)
					return err
				})
			}
			if err != nil {
				return nil, fmt.Errorf("operator %s: %w", o.ID, err)
			}
		}
	}
	b, err := jobgraph.Encode(g)
	if err != nil {
		return nil, err
	}
	return &StagingGraph{jobgraph.DigestOf(b), b}, nil
}

func edit(o *jobgraph.Operator, change func(map[string]json.RawMessage) error) error {
	config := map[string]json.RawMessage{}
	if err := json.Unmarshal(o.Config, &config); err != nil {
		return err
	}
	if err := change(config); err != nil {
		return err
	}
	b, err := json.Marshal(config)
	o.Config = b
	return err
}
