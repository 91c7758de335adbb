package udf

import (
	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// firingCauses are due timers as causes of calls.
type firingCauses struct {
	r     *runner
	due   []state.Firing
	keys  *frame.Builder // the keys of the call's slots
	slots []state.Slot
	list  []frame.Cause
}

func (f *firingCauses) open(r *runner) {
	f.r = r
	if r.sig.Key != nil {
		f.keys = frame.NewBuilder(r.sig.Key)
	}
}

// addFiring adds a due timer to the next fire, and translates its number to the function's own. It returns false if the
// function no longer has the timer.
func (r *runner) addFiring(f *state.Firing) bool {
	known := r.timed.toOwn(&f.Timer)
	if known {
		r.noteFired(f)
		r.firing.due = append(r.firing.due, *f)
	}
	return known
}

// fire calls the function for the added timers, which must have distinct keys.
func (r *runner) fire() error {
	f := &r.firing
	err := r.work(f, len(f.due))
	f.due = f.due[:0]
	return err
}

func (f *firingCauses) prepare(from, n int) {
	r, c := f.r, &f.r.call
	f.list = f.list[:0]
	f.keys.Reset()
	f.slots = f.slots[:0]
	for i, d := range f.due[from : from+n] {
		kind := uint8(abi.CauseEventTimer)
		if d.Timer.Kind == state.ProcessingTime {
			kind = abi.CauseProcessingTimer
		}
		f.slots = append(f.slots, d.Slot)
		f.list = append(f.list, frame.Cause{Kind: kind, Number: d.Timer.Name, Slot: uint32(i), Time: d.Timer.Time})
		k, _ := r.ctx.State.Key(d.Slot)
		if err := key.Decode(k, f.keys); err != nil {
			panic("udf: cannot decode a stored key: " + err.Error())
		}
	}
	c.Clock, c.Seed = r.clock, r.rng.Uint64()
	c.Rows, c.Columns, c.Selection, c.Times, c.Kinds, c.Meta = 0, nil, nil, nil, nil, nil
	c.Causes = f.list
	c.Slots, c.RowSlots = n, nil
	c.Keys, c.KeySelection = f.keys.Columns(), nil
	r.table.Fill(f.slots)
	r.fetchStates(r.table.Slots, n)
}

func (f *firingCauses) deliver(selection [][]int32) error { return f.r.emitOutputs(f, selection) }

func (f *firingCauses) times(out []int64, causes []uint32) {
	for i, cause := range causes {
		out[i] = f.list[cause].Time
	}
}

func (f *firingCauses) most() int {
	return max(1, min(f.r.rowsPerCall, aimBytesPerCall/(f.r.statePerRow+1), f.r.hosted.most()))
}

// refuse takes a firing out: its key goes to the dead letters.
func (f *firingCauses) refuse(i int, why *refusal) error {
	d := f.due[i]
	k, _ := f.r.ctx.State.Key(d.Slot)
	f.keys.Reset()
	if err := key.Decode(k, f.keys); err != nil {
		return err
	}
	b := batch.New(f.r.sig.Key)
	buf := batch.NewBuffer(f.keys.Size())
	f.keys.WriteTo(buf.Bytes)
	b.SetBlock(buf, 1)
	defer b.Release()
	b.MakeTimes()[0] = d.Timer.Time
	name := f.r.sig.Timers[d.Timer.Name].Name
	return f.r.refuse(b, 0, &refusal{reason: "timer " + name + ": " + why.reason, report: why.report})
}
