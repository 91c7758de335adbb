package jetstream

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// maxCompactionKeys limits the memory of one pass to about 200 MB. A pass ends with the segment that reaches it.
const maxCompactionKeys = 2 << 20

// compactionSlots limits the concurrent passes of a process.
var compactionSlots = make(chan struct{}, 2)

// compact keeps the last record of each key, once the new part of the archive is as large as the compacted one. Messages
// continue to move while it runs.
func (a *Archiver) compact(ctx context.Context, v archiveView, foreign int) error {
	retention, before := v.shard.Tiering.TombstoneRetention, v.archive.Compaction
	if retention <= 0 {
		return nil
	}
	dirty, err := v.archive.BytesAfter(ctx, before.Through)
	overdue := before.OldestTombstone != 0 && time.Since(time.Unix(0, before.OldestTombstone))/2 > retention
	if err != nil || !overdue && (dirty == 0 || dirty < v.archive.Total.Bytes/2) {
		return err
	}
	select {
	case compactionSlots <- struct{}{}:
		defer func() { <-compactionSlots }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	c := &compaction{from: v.archive, to: v.archive.Edit(), expiry: time.Now().Add(-retention).UnixNano(), latest: map[keyDigest]rowAddress{}}
	if err := c.run(ctx, cmp.Or(a.compactionKeys, maxCompactionKeys)); err != nil {
		return fmt.Errorf("compact: %w", err)
	}
	return a.commitCompaction(ctx, c.to, foreign)
}

func (a *Archiver) commitCompaction(ctx context.Context, compacted *topicarchive.Editor, foreign int) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	v, err := a.load(ctx)
	if err != nil || a.foreign != foreign {
		return err
	}
	later, err := v.archive.Segments(ctx)
	if err != nil {
		return err
	}
	later = slices.DeleteFunc(later, func(n topicarchive.Node) bool { return n.Last <= compacted.Compaction.Through })
	e := v.archive.Edit()
	e.Nodes, e.Compaction = slices.Concat(compacted.Nodes, later), compacted.Compaction
	return a.commit(ctx, &v, e)
}

type keyDigest [16]byte

type rowAddress struct {
	sequence uint64
	row      int
}

// compaction is one pass over an archive.
type compaction struct {
	from   *topicarchive.Archive
	to     *topicarchive.Editor
	expiry int64 // tombstones that were stored earlier are removed
	latest map[keyDigest]rowAddress

	decoder frame.StoredDecoder
	key     []byte
}

func (c *compaction) run(ctx context.Context, maxKeys int) error {
	segments, err := c.from.Segments(ctx)
	result := &c.to.Compaction
	for i := 0; err == nil && i < len(segments) && len(c.latest) < maxKeys; i++ {
		if segments[i].Last > result.Through {
			result.Through, err = segments[i].Last, c.eachMessage(ctx, &segments[i], c.index)
		}
	}
	c.to.Nodes, result.OldestTombstone = nil, 0
	for i := 0; err == nil && i < len(segments) && segments[i].Last <= result.Through; i++ {
		err = c.eachMessage(ctx, &segments[i], c.rewrite)
	}
	if err != nil {
		return err
	}
	return c.to.Flush(ctx)
}

func (c *compaction) eachMessage(ctx context.Context, segment *topicarchive.Node, do func(context.Context, *topicarchive.Message) error) error {
	messages, err := c.from.Segment(ctx, segment)
	for i := 0; err == nil && i < len(messages); i++ {
		err = do(ctx, &messages[i])
	}
	return cmp.Or(err, ctx.Err())
}

// records calls each for the records of a message. It returns false for typed frames and invalid messages, which are kept.
func (c *compaction) records(m *topicarchive.Message, each func(row int, r *record)) bool {
	h := nats.Header(m.Header)
	if h.Get(headerFrame) != frameVersion1 {
		r, err := readRecord(&nats.Msg{Subject: m.Subject, Header: h, Data: m.Data}, 0)
		if err == nil {
			each(0, &r)
		}
		return err == nil
	}
	var f frame.Stored
	if _, err := c.decoder.Decode(m.Data, nil, &f); err != nil || !f.Schema.Equal(schema.Raw()) || f.Kinds != nil || f.Times != nil {
		return false
	}
	var r record
	for row := range f.Rows {
		r = record{key: nullableBytes(&f.Columns[rawKey], row), timeMicros: batch.NoTime}
		readRawRow(f.Columns, row, &r)
		each(row, &r)
	}
	return true
}

// digest returns false for a record that neither replaces others nor is replaced. A replayed dead letter is for one pipeline only.
func (c *compaction) digest(m *topicarchive.Message, r *record) (keyDigest, bool) {
	if r.key == nil || r.headers[connector.EnvelopeHeader] != nil {
		return keyDigest{}, false
	}
	c.key = append(append(c.key[:0], byte(m.Partition), byte(m.Partition>>8)), r.key...)
	sum := sha256.Sum256(c.key)
	return keyDigest(sum[:]), true
}

func (c *compaction) index(_ context.Context, m *topicarchive.Message) error {
	c.records(m, func(row int, r *record) {
		if key, ok := c.digest(m, r); ok {
			c.latest[key] = rowAddress{m.Sequence, row}
		}
	})
	return nil
}

// keeps reports whether a record survives. A tombstone survives its first pass, so that a reader which started after that
// pass is unaffected by its removal.
func (c *compaction) keeps(m *topicarchive.Message, row int, r *record) bool {
	key, ok := c.digest(m, r)
	if at, replaced := c.latest[key]; ok && replaced && at != (rowAddress{m.Sequence, row}) {
		c.to.Compaction.Replaced[m.Partition] = max(c.to.Compaction.Replaced[m.Partition], m.Sequence)
		return false
	}
	if !ok || r.value != nil {
		return true
	}
	result := &c.to.Compaction
	if m.TimeNanos < c.expiry && m.Sequence <= c.from.Compaction.Through {
		result.Horizon[m.Partition] = max(result.Horizon[m.Partition], m.Sequence)
		return false
	}
	result.OldestTombstone = cmp.Or(result.OldestTombstone, m.TimeNanos)
	return true
}

func (c *compaction) rewrite(ctx context.Context, m *topicarchive.Message) (err error) {
	var kept []record
	var numbers rowNumbers
	rows, before := 0, parseRowNumbers(m.Header)
	understood := c.records(m, func(row int, r *record) {
		if rows++; c.keeps(m, row, r) {
			kept, numbers = append(kept, *r), append(numbers, before.number(row))
		}
	})
	if understood && len(kept) == 0 {
		return nil
	}
	if len(kept) < rows {
		gathered := newAccumulator(schema.Raw(), 0)
		for i := range kept {
			gathered.addRecord(&kept[i])
		}
		m.Header = nats.Header{headerFrame: {frameVersion1}, headerRows: {numbers.encode()}}
		if m.Data, err = frame.AppendStored(nil, gathered.stored(), frame.CodecNone); err != nil {
			return err
		}
	}
	return c.to.Append(ctx, m)
}
