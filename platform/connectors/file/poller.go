package file

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// Watched implements connector.Watched. Any process with access to the directory can poll it for
// new files.
func (s *Source) Watched() bool { return s.cfg.Watch > 0 && s.cfg.Shared }

// IdleSource is a watched directory that is not currently being read.
type IdleSource struct {
	source *Source
	lanes  []*lane
	next   time.Time
}

// NewIdleSource returns an IdleSource for the positions of the source's lanes. It uses only the options that
// select files.
func NewIdleSource(ctx context.Context, cfg SourceConfig, at map[string]connector.Position) (*IdleSource, error) {
	cfg.Lanes = max(cfg.Lanes, 1)
	out := &IdleSource{source: &Source{cfg: cfg, want: selectionOf(cfg.Path, true, cfg.Partitions...)}}
	at = out.source.Settle(ctx, at)
	for i := range cfg.Lanes {
		id := laneID(i, cfg.Lanes)
		l, err := out.source.openLane(ctx, id, at[id])
		if err != nil {
			return nil, err
		}
		out.lanes = append(out.lanes, l)
	}
	return out, nil
}

// News reports whether there is an unread file, polling at the configured interval. Files that are
// still being written do not count.
func (l *IdleSource) News(ctx context.Context) (bool, error) {
	if time.Now().Before(l.next) {
		return false, nil
	}
	l.next = time.Now().Add(l.source.cfg.Watch)
	for _, lane := range l.lanes {
		if len(lane.open) > 0 {
			return true, nil
		}
		found, err := lane.list(ctx, 1)
		if news := len(found.names) > 0 || found.withheld; err != nil || news {
			return news, err
		}
	}
	return false, nil
}

// PollInterval returns how long a new file can exist before the source finds it.
func (s *Source) PollInterval() time.Duration { return s.cfg.Watch }
