package cli

import (
	"context"
	"fmt"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/format/csv"
)

// Sizes of what is published. A request holds records that follow each other in
// the input, so that whatever happens it is known up to which line they are stored.
const (
	frameBytes      = 64 << 10 // aim for one stored frame
	maxRequestBytes = 4 << 20  // of all frames of a request
	recordBatch     = 1000     // records of a request in a topic of records
)

// publication is one request and the lines that it came from.
type publication struct {
	frames    []*weirv1.Frame
	records   []*weirv1.Record
	count     uint64
	firstLine uint64
	lastLine  uint64
}

// batcher gathers records for one request. Neither is for concurrent use.
type batcher interface {
	// add takes a record; full says that the request should go.
	add(r textRecord, micros int64) (full bool)
	// cut gives the request and starts the next; nil if there is nothing.
	cut() (*publication, error)
}

// frameBatcher builds a stored frame per partition on this side, which costs
// the server far less than records one by one.
type frameBatcher struct {
	parts   []framePart
	codec   frame.Codec
	encoder frame.StoredEncoder
	turn    int  // partition of the next record without a key
	keyless bool // the previous record had no key
	bytes   int
	limit   int
	next    publication // its frames are in the order in which they were sealed
	err     error
}

type framePart struct {
	rows  *frame.Builder
	bytes int
}

func newFrameBatcher(partitions int, codec frame.Codec) *frameBatcher {
	b := &frameBatcher{parts: make([]framePart, partitions), codec: codec, limit: min(partitions*frameBytes, maxRequestBytes)}
	for i := range b.parts {
		b.parts[i].rows = frame.NewBuilder(schema.Raw())
	}
	return b
}

func (b *frameBatcher) add(r textRecord, micros int64) bool {
	// A record without a key can belong to any primary key, so it keeps its place among all others in the stream.
	if keyless := r.key == nil; keyless != b.keyless && len(b.parts) > 1 {
		b.keyless = keyless
		b.sealAll()
	}
	p := b.turn
	if r.key != nil {
		p = key.Partition(r.key, len(b.parts))
	}
	part := &b.parts[p]
	rows := part.rows
	if r.key == nil {
		rows.Column(0).AppendNull()
	} else {
		rows.Column(0).AppendBytes(r.key)
	}
	rows.Column(1).AppendBytes(r.value)
	rows.Column(2).AppendInt64(micros)
	if headers := rows.Column(3); r.header == "" {
		headers.AppendNull()
	} else {
		headers.AppendMap()
		headers.AppendEntry()
		headers.MapKey().AppendString(csv.HeaderField)
		headers.MapValue().AppendString(r.header)
	}
	n := len(r.key) + len(r.value) + len(r.header) + 16
	part.bytes += n
	b.bytes += n
	b.next.note(r)
	if part.bytes >= frameBytes {
		b.seal(p)
		if r.key == nil {
			b.turn = (b.turn + 1) % len(b.parts)
		}
	}
	return b.bytes >= b.limit
}

func (n *publication) note(r textRecord) {
	if n.count == 0 {
		n.firstLine = r.line
	}
	n.lastLine = r.line
	n.count++
}

// seal makes a frame of a partition's rows.
func (b *frameBatcher) seal(p int) {
	part := &b.parts[p]
	rows := part.rows.Rows()
	if rows == 0 {
		return
	}
	data, err := b.encoder.Append(nil, &frame.Stored{Schema: schema.Raw(), Rows: rows, Columns: part.rows.Columns()}, b.codec)
	if err != nil && b.err == nil {
		b.err = fmt.Errorf("cannot encode the records for partition %d: %w", p, err)
	}
	b.next.frames = append(b.next.frames, &weirv1.Frame{Partition: uint32(p), Data: data})
	b.bytes += max(len(data)-part.bytes, 0) // a small frame is mostly its header
	part.rows.Reset()
	part.bytes = 0
}

func (b *frameBatcher) sealAll() {
	for p := range b.parts {
		b.seal(p)
	}
}

func (b *frameBatcher) cut() (*publication, error) {
	if b.next.count == 0 {
		return nil, nil
	}
	if b.sealAll(); b.err != nil {
		return nil, b.err
	}
	out := b.next
	b.next, b.bytes = publication{}, 0
	b.turn = (b.turn + 1) % len(b.parts)
	return &out, nil
}

// recordBatcher sends records as they are; the server places them.
type recordBatcher struct {
	bytes int
	next  publication
}

func (b *recordBatcher) add(r textRecord, micros int64) bool {
	rec := &weirv1.Record{Value: append([]byte{}, r.value...), Time: timestamppb.New(time.UnixMicro(micros))}
	if r.key != nil {
		rec.Key = append([]byte{}, r.key...)
	}
	if r.header != "" {
		rec.Headers = map[string][]byte{csv.HeaderField: []byte(r.header)}
	}
	b.next.records = append(b.next.records, rec)
	b.next.note(r)
	b.bytes += len(r.key) + len(r.value) + len(r.header)
	return len(b.next.records) >= recordBatch || b.bytes >= maxRequestBytes
}

func (b *recordBatcher) cut() (*publication, error) {
	if b.next.count == 0 {
		return nil, nil
	}
	out := b.next
	b.next, b.bytes = publication{}, 0
	return &out, nil
}

// publishTries limits the attempts of a request that does not reach the server.
const publishTries = 6

var publishBackoff = backoff.Policy{Initial: 100 * time.Millisecond, Max: 2 * time.Second}

// send publishes one request.
func (c *clients) send(ctx context.Context, namespace, topic string, p *publication) error {
	return retry(ctx, func() error { return c.sendOnce(ctx, namespace, topic, p) })
}

// retry calls again only while no connection could be made: then nothing was
// sent, and nothing can be stored twice.
func retry(ctx context.Context, call func() error) error {
	delays := publishBackoff.Start()
	for try := 1; ; try++ {
		err := call()
		if err == nil || !notReached(err) || try == publishTries {
			return err
		}
		if !delays.Wait(ctx) {
			return ctx.Err()
		}
	}
}

func (c *clients) sendOnce(ctx context.Context, namespace, topic string, p *publication) error {
	if p.frames != nil {
		_, err := c.topics.PublishFrames(ctx, connect.NewRequest(&weirv1.PublishFramesRequest{Namespace: namespace, Topic: topic, Frames: p.frames}))
		return err
	}
	_, err := c.topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Namespace: namespace, Topic: topic, Records: p.records}))
	return err
}
