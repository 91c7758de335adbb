package nats

import (
	"context"
	"io"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

const (
	// maxBucketKeys limits the keys that a source keeps in memory.
	maxBucketKeys = 1_000_000
	// listInterval is how often the keys are listed if the source is behind, so that their numbers cannot be compared.
	listInterval = 30 * time.Second
	// listPause is the minimum time between two listings, as a multiple of their duration.
	listPause = 10
)

// Splits implements connector.Source.
func (b *bucket) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: onlySplit}}, nil
}

// Open implements connector.Source.
func (b *bucket) Open(ctx context.Context, _ connector.Split, after connector.Position) (connector.Reader, error) {
	d, err := b.newDecoder()
	if err != nil {
		return nil, err
	}
	r := &reader{client: client{server: &b.server}, rows: b.newRows(d)}
	return r.begin(ctx, &bucketFeed{reader: r, bucket: b, entries: d}, after)
}

// Watched implements connector.Watched.
func (b *bucket) Watched() bool { return true }

// Close does nothing, because readers own the connections.
func (b *bucket) Close() error { return nil }

// bucketFeed reads a snapshot of a bucket and then its changes.
//
// Keys can disappear without a message: they expire, or their tombstones are purged. While it is connected, the feed compares
// its keys with the bucket's. Each later connection reads a new snapshot between frame.KindMark and frame.KindSweep.
type bucketFeed struct {
	*reader
	bucket   *bucket
	entries  *entryDecoder
	consumer *consumer

	revisions map[string]uint64 // by subject, including tombstones; 0 if the snapshot has yet to deliver it
	unread    int               // the number of zeros in revisions
	missing   []string          // the subjects that the last listing lacked
	first     uint64            // the stream's first sequence number in that listing

	snapshot, resync  bool
	nextCheck, listed time.Time
}

func (f *bucketFeed) list(ctx context.Context) (*jetstream.StreamInfo, error) {
	began := time.Now()
	info, err := f.bucketInfo(ctx, f.bucket.name, jetstream.WithSubjectFilter(f.bucket.prefix+">"))
	f.listed, f.nextCheck = began, time.Now().Add(max(stateInterval, listPause*time.Since(began)))
	return info, err
}

func (f *bucketFeed) start(ctx context.Context) error {
	info, err := f.list(ctx)
	if err != nil {
		return err
	}
	f.revisions, f.unread, f.missing = make(map[string]uint64, len(info.State.Subjects)), len(info.State.Subjects), nil
	for subject := range info.State.Subjects {
		f.revisions[subject] = 0
	}
	cfg := jetstream.ConsumerConfig{DeliverPolicy: jetstream.DeliverLastPerSubjectPolicy, FilterSubject: f.bucket.prefix + ">"}
	if f.consumer, err = f.consume(ctx, info, cfg, idleHeartbeat); err != nil {
		return err
	}
	if f.snapshot, f.resync = true, f.at.started; f.resync {
		f.appendKind(frame.KindMark)
	}
	if f.at.diverged(info) {
		f.at.Last = 0
	}
	f.at.started, f.at.Created = true, info.Created.UnixNano()
	return nil
}

func (f *bucketFeed) appendKind(kind batch.Kind) {
	for i := range f.Schema().Len() {
		f.Column(i).AppendNull()
	}
	f.EndReadChange(time.Now().UnixMicro(), 0, 0, kind)
}

func (f *bucketFeed) fill(ctx context.Context) error {
	before := f.at
	f.fetch.Unordered = f.snapshot
	err := f.findMissing(ctx)
	if err == nil && len(f.missing) > 0 {
		err = f.deleteMissing(ctx)
	} else if err == nil {
		err = f.receive(ctx)
	}
	f.at.Keys = uint64(len(f.revisions))
	f.fetch.Advanced = f.at != before // the poller compares the checkpointed position
	switch {
	case f.at.Keys > maxBucketKeys:
		return connector.Permanentf(nil, "bucket %q has more than %d keys; use a lookup join instead of reading it", f.bucket.name, maxBucketKeys)
	case err != nil, !f.snapshot, f.unread > 0:
		return err
	}
	if f.snapshot, f.fetch.EndOfSnapshot = false, true; f.resync {
		f.appendKind(frame.KindSweep)
	}
	if f.bucket.bounded {
		return io.EOF
	}
	return nil
}

func (f *bucketFeed) receive(ctx context.Context) error {
	limit := fetchsize.From(ctx)
	for more := !f.snapshot || f.unread > 0; more; more = buffered(f.consumer.sub) > 0 && !f.full(limit) {
		d, err := f.consumer.next(ctx)
		if err != nil {
			return err
		}
		if d.subject != "" {
			f.forget(d.subject)
			f.revisions[d.subject] = d.sequence
			f.apply(&d.message)
		}
		f.at.Last = max(f.at.Last, d.sequence)
	}
	return nil
}

func (f *bucketFeed) forget(subject string) {
	if revision, ok := f.revisions[subject]; ok && revision == 0 {
		f.unread--
	}
	delete(f.revisions, subject)
}

func (f *bucketFeed) apply(m *message) {
	if isTombstone(m.header) {
		f.appendKey(m, batch.Delete)
		return
	}
	f.entries.kind[0] = batch.UpdateAfter
	if err := f.decode(m); err != nil {
		if m.sequence > f.at.Last { // otherwise it is a dead letter already
			f.reject(m, err)
		}
		f.appendKey(m, batch.Delete) // the key's previous row is outdated
	}
}

func (f *bucketFeed) appendKey(m *message, kind batch.Kind) {
	f.entries.kind[0] = kind
	_ = f.decode(m) // an invalid key has no row
}

// findMissing periodically looks for keys that have disappeared without a tombstone.
func (f *bucketFeed) findMissing(ctx context.Context) error {
	if len(f.missing) > 0 || time.Now().Before(f.nextCheck) {
		return nil
	}
	f.nextCheck = time.Now().Add(stateInterval)
	info, err := f.bucketInfo(ctx, f.bucket.name)
	if err != nil || info.State.NumSubjects >= uint64(len(f.revisions)) && (info.State.LastSeq == f.at.Last || time.Since(f.listed) < listInterval) {
		return err
	}
	if info, err = f.list(ctx); err != nil {
		return err
	}
	f.first = info.State.FirstSeq
	for subject := range f.revisions {
		if info.State.Subjects[subject] == 0 {
			f.missing = append(f.missing, subject)
		}
	}
	return nil
}

func (f *bucketFeed) deleteMissing(ctx context.Context) error {
	for ; len(f.missing) > 0 && !f.full(nil); f.missing = f.missing[1:] {
		subject := f.missing[0]
		if revision := f.revisions[subject]; revision == 0 || revision >= f.first { // a listing of several pages can omit a key
			m, err := f.get(ctx, bucketStream(f.bucket.name), selector{Last: subject})
			if err != nil {
				return err
			}
			if m.sequence != 0 {
				continue
			}
		}
		f.forget(subject)
		f.appendKey(&message{subject: subject, sequence: f.at.Last, time: time.Now().UnixNano()}, batch.Delete)
	}
	return nil
}

func (f *bucketFeed) backlog() uint64 {
	return max(f.consumer.pending, uint64(f.unread+len(f.missing)))
}

func (f *bucketFeed) stop() { f.consumer.stop() }
