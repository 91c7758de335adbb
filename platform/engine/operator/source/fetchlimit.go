package source

import (
	"context"
	"sync/atomic"

	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// maxQueuedWhileLimited is how many fetches a reader runs ahead while their size is limited. The limit can still fall.
const maxQueuedWhileLimited = 2

// LimitFetches sets the number of rows that the readers should return at a time. 0 means that there is no limit.
func (o *Operator) LimitFetches(rows int) { o.fetchRows.Store(2 * int64(rows)) }

// fetchLimit passes the source's limit to one reader. It belongs to the reader's goroutine.
type fetchLimit struct {
	fetchsize.Limit
	doubled bool
}

func newFetchLimit(ctx context.Context, largest *atomic.Int64) (context.Context, *fetchLimit) {
	l := &fetchLimit{Limit: fetchsize.Limit{Ceiling: largest}}
	return fetchsize.With(ctx, &l.Limit), l
}

// next prepares the next fetch. Every second one is twice as large, so that the task can distinguish the cost per row from
// the cost per batch. If missing is positive, the fetch only completes an update that lacks that many rows.
func (l *fetchLimit) next(missing int) {
	if missing > 0 {
		l.Begin(missing)
		return
	}
	rows := int(l.Ceiling.Load())
	if !l.doubled {
		rows /= 2
	}
	l.doubled = !l.doubled
	l.Begin(rows)
}

// farAhead reports whether a reader with this number of queued fetches must wait.
func (l *fetchLimit) farAhead(queued int) bool {
	return queued >= maxQueuedWhileLimited && l.Ceiling.Load() > 0
}
