package jetstream

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// A hold is the position, per partition, at which the readers of a topic wait, because another pipeline has read up to
// there. "0=7/1234" is partition 0 of incarnation 7 up to sequence 1234. "0=7/1234.5" excludes the rows of that message
// from index 5 on.

// place is the hold of one partition.
type place struct {
	incarnation, sequence uint64
	row                   int32 // includes only the rows before this one in the message at sequence; 0 means all rows
}

// errHold reports a string that is not a valid hold.
var errHold = errors.New("invalid hold position")

// Hold encodes positions, by split, as the bounds at which other readers pause.
func Hold(at map[string]connector.Position) (string, error) {
	var b strings.Builder
	for i, split := range slices.Sorted(maps.Keys(at)) {
		p, err := parsePosition(at[split])
		if err != nil {
			return "", fmt.Errorf("split %s: %w", split, err)
		}
		if i > 0 {
			b.WriteByte(' ')
		}
		if p.Row > 0 {
			fmt.Fprintf(&b, "%s=%d/%d.%d", split, p.Incarnation, p.Sequence, p.Row)
		} else {
			fmt.Fprintf(&b, "%s=%d/%d", split, p.Incarnation, p.reach())
		}
	}
	return b.String(), nil
}

func parseHold(text string) (map[int]place, error) {
	out := map[int]place{}
	for _, one := range strings.Fields(text) {
		split, at, ok := strings.Cut(one, "=")
		incarnation, sequence, both := strings.Cut(at, "/")
		sequence, row, cut := strings.Cut(sequence, ".")
		partition, err := strconv.Atoi(split)
		if !ok || !both || err != nil {
			return nil, fmt.Errorf("%w: %.50q", errHold, one)
		}
		var p place
		p.incarnation, err = strconv.ParseUint(incarnation, 10, 64)
		if err == nil {
			p.sequence, err = strconv.ParseUint(sequence, 10, 64)
		}
		if cut && err == nil {
			var n int64
			n, err = strconv.ParseInt(row, 10, 32)
			p.row = int32(n)
		}
		if err != nil || p.row < 0 {
			return nil, fmt.Errorf("%w: %.50q", errHold, one)
		}
		out[partition] = p
	}
	return out, nil
}

// Hold implements connector.SourceHooks.Hold.
func (s *Source) Hold(text string) (err error) {
	s.hold, err = parseHold(text)
	for _, shard := range s.shards {
		shard.hold = s.hold
	}
	return err
}

// holdOf returns the position at which the reader of a partition waits, or nil if it does not wait.
func (s *Source) holdOf(partition int) *place {
	if s.hold == nil {
		return nil
	}
	p, known := s.hold[partition]
	begins := s.cfg.Topic.Begins
	switch {
	case !known, begins != nil && p.incarnation == begins.Incarnation: // the other pipeline has not reached this stream
		return &place{}
	case p.incarnation != s.cfg.Topic.Incarnation: // the other pipeline is past this entire stream
		return nil
	}
	return &p
}

// stopsBefore reports whether a message is after the hold.
func (r *reader) stopsBefore(d delivery) bool { return r.hold != nil && d.stream > r.hold.sequence }

// stopsIn reports whether the reader has reached a hold within a message.
func (r *reader) stopsIn() bool {
	h := r.hold
	return h != nil && h.row > 0 && r.pos.Sequence == h.sequence && r.pos.Row >= h.row
}

// wait reports the reader's position once, and then blocks until its task ends.
func (r *reader) wait(ctx context.Context) (connector.Fetch, error) {
	if !r.waits {
		r.waits = true
		return r.tell(connector.Fetch{After: r.Position(), Hold: connector.AtHold}), nil
	}
	<-ctx.Done()
	return connector.Fetch{}, context.Cause(ctx)
}
