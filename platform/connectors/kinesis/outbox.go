package kinesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
)

const (
	putRecords     = 500     // per request
	putBytes       = 5 << 20 // per request, unless a single record is larger
	keyRunes       = 256
	maxRecordBytes = 10 << 20 // the highest limit that a stream can have
)

// putRetry applies while the stream rejects records. After its timeout the connection counts as broken.
var putRetry = backoff.Policy{Initial: 50 * time.Millisecond, Max: 2 * time.Second, Timeout: time.Minute}

// outbox batches records into PutRecords requests.
type outbox struct {
	client      *client
	recordBytes int // the stream's limit, including the partition key
	// ordered puts at most one record per partition key into a request, because Kinesis stores the records of a
	// request in any order and can reject some of them.
	ordered bool
	waiting []entry
	bytes   int
}

// Most returns the size limit of a record without its key.
func (o *outbox) Most() int { return o.recordBytes - 4*keyRunes }

// Send adds a record to the batch.
func (o *outbox) Send(ctx context.Context, key string, value []byte) error {
	switch runes := []rune(key); {
	case key == "":
		key = strconv.FormatUint(rand.Uint64(), 36)
	case len(runes) > keyRunes: // the prefix still maps a key to one shard
		key = string(runes[:keyRunes])
	}
	if size := len(key) + len(value); len(o.waiting) == putRecords || o.bytes+size > putBytes {
		if err := o.Confirm(ctx); err != nil {
			return err
		}
	}
	o.waiting = append(o.waiting, entry{value, key})
	o.bytes += len(key) + len(value)
	return nil
}

// Confirm writes the batch. Records that a throttled shard rejects are sent again; the others are not.
func (o *outbox) Confirm(ctx context.Context) error {
	for retry := putRetry.Start(); len(o.waiting) > 0; {
		request, later := o.split()
		failed, err := o.client.put(ctx, request)
		if err != nil && !hasCode(err, throughputExceeded, limitExceeded) {
			return err
		}
		if err == nil {
			var rejected []entry
			for i, why := range failed {
				if why != "" {
					rejected = append(rejected, request[i])
					err = fmt.Errorf("the stream rejected %d records; last error: %s", len(rejected), why)
				}
			}
			if len(rejected) < len(request) {
				retry.Reset()
			}
			o.waiting = append(rejected, later...)
		}
		if err == nil {
			continue
		}
		if retry.Expired() {
			return err
		}
		if delay := retry.Next(); !backoff.Sleep(ctx, delay/2+rand.N(delay)) {
			return ctx.Err()
		}
	}
	o.bytes = 0
	return nil
}

// split divides the batch into the next request and the records that must wait for it.
func (o *outbox) split() (request, later []entry) {
	if !o.ordered {
		return o.waiting, nil
	}
	keys := make(map[string]bool, len(o.waiting))
	for _, e := range o.waiting {
		if keys[e.PartitionKey] {
			later = append(later, e)
		} else {
			keys[e.PartitionKey], request = true, append(request, e)
		}
	}
	return request, later
}

// Close implements messaging.Outbox.
func (o *outbox) Close() {}
