package rpc_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
)

// A replay of three portions ends at each of its places in turn, and is called again.
func TestAReplayThatEndsInItsMiddleGoesOnWithoutLossOrRepetition(t *testing.T) {
	w := registered(t)
	const letters = 1100
	var want []string
	for _, c := range []struct {
		place string
		n     int
	}{
		{failpoint.ReplayNoted, 1}, {failpoint.ReplayNoted, 3}, {failpoint.SinkChunkPublished, 1}, {failpoint.SinkChunkPublished, 2}, {failpoint.SinkAckLost, 2},
	} {
		var values []string
		for i := range letters {
			values = append(values, fmt.Sprintf("%s %d: %d", c.place, c.n, i))
		}
		want = append(want, values...)
		w.bury(t, values...)
		ctx, cancel := context.WithCancel(t.Context())
		disarm := failpoint.Arm(c.place, c.n, func() error {
			cancel()
			return failpoint.ErrInjected
		})
		_, err := w.pipelines.DeadLetters.Replay(ctx, &weirv1.ReplayDeadLettersRequest{Name: "sums"})
		disarm()
		if !errors.Is(err, failpoint.ErrInjected) {
			t.Fatalf("%s %d was not reached: %v", c.place, c.n, err)
		}
		call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums"})
		if r := call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums"}); r.GetRecords() != 0 {
			t.Fatalf("once more: %v", r)
		}
		got := w.read(t, &weirv1.ReadRequest{Topic: "numbers", From: &weirv1.ReadRequest_Start{Start: true}, UntilEnd: true})
		if len(got) != len(want) {
			t.Fatalf("after %s %d the topic holds %d records, want %d", c.place, c.n, len(got), len(want))
		}
		for i, rec := range got {
			if string(rec.GetValue()) != want[i] {
				t.Fatalf("after %s %d record %d is %q, want %q", c.place, c.n, i, rec.GetValue(), want[i])
			}
		}
	}
}

func TestAReplayInDoubtIsLeftToWhoNamesTheLetters(t *testing.T) {
	w := registered(t)
	w.bury(t, "a")
	disarm := failpoint.Fail(failpoint.ReplayNoted, 1)
	_, err := w.pipelines.DeadLetters.Replay(t.Context(), &weirv1.ReplayDeadLettersRequest{Name: "sums"})
	disarm()
	if !errors.Is(err, failpoint.ErrInjected) {
		t.Fatal(err)
	}
	call(t, w.pipeline.DeletePipeline, &weirv1.DeletePipelineRequest{Name: "sums"})
	call(t, w.topic.DeleteTopic, &weirv1.DeleteTopicRequest{Name: "numbers"})
	w.createTopic(t, "numbers", 2)
	call(t, w.pipeline.ApplyPipeline, &weirv1.ApplyPipelineRequest{File: sums, Stopped: true})
	refused(t, connect.CodeFailedPrecondition, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums"})
	id := call(t, w.pipeline.ListDeadLetters, &weirv1.ListDeadLettersRequest{Name: "sums"}).GetLetters()[0].GetId()
	for range 2 { // named, it is replayed each time
		call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums", Ids: []uint64{id}})
	}
	call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums"})
	got := w.read(t, &weirv1.ReadRequest{Topic: "numbers", From: &weirv1.ReadRequest_Start{Start: true}, UntilEnd: true})
	if len(got) != 2 {
		t.Fatalf("the topic made anew holds %d records, want 2", len(got))
	}
}
