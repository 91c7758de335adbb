package jetstream

import (
	"cmp"
	"context"
	"time"

	"github.com/weirstream/weir/platform/topics/topicarchive"
)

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
	if a.oldest.Sequence <= v.archive.Last && v.stream.last > v.archive.Last {
		if a.oldest, _, err = v.shard.message(ctx, a.Conn, messageQuery{Sequence: v.archive.Last + 1, Next: v.shard.PartitionFilter(allPartitions)}); err != nil {
			return Idle, err
		}
		a.oldest.Data = nil
	}
	limit, due := a.due(v)
	switch {
	case v.archive.Name == "" && v.stream.first > 1: // the history starts with what the stream still has
		return Moved, a.commit(ctx, &v, v.shard.watch(a.Conn).store.Empty(v.archive.Dir, v.stream.first).Edit())
	case !due:
		return progress, v.shard.configureTiered(ctx, a.Conn, v.stream, v.archive.Dir)
	case v.shard.Tiering.Converted && v.archive.Last < v.archive.Origin && time.Since(a.tieredSince) < conversionDelay:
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
	if age > 0 && v.shard.isOnceSubject(a.oldest.Subject) {
		age = max(age, 2*DuplicateWindow)
	}
	limit = copyLimit{last: s.last, bytes: topicarchive.SegmentBytes - 1<<20, minAge: a.SyncDelay}
	switch oldest := time.Since(a.oldest.Time); {
	case s.first > v.archive.Last+1:
		limit.last = s.first - 1 // records the loss
	case a.oldest.Sequence <= v.archive.Last || a.SyncDelay > 0 && oldest < a.SyncDelay+a.SyncDelay/10:
		return limit, false
	case int64(s.bytes) > target/2:
		limit.bytes = min(limit.bytes, int64(s.bytes)-target/4)
	case age > 0 && oldest > age:
		limit.minAge, limit.keepsIDs = max(limit.minAge, age/2), true
	default:
		return limit, false
	}
	return limit, true
}
