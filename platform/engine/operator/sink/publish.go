package sink

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// secure records the progress of restored transactions, because what other tasks publish afterward can displace the evidence.
func (o *Operator) secure(restored []connector.Transaction) error {
	own, letters := splitLetters(restored)
	own = slices.DeleteFunc(own, isDeferred)
	if secure := o.sinkHooks.Secure; secure != nil && len(own) > 0 {
		if err := secure(o.background, own); err != nil {
			return err
		}
	}
	if len(letters) == 0 {
		return nil
	}
	s, err := o.letters.open(o.background)
	if errors.Is(err, errNoLetters) {
		return nil // publishing reports the error
	}
	if err != nil {
		return err
	}
	if secure := connector.SinkHooksOf(s).Secure; secure != nil {
		return secure(o.background, letters)
	}
	return nil
}

// free returns memory to the writer immediately. The next barrier may be far off, and an epoch's output would stay in
// memory until then.
func (o *Operator) free() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.recycle(o.committer.takeWritten())
}

// recycle returns the memory of published output to the writer. The lock is held.
func (o *Operator) recycle(published []connector.Transaction) {
	for _, t := range published {
		switch {
		case t.Spilled != nil: // it was recycled when it was spilled
		case holdsLetters(t):
			o.letters.recycle(t)
		default:
			o.writer.Recycle(t)
		}
	}
}

// publish makes a transaction visible.
func (o *Operator) publish(ctx context.Context, t connector.Transaction) error {
	if o.config.writesTopics() || holdsLetters(t) {
		if err := o.deps.TopicThrottle.Wait(ctx, sizeOf(t)); err != nil {
			return err
		}
	}
	t, err := t.Loaded(ctx)
	if err != nil {
		return err
	}
	o.destination.Lock()
	defer o.destination.Unlock()
	if holdsLetters(t) {
		return o.letters.publish(ctx, t)
	}
	if isDeferred(t) {
		return o.publishDeferred(ctx, &t)
	}
	if err := o.checkLaterOutput(ctx); err != nil {
		return err
	}
	err = o.sink.Publish(ctx, t)
	var refused *connector.Refused
	if !errors.As(err, &refused) {
		return err
	}
	if err := o.rejectCommitted(ctx, refused, t); err != nil {
		return err
	}
	t.Doubt = connector.AssumePublished
	return o.sink.Publish(ctx, t)
}
