package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// A tiered topic moves its older messages to an archive in the object store, where they keep their sequences and times,
// so that positions and marks stay valid. The metadata of each stream names its archive, whose root is announced before
// the stream is trimmed. Readers and sinks rely on these alone, so they also follow a topic that becomes tiered while
// they run.

// metadataArchive is the key whose value is the directory of the archive, which the name of a root can follow.
const metadataArchive = "weir.archive"

// Defaults and limits of tiering.
const (
	DefaultLocalBytes = 256 << 20
	// MinLocalBytes applies to each stream. The half that stays free must hold the largest message.
	MinLocalBytes = 16 << 20
	// untieredLease is how long a process relies on a response that showed no archive.
	untieredLease = 5 * time.Second
	// conversionDelay is how long a stream that has become tiered is not trimmed, so that all leases have expired.
	conversionDelay = untieredLease + 2*time.Second
)

// Tiering configures a tiered topic. The topic's retention limits then apply to its archives.
type Tiering struct {
	// ID is the directory of the archives.
	ID string
	// LocalBytes is the size at which the streams reject messages. With 0, they never do.
	LocalBytes int64
	// LocalAge is the age at which messages are moved even if there is room. It can be 0.
	LocalAge time.Duration
	// TombstoneRetention enables compaction by key if it is positive.
	TombstoneRetention time.Duration
	// Converted is set if the topic was created without tiering.
	Converted bool
	// Roots has the committed root of each stream, which is empty before the first commit.
	Roots []string
	// Complete means that no messages followed the archives. Otherwise a new stream skips a sequence to record their loss.
	Complete bool
}

// ArchiveDir returns the directory for the archive of the stream with an index.
func ArchiveDir(id string, stream int) string { return id + "/" + strconv.Itoa(stream) + "/" }

// committedRoot returns the directory and the root of a tiered shard, according to the catalog.
func (t Topic) committedRoot() (dir, name string) {
	if t.first() < len(t.Tiering.Roots) {
		name = t.Tiering.Roots[t.first()]
	}
	return ArchiveDir(t.Tiering.ID, t.first()), name
}

// localLimit returns the size limit of a tiered shard's stream, or 0.
func (t Topic) localLimit() int64 { return t.share(t.Tiering.LocalBytes) }

// localTarget returns the size within which the archiver keeps a shard's stream.
func (t Topic) localTarget() int64 {
	return cmp.Or(t.localLimit(), max(min(cmp.Or(t.MaxBytes, DefaultLocalBytes), DefaultLocalBytes), MinLocalBytes))
}

// tier adapts the configuration of a new stream.
func (t Topic) tier(c *nats_js.StreamConfig) {
	dir, name := t.committedRoot()
	c.Discard, c.MaxAge, c.MaxMsgs, c.MaxBytes = nats_js.DiscardNew, 0, -1, orUnlimited(t.localLimit())
	c.Metadata[metadataArchive] = dir + name
	if _, last := topicarchive.ParseName(name); name != "" {
		if c.FirstSeq = last + 1; !t.Tiering.Complete {
			c.FirstSeq++
		}
	}
}

// tiered reports whether the stream has an archive.
func (s state) tiered() bool { return s.metadata[metadataArchive] != "" }

// archiveAccess is the state that the users of one connection share.
type archiveAccess struct {
	store   *topicarchive.Store
	watches sync.Map // from watchKey to *streamWatch
}

type watchKey struct {
	stream      string
	incarnation uint64
}

// archiveAccesses has the key weak.Pointer[nats.Conn], because a connection has no field for application data.
var archiveAccesses sync.Map

// SetArchiveStore sets the object store of the tiered topics that are accessed through a connection.
func SetArchiveStore(nc *nats.Conn, blobs blob.Store) {
	key := weak.Make(nc)
	archiveAccesses.Store(key, &archiveAccess{store: topicarchive.NewStore(blobs)})
	runtime.AddCleanup(nc, func(key weak.Pointer[nats.Conn]) { archiveAccesses.Delete(key) }, key)
}

// streamWatch is what a process last learned about the tiering of a stream.
type streamWatch struct {
	store    *topicarchive.Store
	untiered atomic.Pointer[time.Time] // when the last request that showed no archive was sent
	limited  atomic.Bool               // the stream rejects messages when it is full
	overlap  atomic.Value              // an overlapCheck
	credit   atomic.Int64              // bytes that can be published without asking for room

	loading chan struct{} // a lock that guards archive
	archive *topicarchive.Archive
}

// watch returns nil if the connection has no object store.
func (t Topic) watch(nc *nats.Conn) *streamWatch {
	value, ok := archiveAccesses.Load(weak.Make(nc))
	if !ok {
		return nil
	}
	access, key := value.(*archiveAccess), watchKey{t.Stream, t.Incarnation}
	w, ok := access.watches.Load(key)
	if !ok {
		w, _ = access.watches.LoadOrStore(key, &streamWatch{store: access.store, loading: make(chan struct{}, 1)})
	}
	return w.(*streamWatch)
}

func (w *streamWatch) observe(s state, asked time.Time) {
	if w == nil {
		return
	}
	if w.limited.Store(s.tiered() && s.maxBytes > 0); s.tiered() {
		w.untiered.Store(nil)
	} else {
		w.untiered.Store(&asked)
	}
}

// mayBeTiered reports whether an archiver may have trimmed the stream by now.
func (w *streamWatch) mayBeTiered() bool {
	if w == nil {
		return false
	}
	asked := w.untiered.Load()
	return asked == nil || time.Since(*asked) > untieredLease
}

var errNoArchiveStore = errors.New("the topic is tiered, but this process has no object store")

// open returns a version of an archive. Without a name, it returns an empty one for a stream that starts at first.
func (w *streamWatch) open(ctx context.Context, dir, name string, first uint64) (*topicarchive.Archive, error) {
	switch {
	case w == nil:
		return nil, errNoArchiveStore
	case name == "":
		return w.store.Empty(dir, first), nil
	}
	select {
	case w.loading <- struct{}{}:
		defer func() { <-w.loading }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if w.archive == nil || w.archive.Name != name || w.archive.Dir != dir {
		a, err := w.store.Open(ctx, dir, name)
		if err != nil {
			return nil, err
		}
		w.archive = a
	}
	return w.archive, nil
}

// StreamTiering returns the ID and the roots that a topic's streams name, after checking that the roots are readable. The ID
// is empty if the streams are not tiered.
func StreamTiering(ctx context.Context, nc *nats.Conn, t Topic) (id string, roots []string, err error) {
	for _, shard := range t.Shards() {
		s, err := shard.streamInfo(ctx, nc)
		var a announcement
		if err == nil && s.tiered() {
			if a, err = s.announced(ctx, nc); err == nil {
				id = path.Dir(path.Clean(a.dir))
				_, err = shard.watch(nc).open(ctx, a.dir, a.name, 1)
			}
		}
		if err != nil {
			return "", nil, fmt.Errorf("topic %s: %w", t.Name, err)
		}
		roots = append(roots, a.name)
	}
	return id, roots, nil
}
