package source

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
)

// The changes of a CDC table or a view cannot be read a second time. During a shadow run, such a source therefore records its
// output. Each epoch names its predecessor, and checkpoint IDs are never reused, so the chain that ends at a committed
// checkpoint excludes what a failed attempt has emitted.

// Emitted is a recorded batch or watermark.
type Emitted struct {
	Nanos       int64
	Watermark   *element.Watermark `json:",omitempty"`
	Output      int                `json:",omitempty"`
	Frame       []byte             `json:",omitempty"`
	Origin      *batch.Origin      `json:",omitempty"`
	Restriction *batch.Restriction `json:",omitempty"`
}

// recordedEpoch is the output between two barriers.
type recordedEpoch struct {
	Attempt, After uint64
	Watermark      element.Watermark // at its start
	Count          int
}

func epochCall(source string, barrier uint64) answerlog.Call {
	return answerlog.CallOf("epoch", source, barrier)
}

func (e *recordedEpoch) call(source string, i int) answerlog.Call {
	return answerlog.CallOf("emitted", source, e.Attempt, e.After, i)
}

// recorder wraps the output of a source. It counts even while nothing is recorded, so that a gap is detected.
type recorder struct {
	next      operator.Output
	source    *Operator
	epoch     recordedEpoch
	watermark element.Watermark
}

func (o *Operator) startRecorder() {
	if replay := o.replay(); o.deps.Answers != nil && (replay == connector.ReplaySnapshot || replay == connector.ReplayCheckpoint) {
		start := element.Watermark{Time: element.MinTime}
		o.recorder = &recorder{next: o.ctx.Output, source: o, watermark: start, epoch: recordedEpoch{Attempt: o.ctx.Attempt, After: o.ctx.RestoredFrom, Watermark: start}}
		o.ctx.Output = o.recorder
	}
}

// recording returns nil unless a shadow run is active and this task has the source's split.
func (r *recorder) recording() *answerlog.Recording {
	if len(r.source.splits) == 0 {
		return nil
	}
	return r.source.deps.Answers.Recording(r.source.ctx.PipelineUID)
}

func (r *recorder) add(to *answerlog.Recording, e *Emitted) {
	e.Nanos = time.Now().UnixNano()
	to.Add(r.epoch.call(r.source.ctx.Operator, r.epoch.Count), e)
}

// Emit implements operator.Output.
func (r *recorder) Emit(output int, b *batch.Batch) error {
	if to := r.recording(); to != nil {
		stored := frame.Stored{Schema: b.Schema, Rows: b.Physical(), Columns: b.Columns, Times: b.Times, Kinds: b.Kinds, Selection: b.Sel}
		if data, err := frame.AppendStored(nil, stored, frame.CodecS2); err == nil { // otherwise the run reports the gap
			r.add(to, &Emitted{Output: output, Frame: data, Origin: selectedOrigin(b), Restriction: b.Restriction})
		}
	}
	r.epoch.Count++
	return r.next.Emit(output, b)
}

func selectedOrigin(b *batch.Batch) *batch.Origin {
	if b.Origin == nil || b.Sel == nil {
		return b.Origin
	}
	o := &batch.Origin{Topic: b.Origin.Topic, Partition: b.Origin.Partition}
	for _, row := range b.Sel {
		o.Sequences, o.Rows = append(o.Sequences, b.Origin.Sequences[row]), append(o.Rows, b.Origin.Rows[row])
	}
	return o
}

// Watermark implements operator.Output.
func (r *recorder) Watermark(w element.Watermark) error {
	r.watermark = w
	if to := r.recording(); to != nil {
		r.add(to, &Emitted{Watermark: &r.watermark})
		r.epoch.Count++
	} else {
		r.epoch.Watermark = w
	}
	return r.next.Watermark(w)
}

func (r *recorder) barrier(id uint64) {
	if r == nil {
		return
	}
	if to := r.recording(); to != nil {
		to.Add(epochCall(r.source.ctx.Operator, id), &r.epoch)
	}
	r.epoch.After, r.epoch.Watermark, r.epoch.Count = id, r.watermark, 0
}

// Recorded returns the output of a source between two committed checkpoints, in order.
func Recorded(answers map[answerlog.Call][]byte, source string, from, to uint64) ([]Emitted, error) {
	var out []Emitted
	var epoch recordedEpoch
	for at := to; at != from; at = epoch.After {
		complete := json.Unmarshal(answers[epochCall(source, at)], &epoch) == nil && epoch.After >= from && epoch.After < at
		for i := epoch.Count - 1; complete && i >= 0; i-- {
			out = append(out, Emitted{})
			complete = json.Unmarshal(answers[epoch.call(source, i)], &out[len(out)-1]) == nil
		}
		if !complete {
			return nil, fmt.Errorf("the changes that source %s read before checkpoint %d were not recorded completely, because they exceeded the "+
				"recording limits, or a worker failed or is not upgraded; start another run, with a shorter duration", source, at)
		}
	}
	if from != to {
		out = append(out, Emitted{Watermark: &epoch.Watermark})
	}
	slices.Reverse(out)
	for i := 1; i < len(out); i++ { // the clocks of workers differ
		out[i].Nanos = max(out[i].Nanos, out[i-1].Nanos)
	}
	return out, nil
}

// Batch decodes a recorded batch.
func (e *Emitted) Batch() (*batch.Batch, error) {
	f, _, err := frame.DecodeStored(e.Frame, nil)
	if err != nil {
		return nil, err
	}
	b := batch.New(f.Schema)
	b.SetColumns(f.Columns, f.Rows)
	b.Times, b.Kinds, b.Origin, b.Restriction = f.Times, f.Kinds, e.Origin, e.Restriction
	return b, nil
}
