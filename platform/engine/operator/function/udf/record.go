package udf

import (
	"bytes"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/wasmhost"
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

// takeRecorded returns the calls recorded since the last request, and starts or extends the recording.
func (r *runner) takeRecorded(q operator.Recording) operator.Recorded {
	out := operator.Recorded{Module: r.config.Module, Function: r.config.Function, Config: r.config.Config}
	if rec := r.recorder; rec == nil || rec.ID != q.ID {
		r.recorder = &recorder{Recording: q}
	} else {
		out.Calls, out.Dropped = rec.kept, rec.lost
		rec.kept, rec.lost, rec.bytes = nil, 0, 0
	}
	r.recorder.until = time.Now().Add(recordFor)
	return out
}

func (r *runner) recording() bool { return r.recorder != nil && time.Now().Before(r.recorder.until) }

// record starts recording the prepared call if an active recording selects it. It returns the entropy of the call.
func (r *runner) record(size int) wasmhost.Entropy {
	rec, entropy := r.recorder, r.journaled
	if rec == nil {
		return entropy
	}
	if time.Now().After(rec.until) {
		r.recorder = nil
		return entropy
	}
	if !r.has(rec.Key) {
		return entropy
	}
	if rec.bytes+size > rec.Bytes {
		rec.lost++
		return entropy
	}
	if len(entropy) == 0 {
		entropy = wasmhost.NewEntropy()
	}
	rec.now = &operator.RecordedCall{Micros: r.call.Clock, Seed: r.call.Seed, Entropy: entropy, Rows: r.call.CauseCount(), Call: make([]byte, size)}
	r.guest.writer.Write(rec.now.Call)
	return entropy
}

// has reports whether the call includes a key.
func (r *runner) has(key []byte) bool {
	if len(key) == 0 || r.ctx.State == nil {
		return true
	}
	for _, s := range r.table.Slots[:r.call.Slots] {
		if k, _ := r.ctx.State.Key(s); bytes.Equal(k, key) {
			return true
		}
	}
	return false
}

// recorded completes the recording that record started.
func (r *runner) recorded(answer []byte, err error) {
	rec := r.recorder
	if rec == nil || rec.now == nil {
		return
	}
	if err != nil {
		rec.now.Died = err.Error()
		if trap, ok := trapOf(err); ok {
			rec.now.Died = trap.Report()
		}
	} else {
		rec.now.Answer = bytes.Clone(answer)
	}
	r.secrets.mask(rec.now)
	rec.kept = append(rec.kept, *rec.now)
	rec.bytes += len(rec.now.Call) + len(rec.now.Answer) + len(rec.now.Died)
	for i := range rec.now.Reads {
		rec.bytes += len(rec.now.Reads[i].Bytes)
	}
	rec.now = nil
}

// told records the result of a read of hosted state.
func (h *overlay) told(result int64, given []byte) {
	if rec := h.r.recorder; rec != nil && rec.now != nil {
		rec.now.Reads = append(rec.now.Reads, operator.RecordedRead{Result: result, Bytes: bytes.Clone(given)})
	}
}
