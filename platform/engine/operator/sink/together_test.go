package sink

import (
	"context"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// groupRecorder publishes the transactions of a group one by one, and records how many each call had.
type groupRecorder struct {
	connector.Sink
	calls []int
}

func (g *groupRecorder) Hooks() connector.SinkHooks {
	return connector.SinkHooks{PublishGroup: g.PublishGroup}
}

func (g *groupRecorder) PublishGroup(ctx context.Context, members []connector.GroupMember) error {
	g.calls = append(g.calls, len(members[0].Transactions))
	for _, t := range members[0].Transactions {
		loaded, err := t.Loaded(ctx)
		if err == nil {
			err = g.Publish(ctx, loaded)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func TestASinkOutsideAGroupReceivesItsSpilledOutputTogether(t *testing.T) {
	const rows = 60_000
	nc, recorder := serve(t), &groupRecorder{}
	r := openRig(t, nc, rigOptions{bufferBytes: testBufferBytes, store: newMemoryOutput(), wrap: func(s connector.Sink) connector.Sink {
		recorder.Sink = s
		return recorder
	}})
	for from := 0; from < rows; from += testBatchRows {
		r.write(from, testBatchRows)
	}
	spilled := len(r.op.spilled)
	r.barrier(1)
	r.op.Committed(operator.Commit{Checkpoint: 1})
	r.await(1)
	check(t, nc, rows)
	if spilled < 2 || len(recorder.calls) != 1 || recorder.calls[0] < spilled {
		t.Errorf("%d spilled transactions were published in groups of %v", spilled, recorder.calls)
	}
}
