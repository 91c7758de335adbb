package jetstream

import (
	"context"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
)

// Watched implements connector.Watched: see Subjects and Unread.
func (s *Source) Watched() bool { return true }

// Subjects returns the subjects of a shard's stream.
func (t Topic) Subjects() []string {
	t = t.Normalize()
	if t.shard == 0 {
		return []string{t.PublicSubject("*"), t.root() + ">"}
	}
	var subjects []string
	for _, p := range t.PartitionNumbers() {
		subjects = append(subjects, t.PartitionFilter(p))
	}
	return subjects
}

// Unread reports whether a reader at the positions, by split, would find new records or data loss.
// t must be a shard, and end is the last sequence of its stream.
func Unread(ctx context.Context, nc *nats.Conn, t Topic, at map[string]connector.Position) (end uint64, unread bool, err error) {
	t = t.Normalize()
	s, err := t.streamInfo(ctx, nc)
	if err != nil {
		return 0, false, err
	}
	for split, position := range at {
		p, err := parsePosition(position)
		if err != nil {
			return 0, false, fmt.Errorf("cannot check split %s of topic %s: %w", split, t.Name, err)
		}
		if s.incarnation != t.Incarnation || p.Incarnation != s.incarnation || p.Row > 0 {
			return s.last, true, nil
		}
		if p.reach() >= s.last { // another replica of the stream may already have reported more
			continue
		}
		partition, err := strconv.Atoi(split)
		if err != nil {
			return 0, false, fmt.Errorf("cannot check split %q of topic %s: %w", split, t.Name, err)
		}
		if last, err := LastSequence(ctx, nc, t, partition); err != nil || last > p.reach() {
			return s.last, true, err
		}
	}
	return s.last, false, nil
}

// Owns reports whether a stream's metadata belongs to this topic and not to an earlier topic with
// the same name.
func (t Topic) Owns(metadata map[string]string) bool {
	return metadata[metadataIncarnation] == strconv.FormatUint(t.Incarnation, 10)
}

// End returns the last sequence of a shard's stream.
func End(ctx context.Context, nc *nats.Conn, t Topic) (uint64, error) {
	s, err := t.Normalize().verify(ctx, nc)
	return s.last, err
}
