package jetstream

import (
	"context"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
)

// Covers reports whether one position is at or after another. A nil position means that nothing was
// read.
func Covers(here, there connector.Position) (bool, error) {
	if there == nil {
		return true, nil
	}
	b, err := parsePosition(there)
	if err != nil || b.Sequence == 0 {
		return err == nil, err
	}
	if here == nil {
		return false, nil
	}
	a, err := parsePosition(here)
	switch {
	case err != nil:
		return false, err
	case a.Incarnation != b.Incarnation:
		return false, fmt.Errorf("the two positions cannot be compared because the topic was deleted and recreated (the topic IDs are %d and %d)", a.Incarnation, b.Incarnation)
	case a.Row > 0: // in the middle of a message
		return b.Sequence < a.Sequence || b.Sequence == a.Sequence && b.Row > 0 && b.Row <= a.Row, nil
	}
	return a.reach() >= b.Sequence, nil
}

// Past reports whether the positions, by split, cover everything up to a sequence of a shard's
// stream.
func Past(ctx context.Context, nc *nats.Conn, t Topic, at map[string]connector.Position, end uint64) (bool, error) {
	t = t.Normalize()
	for _, partition := range t.PartitionNumbers() {
		var p position
		if here := at[strconv.Itoa(partition)]; here != nil {
			var err error
			if p, err = parsePosition(here); err != nil {
				return false, err
			}
			if p.Incarnation != t.Incarnation {
				return false, nil
			}
		}
		if p.Row == 0 && p.reach() >= end {
			continue
		}
		if last, err := LastSequence(ctx, nc, t, partition); err != nil || p.Row > 0 || last > p.reach() {
			return false, err
		}
	}
	return true, nil
}
