package source

import (
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

func TestTheFetchesOfAllSplitsFitIntoTheBudget(t *testing.T) {
	const splits, rowBytes = 256, 1000
	budget := readahead.New(memory.NewRoot(128 << 20))
	budget.AddReaders(1)
	_, limit := newFetchLimit(t.Context(), new(atomic.Int64), budget)
	if limit.next(0); limit.Room(0) != fetchsize.Full {
		t.Errorf("a single split can fetch %d rows", limit.Room(0))
	}
	budget.AddReaders(splits - 1)
	for i := range 3 {
		limit.next(0)
		rows := limit.Room(0)
		if total, allowed := splits*rows*rowBytes, budget.Limit(1<<40); total > allowed || i > 0 && total < allowed/2 {
			t.Errorf("fetch %d: %d bytes of %d", i, total, allowed)
		}
		limit.measure(int64(rows), rows*rowBytes)
	}
}
