package rpc_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	nats_js "github.com/nats-io/nats.go/jetstream"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func (w *world) warnings(t *testing.T, with string) (found []string) {
	t.Helper()
	for _, text := range call(t, w.pipeline.GetPipeline, &weirv1.GetPipelineRequest{Name: "sums"}).GetStatus().GetWarnings() {
		if strings.Contains(text, with) {
			found = append(found, text)
		}
	}
	return found
}

func TestDeadLettersThatExpireUnseenAreReported(t *testing.T) {
	w := registered(t)
	letters, _ := w.node.View().Topic("default", "sums-dead-letters")
	if letters.Retention != (catalog.Retention{}) {
		t.Fatalf("the default retention is %+v, want no limits", letters.Retention)
	}
	call(t, w.topic.UpdateTopic, &weirv1.UpdateTopicRequest{Name: "sums-dead-letters", MaxBytes: new(uint64(64 << 20))})
	js, err := nats_js.New(w.conn)
	must(t, err)
	const dropped = "dead-letter messages were dropped"
	if _, err := js.Stream(t.Context(), letters.Stream); !errors.Is(err, nats_js.ErrStreamNotFound) {
		t.Errorf("a topic without a letter has a stream: %v", err)
	}
	if list := call(t, w.pipeline.ListDeadLetters, &weirv1.ListDeadLettersRequest{Name: "sums"}); list.GetTotal() != 0 {
		t.Errorf("before the first one there are %v", list)
	}

	w.bury(t, "a", "b")
	stream, err := js.Stream(t.Context(), letters.Stream)
	must(t, err)
	w.bury(t, "c")
	w.bury(t, "d")
	must(t, stream.Purge(t.Context(), nats_js.WithPurgeSequence(3))) // as a limit would
	if got := w.warnings(t, dropped); len(got) != 1 || !strings.HasPrefix(got[0], "2 dead-letter messages") {
		t.Errorf("with two messages gone: %q", got)
	}
	call(t, w.pipeline.ListDeadLetters, &weirv1.ListDeadLettersRequest{Name: "sums"})
	must(t, stream.Purge(t.Context()))
	if got := w.warnings(t, dropped); len(got) != 0 {
		t.Errorf("with all that is gone listed before: %q", got)
	}
	w.bury(t, "e", "f")
	w.bury(t, "g")
	call(t, w.pipeline.ListDeadLetters, &weirv1.ListDeadLettersRequest{Name: "sums", Limit: 2}) // not the last one
	must(t, stream.Purge(t.Context()))
	if got := w.warnings(t, dropped); len(got) != 1 || !strings.HasPrefix(got[0], "1 dead-letter messages") {
		t.Errorf("with one gone that was not listed: %q", got)
	}
}

func TestAnExistingDeadLetterTopicKeepsItsLimits(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"numbers", "sums", "sums-dead-letters"} {
		w.createTopic(t, name, 1)
	}
	w.pushCountSum(t)
	call(t, w.pipeline.ApplyPipeline, &weirv1.ApplyPipelineRequest{File: sums, Stopped: true})
	if letters, _ := w.node.View().Topic("default", "sums-dead-letters"); letters.Retention != (catalog.Retention{}) {
		t.Errorf("it has %+v now", letters.Retention)
	}
}

func TestRetentionShorterThanTheCheckpointIntervalRaisesAWarning(t *testing.T) {
	w := registered(t)
	const back = "a restart resumes from the last checkpoint"
	if got := w.warnings(t, back); len(got) != 0 {
		t.Errorf("without limits: %q", got)
	}
	short := uint64((2 * time.Second).Milliseconds())
	call(t, w.topic.UpdateTopic, &weirv1.UpdateTopicRequest{Name: "numbers", MaxAgeMs: &short})
	if got := w.warnings(t, back); len(got) != 1 || !strings.Contains(got[0], "topic numbers retains records for 2s") || !strings.Contains(got[0], "weir topic set numbers --max-age") {
		t.Errorf("the status says %q", got)
	}
	if got := call(t, w.pipeline.ValidatePipeline, &weirv1.ValidatePipelineRequest{File: sums}).GetWarnings(); len(got) != 1 || !strings.Contains(got[0].GetMessage(), back) {
		t.Errorf("the file is told %v", got)
	}
}
