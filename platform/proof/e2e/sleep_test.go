package e2e

import (
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const sleepPipeline = `pipeline: %[1]s
module: count
sleep: {after: 2s}
checkpoint: {interval: 200ms, min_pause: 20ms}
sources:
  in: {topic: %[1]s-in, format: columns, columns: "key:int64,value:int64,pad:utf8", event_time: {idle: 100ms}}
operators:
  sums: {function: count_sum, input: in}
sinks:
  out: {topic: %[1]s-out, input: sums, format: columns, key: key}
`

// asleep waits until a pipeline sleeps.
func (w *world) asleep(t *testing.T, name string) *weirv1.PipelineStatus {
	t.Helper()
	return w.waitFor(t, name, "to fall asleep", func(s *weirv1.PipelineStatus) bool { return s.Pipeline.AsleepSince != nil })
}

func TestASleepingPipelineResumesExactlyOnceAfterAnyWakeUp(t *testing.T) {
	w := alone(t, "--slots", "1")
	if err := w.client.PushModule(t.Context(), "count", built.count); err != nil {
		t.Fatal(err)
	}
	in, out := w.topic(t, "nap-in", 4), w.topic(t, "nap-out", 4)
	w.apply(t, sleepPipeline, "nap")
	counts := newCounts(w.nc, in, "nap-in", 4)
	const keys = 1000
	rows, at := 0, uint64(0)
	feed := func(round int) {
		t.Helper()
		if err := counts.feed(t.Context(), keys, int64(round)); err != nil {
			t.Fatal(err)
		}
		last, err := Follow(t.Context(), w.nc, out, at, patience, func(m Message) error {
			rows += m.Rows()
			return nil
		}, func() bool { return rows >= round*keys })
		if err != nil {
			t.Fatal(err)
		}
		at = last
	}
	feed(1)
	s := w.asleep(t, "nap")
	if p := s.Pipeline; p.State != "running" || p.Restarts != 0 || len(p.WakesOn) != 1 || p.WakesOn[0] != "nap-in" || s.RecordsIn != keys {
		t.Errorf("asleep it is %+v", s)
	}
	workers, err := w.client.Workers.ListWorkers(t.Context(), connect.NewRequest(&weirv1.ListWorkersRequest{}))
	if err != nil || len(workers.Msg.Workers) != 1 || workers.Msg.Workers[0].Used != 0 {
		t.Errorf("the workers are %v, %v", workers, err)
	}
	feed(2) // a record wakes it, and it continues counting
	if s = w.asleep(t, "nap"); s.RecordsIn != 2*keys || s.Pipeline.Restarts != 0 {
		t.Errorf("behind a record it is %+v", s)
	}
	// The server is killed while the pipeline sleeps, and a record arrives right after the restart.
	w.process.Kill()
	if w.process, err = w.setup.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	feed(3)
	w.asleep(t, "nap")
	if err := checkCounts(t.Context(), w.nc, out, keys, keys, 3); err != nil {
		t.Error(err)
	}
	// The pipeline is stopped while it sleeps, and then resumed.
	if _, err := w.client.Pipelines.StopPipeline(t.Context(), connect.NewRequest(&weirv1.StopPipelineRequest{Name: "nap"})); err != nil {
		t.Fatal(err)
	}
	if s := w.state(t, "nap", "stopped"); s.Pipeline.AsleepSince != nil {
		t.Errorf("it is stopped and sleeps: %+v", s.Pipeline)
	}
	if _, err := w.client.Pipelines.ResumePipeline(t.Context(), connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "nap"})); err != nil {
		t.Fatal(err)
	}
	feed(4)
	if err := checkCounts(t.Context(), w.nc, out, keys, keys, 4); err != nil {
		t.Error(err)
	}
}

// Two pipelines share one slot, which each requires only while it has input.
func TestPipelinesThatSleepShareASlot(t *testing.T) {
	w := alone(t, "--slots", "1")
	if err := w.client.PushModule(t.Context(), "count", built.count); err != nil {
		t.Fatal(err)
	}
	names := []string{"one", "two"}
	var feeds []*counts
	var outs []string
	for _, name := range names {
		feeds = append(feeds, newCounts(w.nc, w.topic(t, name+"-in", 1), name+"-in", 1))
		outs = append(outs, w.topic(t, name+"-out", 1))
		w.apply(t, sleepPipeline, name)
	}
	for round := range 3 {
		for i := range names {
			if err := feeds[i].feed(t.Context(), 10, int64(round+1)); err != nil {
				t.Fatal(err)
			}
		}
		for i := range names {
			rows := 0
			w.follow(t, outs[i], func(m Message) error { rows += m.Rows(); return nil }, func() bool { return rows >= 10*(round+1) })
		}
	}
	for i := range names {
		if err := checkCounts(t.Context(), w.nc, outs[i], 10, 10, 3); err != nil {
			t.Error(err)
		}
	}
}
