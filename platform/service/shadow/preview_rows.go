package shadow

import (
	"encoding/json"
	"fmt"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/spool"
	"github.com/weirstream/weir/platform/service/workerjob"
)

// pageBytes is the size at which a page is sent. The worker and the controller hold one page at a time.
const pageBytes = 256 << 10

// page contains differing rows of one step of a preview.
type page struct {
	Step int
	Rows []*weirv1.PreviewRow
}

// sendRows sends all rows that differ, untruncated. It compares the outputs again, because the compared columns are known only at the
// end of compare.
func (r *execution) sendRows(step int, send workerjob.Send) error {
	next, size := page{Step: step}, 0
	flush := func() error {
		part, err := json.Marshal(next)
		if next.Rows, size = nil, 0; err != nil {
			return err
		}
		if err = send(part); err != nil {
			r.Cancel(err) // nobody would receive the later steps
		}
		return err
	}
	c := &comparison{execution: r.Execution}
	for _, o := range r.differing {
		if err := c.diffRows(o.before, o.after, o.columns, o.key, func(key, row string, counts [2]int64) error {
			if counts[spool.Expected] == counts[spool.Actual] {
				return nil
			}
			next.Rows = append(next.Rows, &weirv1.PreviewRow{
				Pipeline: r.Fork.Pipeline, Output: o.name, Key: key, Row: row, DeployedCount: counts[spool.Expected], NewCount: counts[spool.Actual],
			})
			if size += len(key) + len(row) + entryOverhead; size < pageBytes {
				return nil
			}
			return flush()
		}); err != nil {
			return fmt.Errorf("cannot list the rows of %s: %w", o.name, err)
		}
	}
	if size == 0 {
		return nil
	}
	return flush()
}

// receiveRows passes each page of sendRows to its step.
func receiveRows(steps []deploy.PreviewStep) workerjob.Send {
	return func(part json.RawMessage) error {
		var p page
		if err := json.Unmarshal(part, &p); err != nil {
			return fmt.Errorf("cannot read the rows of the preview: %w", err)
		}
		return steps[p.Step].Rows(p.Rows)
	}
}
