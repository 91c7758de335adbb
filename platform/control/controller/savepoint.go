package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// savepointTries is how often a savepoint's manifest is tried to be stored: while it is, no checkpoint is taken.
const savepointTries = 4

// savepoints are the requests that wait for an answer of the core.
type savepoints struct {
	holders sync.Map // by token; see HeldSavepoint

	mu      sync.Mutex // guards what follows
	last    uint64
	waiting map[uint64]chan scheduler.SavepointDone
}

// errResigned ends the wait for a savepoint of a leader that is none any more.
var errResigned = errors.New("cannot confirm that the savepoint was created, because the leader changed; check the list of savepoints before you retry")

// Savepoint makes a savepoint of a pipeline and waits for it. Only the leader can.
func (c *Controller) Savepoint(ctx context.Context, uid, label string) (id string, err error) {
	return c.savepoint(ctx, scheduler.SavepointRequested{UID: uid, Label: label}, nil)
}

// ScheduledSavepoint creates a savepoint that expires, and waits for it.
func (c *Controller) ScheduledSavepoint(ctx context.Context, uid string) error {
	_, err := c.savepoint(ctx, scheduler.SavepointRequested{UID: uid, Label: "scheduled", Scheduled: true}, nil)
	return err
}

func (c *Controller) savepoint(ctx context.Context, request scheduler.SavepointRequested, held func(*snapshot.Manifest, snapshot.Digest)) (id string, err error) {
	if !c.options.Node.Leads() {
		_, address := c.options.Node.Leader()
		return "", fmt.Errorf("cannot create the savepoint: %w (the current leader is %s)", raftmeta.ErrNotLeader, address)
	}
	answer := make(chan scheduler.SavepointDone, 1)
	w := &c.savepoints
	w.mu.Lock()
	w.last++
	token := w.last
	if w.waiting == nil {
		w.waiting = map[uint64]chan scheduler.SavepointDone{}
	}
	w.waiting[token] = answer
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.waiting, token)
	}()
	if held != nil {
		w.holders.Store(token, held)
		defer w.holders.Delete(token)
	}
	request.Token = token
	c.Tell(request)
	select {
	case done := <-answer:
		return done.ID, done.Err
	case <-c.done:
		return "", errResigned
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

func (s *savepoints) answer(d scheduler.SavepointDone) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if answer := s.waiting[d.Token]; answer != nil {
		answer <- d
		delete(s.waiting, d.Token)
	}
}

// resign answers all that wait: what this leader was at is forgotten.
func (s *savepoints) resign() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for token, answer := range s.waiting {
		answer <- scheduler.SavepointDone{Token: token, Err: errResigned}
		delete(s.waiting, token)
	}
}

// durableManifest returns a manifest of a checkpoint that does not refer to the checkpoint log.
func (c *Controller) durableManifest(ctx context.Context, uid string, cp catalog.Checkpoint) (m *snapshot.Manifest, err error) {
	if cp.Logged {
		if cp, err = c.fold(ctx, uid, cp); err != nil {
			return nil, err
		}
	}
	return c.readManifest(ctx, uid, cp)
}

// writeSavepoint stores the manifest of a savepoint and answers the core.
func (c *Controller) writeSavepoint(ctx context.Context, a scheduler.WriteSavepoint) scheduler.Event {
	out := scheduler.SavepointWritten{UID: a.UID, Token: a.Token}
	retry := backoff.Policy{Initial: firstRetry, Max: mostRetry}.Start()
	for try := 1; ; try++ {
		m, err := c.durableManifest(ctx, a.UID, a.Checkpoint)
		if err == nil {
			var digest snapshot.Digest
			if digest, err = snapshot.WriteSavepoint(ctx, c.options.Blobs, m.ForSavepoint()); err == nil {
				copy(out.Digest[:], digest[:])
				c.savepoints.hold(a.Token, m, digest)
				return out
			}
		}
		if try == savepointTries {
			out.Reason = err.Error()
			return out
		}
		if !retry.Wait(ctx) {
			out.Reason = ctx.Err().Error()
			return out
		}
	}
}
