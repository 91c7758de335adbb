package udf

import (
	"fmt"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// callHandler surrounds the calls of a runner, and decides what happens to their effects.
type callHandler interface {
	// begin is called when runner.call is prepared. It can change the call's header.
	begin()
	// finish handles runner.effects. It is not called after a trap.
	finish(c causes) (result, error)
	// end is called after every begin.
	end()
}

// directCalls applies all effects of each call.
type directCalls struct{ r *runner }

func (directCalls) begin() {}
func (directCalls) end()   {}

func (d directCalls) finish(c causes) (result, error) {
	if err := d.r.applyState(); err != nil {
		return result{}, err
	}
	return d.r.deliver(c, nil)
}

// applyState applies the state writes and timer changes of a call. An error fails the task, so none of them lasts.
func (r *runner) applyState() error {
	if r.ctx.State == nil {
		return nil
	}
	e := &r.effects
	for id := range e.Writes {
		if err := r.applyWrites(state.ID(id), &e.Writes[id]); err != nil {
			return err
		}
	}
	r.applyTimers(&e.Timers)
	return r.hosted.apply(e.Consumed)
}

// deliver passes on the selected output rows of a call, and returns its outcome.
func (r *runner) deliver(c causes, selection [][]int32) (result, error) {
	if err := c.deliver(selection); err != nil {
		return result{}, err
	}
	res := result{consumed: r.effects.Consumed}
	if r.effects.Status == abi.StatusFailed {
		res.refused = r.failed()
	}
	return res, nil
}

// eventTimes fills in the event times of a call's causes.
type eventTimes interface {
	times(out []int64, causes []uint32)
}

// emitOutputs emits the selected output rows of a call.
func (r *runner) emitOutputs(c eventTimes, selections [][]int32) error {
	for i := range r.effects.Outputs {
		out := &r.effects.Outputs[i]
		rows := out.Rows
		var selection []int32
		if selections != nil {
			selection = selections[i]
			rows = len(selection)
		}
		if rows > 0 {
			if err := r.ctx.Output.Emit(i, r.outputBatch(i, out, selection, c)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *runner) applyWrites(id state.ID, w *frame.StateWrites) error {
	for i := range w.Rows {
		slot := r.table.Slots[w.Slots[i]]
		if w.Value.Null(i) {
			r.ctx.State.Clear(slot, id)
			continue
		}
		if err := r.ctx.State.Put(slot, id, r.numbered.stored(id, w.Value.BytesAt(i))); err != nil {
			return fmt.Errorf("cannot write state %s: %w", r.sig.States[id].Name, err)
		}
	}
	return nil
}

func (r *runner) applyTimers(t *frame.TimerChanges) {
	for i := range t.Rows {
		timer := state.Timer{Kind: state.EventTime, Name: r.timed.toStored(uint16(t.Timers[i])), Time: t.Times[i]}
		if uint8(t.Kinds[i]) == abi.TimerProcessing {
			timer.Kind = state.ProcessingTime
		}
		slot := r.table.Slots[t.Slots[i]]
		if t.Ops[i] == abi.TimerSet {
			r.hooks.timers.SetTimer(slot, timer)
		} else {
			r.hooks.timers.DeleteTimer(slot, timer)
		}
	}
}

// outputBatch copies an output out of the guest's memory. A nil selection means all rows.
func (r *runner) outputBatch(i int, out *frame.Output, selection []int32, c eventTimes) *batch.Batch {
	s := r.sig.Outputs[i]
	enc := &r.encoders[i]
	buf := batch.NewBuffer(enc.Size(s, out.Columns, nil, out.Rows))
	enc.Put(buf.Bytes, s, out.Columns, nil, out.Rows)
	b := batch.New(s)
	b.SetBlock(buf, out.Rows)
	if r.config.Address != "" {
		r.addCaller(i, b, out)
	}
	times := b.MakeTimes()
	if out.Times != nil {
		copy(times, out.Times)
	} else {
		c.times(times, out.Causes)
	}
	late := uint64(0)
	for _, t := range times {
		if t <= r.passed && t != batch.NoTime {
			late++
		}
	}
	if out.Kinds != nil {
		copy(b.MakeKinds(), out.Kinds)
	}
	if late > 0 {
		r.ctx.Meter.LateRecords.Add(late)
	}
	if selection != nil {
		copy(b.Select(len(selection)), selection)
	}
	return b
}
