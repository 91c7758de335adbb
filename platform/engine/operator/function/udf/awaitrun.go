package udf

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// handle calls the handler of a queue's running or next cause once.
func (a *awaiter) handle(q *keyQueue) error {
	if q.Running == nil {
		q.Running = q.take()
	}
	c := q.Running
	if c.Journal == nil {
		c.Journal, c.Code = a.o.newJournal(), &a.versions.current
		a.resize(q, c, len(c.Code.Config))
	}
	o, in, err := a.codeOf(c)
	if err != nil {
		return err
	}
	size := c.Journal.size()
	state.MakeRoom(o.ctx.State)
	slot := a.slot(q)
	a.running, o.call.Watermark, o.passed = q, c.Watermark, a.o.passed
	o.replay.use(c.Journal)
	if c.Block != nil {
		q.chained = 0
		err = a.handleRow(o, in, c, slot)
	} else {
		err = a.handleTimer(o, q, slot)
	}
	if err == nil && o.replay.suspended {
		err = a.suspend(q, slot, o.replay.pending())
	}
	a.resize(q, c, c.Journal.size()-size)
	switch {
	case err != nil || o.replay.suspended:
		return err
	case a.order != nil:
		return a.order.complete(q)
	}
	a.finish(q)
	return nil
}

// codeOf returns the operator that runs the handler of a cause, and its input for a row. It is the version on which the
// handler has started, unless that version does not fit the current pipeline.
func (a *awaiter) codeOf(c *cause) (o *Operator, in *input, err error) {
	if c.Code != nil {
		if o, _, err = a.versions.of(c.Journal.Module, c.Code); err != nil {
			return nil, nil, err
		}
	}
	if o == nil {
		o, c.Code = a.o, nil // the handler stays on the current version from now on
	}
	if c.Block == nil {
		return o, nil, nil
	}
	l := a.layouts[c.Layout]
	if o != a.o {
		if bound, err := l.bind(o, o.replay.function); err == nil {
			return o, bound, nil
		}
	}
	return a.o, l.bound, nil
}

// finish removes the running cause of a queue.
func (a *awaiter) finish(q *keyQueue) {
	a.release(q, q.Running)
	if q.Running = nil; len(q.Rows)+len(q.Timers) > 0 {
		a.ready = append(a.ready, q)
		return
	}
	delete(a.queues, q.key)
	if q.parts == 0 {
		delete(a.changed, q.key)
	}
}

func (a *awaiter) slot(q *keyQueue) state.Slot {
	o := a.o
	if a.order != nil {
		o.resolved = ownKey(o.ctx.State, o.resolved[:0])
		return o.resolved[0]
	}
	o.resolved = o.ctx.State.Resolve(state.Keys{Bytes: []byte(q.key), Offsets: []int32{0, int32(len(q.key))}}, []uint64{q.hash}, o.resolved[:0])
	return o.resolved[0]
}

func (a *awaiter) handleRow(o *Operator, in *input, c *cause, slot state.Slot) error {
	b := batch.New(a.layouts[c.Layout].schema)
	defer b.Release()
	buffer := batch.NewBuffer(len(c.Block))
	copy(buffer.Bytes, c.Block)
	if err := b.DecodeBlock(buffer, 1); err != nil {
		return fmt.Errorf("cannot read a row that is waiting for an external call: %w", err)
	}
	b.MakeTimes()[0] = c.Time
	if c.Kind != batch.Insert {
		b.MakeKinds()[0] = c.Kind
	}
	if p := c.Origin; p != nil {
		origin := b.MakeOrigin(p.Topic, p.Partition)
		origin.Sequences[0], origin.Rows[0] = p.Sequence, p.Row
	}
	o.resolved = append(o.resolved[:0], slot)
	return o.handleRows(in, b)
}

func (a *awaiter) handleTimer(o *Operator, q *keyQueue, slot state.Slot) error {
	c, f := q.Running, &o.firing
	if f.due = o.timed.known(append(f.due[:0], state.Firing{Slot: slot, Timer: c.timer()})); len(f.due) == 0 {
		return nil
	}
	if c.Time > q.lastFired && c.Watermark != element.MaxTime {
		q.chained, q.lastFired = 0, c.Time
	}
	if q.chained++; q.chained > MaxChainedFirings+len(q.Timers) {
		return o.neverEnds(c.timer().Kind, f.due[0], q.chained, c.Watermark)
	}
	return o.work(f, 1)
}

// suspend adds the new steps of the last call to the journal, and sends the requests that have no response.
func (a *awaiter) suspend(q *keyQueue, slot state.Slot, pending []issuedStep) error {
	j := q.Running.Journal
	if j.ID == nil {
		var err error
		if j.ID, err = a.identify(q, slot); err != nil {
			return err
		}
	}
	for _, issued := range pending {
		s := issued.step
		number := slices.Index(j.Steps, s)
		if number < 0 {
			number, j.Steps = len(j.Steps), append(j.Steps, s)
		}
		key, client := j.stepKey(number), a.clients.byName[issued.request.Endpoint]
		q.outstanding++
		a.calls.Start(func(ctx context.Context) completion {
			response, err := client.Do(ctx, &issued.request.Request, key)
			return completion{q, s, response, err}
		})
	}
	a.suspended++
	return nil
}
