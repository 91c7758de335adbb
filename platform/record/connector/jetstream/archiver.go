package jetstream

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/store/topicarchive"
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
	// Delete removes an object, which has been unused for GarbageDelay.
	Delete       func(ctx context.Context, name string) error
	GarbageDelay time.Duration
}

// An Archiver maintains the archive of a shard. Each change is written, committed to the catalog, and announced in the stream's
// metadata, and only then is the stream trimmed. Move completes a change that was interrupted after any of these steps.
//
// One goroutine can call Move while another calls Maintain.
type Archiver struct {
	ArchiverOptions

	mu          sync.Mutex // held during a change; guards the fields below
	tieredSince time.Time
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
	shard   Topic
	stream  state
	archive *topicarchive.Archive
}

// load returns the current state, after completing the last change.
func (a *Archiver) load(ctx context.Context) (v archiveView, err error) {
	if v.shard, err = a.Shard(); err != nil {
		return v, err
	}
	if v.stream, err = v.shard.verify(ctx, a.Conn); err != nil {
		return v, err
	}
	dir, name := v.shard.committedRoot()
	announcedDir, announced := path.Split(v.stream.metadata[metadataArchive])
	if owner := v.stream.metadata[metadataOwner]; !v.shard.owns(owner) {
		return v, v.shard.errForeign(owner)
	}
	if v.stream.tiered() && announcedDir != dir {
		return v, fmt.Errorf("%w: stream %s has its history in %s, expected %s", ErrNotOwner, v.shard.Stream, announcedDir, dir)
	}
	if v.archive, err = v.shard.watch(a.Conn).open(ctx, dir, max(name, announced), v.stream.first); err != nil {
		return v, err
	}
	if announced > name { // the catalog was restored from an older copy
		if err := a.Commit(ctx, name, announced); err != nil {
			return v, err
		}
	}
	if v.archive.Name != a.own {
		a.foreign++
	}
	return v, a.apply(ctx, &v)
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
	v.archive, a.own = next, next.Name
	return a.apply(ctx, v)
}

// apply announces the committed archive, and removes its messages from the stream.
func (a *Archiver) apply(ctx context.Context, v *archiveView) (err error) {
	t, trim := v.shard, max(v.stream.first, 1) <= v.archive.Last
	if err := t.announce(ctx, a.Conn, v.stream, v.archive.Dir+v.archive.Name); err != nil || !trim {
		return err
	}
	if err := t.checkSameHistory(ctx, a.Conn, v.stream, v.archive); err != nil {
		return err
	}
	first := v.archive.Last + 1
	if v.stream.last < v.archive.Last { // the stream has lost its end, which a skipped sequence records
		first++
	}
	var answer apiError
	if err = cmp.Or(a.Sync(ctx), failpoint.Hit(failpoint.ArchiveAnnounced)); err == nil {
		err = request(ctx, a.Conn, "STREAM.PURGE."+t.Stream, map[string]uint64{"seq": first}, &answer)
	}
	if err == nil && answer.Error != nil {
		err = answer.Error
	}
	if err != nil {
		return fmt.Errorf("trim stream %s: %w", t.Stream, err)
	}
	v.stream, err = t.verify(ctx, a.Conn)
	return err
}

// ErrDiverged reports a stream that came back with older data, and has assigned archived sequence numbers to new messages.
var ErrDiverged = fmt.Errorf("%w: it was rolled back, and has reused sequence numbers of the topic's history", ErrUnfit)

// checkSameHistory compares the part of a stream that overlaps its archive.
func (t Topic) checkSameHistory(ctx context.Context, nc *nats.Conn, s state, a *topicarchive.Archive) error {
	if s.messages == 0 || s.first > a.Last {
		return nil
	}
	m, ok, err := t.message(ctx, nc, messageQuery{Sequence: min(s.last, a.Last)})
	if ok && m.Time.UnixNano() > a.LastTime {
		return fmt.Errorf("message %d of stream %s: %w", m.Sequence, t.Stream, ErrDiverged)
	}
	return err
}

// announce gives a shard's stream the settings of a tiered one, and the location of its archive.
func (t Topic) announce(ctx context.Context, nc *nats.Conn, s state, location string) error {
	// A lower limit waits until the stream fits, because it would reject all messages, and older servers would delete some.
	limit := orUnlimited(t.localLimit())
	if limit > 0 && int64(s.bytes) > limit/2 && (s.maxBytes <= 0 || s.maxBytes > limit) {
		limit = s.maxBytes
	}
	if s.metadata[metadataArchive] == location && s.maxBytes == limit && !s.forgets {
		return nil
	}
	if !s.tiered() { // a stream with a size limit is normally full
		limit = -1
	}
	var changed error
	err := t.edit(ctx, nc, func(c map[string]any) bool {
		metadata, _ := c["metadata"].(map[string]any)
		current, _ := metadata[metadataArchive].(string)
		if metadata[metadataIncarnation] != s.metadata[metadataIncarnation] || current > location {
			changed = fmt.Errorf("stream %s: %w", t.Stream, ErrOvertaken)
			return false
		}
		metadata[metadataArchive] = location
		c["discard"], c["max_age"], c["max_msgs"], c["max_bytes"] = "new", 0, -1, limit
		return true
	})
	return cmp.Or(err, changed)
}

// Progress is the result of Move, which determines how soon to call it again.
type Progress int

// The results of Move.
const (
	Idle    Progress = iota
	Filling          // the stream has grown by more than 1% of its limit since the last call
	Moved
)

// Move moves the oldest messages to the archive if the stream is half full or they are old enough.
func (a *Archiver) Move(ctx context.Context) (progress Progress, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	v, err := a.load(ctx)
	if err != nil {
		return Idle, err
	}
	if a.tieredSince.IsZero() {
		a.tieredSince = time.Now()
	}
	if v.stream.bytes > a.bytes+uint64(v.shard.localTarget())/100 {
		progress = Filling
	}
	a.bytes = v.stream.bytes
	limit, due := a.due(v)
	if !due || v.shard.Tiering.Converted && v.archive.Name == "" && time.Since(a.tieredSince) < conversionDelay {
		return progress, nil
	}
	if err := a.Sync(ctx); err != nil { // covers the messages up to limit.last
		return Idle, err
	}
	e := v.archive.Edit()
	if err := v.shard.copyStream(ctx, a.Conn, e, limit); err != nil || e.Last == v.archive.Last {
		return progress, err
	}
	return Moved, a.commit(ctx, &v, e)
}

// due returns the part of the stream to move.
func (a *Archiver) due(v archiveView) (limit copyLimit, ok bool) {
	s, target := v.stream, v.shard.localTarget()
	age := cmp.Or(v.shard.Tiering.LocalAge, v.shard.MaxAge/4)
	if v.shard.MaxAge > 0 {
		age = min(age, v.shard.MaxAge/4)
	}
	limit = copyLimit{last: s.last, bytes: topicarchive.SegmentBytes - 1<<20, minAge: a.SyncDelay}
	switch oldest := time.Since(s.firstStored); {
	case s.first > v.archive.Last+1:
		limit.last = s.first - 1 // records the loss
	case s.messages == 0 || a.SyncDelay > 0 && oldest < a.SyncDelay+a.SyncDelay/10:
		return limit, false
	case int64(s.bytes) > target/2:
		limit.bytes = min(limit.bytes, int64(s.bytes)-target/4)
	case age > 0 && oldest > age:
		limit.minAge = max(limit.minAge, age/2)
	default:
		return limit, false
	}
	return limit, true
}
