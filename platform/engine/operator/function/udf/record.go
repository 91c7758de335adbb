package udf

import (
	"bytes"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
)

// recordFor is how long calls are recorded after a request. A client repeats the request to continue.
const recordFor = 10 * time.Second

// recorder records calls for debugging. It costs nothing while no recording is active.
type recorder struct {
	operator.Recording
	until time.Time
	bytes int
	kept  []operator.RecordedCall
	lost  int
	now   *operator.RecordedCall // the call in progress; nil if it is not recorded
}

// Record implements operator.Recorder.
func (o *Operator) Record(q operator.Recording) operator.Recorded {
	if o.codes != nil {
		return o.codes.recorder(q.Key).Record(q)
	}
	out := operator.Recorded{Module: o.config.Module, Function: o.config.Function, Config: o.config.Config}
	if r := o.recorder; r == nil || r.ID != q.ID {
		o.recorder = &recorder{Recording: q}
	} else {
		out.Calls, out.Dropped = r.kept, r.lost
		r.kept, r.lost, r.bytes = nil, 0, 0
	}
	o.recorder.until = time.Now().Add(recordFor)
	return out
}

// Recording implements operator.Recorder.
func (o *Operator) Recording() bool {
	if o.codes != nil {
		return o.codes.parts[ofCanary].Recording() || o.codes.parts[ofOthers].Recording()
	}
	return o.recorder != nil && time.Now().Before(o.recorder.until)
}

// record starts recording the prepared call if an active recording selects it.
func (o *Operator) record(size int, now time.Time) {
	r := o.recorder
	if r == nil {
		return
	}
	if now.After(r.until) {
		o.recorder = nil
		return
	}
	if !o.has(r.Key) {
		return
	}
	if r.bytes+size > r.Bytes {
		r.lost++
		return
	}
	r.now = &operator.RecordedCall{Micros: o.call.Clock, Seed: o.call.Seed, Rows: o.call.CauseCount(), Call: make([]byte, size)}
	o.writer.Write(r.now.Call)
}

// has reports whether the call includes a key.
func (o *Operator) has(key []byte) bool {
	if len(key) == 0 || o.ctx.State == nil {
		return true
	}
	for _, s := range o.table.Slots[:o.call.Slots] {
		if k, _ := o.ctx.State.Key(s); bytes.Equal(k, key) {
			return true
		}
	}
	return false
}

// recorded completes the recording that record started.
func (o *Operator) recorded(answer []byte, err error) {
	r := o.recorder
	if r == nil || r.now == nil {
		return
	}
	if err != nil {
		r.now.Died = err.Error()
		if trap, ok := trapOf(err); ok {
			r.now.Died = trap.Report()
		}
	} else {
		r.now.Answer = bytes.Clone(answer)
	}
	r.kept = append(r.kept, *r.now)
	r.bytes += len(r.now.Call) + len(r.now.Answer) + len(r.now.Died)
	for i := range r.now.Reads {
		r.bytes += len(r.now.Reads[i].Bytes)
	}
	r.now = nil
}

// told records the result of a read of hosted state.
func (h *overlay) told(result int64, given []byte) {
	if r := h.o.recorder; r != nil && r.now != nil {
		r.now.Reads = append(r.now.Reads, operator.RecordedRead{Result: result, Bytes: bytes.Clone(given)})
	}
}
