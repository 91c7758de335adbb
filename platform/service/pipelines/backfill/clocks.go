package backfill

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// clocksIn returns the times of the temporal filters in a manifest, by operator ID.
func clocksIn(ctx context.Context, blobs blob.Store, m *snapshot.Manifest) (map[string][]temporalfilter.Clock, error) {
	out := map[string][]temporalfilter.Clock{}
	for _, o := range m.Operators {
		for _, task := range o.Tasks {
			at := slices.IndexFunc(task.Items, func(ref snapshot.ItemRef) bool { return ref.Kind == temporalfilter.ItemClock })
			if at < 0 {
				continue
			}
			clock := temporalfilter.Clock{LastGroup: uint8(task.Groups.Last)}
			item, err := snapshot.OpenItem(ctx, blobs, task.Items[at])
			if err == nil {
				clock.Time, err = temporalfilter.TimeOf(item)
			}
			if err != nil {
				return nil, fmt.Errorf("cannot read the time of temporal filter %s: %w", o.Operator, err)
			}
			out[o.Operator] = append(out[o.Operator], clock)
		}
		slices.SortFunc(out[o.Operator], func(a, b temporalfilter.Clock) int { return cmp.Compare(a.LastGroup, b.LastGroup) })
	}
	return out, nil
}

// holdFilter stops the copy of a temporal filter at the times of the original.
func holdFilter(o *jobgraph.Operator, clocks []temporalfilter.Clock) error {
	return physical.Edit(o, func(c *temporalfilter.Config) error {
		if c.Until = clocks; len(clocks) == 0 { // the original has no checkpoint yet
			c.Until = []temporalfilter.Clock{{LastGroup: math.MaxUint8}}
		}
		return nil
	})
}
