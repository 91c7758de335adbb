package runtime

import (
	"context"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

type sentKinds []element.Kind

func (s *sentKinds) Send(_ context.Context, e element.Element) error {
	if *s = append(*s, e.Kind); e.Batch != nil {
		e.Batch.Release()
	}
	return nil
}

func TestAnEdgeAnnouncesOverdueRowsOnceBeforeItSendsThem(t *testing.T) {
	var sent sentKinds
	e, err := newOutEdge(jobgraph.Edge{Partitioning: jobgraph.Forward}, []Sender{&sent})
	if err != nil {
		t.Fatal(err)
	}
	e.watermarks, e.announced = &operator.WatermarkTracker{Peers: 1}, element.MinTime
	rows, _ := schema.Parse("n:int64")
	for i := range 3 {
		if i > 0 {
			e.watermarks.NoteOverdue(0)
		}
		b := batch.NewBuilder(rows)
		b.Column(0).AppendInt64(1)
		b.EndChange(0, batch.Insert)
		if err := e.send(t.Context(), b.Finish("", 0)); err != nil {
			t.Fatal(err)
		}
	}
	if want := (sentKinds{element.KindBatch, element.KindOverdue, element.KindBatch, element.KindBatch}); !slices.Equal(sent, want) {
		t.Errorf("sent %v, want %v", sent, want)
	}
}
