package jetstream

import (
	"context"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/connector"
)

// Lag estimates the number of records after the given positions, which are keyed by split. A
// partition without a position counts from its start. All frames of a partition are assumed to
// have as many rows as the next one.
func Lag(ctx context.Context, nc *nats.Conn, t Topic, at map[string]connector.Position) (records uint64, err error) {
	t = t.Normalize()
	for partition := range t.Partitions {
		from, read := uint64(1), uint64(0)
		if stored := at[strconv.Itoa(partition)]; len(stored) > 0 {
			p, err := parsePosition(stored)
			if err != nil {
				return 0, fmt.Errorf("partition %d of topic %s: %w", partition, t.Name, err)
			}
			from, read = p.next(), uint64(p.Row)
		}
		next, ok, err := t.shardOf(partition).nextMessage(ctx, nc, partition, from)
		if err != nil {
			return 0, err
		}
		if !ok {
			continue
		}
		n, err := t.count(ctx, nc, partition, from)
		if err != nil {
			return 0, err
		}
		if h, err := frame.ReadStoredHeader(next.Data); err == nil && next.headers().Get(headerFrame) == frameVersion1 {
			n *= uint64(max(h.Rows, 1))
		}
		records += n - min(read, n)
	}
	return records, nil
}
