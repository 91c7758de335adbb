package jetstream

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/topics/topicarchive"
)

const (
	// feedSlots is the cost of an idle feed and its consumer in the embedded NATS, in units of a client.
	feedSlots = 2
	// clientAheadBytes is how much the feeds of one client request at once, together. Each requests at least one message.
	clientAheadBytes = 512 << 10
	// clientFirstBytes is what they reserve for their first messages, whose size is not known yet.
	clientFirstBytes = 1 << 20
	// clientIdleBytes replaces clientAheadBytes without a backlog, because nothing is reserved for those requests.
	clientIdleBytes = 64 << 10
	// A feed that reads from the archive holds a few blocks of one partition, or two segments of all partitions.
	archiveBlocksBytes, archiveSegmentsBytes = 6 << 20, 2 * topicarchive.SegmentBytes
	// archiveCompression is the assumed compression ratio of an archive.
	archiveCompression = 4
)

type clientFeedsKey struct{}

// ForClient returns a context whose feeds read little ahead, and reserve that memory for the context's client. A client can
// stop reading at any time, and there can be thousands. feeds is how many feeds the read has open at once.
func ForClient(ctx context.Context, feeds int) (context.Context, error) {
	return context.WithValue(ctx, clientFeedsKey{}, max(feeds, 1)), admission.FromContext(ctx).Occupy(feeds * feedSlots)
}

// clientFeed is the part of a feed that ForClient enables.
type clientFeed struct {
	feeds   int // 0 unless the feed serves a client
	pending uint64
	memory  admission.Reservation
}

func newClientFeed(ctx context.Context) clientFeed {
	if feeds, ok := ctx.Value(clientFeedsKey{}).(int); ok {
		return clientFeed{feeds: feeds, memory: admission.Reserve(ctx)}
	}
	return clientFeed{}
}

// batch limits the number of messages that a feed requests at once.
func (c *clientFeed) batch(n, avgSize int) int {
	switch {
	case c.feeds == 0:
		return n
	case avgSize == 0:
		return 1
	}
	size := max(int(min(c.pending, maxFeed))*avgSize, clientIdleBytes/c.feeds)
	return min(n, max(min(size, clientAheadBytes/c.feeds)/avgSize, 1))
}

// reserveStart reserves memory for what a feed reads first.
func (c *clientFeed) reserveStart(ctx context.Context, partition int, at logStart) error {
	switch c.pending = at.consumer.pending; {
	case c.feeds == 0:
	case at.archived > 0:
		size := int64(archiveBlocksBytes)
		if partition == allPartitions {
			size = archiveSegmentsBytes
		}
		return c.memory.Resize(ctx, min(size, archiveCompression*at.archive.Total.Bytes/int64(c.feeds)))
	case c.pending > 0:
		return c.memory.Resize(ctx, int64(clientFirstBytes/c.feeds))
	}
	return nil
}

// next returns the next message. With wait 0 it does not wait. It returns errQuiet if nothing has arrived.
func (f *feed) next(ctx context.Context, wait time.Duration) (*nats.Msg, delivery, error) {
	m, d, err := f.deliver(ctx, wait)
	switch c := &f.client; {
	case c.feeds == 0 || f.replay.batches != nil:
	case err == nil:
		c.pending = d.pending
		err = c.memory.Cover(ctx, int64(min(d.pending, uint64(max(f.asked, 0))))*int64(f.avgSize)+admission.Copies*int64(messageSize(m)))
	case errors.Is(err, errQuiet) && c.pending == 0:
		c.memory.Release()
	}
	return m, d, err
}
