package topicprogress

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// copyGraph returns a graph that copies topic d[0] to topic d[1]. Its source has event time if d[2] is 1.
func copyGraph(d catalog.Digest) *jobgraph.Graph {
	config := func(topic byte, more string) []byte {
		return fmt.Appendf(nil, `{"connector":"topic","options":{"topic":"default/t%d"}%s}`, topic, more)
	}
	eventTime := map[byte]string{1: `,"event_time":"at"`}[d[2]]
	return &jobgraph.Graph{Stages: []jobgraph.Stage{{Operators: []jobgraph.Operator{
		{ID: "in", Kind: source.Kind, Config: config(d[0], eventTime), Outputs: []string{"at:timestamp"}},
		{ID: "out", Kind: sink.Kind, Config: config(d[1], ""), Upstream: []jobgraph.Port{{}}},
	}}}}
}

// followersOf returns the pipelines that read a written topic with event time.
func followersOf(state *catalog.State) map[string]bool {
	followers := map[string]bool{}
	for reader := range state.Pipelines("") {
		for writer := range state.Pipelines("") {
			if d := reader.Current.Graph; d[2] == 1 && d[0] == writer.Current.Graph[1] {
				followers[reader.UID] = true
			}
		}
	}
	return followers
}

func TestTheIndexFollowsRandomEditsAndFailedReads(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	state, now, failing, reads := catalog.New(), time.Unix(1e9, 0), false, 0
	s := New(Options{
		Catalog: func() *catalog.State { return state },
		Clock:   func() time.Time { now = now.Add(roundLength); return now },
		Graph: func(_ context.Context, p *catalog.Pipeline) (*jobgraph.Graph, error) {
			if reads++; failing && rng.IntN(2) == 0 {
				return nil, errors.New("the object store is unavailable")
			}
			return copyGraph(p.Current.Graph), nil
		},
	})
	for step := range 1000 {
		name, graph := fmt.Sprint("p", rng.IntN(8)), catalog.Digest{byte(rng.IntN(6)), byte(rng.IntN(6)), byte(rng.IntN(2)), 1}
		var command catalog.Command = &catalog.ApplyPipeline{Namespace: catalog.DefaultNamespace, Name: name,
			Revision: catalog.Revision{Graph: graph, Spec: graph, Widths: []int{1}, Delivery: catalog.ExactlyOnce}}
		if p, exists := state.PipelineNamed(catalog.DefaultNamespace, name); exists && rng.IntN(2) == 0 {
			command = &catalog.DeletePipeline{UID: p.UID}
		}
		var err error
		if state, _, err = state.Apply(command); err != nil {
			t.Fatal(err)
		}
		if rng.IntN(2) == 0 {
			continue
		}
		failing = rng.IntN(3) == 0
		got := s.followers(t.Context(), catalog.DefaultNamespace)
		if failing {
			continue
		}
		if want := followersOf(state); !maps.Equal(got, want) {
			t.Fatalf("step %d: got the followers %v, want %v", step, got, want)
		}
		reads = 0
		if s.followers(t.Context(), catalog.DefaultNamespace); reads > 0 {
			t.Fatalf("step %d: read %d unchanged job graphs", step, reads)
		}
	}
}
