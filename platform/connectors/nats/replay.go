package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

var errNoStream = errors.New("subscribes to a subject without a stream, which cannot replay earlier records")

func checkReplay(s connector.Settings) error {
	if s.Text("stream") == "" {
		return errNoStream
	}
	return connector.RejectStarts(latest)(s)
}

// overlaps reports whether two sources read the same stream with filters that have a subject in common.
func overlaps(a, b connector.Settings) bool {
	if a.Text("stream") == "" || a.Text("stream") != b.Text("stream") {
		return false
	}
	x, y := strings.Split(cmp.Or(a.Text("subject"), ">"), "."), strings.Split(cmp.Or(b.Text("subject"), ">"), ".")
	for i := range min(len(x), len(y)) {
		if x[i] == ">" || y[i] == ">" {
			return true
		}
		if x[i] != y[i] && x[i] != "*" && y[i] != "*" {
			return false
		}
	}
	return len(x) == len(y)
}

// counterparts parses the positions of the source whose input is replayed.
func (s *source) counterparts(positions map[string]connector.Position) (parsed map[string]position, err error) {
	if s.stream == "" {
		return nil, connector.Permanentf(nil, "the source %v", errNoStream)
	}
	parsed = map[string]position{}
	for id, text := range positions {
		if !slices.Contains(s.splitList(), connector.Split{ID: id}) {
			return nil, connector.Permanentf(nil, "cannot replay stream %q with a different number of splits; restore the splits option, or create a new pipeline", s.stream)
		}
		if parsed[id], err = parsePosition(text); err != nil {
			return nil, err
		}
		if parsed[id].Earlier != nil {
			return nil, fmt.Errorf("cannot replay stream %q until the source has caught up after the change of its splits", s.stream)
		}
	}
	return parsed, nil
}

// HoldAt implements connector.Holder.
func (s *source) HoldAt(positions map[string]connector.Position) (err error) {
	s.holds, err = s.counterparts(positions)
	return err
}

// CheckHistory implements connector.HistoryChecker.
func (s *source) CheckHistory(ctx context.Context, read map[string]connector.Position, _ map[string]bool) error {
	positions, err := s.counterparts(read)
	if err != nil {
		return err
	}
	c := client{server: &s.server}
	defer c.close()
	return c.attempt(func() error {
		info, err := c.info(ctx, s.stream)
		if err == nil {
			err = requireLimits(info, "a replay")
		}
		for _, p := range positions {
			if err == nil && p.Origin != 0 {
				err = c.checkHistory(ctx, info, &p)
			}
		}
		return err
	})
}

func (c *client) checkHistory(ctx context.Context, info *jetstream.StreamInfo, p *position) error {
	anchor, err := c.get(ctx, info.Config.Name, selector{Sequence: p.Anchor})
	var reason string
	switch state := &info.State; {
	case err != nil:
		return err
	case p.diverged(info), anchor.sequence != 0 && p.AnchorTime != 0 && anchor.time != p.AnchorTime:
		reason = "was recreated or rolled back"
	case state.FirstSeq > p.Origin:
		reason = fmt.Sprintf("no longer contains the messages before sequence %d", state.FirstSeq)
	case state.NumDeleted > 0:
		reason = fmt.Sprintf("lacks %d messages that were deleted or replaced", state.NumDeleted)
	default:
		return nil
	}
	return &connector.HistoryError{Reason: fmt.Sprintf("NATS stream %q %s", info.Config.Name, reason)}
}
