package topics

import (
	"context"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// MaxFreshnessMs returns how long a reader can safely leave the records of a topic unread. Any burst can exceed a size limit.
func MaxFreshnessMs(r catalog.Retention) int64 {
	switch {
	case r.MaxBytes > 0 || r.MaxMessages > 0:
		return 0
	case r.MaxAgeMs > 0:
		return r.MaxAgeMs / 2
	}
	return math.MaxInt64
}

// checkSleepingReaders rejects a shorter retention that could delete records before a materialized table reads them.
func (s *Service) checkSleepingReaders(ctx context.Context, t *catalog.Topic, next catalog.Retention) error {
	limit := MaxFreshnessMs(next)
	if limit >= MaxFreshnessMs(t.Retention) {
		return nil
	}
	for p := range s.options.Node.View().Pipelines(t.Namespace) {
		if p.Current.Freshness.Ms <= limit {
			continue
		}
		users, err := s.users(ctx, t.Namespace, t.Name)
		if err != nil {
			return err
		}
		if slices.Contains(users.Readers, p.Name) {
			return problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot update topic %s: it could delete records before the materialized table of pipeline %s reads them", t.Name, p.Name),
				"first reduce the freshness to half of the retention, or replace the table with a materialized view")
		}
	}
	return nil
}
