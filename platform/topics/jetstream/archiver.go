package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// ArchiverOptions connects an Archiver to its cluster.
type ArchiverOptions struct {
	Conn *nats.Conn
	// Shard returns the catalog's current definition of the tiered shard.
	Shard func() (Topic, error)
	// Commit replaces the shard's root in the catalog, and fails unless it is still previous.
	Commit func(ctx context.Context, previous, next string) error
	// Sync waits until the stream's changes are durable. If NATS cannot be asked, SyncDelay is the age at which they are.
	Sync      func(context.Context) error
	SyncDelay time.Duration
	// PurgePoint returns how far a stream can be purged safely in a power failure. It can be nil.
	PurgePoint func(stream string, wanted uint64) (uint64, error)
	// Delete removes an object, which has been unused for GarbageDelay.
	Delete       func(ctx context.Context, name string) error
	GarbageDelay time.Duration
}

// An Archiver maintains the archive of a shard. Each change is written, committed to the catalog, and announced to
// readers, and only then is the stream trimmed. Move completes a change that was interrupted after any of these steps.
//
// One goroutine can call Move while another calls Maintain.
type Archiver struct {
	ArchiverOptions

	mu          sync.Mutex // held during a change; guards the fields below
	tieredSince time.Time
	oldest      stored // the first message after the archive
	bytes       uint64 // of the stream at the last Move
	own         string // the last root that this archiver committed
	foreign     int    // increases when the catalog has another root

	swept   string // the root of the last search for garbage
	sweptAt time.Time
	garbage []string

	compactionKeys int // replaces maxCompactionKeys in tests
}

// archiveView is the state on which a change is based.
type archiveView struct {
	shard     Topic
	stream    state
	announced announcement
	archive   *topicarchive.Archive
}

// load returns the current state, after completing the last change.
func (a *Archiver) load(ctx context.Context) (v archiveView, err error) {
	if v.shard, err = a.Shard(); err != nil {
		return v, err
	}
	if v.stream, err = v.shard.verify(ctx, a.Conn); err != nil {
		return v, err
	}
	dir, committed := v.shard.committedRoot()
	if owner := v.stream.metadata[metadataOwner]; !v.shard.owns(owner) {
		return v, v.shard.errForeign(owner)
	}
	if location := v.stream.metadata[metadataArchive]; v.stream.tiered() && !strings.HasPrefix(location, dir) {
		return v, fmt.Errorf("%w: stream %s has its history in %s, expected %s", ErrNotOwner, v.shard.Stream, location, dir)
	}
	if !v.stream.tiered() {
		if err = v.shard.configureTiered(ctx, a.Conn, v.stream, dir); err == nil {
			v.stream, err = v.shard.verify(ctx, a.Conn)
		}
	}
	if err == nil {
		err = a.openLatest(ctx, &v, committed)
	}
	if err != nil {
		return v, err
	}
	if v.archive.Name != a.own {
		a.foreign++
	}
	return v, a.apply(ctx, &v)
}

// openLatest opens the committed root, or adopts a later one if the catalog was restored from an older copy.
func (a *Archiver) openLatest(ctx context.Context, v *archiveView, committed string) (err error) {
	if v.announced, err = v.stream.announced(ctx, a.Conn); err != nil {
		return err
	}
	watch, name := v.shard.watch(a.Conn), max(committed, v.announced.name)
	v.archive, err = watch.open(ctx, v.announced.dir, name, 1)
	if errors.Is(err, blob.ErrNotFound) || err == nil && v.stream.first > v.archive.Last+1 { // the announcement may be older too
		var newest string
		if newest, err = watch.store.Newest(ctx, v.announced.dir); err == nil {
			name = max(name, newest)
			v.archive, err = watch.open(ctx, v.announced.dir, name, 1)
		}
	}
	if err != nil || name == committed {
		return err
	}
	return a.Commit(ctx, committed, name)
}

// commit makes an edited archive the current one.
func (a *Archiver) commit(ctx context.Context, v *archiveView, e *topicarchive.Editor) error {
	next, err := e.Finish(ctx)
	if err = cmp.Or(err, failpoint.Hit(failpoint.ArchiveWritten)); err != nil {
		return err
	}
	if err := cmp.Or(a.Commit(ctx, v.archive.Name, next.Name), failpoint.Hit(failpoint.ArchiveCommitted)); err != nil {
		return err
	}
	if v.stream, err = v.shard.verify(ctx, a.Conn); err != nil {
		return err
	}
	if v.announced, err = v.stream.announced(ctx, a.Conn); err != nil {
		return err
	}
	v.archive, a.own = next, next.Name
	return a.apply(ctx, v)
}

// apply announces the committed archive, and removes its messages from the stream.
func (a *Archiver) apply(ctx context.Context, v *archiveView) (err error) {
	t, trim := v.shard, max(v.stream.first, 1) <= v.archive.Last
	if v.announced.name < v.archive.Name {
		err = cmp.Or(t.announce(ctx, a.Conn, v.stream, v.announced, v.archive.Name), failpoint.Hit(failpoint.ArchiveAnnounced))
	}
	if err != nil || !trim {
		return err
	}
	if err := t.checkSameHistory(ctx, a.Conn, v.stream, v.archive); err != nil {
		return err
	}
	first := v.archive.Last + 1
	if a.PurgePoint != nil && v.stream.last >= v.archive.Last {
		if first, err = a.PurgePoint(t.Stream, first); err != nil || first <= v.stream.first {
			return err
		}
	}
	if err = a.Sync(ctx); err == nil {
		err = t.trim(ctx, a.Conn, first)
	}
	if err != nil {
		return fmt.Errorf("trim stream %s: %w", t.Stream, err)
	}
	v.stream, err = t.verify(ctx, a.Conn)
	return err
}

// ErrDiverged reports a stream that came back with older data, and has assigned archived sequence numbers to new messages.
var ErrDiverged = fmt.Errorf("%w: it was rolled back, and has reused sequence numbers of the topic's history", ErrUnfit)

// overlapCheck is the state in which checkSameHistory has succeeded.
type overlapCheck struct {
	root       string
	created    int64
	reconnects uint64
}

// checkSameHistory compares the part of a stream that overlaps its archive.
func (t Topic) checkSameHistory(ctx context.Context, nc *nats.Conn, s state, a *topicarchive.Archive) error {
	watch, checked := t.watch(nc), overlapCheck{a.Name, s.created, nc.Stats().Reconnects}
	if s.messages == 0 || s.first > a.Last || watch.overlap.Load() == checked {
		return nil
	}
	m, ok, err := t.message(ctx, nc, messageQuery{Sequence: min(s.last, a.Last)})
	if ok && m.Time.UnixNano() > a.LastTime {
		return fmt.Errorf("message %d of stream %s: %w", m.Sequence, t.Stream, ErrDiverged)
	}
	if err == nil && s.last >= a.Last {
		watch.overlap.Store(checked)
	}
	return err
}
