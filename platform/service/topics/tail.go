package topics

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// TailRequest describes a read of a topic in storage order.
type TailRequest struct {
	Namespace, Topic string
	// From is "start", "end", a sequence number, or a cursor. The default is "start".
	From string
	// Follow waits for new records instead of stopping at the current end.
	Follow bool
	// Opened receives the cursor of the starting position, once that is known to be valid.
	Opened func(cursor string) error
	// Each receives a record and the cursor that follows it.
	Each func(f jetstream.Found, cursor string) error
}

// Tail reads all partitions of a topic in the order in which their records were stored, so that one short cursor resumes
// the read.
func (s *Service) Tail(ctx context.Context, r TailRequest) error {
	found, err := s.find("read", r.Namespace, r.Topic)
	if err != nil {
		return err
	}
	t := Convert(found)
	o := jetstream.TailOptions{From: t.Earliest(), Bound: connector.UntilEnd}
	switch r.From {
	case "", "start":
	case "end":
		if o.From, err = t.End(ctx, s.options.Conn); err != nil {
			return s.explain(err)
		}
	default:
		if o.From, err = parseOffset(r.From, t.Incarnation); err != nil {
			return err
		}
	}
	if r.Follow {
		o.Bound = connector.Unbounded
	}
	o.Opened = func() error { return r.Opened(formatOffset(o.From)) }
	return s.explain(jetstream.Tail(ctx, s.options.Conn, t, o, func(f jetstream.Found, next jetstream.Offset) error {
		return r.Each(f, formatOffset(next))
	}))
}

func formatOffset(o jetstream.Offset) string {
	return fmt.Sprintf("%d.%d.%d", o.Incarnation, o.Sequence, o.Row)
}

// parseOffset parses a cursor, or a sequence number in the given incarnation.
func parseOffset(text string, incarnation uint64) (jetstream.Offset, error) {
	if sequence, err := strconv.ParseUint(text, 10, 64); err == nil {
		return jetstream.Offset{Incarnation: incarnation, Sequence: sequence}, nil
	}
	if parts := strings.Split(text, "."); len(parts) == 3 {
		incarnation, badIncarnation := strconv.ParseUint(parts[0], 10, 64)
		sequence, badSequence := strconv.ParseUint(parts[1], 10, 64)
		row, badRow := strconv.ParseUint(parts[2], 10, 31)
		if badIncarnation == nil && badSequence == nil && badRow == nil {
			return jetstream.Offset{Incarnation: incarnation, Sequence: sequence, Row: int(row)}, nil
		}
	}
	return jetstream.Offset{}, problem.Hint(problem.Refuse(catalog.ErrInvalid, "invalid position %.80q", text), "use start, end, a sequence number, or the cursor of a record")
}
