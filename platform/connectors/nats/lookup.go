package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// lookupRequests is the number of keys that a lookup requests concurrently.
const lookupRequests = 64

// lookup implements connector.Lookup for a bucket.
type lookup struct {
	mu sync.Mutex
	client
	bucket   *bucket
	key      []int
	rows     rows
	stream   jetstream.Stream
	streamOf *nats.Conn
}

func openLookup(_ context.Context, env connector.Env, v connector.Values, key []string, columns *schema.Schema) (connector.Lookup, error) {
	b, err := newBucket(bucketSourceSpec, env, v, columns, key)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	d, err := b.newDecoder()
	if err != nil {
		return nil, err
	}
	l := &lookup{client: client{server: &b.server}, bucket: b, rows: b.newRows(struct{ format.Decoder }{d})} // without change kinds
	for i := range key {
		l.key = append(l.key, i)
	}
	return l, nil
}

// Find implements connector.Lookup.
func (l *lookup) Find(ctx context.Context, keys *batch.Batch) (_ *batch.Batch, of []int32, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var invalid connector.Unanswered
	for first := 0; first < keys.Len(); first += lookupRequests {
		found := make([]*jetstream.RawStreamMsg, min(lookupRequests, keys.Len()-first))
		if err := l.persist(ctx, "look up "+l.rows.origin, func() error { return l.request(ctx, keys, first, found) }); err != nil {
			l.rows.Reset()
			return nil, nil, err
		}
		for i, m := range found {
			if m == nil || isTombstone(m.Header) {
				continue
			}
			key := int32(keys.Row(first + i))
			if err := l.rows.decode(&message{m.Subject, m.Header, m.Data, m.Sequence, m.Time.UnixNano()}); err != nil {
				invalid.Keys, invalid.Why = append(invalid.Keys, key), fmt.Errorf("decode %q: %w", m.Subject, err)
			} else {
				of = append(of, key)
			}
		}
	}
	if invalid.Why != nil {
		return l.rows.take().Batch, of, &invalid
	}
	return l.rows.take().Batch, of, nil
}

// request reads the entries of consecutive keys. A value that is not a valid key has no entry.
func (l *lookup) request(ctx context.Context, keys *batch.Batch, first int, found []*jetstream.RawStreamMsg) (err error) {
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	if l.streamOf != l.nc {
		if _, err = l.bucketInfo(ctx, l.bucket.name); err == nil {
			l.stream, err = l.js.Stream(ctx, bucketStream(l.bucket.name))
		}
		if err != nil {
			return err
		}
		l.streamOf = l.nc
	}
	var requests sync.WaitGroup
	errs := make([]error, len(found))
	for i := range found {
		if subject, invalid := l.bucket.subjectOf(keys, l.key, keys.Row(first+i)); invalid == nil {
			requests.Go(func() {
				if found[i], errs[i] = l.stream.GetLastMsgForSubject(ctx, subject); errors.Is(errs[i], jetstream.ErrMsgNotFound) {
					errs[i] = nil
				}
			})
		}
	}
	requests.Wait()
	return cmp.Or(errs...)
}

// Close implements connector.Lookup.
func (l *lookup) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.close()
	return nil
}
