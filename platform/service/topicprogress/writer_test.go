package topicprogress

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// world is a namespace in virtual time, whose topics have one partition.
type world struct {
	*namespace
	t      *testing.T
	topics map[string]jetstream.Ends
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, topics: map[string]jetstream.Ends{}}
	w.namespace = &namespace{
		now: time.Unix(1e9, 0), writers: map[string][]*writer{}, readers: map[string][]*reader{}, downstream: map[string]map[string]bool{}, ends: map[string]topicEnds{},
		Options: &Options{Clock: func() time.Time { return w.now }, Ends: func(_ context.Context, _, topic string, _ *jetstream.Ends) (*jetstream.Ends, error) {
			return new(w.topics[topic]), nil
		}},
	}
	return w
}

func (w *world) connect(from, to string) *writer {
	p := &pipeline{Pipeline: &catalog.Pipeline{Job: catalog.Job{State: catalog.JobRunning}}}
	r := &reader{pipeline: p, topic: from, earliest: true, time: source.TimeAttribute{Column: "ts", Delay: 5}}
	r.feeds = []*writer{{pipeline: p, topic: to, inputs: []*reader{r}, columns: []string{"ts"}}}
	w.readers[from], w.writers[to] = append(w.readers[from], r), append(w.writers[to], r.feeds...)
	return r.feeds[0]
}

func (w *world) appendUpTo(topic string, sequence uint64) {
	w.topics[topic] = jetstream.Ends{Sequences: []uint64{sequence}, Stored: w.now}
}

// commit adds a checkpoint whose ID is the sequence up to which the writer has read.
func (w *world) commit(to *writer, sequence uint64, watermark int64, published bool) {
	p := to.pipeline
	p.last = &checkpoint{id: sequence, time: w.now, sinks: map[string]element.Watermark{"": {Time: watermark}},
		sources: map[string]source.Progress{"": {Splits: map[string]source.Bound{"0": {Position: fmt.Appendf(nil, `{"sequence":%d}`, sequence)}}}}}
	if p.Job.Last = (&catalog.Checkpoint{ID: sequence}); published {
		p.Job.Publish = sequence
	}
}

func (w *world) after(d time.Duration, r *reader) []source.Writer {
	w.round, w.now = w.round+1, w.now.Add(d)
	out, err := w.progress(w.t.Context(), r)
	if err != nil {
		w.t.Fatal(err)
	}
	return out.Writers
}

func TestOnlyPublishedWatermarksCount(t *testing.T) {
	w := newWorld(t)
	sink, r := w.connect("in", "out"), &reader{topic: "out", time: source.TimeAttribute{Column: "ts", Delay: 20}}
	w.appendUpTo("in", 1)
	w.commit(sink, 1, 100, false)
	if got := w.after(time.Second, r)[0]; got.Watermark != element.MinTime || got.Behind < time.Hour {
		t.Errorf("before publication: %+v", got)
	}
	sink.pipeline.Job.Publish = 1
	if got := w.after(time.Second, r)[0]; got.Watermark != 100 || got.Advance != 85 || got.Behind < time.Hour {
		t.Errorf("after publication: %+v", got)
	}
	if got := w.after(time.Minute, r)[0]; got.Behind != partitionGrace || got.Busy {
		t.Errorf("a quiet writer still holds other producers: %+v", got)
	}
}

func TestAWriterThatAlwaysLagsMakesProgress(t *testing.T) {
	w := newWorld(t)
	sink := w.connect("in", "out")
	for second := uint64(1); second < 30; second++ {
		w.appendUpTo("in", second+3)
		w.commit(sink, second, 0, true)
		if got := w.after(time.Second, &reader{topic: "out"})[0].Behind; got < 3*time.Second || second > 3 && got > 6*time.Second {
			t.Fatalf("second %d: %s behind, want 3 to 6 seconds", second, got)
		}
	}
}

func TestAnExternalBacklogHoldsReaders(t *testing.T) {
	w := newWorld(t)
	sink, r := w.connect("", "out"), &reader{topic: "out"}
	w.commit(sink, 1, 0, true)
	sink.pipeline.last.sources[""] = source.Progress{UnreadSince: w.now.UnixMicro()}
	if got := w.after(time.Minute, r)[0].Behind; got < time.Minute {
		t.Errorf("%s behind with a backlog of one minute", got)
	}
	w.commit(sink, 2, 0, true)
	if got := w.after(time.Minute, r)[0].Behind; got > busyAfter {
		t.Errorf("%s behind without a backlog", got)
	}
}

func TestAStoppedWriterHoldsUntilOthersHaveLongContinued(t *testing.T) {
	w := newWorld(t)
	first, r := w.connect("in", "middle"), &reader{topic: "out"}
	w.connect("middle", "out")
	first.pipeline.Job = catalog.Job{State: catalog.JobStopped, Since: w.now.UnixMicro()}
	w.appendUpTo("in", 1)
	w.appendUpTo("out", 1)
	if got := w.after(24*time.Hour, r); len(got) != 1 || got[0].Behind < 24*time.Hour {
		t.Errorf("without other producers: %+v", got)
	}
	w.appendUpTo("out", 2)
	if got := w.after(time.Second, r); len(got) != 0 {
		t.Errorf("with another producer: %+v", got)
	}
}

func TestWritersInACycleAndFinishedWritersAreIgnored(t *testing.T) {
	w := newWorld(t)
	forth, self := w.connect("a", "b"), w.connect("b", "b")
	w.connect("b", "a")
	w.connect("in", "a")
	w.connect("in", "a").pipeline.Job.State = catalog.JobFinished
	for r, want := range map[*reader]int{forth.inputs[0]: 1, self.inputs[0]: 0, {topic: "a"}: 2} {
		if got := w.after(time.Second, r); len(got) != want {
			t.Errorf("%d writers hold a reader of %s, want %d", len(got), r.topic, want)
		}
	}
}
