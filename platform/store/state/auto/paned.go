package auto

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/disk"
)

// paned is the backend of an operator whose states are all panes. A spill writes every row of the arena to disk and
// empties the arena. A spilled row is read back when it is written again, and the copy in the arena then takes
// precedence.
//
// Spilled rows are stored by pane, so that a window is read without the other panes. The hash of a stored entry is the
// pane's number within its LSM, followed by the upper bits of the key's hash. Its Sub is the whole hash.
//
// Panes are never deleted from an LSM. Once one of its panes is dropped, an LSM takes no new ones, and it is removed
// with its last pane.
type paned struct {
	core
	states []*panes
	// changes holds the changes since the last barrier that have left the arena; nil before the first spill.
	changes *disk.Backend
	lsms    []*paneLSM
	started bool // the time for Load is over
	// low and high are the bounds of the hash prefixes of all spilled and restored rows.
	low, high uint64
}

const (
	prefixBits = 40 // of a key's hash, in the hash of a stored entry
	maxPrefix  = 1<<prefixBits - 1
	// maxLSMPanes is the number of panes that the remaining bits can tell apart.
	maxLSMPanes = 1 << (64 - prefixBits)
)

func prefixOf(hash uint64) uint64 { return hash >> (64 - prefixBits) }

type paneLSM struct {
	*disk.Backend
	added, live int // panes
	wanted      []uint64
	starts      []int64 // by pane number
}

// spilledPane is the part of a pane that is on disk.
type spilledPane struct {
	lsm  *paneLSM
	base uint64 // the pane's number, shifted
	// rows and bytes do not count the rows that were read back into the arena.
	rows, bytes int64
}

var (
	_ state.LateLoader = (*paned)(nil)
	_ state.Budgeted   = (*paned)(nil)
	_ state.Paned      = (*paned)(nil)
)

func newPaned(c core) *paned {
	b := &paned{core: c, low: maxPrefix}
	b.OnGrow(b.onGrow)
	for id, d := range c.options.Descriptors {
		p := &panes{of: b, id: state.ID(id), name: state.PaneState(d.Name), spilled: map[int64]*spilledPane{}}
		p.attach(math.MinInt64)
		b.states = append(b.states, p)
	}
	return b
}

// Panes implements state.Paned.
func (b *paned) Panes(id state.ID) (state.Panes, error) {
	if _, err := b.Backend.Panes(id); err != nil {
		return nil, err
	}
	return b.states[id], nil
}

// balance spills if the arena exceeds its share. No rows may be held.
func (b *paned) balance() {
	over := b.overBudget()
	if !over && b.where.OnDisk && b.charged >= b.where.MinSpillBytes {
		store, err := b.where.Store()
		must(err)
		over = b.charged > store.Share()
	}
	if over {
		b.spill()
	}
}

func (b *paned) Advance(clockMicros int64) {
	b.Backend.Advance(clockMicros)
	b.balance()
}

// MakeRoom implements state.Budgeted.
func (b *paned) MakeRoom() {
	if b.grown {
		b.balance()
	}
}

func (b *paned) Load(e state.Entry) error { return b.load(e, b.Backend.Load, b.balance) }

func (b *paned) LoadLate(e state.Entry) error { return b.load(e, b.Backend.LoadLate, b.balance) }

// CountIO implements state.IOCounter.
func (b *paned) CountIO(monitor *state.IOMonitor) {
	b.monitor = monitor
	for _, d := range b.disks() {
		d.CountIO(monitor)
	}
}

// disks returns the open disk backends.
func (b *paned) disks() (all []*disk.Backend) {
	if b.changes != nil {
		all = append(all, b.changes)
	}
	for _, lsm := range b.lsms {
		all = append(all, lsm.Backend)
	}
	for _, p := range b.states {
		if p.restored != nil {
			all = append(all, p.restored.Backend)
		}
	}
	return all
}

// openLSM opens a disk backend that stores pane states as entries, under their names in segments.
func (b *paned) openLSM(states ...*panes) *disk.Backend {
	var o state.Options
	for _, p := range states {
		o.Descriptors = append(o.Descriptors, state.Descriptor{Name: p.name, Form: state.Entries})
	}
	return b.openDisk(o)
}

// spill writes all rows to disk and empties the arena.
func (b *paned) spill() {
	b.started = b.started || b.InUse()
	if b.changes == nil {
		b.changes = b.openLSM(b.states...)
	}
	changes := b.FreezeLast()
	defer changes.Release()
	b.changes.Adopt(changes)
	for _, p := range b.states {
		batches := map[*paneLSM]*spillBatch{}
		for _, start := range p.Panes.Starts(math.MinInt64, math.MaxInt64, nil) {
			s := p.spilledPane(start)
			if batches[s.lsm] == nil {
				batches[s.lsm] = &spillBatch{of: p}
			}
			batches[s.lsm].add(start, s)
		}
		for lsm, batch := range batches {
			lsm.Write(batch)
		}
	}
	loading := b.options.Loading
	if b.started {
		loading = state.LoadUnchanged
	}
	b.Reset(loading)
	for _, p := range b.states {
		p.attach(p.Floor())
	}
	b.charge()
}

// newPane adds a pane to an LSM from which none has been dropped.
func (b *paned) newPane(start int64) *spilledPane {
	i := slices.IndexFunc(b.lsms, func(l *paneLSM) bool { return l.live == l.added && l.added < maxLSMPanes })
	if i < 0 {
		i, b.lsms = len(b.lsms), append(b.lsms, &paneLSM{Backend: b.openLSM(b.states...)})
	}
	lsm := b.lsms[i]
	s := &spilledPane{lsm: lsm, base: uint64(lsm.added) << prefixBits}
	lsm.added, lsm.live, lsm.starts = lsm.added+1, lsm.live+1, append(lsm.starts, start)
	return s
}

func (b *paned) dropPane(s *spilledPane) {
	if s.lsm.live--; s.lsm.live == 0 {
		b.lsms = slices.DeleteFunc(b.lsms, func(l *paneLSM) bool { return l == s.lsm })
		must(s.lsm.Close())
	}
}

func (b *paned) Freeze() state.Frozen {
	if b.changes == nil {
		return b.Backend.Freeze()
	}
	floors := map[string]int64{}
	for _, p := range b.states {
		floors[p.name] = p.Floor()
	}
	return b.changes.FreezeWith(b.Backend.Freeze(), func(e state.Entry) bool {
		start, err := state.ParsePaneSub(e.Sub)
		return err == nil && start < floors[e.State]
	})
}

func (b *paned) Stats() state.Stats {
	stats := b.Backend.Stats()
	for _, p := range b.states {
		for _, s := range p.spilled {
			stats.Keys += int(s.rows)
			stats.StateBytes += s.bytes
		}
		if r := p.restored; r != nil {
			stats.Keys += int(max(r.rows, 0))
			stats.StateBytes += max(r.bytes, 0)
		}
	}
	for _, d := range b.disks() {
		stats.DiskBytes += d.DiskBytes()
	}
	return stats
}

func (b *paned) Close() error {
	b.account.Close()
	errs := []error{b.Backend.Close()}
	for _, d := range b.disks() {
		errs = append(errs, d.Close())
	}
	return errors.Join(errs...)
}

// spillBatch is the rows that one spill writes to an LSM.
type spillBatch struct {
	of   *panes
	rows []storedRow
}

type storedRow struct {
	hash uint64 // of the stored entry
	row  state.Row
}

func (s *spillBatch) add(start int64, to *spilledPane) {
	p, b := s.of, s.of.of
	p.eachRow(start, func(r state.Row) {
		m := p.Panes.Memory()
		prefix := prefixOf(m.Hash(r))
		b.low, b.high = min(b.low, prefix), max(b.high, prefix)
		s.rows = append(s.rows, storedRow{to.base | prefix, r})
		to.rows++
		to.bytes += int64(len(m.Key(r)) + len(m.Value(r)) + len(p.Framed(r)))
	})
}

func (s *spillBatch) Entries() iter.Seq[state.Entry] {
	m := s.of.Panes.Memory()
	slices.SortFunc(s.rows, func(x, y storedRow) int {
		if x.hash != y.hash {
			return cmp.Compare(x.hash, y.hash)
		}
		return bytes.Compare(m.Key(x.row), m.Key(y.row))
	})
	return func(yield func(state.Entry) bool) {
		e := state.Entry{State: s.of.name}
		for _, r := range s.rows {
			e.Hash, e.Key, e.Sub = r.hash, m.Key(r.row), binary.BigEndian.AppendUint64(e.Sub[:0], m.Hash(r.row))
			if e.Value = s.of.appendValue(e.Value[:0], r.row); !yield(e) {
				return
			}
		}
	}
}

func (s *spillBatch) Len() int { return len(s.rows) }

func (s *spillBatch) Release() {}
