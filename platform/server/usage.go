package server

import (
	"strings"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/usage"
)

// meterUsage returns the meter that totals the usage of this process's tasks.
func (wk *workerRole) meterUsage() *usage.Meter {
	return usage.NewMeter(usage.MeterOptions{
		Worker: wk.options.WorkerID, Store: usage.OpenLog(wk.exec.nats.conn), Log: wk.log(), Clock: wk.options.Clock,
		Read: func() (out []usage.Reading) {
			for _, uid := range wk.agent.Worker().Jobs() {
				if j := wk.agent.Worker().Job(uid); j != nil {
					out = append(out, readings(j.Pipeline(), j.Tasks())...)
				}
			}
			return out
		},
	})
}

// readings returns the resource usage of a pipeline's tasks.
func readings(pipeline string, tasks []*runtime.Task) []usage.Reading {
	namespace, name, _ := strings.Cut(pipeline, "/")
	out := make([]usage.Reading, 0, len(tasks))
	for _, t := range tasks {
		if t.Began().IsZero() {
			continue
		}
		r := usage.Reading{Namespace: namespace, Pipeline: name, Task: t, Began: t.Began()}
		r.Tasks = t.Busy() - t.Waited()
		for i, m := range t.Meters() {
			r.Functions += time.Duration(m.GuestProcessorNanos.Load())
			r.Calls += m.GuestCalls.Load()
			r.Requests += m.RequestsEnded.Load()
			r.BytesIn += m.BytesIn.Load()
			r.BytesOut += m.BytesOut.Load()
			r.MemoryBytes += m.GuestBytes.Load()
			r.StateBytes += m.StateBytes.Load()
			switch spec := &t.Stage().Operators[i]; {
			case spec.Kind == source.Kind:
				r.RecordsIn += m.RecordsIn.Load()
			case spec.Kind == sink.Kind && !planner.IsDeadLetters(spec.ID):
				r.RecordsOut += m.RecordsIn.Load()
			}
		}
		out = append(out, r)
	}
	return out
}
