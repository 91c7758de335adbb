package jetstream

import (
	"context"
	"strconv"

	"github.com/nats-io/nats.go"
)

// metadataSeen, followed by a reader's name, is the key for the sequence up to which that reader has seen a topic. It is
// stored in the stream's metadata, which no limit removes.
const metadataSeen = "weir.seen."

// MarkSeen records that a reader has seen a topic up to a sequence.
func MarkSeen(ctx context.Context, nc *nats.Conn, t Topic, reader string, upTo uint64) error {
	return t.Normalize().edit(ctx, nc, func(c map[string]any) bool {
		metadata, _ := c["metadata"].(map[string]any)
		if metadata == nil {
			metadata = map[string]any{}
		}
		text, _ := metadata[metadataSeen+reader].(string)
		if before, _ := strconv.ParseUint(text, 10, 64); before >= upTo {
			return false
		}
		metadata[metadataSeen+reader] = strconv.FormatUint(upTo, 10)
		c["metadata"] = metadata
		return true
	})
}

// Unseen counts the messages that retention removed before a reader saw them.
func Unseen(ctx context.Context, nc *nats.Conn, t Topic, reader string) (uint64, error) {
	s, err := t.Normalize().verify(ctx, nc)
	if err != nil {
		return 0, err
	}
	seen, _ := strconv.ParseUint(s.metadata[metadataSeen+reader], 10, 64) // 0 if it is absent or invalid
	gone := s.first - min(s.first, 1)
	return gone - min(seen, gone), nil
}
