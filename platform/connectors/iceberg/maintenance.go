package iceberg

import (
	"context"
	"time"
)

const (
	// maxExpiryInterval is the longest time between expiries. A short retention is checked ten times per period.
	maxExpiryInterval = 15 * time.Minute
	// maintenanceBackoff is the pause after a failed compaction or expiry.
	maintenanceBackoff = 10 * time.Minute
)

// maintain compacts the table and expires its snapshots, if that is due. It follows the commit of a snapshot, and does
// nothing if another snapshot has been committed since, so that the workers of a pipeline rarely do the same work.
// The rows are already visible, so a failure is only logged.
func (s *Sink) maintain(ctx context.Context, committed int64) {
	now := time.Now()
	compact, expire := s.cfg.Compact && !now.Before(s.compactAt), s.cfg.Retention > 0 && !now.Before(s.expireAt)
	if !compact && !expire {
		return
	}
	m, err := s.catalog.load(ctx)
	if err != nil || m.currentID() == nil || *m.currentID() != committed {
		return // the next commit reports an unavailable catalog
	}
	failed := func(task string, err error) time.Time {
		if ctx.Err() == nil {
			s.cfg.Log.Warn("Iceberg "+task+" failed and will be retried", "table", s.name, "error", err)
		}
		return now.Add(maintenanceBackoff)
	}
	if compact {
		if err := s.compact(ctx, m); err != nil {
			s.compactAt = failed("compaction", err)
		}
	}
	if expire {
		if more, err := s.expire(ctx, s.cfg.Retention); err != nil {
			s.expireAt = failed("snapshot expiry", err)
		} else if !more {
			s.expireAt = now.Add(min(s.cfg.Retention/10, maxExpiryInterval))
		}
	}
}
