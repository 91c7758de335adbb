package lsm

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// Runs are merged when there are mergeAt of them, or mergeFollowingAt if a checkpoint will probably replace them.
	mergeAt          = 10
	mergeFollowingAt = 40
	maxMerges        = 3
	// ScanBytes is the read-ahead per segment for reading large ranges.
	ScanBytes = 256 << 10
	// copyBytesPerLookup is about how many bytes can be copied at the cost of one lookup in unpaged segments.
	copyBytesPerLookup = 16 << 10
	remoteLookupCost   = 64   // in such lookups
	checkEntries       = 1024 // between two checks for cancellation
)

// merge replaces adjacent runs with one.
type merge struct {
	inputs   []run
	complete bool // nothing older is read, or the base is an input too
	withBase bool
	cancel   context.CancelFunc
}

// span returns the range of runs that are inputs. Checkpoints can replace the oldest ones during the merge.
func (m *merge) span(runs []run) (begin, end int) {
	for i, r := range runs {
		if slices.Contains(m.inputs, r) {
			if end == 0 {
				begin = i
			}
			end = i + 1
		}
	}
	return begin, end
}

// planMerge cancels obsolete merges, and starts one if enough runs are newer than all merges. The lock is held.
func (t *Tree) planMerge() {
	v, first, limit := t.current.Load(), 0, mergeAt
	for _, m := range t.merges {
		_, end := m.span(v.runs)
		if m.withBase && !t.slowBase || !m.withBase && end == 0 {
			m.cancel()
		}
		first = max(first, end)
	}
	if v.readsBase() && !t.slowBase {
		limit = mergeFollowingAt
	}
	free := v.runs[first:]
	n := snapshot.ChooseMerge(len(free), limit, func(i int) float64 { return float64(free[len(free)-1-i].Entries) })
	if n > 0 && len(t.merges) < maxMerges {
		t.start(&merge{inputs: free[len(free)-n:], complete: n == len(v.runs) && !v.readsBase()})
	}
}

// CountLookups copies a slow base to a run once point reads have cost about as much as that.
func (t *Tree) CountLookups(n int) {
	if t.dir.LocalCopy {
		n *= remoteLookupCost
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if v := t.current.Load(); t.slowBase && v.readsBase() {
		if t.lookups += int64(n); t.lookups > t.baseBytes/copyBytesPerLookup && len(t.merges) == 0 {
			t.start(&merge{inputs: v.runs, complete: true, withBase: true})
		}
	}
}

// start runs a merge in the background. The lock is held.
func (t *Tree) start(m *merge) {
	if t.ctx.Err() != nil || t.dir.Err() != nil {
		return
	}
	var ctx context.Context
	ctx, m.cancel = context.WithCancel(t.ctx)
	t.merges = append(t.merges, m)
	t.retain(segmentsOf(m.inputs))
	t.work.Go(func() {
		defer m.cancel()
		out, err := t.write(ctx, m)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.merges = slices.DeleteFunc(t.merges, func(other *merge) bool { return other == m })
		t.release(segmentsOf(m.inputs))
		if err == nil {
			t.holds[out]++
			defer t.release([]*snapshot.Segment{out})
		}
		switch {
		case ctx.Err() != nil:
			t.planMerge()
		case err != nil:
			t.dir.Fail(fmt.Errorf("merge temporary files: %w", err))
		default:
			t.finish(m, out)
		}
		t.changed.Broadcast()
	})
}

// finish replaces the inputs of a merge. The lock is held.
func (t *Tree) finish(m *merge, out *snapshot.Segment) {
	v, merged := t.current.Load(), run{Segment: out, complete: m.complete}
	for _, r := range m.inputs {
		merged.epoch = max(merged.epoch, r.epoch)
	}
	begin, end := m.span(v.runs)
	base := v.base
	if m.withBase {
		base = nil
	}
	t.update(base, slices.Concat(v.runs[:begin], []run{merged}, v.runs[end:]))
}

// source is the common part of Iterator and snapshot.Iterator.
type source interface {
	SeekGE(at *state.Entry, last uint64) *state.Entry
	Next() *state.Entry
	Err() error
}

func (t *Tree) write(ctx context.Context, m *merge) (*snapshot.Segment, error) {
	options := snapshot.IteratorOptions{ReadAhead: ScanBytes, Tombstones: !m.complete}
	var in source
	if m.withBase { // this can include newer runs, which stay above the result
		all := t.NewIterator(options)
		defer all.Release()
		in = all
	} else {
		runs := &snapshot.Iterator{IteratorOptions: options}
		runs.Reset(ctx, snapshot.Stack{}.With(segmentsOf(m.inputs)))
		in = runs
	}
	w, err := t.dir.NewWriter()
	if err != nil {
		return nil, err
	}
	for n, e := 0, in.SeekGE(&state.Entry{}, math.MaxUint64); e != nil && err == nil; n, e = n+1, in.Next() {
		if err = w.Add(e); err == nil && n%checkEntries == 0 {
			err = ctx.Err()
		}
	}
	if err = cmp.Or(err, in.Err()); err != nil {
		w.Abort()
		return nil, err
	}
	return w.Finish()
}
