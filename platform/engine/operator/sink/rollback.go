package sink

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

// Limits of the periodic comparison of marks with the destination.
const (
	checkInterval   = 10 * time.Second
	checkTimeout    = 10 * time.Second
	firstCheckRetry = 500 * time.Millisecond
)

var errAdoptedTooEarly = errors.New("the NATS host restarted while the marks were being read")

// watchDestination returns a watcher that calls check periodically. It fails when output is lost or would be repeated.
func (o *Operator) watchDestination(check func(context.Context) error) watcher {
	policy := backoff.Policy{Initial: firstCheckRetry, Max: checkInterval}
	retry, failing := policy.Start(), false
	return func(ctx context.Context) (time.Duration, error) {
		err := check(ctx)
		switch {
		case err == nil:
			retry, failing = policy.Start(), false
			return checkInterval, nil
		case errors.As(err, new(*connector.OutputLost)) || errors.As(err, new(*LaterOutputError)) || ctx.Err() != nil:
			return 0, err
		case !failing:
			o.ctx.Log.Warn("cannot check whether the destination has lost output; retrying", "error", err)
		}
		failing = true
		return retry.Next(), nil
	}
}

// hasMarksToCheck reports whether checkDestination would contact the destination.
func (o *Operator) hasMarksToCheck() bool {
	rows, letters := o.committer.marks.all()
	return o.adopt || len(rows)+len(letters) > 0
}

// checkDestination compares the published marks with those of the destination and of the dead-letter topic.
func (o *Operator) checkDestination(ctx context.Context) error {
	if !o.hasMarksToCheck() {
		return nil
	}
	o.destination.Lock()
	defer o.destination.Unlock()
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if err := o.adoptMarks(ctx); err != nil {
		return err
	}
	if err := o.checkLaterOutput(ctx); err != nil {
		return err
	}
	for {
		rows, letters := o.committer.marks.all()
		err := o.checkMarks(ctx, o.sink, rows)
		if err == nil && len(letters) > 0 && o.ctx.DeadLetters != nil {
			var s connector.Sink
			if s, err = o.letters.open(ctx); err == nil {
				err = o.checkMarks(ctx, s, letters)
			}
		}
		if !o.committer.marks.excuse(err) {
			return err
		}
	}
}

func (o *Operator) checkMarks(ctx context.Context, s connector.Sink, marks []connector.Mark) error {
	d := connector.SinkHooksOf(s).Rollbacks
	if d == nil || len(marks) == 0 {
		return nil
	}
	if err := d.CheckMarks(ctx, marks); err != nil {
		return err
	}
	o.committer.marks.add(marks) // confirms them
	return nil
}

// adoptMarks takes the marks of the task's writer from the destination if the restored checkpoint has none.
func (o *Operator) adoptMarks(ctx context.Context) error {
	if !o.adopt {
		return nil
	}
	onDisk := o.deps.OnDisk()
	marks, err := o.sinkHooks.Rollbacks.ReadMarks(ctx, o.writerID())
	if err != nil {
		return err
	}
	if len(marks) > 0 {
		if lost, err := onDisk(ctx); err != nil || lost {
			return cmp.Or(err, errAdoptedTooEarly)
		}
		o.committer.marks.add(marks)
		o.ctx.Meter.Ripe.Add(1) // causes a checkpoint, which stores them
	}
	o.adopt = false
	return nil
}
