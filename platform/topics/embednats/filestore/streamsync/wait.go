package streamsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

// Write describes the changes that a client waits for.
type Write struct {
	// Streams have stored a message.
	Streams []string
	// files are relative to JetStream's directory. A round does not find them by itself.
	files []string
}

// AddConsumer adds the files of a consumer, and reports whether the names are valid.
func (w *Write) AddConsumer(stream, name string) bool {
	if strings.ContainsAny(stream+name, "./\x00") || max(len(stream), len(name)) > server.JSMaxNameLen {
		return false
	}
	dir := filepath.Join(server.DEFAULT_GLOBAL_ACCOUNT, filestore.StreamsDir, stream, filestore.ConsumersDir, name)
	w.files = append(w.files, filepath.Join(dir, server.JetStreamMetaFile), filepath.Join(dir, server.JetStreamMetaFileSum),
		filepath.Join(dir, storecheck.ConsumerState), dir, filepath.Dir(dir))
	return true
}

// Reset empties w.
func (w *Write) Reset() { w.Streams, w.files = w.Streams[:0], nil }

// Confirmation is the outcome of a round for the clients that wait for an acknowledgement.
type Confirmation struct {
	done chan struct{}
	// loss is set if a message may have been written to a removed file. A round covers all streams, so it then confirms
	// nothing until JetStream has restarted. It is read after done is closed.
	loss error
}

// Succeeded reports whether the acknowledgements can be sent.
func (c *Confirmation) Succeeded() bool { return isClosed(c.done) && c.loss == nil }

// Confirm returns nil when the acknowledgements can be sent.
func (s *Syncer) Confirm(ctx context.Context, c *Confirmation) error {
	if err := s.wait(ctx, c.done); err != nil {
		return err
	}
	if c.loss != nil {
		return fmt.Errorf("cannot confirm the write while JetStream restarts: %w", c.loss)
	}
	return nil
}

// Request starts a round soon, and returns a function that waits until everything that has been written up to now is on the disk.
func (s *Syncer) Request() (wait func(context.Context) error) {
	round := s.nextRound()
	s.request()
	return func(ctx context.Context) error { return s.wait(ctx, round) }
}

// Done returns a channel that is closed when Run has returned.
func (s *Syncer) Done() <-chan struct{} { return s.done }

// Failed returns a channel that is closed when an fsync has failed. Nothing is confirmed afterward.
func (s *Syncer) Failed() <-chan struct{} { return s.broken }

// Err returns the failure that closes Failed, or nil.
func (s *Syncer) Err() error {
	if isClosed(s.broken) {
		return s.failure
	}
	return nil
}

var errStopped = errors.New("cannot sync the embedded NATS server: it has stopped")

// wait returns nil when a round has succeeded.
func (s *Syncer) wait(ctx context.Context, round <-chan struct{}) error {
	select {
	case <-round:
	case <-s.broken:
	case <-s.done:
	case <-ctx.Done():
	}
	switch {
	case isClosed(round):
		return nil
	case isClosed(s.broken) || isClosed(s.done):
		return cmp.Or(s.failure, errStopped)
	}
	return fmt.Errorf("cannot sync the embedded NATS server: %w", context.Cause(ctx))
}

// Await calls done when everything that has been written up to now is on the disk. It returns false if the limit of
// waiting calls is reached.
func (s *Syncer) Await(done func()) bool {
	defer s.request()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) >= maxWaiting {
		return false
	}
	s.waiting = append(s.waiting, done)
	return true
}

// nextRound returns a channel that is closed when everything that has been written up to now is on the disk. It does not
// start the round.
func (s *Syncer) nextRound() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		next := make(chan struct{})
		s.next, s.waiting = next, append(s.waiting, func() { close(next) })
	}
	return s.next
}

// Urgent joins the next round on behalf of a client, and starts it as soon as the current one has ended. The round also syncs
// the files of a write.
func (s *Syncer) Urgent(w Write) *Confirmation {
	defer signal(s.urgent)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.published = append(s.published, w.Streams...)
	for _, name := range w.files {
		s.written = append(s.written, filepath.Join(s.accounts.path, name))
	}
	if s.nextUrgent == nil {
		c := &Confirmation{done: make(chan struct{})}
		s.nextUrgent, s.waiting = c, append(s.waiting, func() {
			c.loss = s.unlinked()
			close(c.done)
		})
	}
	return s.nextUrgent
}

// request starts the next round after the shortest pause.
func (s *Syncer) request() { signal(s.wanted) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
