package udf

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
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
		c.Journal, c.Code = a.current.newJournal(), &a.versions.version
		a.resize(q, c, len(c.Code.Config))
	}
	code, in, err := a.codeOf(c)
	if err != nil {
		return err
	}
	size := c.Journal.Size()
	state.MakeRoom(code.ctx.State)
	slot := a.slot(q)
	a.running, code.call.Watermark, code.passed = q, c.Watermark, a.current.passed
	code.use(c.Journal, false)
	if c.Block != nil {
		q.chained = 0
		err = a.handleRow(code, in, c, slot)
	} else {
		err = a.handleTimer(code, q, slot)
	}
	if err == nil && code.handler.Suspended() {
		err = a.suspend(q, slot, code.handler.Pending())
	}
	a.resize(q, c, c.Journal.Size()-size)
	switch {
	case err != nil || code.handler.Suspended():
		return err
	case a.order != nil:
		return a.order.complete(q)
	}
	a.finish(q)
	return nil
}

// codeOf returns the runner that runs the handler of a cause, and its input for a row. It is the version on which the
// handler has started, unless that version does not fit the current pipeline.
func (a *awaiter) codeOf(c *cause) (code *replayer, in *input, err error) {
	if c.Code != nil {
		if code, _, err = a.versions.of(c.Journal.Module, c.Code); err != nil {
			return nil, nil, err
		}
	}
	if code == nil {
		code, c.Code = a.current, nil // the handler stays on the current version from now on
	}
	if c.Block == nil {
		return code, nil, nil
	}
	l := a.layouts[c.Layout]
	if code != a.current {
		if bound, err := l.bind(code.runner); err == nil {
			return code, bound, nil
		}
	}
	return a.current, l.bound, nil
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
	if a.order != nil {
		return ownKey(a.ctx.State, a.slots[:0])[0]
	}
	return a.ctx.State.Resolve(state.Keys{Bytes: []byte(q.key), Offsets: []int32{0, int32(len(q.key))}}, []uint64{q.hash}, a.slots[:0])[0]
}

func (a *awaiter) handleRow(code *replayer, in *input, c *cause, slot state.Slot) error {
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
	return code.handleRow(in, b, slot)
}

func (a *awaiter) handleTimer(code *replayer, q *keyQueue, slot state.Slot) error {
	c := q.Running
	f := state.Firing{Slot: slot, Timer: c.timer()}
	if !code.addFiring(&f) {
		return nil
	}
	if c.Time > q.lastFired && c.Watermark != element.MaxTime {
		q.chained, q.lastFired = 0, c.Time
	}
	if q.chained++; q.chained > MaxChainedFirings+len(q.Timers) {
		return code.neverEnds(c.timer().Kind, f, q.chained, c.Watermark)
	}
	return code.fire()
}

// suspend sends the requests of the last call that have no response, or holds all of them at the gate.
func (a *awaiter) suspend(q *keyQueue, slot state.Slot, pending []replay.IssuedStep) error {
	c := q.Running
	if c.Journal.ID == nil {
		legacy := c.ID == nil && c.Block != nil // rows that were stored without an ID would each require their own checkpoint
		if err := a.identify(q, c, slot); err != nil {
			return err
		}
		if c.Journal.ID = c.ID; legacy {
			c.epoch = 0
		}
	}
	if a.current.config.waitsForCheckpoint(pending) && a.gate.Hold(q, c.epoch) {
		q.unsent = pending
		a.resize(q, c, bodyBytes(pending))
	} else {
		a.send(q, pending)
	}
	return nil
}

func bodyBytes(steps []replay.IssuedStep) (n int) {
	for _, s := range steps {
		n += len(s.Request.Body)
	}
	return n
}

// sendReleased sends the requests that have passed the gate, as far as the endpoints have room.
func (a *awaiter) sendReleased() {
	a.released = a.gate.Release(a.released)
	for len(a.released) > 0 && a.suspended < a.endpoints.Backlog() && a.ctx.Clock() >= a.startAfter {
		q := a.released[0]
		a.released[0], a.released = nil, a.released[1:]
		size := q.Running.Journal.Size() + bodyBytes(q.unsent)
		a.send(q, q.unsent)
		q.unsent = nil
		a.resize(q, q.Running, q.Running.Journal.Size()-size)
		a.ctx.Meter.Ripe.Add(1) // the journal has changed without a call
	}
}

// send adds the new steps to the journal and starts their requests. A held step is not in the journal, so the code of the
// next revision does not have to repeat it.
func (a *awaiter) send(q *keyQueue, pending []replay.IssuedStep) {
	j := q.Running.Journal
	for _, issued := range pending {
		s := issued.Step
		number := slices.Index(j.Steps, s)
		if number < 0 {
			number, j.Steps = len(j.Steps), append(j.Steps, s)
		}
		key, client := j.RequestKey(number, &issued.Request.Request), a.endpoints.Client(issued.Request.Endpoint)
		q.outstanding++
		a.calls.Start(func(ctx context.Context) completion {
			response, err := client.Do(ctx, &issued.Request.Request, key)
			return completion{q, s, response, err}
		})
	}
	a.suspended++
}
