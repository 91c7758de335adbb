package lsm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// maxUncommitted limits the checkpoints whose epochs are remembered. Forgetting one only keeps its runs longer.
	maxUncommitted = 64
	// Limits for retrying a failed read of the base.
	firstRetry = 50 * time.Millisecond
	maxRetry   = 2 * time.Second
	retryFor   = time.Minute
)

// checkpoints is the part of a tree that follows the checkpoints of its pipeline.
type checkpoints struct {
	origin  snapshot.Origin // immutable once detach is set
	detach  func() bool
	written []writtenEpoch // oldest first
	// oldest is the lowest checkpoint that can become the base.
	oldest uint64
	// covered is the number of epochs that the base contains.
	covered   uint64
	baseBytes int64
	// slowBase is true if the base has large segments of an older version, or with Dir.LocalCopy any large segments. It then
	// replaces no runs; see CountLookups.
	slowBase bool
	lookups  int64

	offered   *snapshot.Manifest // waits to become the base
	following bool               // a goroutine takes offered
	rebased   chan struct{}      // closed and replaced when a checkpoint becomes the base
}

type writtenEpoch struct{ checkpoint, epoch uint64 }

// replaces reports whether the base makes the oldest run unnecessary. Checkpoints omit keys outside the task's key groups.
func (c *checkpoints) replaces(r run) bool {
	return r.epoch < c.covered && !c.slowBase && (r.Entries == 0 || c.owns(r.FirstHash, r.LastHash))
}

// owns reports whether a range of hashes is within the task's key groups.
func (c *checkpoints) owns(first, last uint64) bool {
	from, to := c.origin.Groups.Hashes()
	return first >= from && last <= to
}

// Follows reports whether the next commit will probably replace the runs.
func (t *Tree) Follows() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current.Load().base != nil && !t.slowBase
}

// Thrashes reports whether the base has too many segments for a cache that a number of trees share.
func (t *Tree) Thrashes(trees int) bool {
	base := t.current.Load().base // only its indexes are read, so it does not have to be pinned
	return base != nil && base.Thrashes(t.dir.Cache, trees)
}

// Fragmented is snapshot.Reader.Fragmented for the base.
func (t *Tree) Fragmented() []snapshot.Extent {
	if base := t.current.Load().base; base != nil {
		return base.Fragmented()
	}
	return nil
}

// AwaitCommit waits until the base contains an epoch, or until stop is closed. It reports whether the epoch's last changes,
// whose hashes are between first and last, can be read without being added. No later changes may have been added.
func (t *Tree) AwaitCommit(stop <-chan struct{}, epoch, first, last uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for stopped := false; epoch >= t.covered && !stopped; {
		rebased := t.rebased
		t.mu.Unlock()
		select {
		case <-rebased:
		case <-stop:
			stopped = true
		}
		t.mu.Lock()
	}
	v := t.current.Load() // a run that remains would hide the changes
	return epoch < t.covered && v.base != nil && len(v.runs) == 0 && !t.slowBase && t.owns(first, last)
}

// attach records the origin at the first checkpoint that can become the base. The lock is held.
func (t *Tree) attach(o snapshot.Origin, checkpoint uint64) {
	if t.detach == nil && t.ctx.Err() == nil {
		t.origin, t.oldest, t.detach = o, checkpoint, context.AfterFunc(o.Context, t.Interrupt)
	}
}

// Restore makes a checkpoint the base of an empty tree, and returns its reader. It reads only the indexes.
func (t *Tree) Restore(o snapshot.Origin, m *snapshot.Manifest) (*snapshot.Reader, error) {
	t.mu.Lock()
	t.attach(o, m.Meta.Checkpoint)
	t.mu.Unlock()
	err := t.rebase(m)
	return t.current.Load().base, err
}

// Written records that a checkpoint will contain all epochs up to the given one.
func (t *Tree) Written(o snapshot.Origin, id snapshot.PartID, epoch uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.attach(o, id.Checkpoint)
	t.written = append(t.written[max(len(t.written)-maxUncommitted, 0):], writtenEpoch{id.Checkpoint, epoch})
}

// Committed makes a checkpoint the base, in the background.
func (t *Tree) Committed(m *snapshot.Manifest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil || len(t.written) == 0 && t.current.Load().base == nil {
		return
	}
	if t.offered = m; !t.following {
		t.following = true
		t.work.Go(t.follow)
	}
}

func (t *Tree) follow() {
	for {
		t.mu.Lock()
		m := t.offered
		t.offered, t.following = nil, m != nil
		t.mu.Unlock()
		if m == nil {
			return
		}
		if err := t.rebase(m); err != nil && t.ctx.Err() == nil && !errors.Is(err, blob.ErrNotFound) {
			t.dir.Log.Warn("failed to open the state of a checkpoint; temporary files are kept until the next one", "error", err)
		}
	}
}

// rebase makes a checkpoint the base, unless it is too old.
func (t *Tree) rebase(m *snapshot.Manifest) error {
	t.rebasing <- struct{}{}
	defer func() { <-t.rebasing }()
	t.mu.Lock()
	defer t.mu.Unlock()
	o, checkpoint := t.origin, m.Meta.Checkpoint
	if checkpoint < t.oldest {
		return nil
	}
	if m.Operator(o.Operator) == nil {
		return fmt.Errorf("checkpoint %d does not contain operator %s", checkpoint, o.Operator)
	}
	old := t.pin()
	defer t.unpin(old)
	t.mu.Unlock()
	base, err := snapshot.NewReader(t.ctx, m, snapshot.ReaderOptions{
		Store: o.Store, Operator: o.Operator, Groups: o.Groups, Cache: t.dir.Cache, Previous: old.base, Copy: t.dir.store,
	})
	t.mu.Lock()
	if err != nil {
		return err
	}
	for ; len(t.written) > 0 && t.written[0].checkpoint <= checkpoint; t.written = t.written[1:] {
		t.covered = t.written[0].epoch + 1
	}
	t.oldest, t.baseBytes = checkpoint, max(m.StateBytes(o.Operator, o.Groups), int64(len(base.Segments())))
	t.slowBase = slices.ContainsFunc(base.Segments(), func(s *snapshot.Segment) bool {
		return (t.dir.LocalCopy || !s.Paged()) && s.Length > snapshot.InlineBytes
	})
	t.update(base, t.current.Load().runs)
	close(t.rebased)
	t.rebased = make(chan struct{})
	return nil
}

// retries is the state of a read that has failed. The first retry is immediate.
type retries struct {
	started bool
	backoff.Backoff
}

// awaitRetry prepares another try of a read that has failed in a version, or returns the final error.
func (t *Tree) awaitRetry(v *version, failure error, r *retries) error {
	switch {
	case !v.readsBase() || t.ctx.Err() != nil || errors.Is(failure, state.ErrDamaged) || errors.Is(failure, snapshot.ErrTemporary):
		return failure
	case !r.started:
		*r = retries{true, backoff.Policy{Initial: firstRetry, Max: maxRetry, Timeout: retryFor}.Start()}
	case r.Expired():
		return fmt.Errorf("failed for more than %s: %w", retryFor, failure)
	case !r.Wait(t.ctx):
		return failure
	}
	// The segment may have been compacted and deleted. If this fails too, the next try repeats it.
	if errors.Is(failure, blob.ErrNotFound) && t.origin.Newest != nil && t.current.Load().base == v.base {
		if m, err := t.origin.Newest(t.ctx); err == nil {
			_ = t.rebase(m)
		}
	}
	return nil
}
