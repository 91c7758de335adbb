package auto

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
)

// partitionBytes is about how much memory the rows of one call of Partitions' visitor take.
const partitionBytes = 16 << 20

// panes is one state of a paned backend.
type panes struct {
	state.Panes // in the arena
	of          *paned
	id          state.ID
	name        string // in segments
	// memory is a copy of the arena's, because callers keep the pointer across spills.
	memory  state.PaneMemory
	spilled map[int64]*spilledPane
	starts  []int64 // of spilled, sorted
	sub     []byte

	restored *restoredPanes // can be nil
}

var _ state.SpillablePanes = (*panes)(nil)

// attach connects the state to an empty arena.
func (p *panes) attach(floor int64) {
	var err error
	p.Panes, err = p.of.Backend.Panes(p.id)
	must(err)
	p.Panes.Drop(floor)
	p.memory = *p.Panes.Memory()
}

func (p *panes) Memory() *state.PaneMemory { return &p.memory }

func (p *panes) spilledPane(start int64) *spilledPane {
	s := p.spilled[start]
	if s == nil {
		s = p.of.newPane(start)
		p.spilled[start] = s
		at, _ := slices.BinarySearch(p.starts, start)
		p.starts = slices.Insert(p.starts, at, start)
	}
	return s
}

// eachRow visits the rows of a pane that are in the arena.
func (p *panes) eachRow(start int64, visit func(state.Row)) {
	_ = p.Panes.Scan([]int64{start}, func(_ int64, rows []state.Row, _ []uint32) error { // only the visitor can fail
		for _, r := range rows {
			visit(r)
		}
		return nil
	})
}

// appendValue appends the value of a row in the arena as segments store it.
func (p *panes) appendValue(dst []byte, r state.Row) []byte {
	return append(append(dst, p.Panes.Memory().Value(r)...), p.Framed(r)...)
}

// asSegmentEntry converts a stored entry to the form that an arena loads.
func (p *panes) asSegmentEntry(e state.Entry, start int64) state.Entry {
	p.sub = state.AppendPaneSub(p.sub[:0], start)
	e.Hash, e.Sub = binary.BigEndian.Uint64(e.Sub), p.sub
	return e
}

// readBack copies a stored row to the arena, unless the arena has a newer one.
func (p *panes) readBack(e state.Entry, start int64) {
	if e = p.asSegmentEntry(e, start); !p.of.HasRow(p.id, start, e.Hash, e.Key) {
		must(p.of.LoadCopy(e))
		s := p.spilled[start]
		s.rows--
		s.bytes -= int64(len(e.Key) + len(e.Value))
	}
}

// wantSpilled adds a row to the next readSpilled, unless it is in the arena.
func (p *panes) wantSpilled(start int64, hash uint64, key []byte) {
	if s := p.spilled[start]; s != nil && !p.of.HasRow(p.id, start, hash, key) {
		s.lsm.wanted = append(s.lsm.wanted, s.base|prefixOf(hash))
	}
}

func (p *panes) readSpilled() {
	for _, lsm := range p.of.lsms {
		if len(lsm.wanted) > 0 {
			lsm.Lookup(lsm.wanted, func(e state.Entry) { p.readBack(e, lsm.starts[e.Hash>>prefixBits]) })
			lsm.wanted = lsm.wanted[:0]
		}
	}
}

func (p *panes) Rows(starts []int64, keys state.Keys, hashes []uint64, out []state.Row) []state.Row {
	if len(p.spilled) > 0 {
		for i, hash := range hashes {
			p.wantSpilled(starts[i], hash, keys.Bytes[keys.Offsets[i]:keys.Offsets[i+1]])
		}
		p.readSpilled()
	}
	if p.restored != nil {
		p.readRestored(starts, keys, hashes)
	}
	out = p.Panes.Rows(starts, keys, hashes, out)
	p.memory = *p.Panes.Memory()
	return out
}

// Scan reads spilled panes back into memory. Use Partitions for panes that may not fit.
func (p *panes) Scan(starts []int64, visit func(int64, []state.Row, []uint32) error) error {
	if p.restored.count(starts...) > 0 {
		p.loadRestored()
	}
	for _, start := range starts {
		if s := p.spilled[start]; s != nil {
			s.lsm.Range(s.base, s.base|maxPrefix, func(e state.Entry) { p.readBack(e, start) })
		}
	}
	p.memory = *p.Panes.Memory()
	return p.Panes.Scan(starts, visit)
}

// Spilled implements state.SpillablePanes.
func (p *panes) Spilled(starts []int64) bool {
	if n := p.restored.count(starts...); n > 0 {
		if p.restored.listed && n*scanShare >= p.restored.total {
			return true
		}
		p.loadRestored()
	}
	return len(p.spilled) > 0 && slices.ContainsFunc(starts, func(start int64) bool { return p.spilled[start] != nil })
}

// Partitions implements state.SpillablePanes. It divides the keys by hash, and fills a scratch arena with each range.
func (p *panes) Partitions(starts []int64, visit func(state.Panes) error) error {
	type residentRow struct {
		prefix uint64
		start  int64
		row    state.Row
	}
	var resident []residentRow
	var size int64
	m := p.Panes.Memory()
	for _, start := range starts {
		p.eachRow(start, func(r state.Row) { resident = append(resident, residentRow{prefixOf(m.Hash(r)), start, r}) })
		if s := p.spilled[start]; s != nil {
			size += s.bytes + s.rows*state.PaneHead
		}
	}
	slices.SortFunc(resident, func(x, y residentRow) int { return cmp.Compare(x.prefix, y.prefix) })
	size += int64(len(resident) * m.Stride)
	if p.restored.count(starts...) > 0 {
		size += p.restoredMemory()
	}

	scratch, err := arena.Open(state.Options{Descriptors: p.of.options.Descriptors})
	if err != nil {
		return err
	}
	defer func() { _ = scratch.Close() }() // an arena closes without error
	width := (p.of.high-p.of.low)/uint64(size/p.of.where.PartitionBytes+1) + 1
	var value []byte
	for first, last := uint64(0), p.of.low+width-1; first <= maxPrefix; first, last = last+1, last+width {
		if last >= p.of.high {
			last = maxPrefix
		}
		p.eachRestored(starts, first, last, func(e state.Entry) { must(scratch.Load(e)) })
		for _, start := range starts {
			if s := p.spilled[start]; s != nil {
				s.lsm.Range(s.base|first, s.base|last, func(e state.Entry) { must(scratch.Load(p.asSegmentEntry(e, start))) })
			}
		}
		for ; len(resident) > 0 && resident[0].prefix <= last; resident = resident[1:] {
			r := resident[0]
			p.sub, value = state.AppendPaneSub(p.sub[:0], r.start), p.appendValue(value[:0], r.row)
			must(scratch.Load(state.Entry{Hash: m.Hash(r.row), State: p.name, Key: m.Key(r.row), Sub: p.sub, Value: value}))
		}
		partition, err := scratch.Panes(p.id)
		if err == nil {
			err = visit(partition)
		}
		if err != nil {
			return err
		}
		scratch.Reset(state.LoadUnchanged)
	}
	return nil
}

func (p *panes) Starts(from, to int64, out []int64) []int64 {
	if p.restored != nil && !p.restored.listed {
		p.loadRestored()
	}
	begin := len(out)
	out = p.Panes.Starts(from, to, out)
	resident := len(out)
	if out = append(out, between(p.starts, from, to)...); p.restored != nil {
		out = append(out, between(p.restored.starts, from, to)...)
	}
	if len(out) == resident {
		return out
	}
	slices.Sort(out[begin:])
	return out[:begin+len(slices.Compact(out[begin:]))]
}

// between returns the sorted starts from a time up to, but excluding, another.
func between(starts []int64, from, to int64) []int64 {
	first, _ := slices.BinarySearch(starts, from)
	last, _ := slices.BinarySearch(starts, to)
	return starts[first:max(first, last)]
}

func (p *panes) Drop(below int64) {
	p.Panes.Drop(below)
	p.dropRestored()
	for ; len(p.starts) > 0 && p.starts[0] < below; p.starts = p.starts[1:] {
		s := p.spilled[p.starts[0]]
		delete(p.spilled, p.starts[0])
		p.of.dropPane(s)
	}
}
