package udf

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// driver runs a function synchronously: it passes rows to a runner as they arrive, and fires timers as time advances. The
// other modes embed it.
type driver struct {
	ctx     *operator.Context
	runners []*runner // only a canary has more than one
	// runnerOf returns the runner that handles a key.
	runnerOf    func(state.Slot) *runner
	canaryMeter *operator.CanaryMeter // nil without a canary

	merger *element.Merger
	due    []state.Firing
	before usage // of the operators that this one has replaced
}

func (d *driver) open(s setup) error {
	r, err := newRunner(s)
	if err != nil {
		return err
	}
	return d.start(r)
}

// start adds a runner and starts it.
func (d *driver) start(r *runner) error {
	if len(d.runners) == 0 {
		d.ctx, d.merger, d.runnerOf = r.ctx, element.NewMerger(len(r.inputs)), func(state.Slot) *runner { return r }
	}
	d.runners, r.hooks.publish = append(d.runners, r), d.publish
	return r.start()
}

func (d *driver) Process(in int, b *batch.Batch) error { return d.runners[0].process(in, b) }

// Watermark fires the event-time timers that are due, and then emits the merged watermark.
func (d *driver) Watermark(in int, w element.Watermark) error {
	merged, changed := d.merger.Update(in, w)
	if !changed {
		return nil
	}
	for _, r := range d.runners {
		r.call.Watermark = merged.Time
	}
	if d.ctx.State != nil {
		if err := d.fire(state.EventTime, merged.Time, d.ctx.Clock()); err != nil {
			return err
		}
	}
	for _, r := range d.runners {
		r.pass(merged.Time)
	}
	return d.ctx.Output.Watermark(merged)
}

func (d *driver) Timers(clockMicros int64) error {
	if d.ctx.State == nil {
		return nil
	}
	if next, ok := d.ctx.State.NextTimer(state.ProcessingTime); !ok || next > clockMicros {
		return nil
	}
	return d.fire(state.ProcessingTime, clockMicros, clockMicros)
}

// fire calls the function for every timer that is due. A round has only the earliest timer of each key, because its
// handler can set or delete the next one.
func (d *driver) fire(kind state.TimerKind, upTo, clock int64) error {
	backend, loop := d.ctx.State, endless{last: element.MinTime}
	for {
		due := backend.Due(kind, upTo, MaxFirings, d.due[:0])
		if len(due) == 0 {
			return nil
		}
		d.due = due[:0]
		for i := range due {
			if f := &due[i]; d.runnerOf(f.Slot).addFiring(f) {
				d.due = append(d.due, *f)
			}
		}
		if len(d.due) == 0 {
			continue
		}
		if loop.suspects(d.due, upTo) && loop.certain(backend.Stats()) {
			return d.runnerOf(d.due[0].Slot).neverEnds(kind, d.due[0], loop.fired, upTo)
		}
		for _, r := range d.runners {
			r.clock = clock
			if err := r.fire(); err != nil {
				return err
			}
		}
		d.publish()
		state.MakeRoom(backend)
	}
}

// Barrier freezes the keyed state. Guest memory is only a cache.
func (d *driver) Barrier(element.Barrier) (operator.Snapshot, error) {
	if err := d.runners[0].endTrial(); err != nil || d.ctx.State == nil {
		return operator.Snapshot{}, err
	}
	return operator.Snapshot{Keyed: d.ctx.State.Freeze()}, nil
}

func (d *driver) Close() (err error) {
	for _, r := range d.runners {
		err = errors.Join(err, r.close())
	}
	return err
}

func (d *driver) usage() usage {
	total := d.before
	for _, r := range d.runners {
		total.add(r.guest.usage())
	}
	return total
}

func (d *driver) publish() {
	d.usage().store(d.ctx.Meter)
	if m := d.canaryMeter; m != nil {
		for i, r := range d.runners {
			m.Codes[i].Nanos.Store(uint64(r.guest.usage().guestTime))
		}
	}
}

func (d *driver) Record(q operator.Recording) operator.Recorded { return d.runners[0].takeRecorded(q) }
func (d *driver) Recording() bool                               { return slices.ContainsFunc(d.runners, (*runner).recording) }

// A driver never waits, and the last watermark has fired all event-time timers before the input ends.

func (*driver) EndOfInput(int) error            { return nil }
func (*driver) Woken() error                    { return nil }
func (*driver) Status() operator.Status         { return operator.Status{} }
func (*driver) Committed(operator.Commit)       {}
func (*driver) Publishes() bool                 { return false }
func (*driver) NextTimer(_, stored int64) int64 { return stored }
