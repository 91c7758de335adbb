package arena

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/weirstream/weir/platform/store/state"
)

// frozenRows is a block with changed rows, as of the freeze. Its changed rows are not written until the generation is released.
type frozenRows struct {
	id      state.ID
	pane    int64
	bytes   []byte
	stride  int
	changed [state.PaneBlockRows / 64]uint64
}

// freeze adds the changed blocks to f, and returns the number of changed rows.
func (p *panes) freeze(f *frozen) (rows int) {
	for _, number := range p.changed {
		b := &p.blocks[number]
		if b.in == nil || b.generation != p.of.now.number {
			continue // its pane was dropped
		}
		f.panes = append(f.panes, frozenRows{p.id, b.in.start, p.memory.Blocks[number], p.memory.Stride, b.changed})
		for _, w := range b.changed {
			rows += bits.OnesCount64(w)
		}
	}
	p.changed = p.changed[:0]
	return rows
}

// paneLines appends a line for each changed row.
func (f *frozen) paneLines(lines []line, ranks []uint8) []line {
	for i := range f.panes {
		r := &f.panes[i]
		for word, w := range r.changed {
			for ; w != 0; w &= w - 1 {
				at := word*64 + bits.TrailingZeros64(w)
				hash := binary.LittleEndian.Uint64(r.bytes[at*r.stride:])
				lines = append(lines, line{hash: hash, slot: uint32(i), at: uint32(at), rank: ranks[r.id], kind: linePane})
			}
		}
	}
	return lines
}

func (f *frozen) paneRow(l *line) []byte {
	r := &f.panes[l.slot]
	at := int(l.at) * r.stride
	return r.bytes[at : at+r.stride]
}

func (f *frozen) paneKey(l *line) []byte {
	row := f.paneRow(l)
	n := binary.LittleEndian.Uint32(row[12:])
	if n > state.PaneInlineKey {
		return paneCell(f.chunks, ref(binary.LittleEndian.Uint32(row[state.PaneKeyAt:])))
	}
	return row[state.PaneKeyAt : state.PaneKeyAt+n : state.PaneKeyAt+n]
}

// paneValue returns the fixed value. If there is a framed value, it concatenates both in buf.
func (f *frozen) paneValue(l *line, buf *[]byte) []byte {
	row := f.paneRow(l)
	fixed := row[state.PaneHead:len(row):len(row)]
	c := framedOf(row)
	if c == 0 {
		return fixed
	}
	*buf = append(append((*buf)[:0], fixed...), paneCell(f.chunks, c)...)
	return *buf
}

// loadPane loads a row from a segment.
func (b *Backend) loadPane(e *state.Entry, name string) error {
	id, known := b.named[name]
	if !known {
		return nil
	}
	d := &b.states[id]
	p := d.panes
	switch {
	case p == nil:
		return fmt.Errorf("cannot load state %s: it was stored as window state; give the new state a different name", name)
	case e.Tombstone:
		return nil // pane tombstones are never written
	case len(e.Value) < p.width && (len(e.Value) == 0 || len(e.Value)%8 != 0):
		return fmt.Errorf("cannot load state %s: a stored value is %d bytes long, but the operator now expects %d bytes; give the new state a different name", name, len(e.Value), p.width)
	}
	start, err := state.ParsePaneSub(e.Sub)
	if err != nil || start < p.floor {
		return err
	}
	r := p.rowOf(p.pane(start), e.Hash, e.Key)
	if b.recording() {
		p.change(r)
	}
	fixed := copy(p.memory.Value(r), e.Value)
	clear(p.memory.Value(r)[fixed:]) // the words of aggregates that were added later
	p.setFramed(r, e.Value[fixed:])
	return nil
}

// filedAs returns a state's name in segments.
func (d *stateOf) filedAs() string {
	if d.panes != nil {
		return state.PaneState(d.Name)
	}
	return d.Name
}
