package jetstream

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// Maintain applies the topic's retention to the archive, compacts it if that is due, and deletes unused objects.
func (a *Archiver) Maintain(ctx context.Context) error {
	v, foreign, err := a.expire(ctx)
	if err != nil || v.archive.Name == "" {
		return err
	}
	if err := a.sweep(ctx, v.archive); err != nil {
		return err
	}
	return a.compact(ctx, v, foreign)
}

// expire also replaces a root of another archiver. That invalidates a compaction which the other may still be running, whose
// objects a sweep would delete.
func (a *Archiver) expire(ctx context.Context) (v archiveView, foreign int, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if v, err = a.load(ctx); err != nil {
		return v, 0, err
	}
	t, e := v.shard, v.archive.Edit()
	changed, err := e.Expire(ctx, func(segment, total *topicarchive.Node) bool {
		return t.MaxAge > 0 && time.Since(time.Unix(0, segment.LastTime)) > t.MaxAge ||
			t.MaxBytes > 0 && total.Bytes-segment.Bytes+t.localLimit()/2 >= t.MaxBytes ||
			t.MaxMessages > 0 && total.Extent(allPartitions).Messages-segment.Extent(allPartitions).Messages >= uint64(t.MaxMessages)
	})
	if err == nil && (changed || v.archive.Name != a.own) {
		err = a.commit(ctx, &v, e)
	}
	return v, a.foreign, err
}

// sweep deletes the garbage that it found at least GarbageDelay ago, and then searches for more. The delay lets readers
// finish with a version, and limits how often the directory is listed.
func (a *Archiver) sweep(ctx context.Context, current *topicarchive.Archive) (err error) {
	if time.Since(a.sweptAt) < a.GarbageDelay {
		return nil
	}
	for ; len(a.garbage) > 0; a.garbage = a.garbage[1:] {
		if err := a.Delete(ctx, a.garbage[0]); err != nil {
			return err
		}
	}
	if a.swept != current.Name {
		if a.garbage, err = current.Garbage(ctx); err == nil {
			a.swept, a.sweptAt = current.Name, time.Now()
		}
	}
	return err
}
