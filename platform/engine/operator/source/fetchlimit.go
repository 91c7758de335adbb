package source

import (
	"context"
	"sync/atomic"

	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// maxQueuedWhileLimited is how many fetches a reader runs ahead while their size is limited. The limit can still fall.
const maxQueuedWhileLimited = 2

// sampleRows is the size of a first fetch, which measures the rows, if memory is short.
const sampleRows = 16

// LimitFetches sets the number of rows that the readers should return at a time. 0 means that there is no limit.
func (o *Operator) LimitFetches(rows int) { o.fetchRows.Store(2 * int64(rows)) }

// fetchLimit passes the source's limit to one reader. It belongs to the reader's goroutine.
type fetchLimit struct {
	fetchsize.Limit
	doubled  bool
	budget   *readahead.Budget
	rowBytes int // the average of the last fetch with rows, or 0
}

func newFetchLimit(ctx context.Context, largest *atomic.Int64, budget *readahead.Budget) (context.Context, *fetchLimit) {
	l := &fetchLimit{Limit: fetchsize.Limit{Ceiling: largest}, budget: budget}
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
	if fitting := l.fittingRows(); fitting > 0 && (rows == 0 || fitting < rows) {
		rows = fitting
	}
	l.Begin(rows)
}

// fittingRows returns the rows that fit into the reader's part of the budget, or 0 if that part is large enough for any fetch.
func (l *fetchLimit) fittingRows() int {
	bytes := l.budget.PerReader(maxQueuedBytes)
	switch {
	case bytes == maxQueuedBytes:
		return 0
	case l.rowBytes == 0:
		return sampleRows
	}
	return max(bytes/l.rowBytes, 1)
}

// measure records the size of a fetch.
func (l *fetchLimit) measure(rows int64, bytes int) {
	if rows > 0 {
		l.rowBytes = bytes/int(rows) + 1
	}
}

// farAhead reports whether a reader with this number of queued fetches must wait.
func (l *fetchLimit) farAhead(queued int) bool {
	return queued >= maxQueuedWhileLimited && l.Ceiling.Load() > 0
}
