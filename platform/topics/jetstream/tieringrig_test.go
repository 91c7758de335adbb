package jetstream

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
)

// tierRig has a tiered topic on a real server, and replaces the catalog.
type tierRig struct {
	*testing.T
	nc        *nats.Conn
	blobs     blob.Store
	topic     Topic // as it was created
	archivers []*Archiver

	mu      sync.Mutex
	tiering Tiering
}

// newTierRig returns a topic whose messages all move with the next call of move, unless it has other settings.
func newTierRig(t *testing.T, nc *nats.Conn, topic Topic, tiering Tiering) *tierRig {
	r := &tierRig{T: t, nc: nc, blobs: memblob.New(memblob.Options{}), tiering: tiering}
	if r.tiering.ID, r.tiering.Roots = "topic-a", make([]string, max(topic.Streams, 1)); tiering.LocalBytes == 0 {
		r.tiering.LocalAge = time.Nanosecond
	}
	SetArchiveStore(nc, r.blobs)
	if topic.Name = "t"; !tiering.Converted {
		topic.Tiering = new(r.tiering)
	}
	r.topic = create(t, nc, topic)
	r.restartArchivers()
	return r
}

func (r *tierRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *tierRig) current() Topic {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.topic
	t.Tiering = new(r.tiering)
	return t
}

var errStaleRoot = errors.New("stale root")

func (r *tierRig) restartArchivers() {
	r.archivers = nil
	for i := range r.topic.Shards() {
		r.archivers = append(r.archivers, &Archiver{ArchiverOptions: ArchiverOptions{
			Conn: r.nc, Delete: r.blobs.Delete, Sync: func(context.Context) error { return nil },
			Shard: func() (Topic, error) { return r.current().Shards()[i], nil },
			Commit: func(_ context.Context, previous, next string) error {
				r.mu.Lock()
				defer r.mu.Unlock()
				if r.tiering.Roots[i] != previous {
					return errStaleRoot
				}
				r.tiering.Roots = slices.Replace(slices.Clone(r.tiering.Roots), i, i+1, next)
				return nil
			},
		}})
	}
}

func (r *tierRig) move() (err error) {
	for _, a := range r.archivers {
		_, failure := a.Move(r.Context())
		err = errors.Join(err, failure)
	}
	return err
}

func (r *tierRig) maintain() (err error) {
	for _, a := range r.archivers {
		err = errors.Join(err, a.Maintain(r.Context()))
	}
	return err
}

func (r *tierRig) publish(records ...Record) {
	r.Helper()
	publishAll(r.T, publisherOf(r.T, r.nc, r.topic), records...)
}

func (r *tierRig) purge() {
	stream, err := natsJS(r, r.nc).Stream(r.Context(), r.topic.Stream)
	r.must(err)
	r.must(stream.Purge(r.Context()))
}

func (r *tierRig) storedBytes() (total int64) {
	for info, err := range r.blobs.List(r.Context(), "") {
		r.must(err)
		total += info.SizeBytes
	}
	return total
}

// addressed is a record with its address. A tombstone has no value.
type addressed struct {
	key, value string
	at         rowAddress
}

// tierReader reads a partition in small batches, so that its position is often inside a frame.
type tierReader struct {
	*tierRig
	partition int
	cfg       SourceConfig
	reader    connector.Reader
	position  connector.Position
	rows      []addressed
	skipped   int
}

func (r *tierReader) close() {
	if r.reader != nil {
		r.must(r.reader.Close())
		r.reader = nil
	}
}

func (r *tierReader) step() (err error) {
	if r.reader == nil {
		r.cfg.Topic, r.cfg.CheckInterval = r.topic, 20*time.Millisecond
		src := sourceOf(r, r.nc, r.cfg)
		splits, _ := src.Splits(r.Context())
		if r.reader, err = src.Open(r.Context(), splits[r.partition], r.position); err != nil {
			return err
		}
		r.Cleanup(r.close)
	}
	var limit fetchsize.Limit
	limit.Begin(2)
	f, err := r.reader.Next(fetchsize.With(within(r), &limit))
	if err != nil {
		return err
	}
	if r.position = f.After; f.Skipped != nil {
		r.skipped++
	}
	if len(f.Rejected) > 0 {
		r.Fatal(f.Rejected)
	}
	for i := 0; f.Batch != nil && i < f.Batch.Len(); i++ {
		b, row := f.Batch, f.Batch.Row(i)
		key, value := nullableBytes(&b.Columns[rawKey], row), nullableBytes(&b.Columns[rawValue], row)
		r.rows = append(r.rows, addressed{string(key), string(value), rowAddress{b.Origin.Sequences[row], int(b.Origin.Rows[row])}})
	}
	return nil
}

// finish reads a bounded reader to its end.
func (r *tierReader) finish() (err error) {
	defer r.close()
	for r.cfg.Bound = connector.UntilEnd; err == nil; {
		err = r.step()
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
