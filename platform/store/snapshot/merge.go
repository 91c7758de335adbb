package snapshot

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// MaxLiveSegments is how many segments a restore should have to merge for a
	// key. PlanMerge keeps below it, as long as merges are run.
	MaxLiveSegments = 8
	// mergeAt is how many live segments are left alone: a restore hardly feels them,
	// and a merge that waits for more is a merge less.
	mergeAt = 6
	// mergeFrom is how few segments are worth a merge.
	mergeFrom = 3
	// leastFactor is how much larger than all newer ones together a segment has to be to be
	// left out of a merge. With a tenth of the keys changed in each checkpoint an entry is
	// rewritten twice at 1.5, and 3.6 times at 1, where what should be merged together just
	// misses it.
	leastFactor = 1.5
)

// Merge is a merge to be done: Inputs, neighbours in age and oldest first,
// become one segment within Groups.
type Merge struct {
	Operator string
	Groups   Groups
	Inputs   []SegmentRef
	Bottom   bool // nothing is older: tombstones end here
	floors   paneFloors
}

// PlanMerge returns the merges that are due in all key groups.
func PlanMerge(m *Manifest) []Merge {
	var out []Merge
	for _, o := range m.Operators {
		out = append(out, m.PlanMerge(o.Operator, AllGroups(), nil)...)
	}
	return out
}

// unit is a range of key groups in which the same segments are alive.
type unit struct {
	groups Groups
	live   []SegmentRef
}

// units divides a range of key groups. Its cost is quadratic only in the segments of that range.
func (o *OperatorState) units(within Groups) []unit {
	segments, begins := make([]*SegmentRef, 0, 32), append(make([]uint16, 0, 64), within.First)
	for i := range o.Segments {
		if common, some := o.Segments[i].Groups.intersect(within); some {
			segments, begins = append(segments, &o.Segments[i]), append(begins, common.First, common.Last+1)
		}
	}
	slices.Sort(begins)
	begins = slices.Compact(begins)
	var units []unit
	for i, g := range begins {
		if g > within.Last {
			break
		}
		last := within.Last
		if i+1 < len(begins) {
			last = begins[i+1] - 1
		}
		live := make([]SegmentRef, 0, min(len(segments), 2*MaxLiveSegments))
		for _, s := range segments {
			if s.Groups.First <= g && g <= s.Groups.Last {
				live = append(live, *s)
			}
		}
		if n := len(units); n > 0 && sameSegments(units[n-1].live, live) {
			units[n-1].groups.Last = last
		} else {
			units = append(units, unit{Groups{g, last}, live})
		}
	}
	return units
}

func sameSegments(x, y []SegmentRef) bool {
	if len(x) != len(y) {
		return false
	}
	for i := range x {
		if !x[i].same(y[i].Extent) {
			return false
		}
	}
	return true
}

// LiveSegments is the most segments that are alive in one key group.
func (m *Manifest) LiveSegments() (n int) {
	for _, o := range m.Operators {
		n = max(n, m.LiveSegmentsOf(o.Operator, AllGroups()))
	}
	return n
}

// chooseRun is how many of the newest segments to merge; 0: none. Sizes count
// in entries, for a tombstone ends a value however large.
//
// Segments form a tower in which each is several times as large as all above it. How many
// times is what lets a tower of mergeAt segments reach from a checkpoint's changes to the
// whole state: so an entry is rewritten a few times for each of them, and not once with
// every few checkpoints, as it would be under a fixed factor in a state that is large
// beside its changes.
func chooseRun(live []SegmentRef, g Groups) int {
	return ChooseMerge(len(live), mergeAt, func(i int) float64 {
		s := live[len(live)-1-i]
		return float64(s.Entries) * float64(g.Last-g.First+1) / float64(s.storedGroups())
	})
}

// ChooseMerge returns how many of the newest segments to merge to keep their count below a limit, which is at least 3.
// size(0) is the size of the newest segment.
func ChooseMerge(count, limit int, size func(int) float64) int {
	if count < limit {
		return 0
	}
	all := 0.0
	for i := range count {
		all += size(i)
	}
	change := max(min(size(0), size(1), size(2)), 1)
	factor := max(math.Pow(all/change, 1/float64(limit)), leastFactor)
	run, sum := 1, size(0)
	for run < count && (run < mergeFrom || size(run) <= factor*sum) {
		sum += size(run)
		run++
	}
	return run
}

// RunMerge does merges and writes one object. It holds nothing in memory but
// blocks. The part it gives goes into the next manifest, if the attempt lives
// until then; id.Checkpoint is an id of its own, so that the sweeper can tell an
// unfinished merge from what was dropped.
func RunMerge(ctx context.Context, store blob.Store, id PartID, merges []Merge) (*Part, error) {
	w := newObjectWriter(ctx, store, id)
	p := &Part{ID: id}
	for _, m := range merges {
		output, err := w.merge(ctx, id, m)
		if err != nil {
			w.abort(err)
			return nil, fmt.Errorf("cannot compact %d segments of operator %s, key groups %s: %w", len(m.Inputs), m.Operator, m.Groups, err)
		}
		p.Merged = append(p.Merged, Merged{Merge: slim(m), Output: output})
	}
	if err := w.finish(p); err != nil {
		return nil, fmt.Errorf("cannot write compacted object %s: %w", id, err)
	}
	return p, nil
}

// slim leaves out the bytes of inline inputs: their names tell them.
func slim(m Merge) Merge {
	inputs := make([]SegmentRef, len(m.Inputs))
	for i, s := range m.Inputs {
		s.Inline = nil
		inputs[i] = s
	}
	m.Inputs, m.floors = inputs, nil
	return m
}

func (w *objectWriter) merge(ctx context.Context, id PartID, m Merge) ([]SegmentRef, error) {
	sw, err := w.segment(id)
	if err != nil {
		return nil, err
	}
	defer sw.copies.close()
	err = mergeSegments(ctx, w.store, m.Operator, m.Inputs, m.Groups, func(e *state.Entry) error {
		if e.Tombstone && m.Bottom || m.floors.gone(e) {
			return nil
		}
		return sw.add(e)
	})
	if err != nil {
		return nil, err
	}
	var checkpoint uint64 // what it holds is as new as its newest input
	for _, s := range m.Inputs {
		checkpoint = max(checkpoint, s.Checkpoint)
	}
	return w.closeSegment(sw, m.Groups, checkpoint)
}
