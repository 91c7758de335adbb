package auto

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/disk"
)

const (
	// A checkpoint stores rows by key, so reading one pane scans all of them. A window is read in place only if it has at
	// least one in scanShare of the restored panes.
	scanShare = 4
	// loadBatchBytes is the size of the rows that are loaded between two checks of the budget.
	loadBatchBytes = 256 << 10
)

// restoredPanes are the panes of one state that are read in place from a checkpoint. Rows in the arena and spilled rows take
// precedence. Those include every changed row, so any later checkpoint can replace one whose segments were deleted.
type restoredPanes struct {
	*disk.Backend
	dropped func(*state.Entry) bool // by the task that wrote the row

	listed bool    // otherwise, any pane can have rows
	starts []int64 // sorted
	total  int     // of starts, including the panes that were dropped since

	rows, bytes int64 // estimates, without the rows that were read

	wanted []state.Entry
	subs   []byte // of wanted
}

var (
	_ snapshot.InPlaceRestorer = (*paned)(nil)
	_ state.AwaitedPanes       = (*panes)(nil)
)

// RestoresInPlace implements snapshot.InPlaceRestorer. Panes that fit in memory are loaded instead.
func (b *paned) RestoresInPlace() bool {
	if b.InUse() || b.changes != nil || b.options.Loading != state.LoadUnchanged {
		return false
	}
	if b.where.OnDisk {
		if store, err := b.where.Store(); err == nil && b.options.RestoredBytes > store.Share() {
			return true
		}
	}
	return b.restoresTooMuch()
}

// RestoreInPlace implements snapshot.InPlaceRestorer.
func (b *paned) RestoreInPlace(o snapshot.Origin, m *snapshot.Manifest) error {
	first, last := o.Groups.Hashes()
	b.low, b.high = prefixOf(first), prefixOf(last)
	return guard(func() {
		for _, p := range b.states {
			r := &restoredPanes{Backend: b.openLSM(p), dropped: m.DroppedPanes(o.Operator)}
			p.restored = r
			must(r.RestoreInPlace(o, m))
			if name := b.options.Descriptors[p.id].Name; r.Stores(name) {
				must(fmt.Errorf("cannot load state %s: it was not stored as window state; give the new state a different name", name))
			}
			stats := r.Stats()
			r.rows, r.bytes = int64(stats.Keys), stats.StateBytes
		}
	})
}

// Await implements state.AwaitedPanes.
func (p *panes) Await(starts []int64) {
	if r := p.restored; r != nil {
		r.listed, r.starts = true, slices.Compact(slices.Sorted(slices.Values(starts)))
		r.total = len(r.starts)
		p.dropRestored()
	}
}

// count returns how many of some panes can have restored rows. The receiver can be nil.
func (r *restoredPanes) count(starts ...int64) (n int) {
	for i := 0; r != nil && i < len(starts); i++ {
		if _, found := slices.BinarySearch(r.starts, starts[i]); found || !r.listed {
			n++
		}
	}
	return n
}

// dropRestored removes the panes below the floor, and closes the checkpoint after the last one.
func (p *panes) dropRestored() {
	r := p.restored
	if r == nil || !r.listed {
		return
	}
	switch n, _ := slices.BinarySearch(r.starts, p.Floor()); {
	case n == len(r.starts):
		p.restored = nil
		must(r.Close())
	case n > 0:
		left, all := int64(len(r.starts)-n), int64(len(r.starts))
		r.starts, r.rows, r.bytes = r.starts[n:], r.rows*left/all, r.bytes*left/all
	}
}

// readRestored copies the restored rows of some keys to the arena. Their spilled rows must have been read back.
func (p *panes) readRestored(starts []int64, keys state.Keys, hashes []uint64) {
	r := p.restored
	r.wanted, r.subs = r.wanted[:0], r.subs[:0]
	for i, hash := range hashes {
		key := keys.Bytes[keys.Offsets[i]:keys.Offsets[i+1]]
		if r.count(starts[i]) > 0 && !p.of.HasRow(p.id, starts[i], hash, key) {
			r.subs = state.AppendPaneSub(r.subs, starts[i])
			r.wanted = append(r.wanted, state.Entry{Hash: hash, Key: key, Sub: r.subs[len(r.subs)-state.PaneSubBytes:]})
		}
	}
	r.LookupEntries(p.name, r.wanted, p.takeRestored)
}

// takeRestored copies a restored row to the arena, unless the arena has a newer one.
func (p *panes) takeRestored(e state.Entry) {
	if start, live := p.restoredPane(&e); live && !p.of.HasRow(p.id, start, e.Hash, e.Key) {
		must(p.of.LoadCopy(e))
		p.restored.rows--
		p.restored.bytes -= int64(len(e.Key) + len(e.Value))
	}
}

// restoredPane returns the pane of an entry, and reports whether the entry is a row of this state that was not dropped.
func (p *panes) restoredPane(e *state.Entry) (start int64, live bool) {
	if e.State != p.name {
		return 0, false
	}
	start, err := state.ParsePaneSub(e.Sub)
	must(err)
	return start, start >= p.Floor() && p.restored.count(start) > 0 && !p.restored.dropped(e)
}

// eachRestored visits the restored rows of some panes within a range of hash prefixes.
func (p *panes) eachRestored(starts []int64, first, last uint64, visit func(state.Entry)) {
	if p.restored.count(starts...) == 0 {
		return
	}
	const shift = 64 - prefixBits
	starts = slices.Sorted(slices.Values(starts))
	p.restored.Range(first<<shift, last<<shift|(1<<shift-1), func(e state.Entry) {
		start, live := p.restoredPane(&e)
		if _, wanted := slices.BinarySearch(starts, start); live && wanted {
			visit(e)
		}
	})
}

// restoredMemory estimates the memory that all restored rows would take, as if they had only their fixed-width values.
func (p *panes) restoredMemory() int64 {
	stats, stride := p.restored.Stats(), int64(p.memory.Stride)
	return max(stats.StateBytes, stats.DiskBytes) * stride / (stride - state.PaneHead + state.PaneSubBytes)
}

// loadRestored loads all restored rows, spills them as necessary, and closes the checkpoint. No rows may be held.
func (p *panes) loadRestored() {
	var batch []state.Entry
	size, r := 0, p.restored
	flush := func() {
		p.readSpilled()
		for _, e := range batch {
			p.takeRestored(e)
		}
		batch, size = batch[:0], 0
		p.of.balance()
	}
	r.Range(0, math.MaxUint64, func(e state.Entry) {
		start, live := p.restoredPane(&e)
		if !live {
			return
		}
		p.wantSpilled(start, e.Hash, e.Key)
		e.Key, e.Sub, e.Value = bytes.Clone(e.Key), bytes.Clone(e.Sub), bytes.Clone(e.Value)
		if batch, size = append(batch, e), size+state.PaneHead+len(e.Key)+len(e.Value); size >= loadBatchBytes {
			flush()
		}
	})
	flush()
	p.restored, p.memory = nil, *p.Panes.Memory()
	must(r.Close())
}
