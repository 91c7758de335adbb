package sink

import (
	"context"
	"errors"
	"math"
)

func (o *Operator) lingered() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waiting = false
	if o.failed != nil || o.background.Err() != nil {
		return
	}
	o.answer.Begin()
	err := o.push(o.background)
	o.answer.End()
	if err := o.settle(nil, err); err != nil {
		o.failed = err
		if o.background.Err() == nil {
			o.ctx.Fail(err)
		}
	}
	o.count()
}

// mark closes ready when everything written so far is on disk, because nothing would write it again after the commit.
// The task continues meanwhile, since the acknowledgments take longer than anything else at a barrier. Rows from after
// the barrier may be stored too, which at-least-once delivery allows.
func (o *Operator) mark() (ready <-chan struct{}) {
	done := make(chan struct{})
	o.marks.Go(func() {
		if err := o.store(); err == nil {
			close(done)
		} else if o.background.Err() == nil {
			o.ctx.Fail(err)
		}
	})
	return done
}

func (o *Operator) store() error {
	wait, onDisk, err := o.sent()
	if err != nil {
		return err
	}
	if err := wait(o.background); err != nil {
		return err
	}
	lost, err := onDisk(o.background)
	if lost {
		return errors.New("the NATS host restarted and may have lost output; the output will be written again from the last checkpoint")
	}
	return err
}

// sent sends the written rows. The first function waits until they are acknowledged, and the second until they are on disk.
func (o *Operator) sent() (stored func(context.Context) error, onDisk func(context.Context) (bool, error), err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.failed != nil { // no later mark covers the rows that could not be sent
		return nil, nil, o.failed
	}
	defer o.keys.prepare(0, math.MaxUint64)
	onDisk, o.stored = o.stored, o.deps.OnDisk()
	if mark := o.writerHooks.Mark; mark != nil {
		stored, err = mark(o.background)
		return stored, onDisk, err
	}
	return func(context.Context) error { return nil }, onDisk, o.flush()
}

// flush sends the written rows, and waits until they are stored. The lock is held.
func (o *Operator) flush() error {
	o.answer.Begin()
	defer o.answer.End()
	return o.settle(nil, o.writer.Flush(o.background))
}
