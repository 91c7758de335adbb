package topics

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// fullFor is how long a rejected write is reported if nothing is published to the topic afterward.
const fullFor = 5 * time.Minute

// lastRejection is the most recent write that NATS rejected for lack of storage.
type lastRejection struct {
	mu    sync.Mutex
	topic string
	at    time.Time
}

// noteWrite records the outcome of a write through the API.
func (s *Service) noteWrite(t *catalog.Topic, err error) {
	r := &s.rejection
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case errors.Is(err, jetstream.ErrFull) && !errors.Is(err, jetstream.ErrLocalFull):
		r.topic, r.at = catalog.Key(t.Namespace, t.Name), s.options.Clock()
	case err == nil && r.topic != "" && r.topic == catalog.Key(t.Namespace, t.Name):
		r.topic = ""
	}
}

// Full describes a recent write that NATS rejected for lack of storage, or returns an empty string.
func (s *Service) Full() string {
	r := &s.rejection
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.topic == "" || s.options.Clock().Sub(r.at) > fullFor {
		return ""
	}
	return fmt.Sprintf("NATS has no storage space left, and rejected records for topic %s at %s", r.topic, r.at.UTC().Format(time.RFC3339))
}

// fullPoll is how often a pending write checks whether the disk has become full. A stream that has failed to write does not
// respond at all.
const fullPoll = 250 * time.Millisecond

// diskFullError reports that the disk of the embedded NATS is full.
type diskFullError struct{}

func (diskFullError) Error() string { return "cannot store data: the server's disk is full" }

func (diskFullError) Unwrap() error { return jetstream.ErrFull }

// Hint returns the suggested fix.
func (diskFullError) Hint() string {
	return "free up space on the disk that contains the data directory, and then retry; the server recovers without a restart"
}

// CheckSpace returns an error that wraps jetstream.ErrFull if the disk of the embedded NATS is full.
func (s *Service) CheckSpace() error {
	if s.options.DiskFull != nil && s.options.DiskFull() {
		return diskFullError{}
	}
	return nil
}

// Write calls store, which stores messages for a client. If there is no space for them, it fails quickly, and with the same
// error for every kind of request.
func (s *Service) Write(ctx context.Context, store func(context.Context) error) error {
	if err := s.CheckSpace(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch := time.AfterFunc(fullPoll, func() {
		for s.CheckSpace() == nil {
			if !backoff.Sleep(ctx, fullPoll) {
				return
			}
		}
		cancel(diskFullError{})
	})
	defer watch.Stop()
	switch err := store(ctx); {
	case err == nil:
		return nil
	case errors.Is(context.Cause(ctx), diskFullError{}), s.CheckSpace() != nil:
		return diskFullError{}
	case errors.Is(err, jetstream.ErrLocalFull):
		return s.explain(err)
	case errors.Is(err, jetstream.ErrFull):
		return s.explain(fmt.Errorf("cannot store data: %w", jetstream.ErrFull))
	default:
		return err
	}
}
