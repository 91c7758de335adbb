package aggfunc

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/store/state"
)

// once deduplicates the values of a column for all DISTINCT aggregates over it together, which differ only in their filters.
type once struct {
	id     byte
	column int
	ints   bool  // 64-bit values, which are looked up once per batch
	calls  []int // of the Set

	wants  []uint64 // by row: the calls whose filters accept it
	filter filterBits
	found  []valueOf

	// The rows that some call accepts, and their values.
	rows     []int32
	groups   []uint32
	values   []int64
	grouper  hashkey.Grouper
	sequence hashkey.Sequence
}

// valueOf is a value that occurs in a group within a batch.
type valueOf struct {
	group uint32
	row   int32 // a row with that value
	wants uint64
}

// Values stores the distinct values of groups. Each value is a separate key in the operator's keyed
// state, so a batch looks up all of its values together. Group keys never start with 0.
//
//	| 0 | number of the first call 1 | the value as a key | key of the group | -> | a bit for each call that has seen it 8 |
type Values struct {
	Backend state.Backend
	ID      state.ID
	Groups  []state.Slot // by group

	keys   key.Keys
	key    []byte
	hashes []uint64
	slots  []state.Slot
}

// ofValues is the first byte of a value's key.
const ofValues = 0

// find returns the slots of values.
func (v *Values) find(id byte, found []valueOf, col *frame.Column) []state.Slot {
	v.keys.Reset()
	v.hashes = v.hashes[:0]
	for _, f := range found {
		group, hash := v.Backend.Key(v.Groups[f.group])
		v.key = key.AppendColumn(append(v.key[:0], ofValues, id), col, int(f.row), key.Inner)
		v.key = append(v.key, group...)
		v.keys.Append(v.key)
		v.hashes = append(v.hashes, hash&groupBits|key.Hash(v.key)&^groupBits) // they move with their group
	}
	v.slots = v.Backend.Resolve(state.Keys{Bytes: v.keys.Bytes, Offsets: v.keys.Offsets}, v.hashes, v.slots[:0])
	state.Warm(v.Backend, v.slots, v.ID)
	return v.slots
}

// groupBits are the bits of a hash that determine its key group.
const groupBits = uint64(0xff) << 56

// mostOnce is the maximum number of calls that can each have a bit.
const mostOnce = 64

// onceOf registers a DISTINCT call.
func (s *Set) onceOf(number, column int, in *schema.Schema) {
	for _, o := range s.once {
		if o.column == column && len(o.calls) < mostOnce {
			o.calls = append(o.calls, number)
			return
		}
	}
	k := in.Fields[column].Type.Kind
	s.once = append(s.once, &once{id: byte(number) | ofDistinct, column: column, ints: k.Width() == 8 && k != schema.Float64, calls: []int{number}})
}

func (o *once) add(s *Set, r *Rows) error {
	col := &r.Columns[o.column]
	rows, groups := r.Rows[:len(r.Groups)], r.Groups
	if unfiltered := o.begin(s, r); !unfiltered || col.Validity != nil {
		rows, groups = o.accepted(r, col)
	}
	o.collect(rows, groups, col)
	var bits [8]byte
	for i, slot := range r.Values.find(o.id, o.found, col) {
		f, seen := &o.found[i], uint64(0)
		if b, ok := r.Values.Backend.Get(slot, r.Values.ID); ok {
			seen = binary.LittleEndian.Uint64(b)
		}
		fresh := f.wants &^ seen
		if fresh == 0 {
			continue
		}
		binary.LittleEndian.PutUint64(bits[:], seen|f.wants)
		if err := r.Values.Backend.Put(slot, r.Values.ID, bits[:]); err != nil {
			return err
		}
		for k, number := range o.calls {
			if fresh>>k&1 != 0 {
				sub := &s.calls[number].sub
				sub.Rows, sub.Groups = append(sub.Rows, f.row), append(sub.Groups, f.group)
			}
		}
	}
	for _, number := range o.calls {
		c := &s.calls[number]
		if len(c.sub.Rows) == 0 {
			continue
		}
		c.sub.Columns, c.sub.Accs, c.sub.GroupMaps = r.Columns, r.Accs, r.GroupMaps
		if err := c.at(&c.sub, func(in *Rows) error { return c.add(in) }); err != nil {
			return err
		}
	}
	return nil
}

// begin determines which calls accept which rows, and reports whether one of them has no filter.
func (o *once) begin(s *Set, r *Rows) bool {
	all := uint64(0)
	for k, number := range o.calls {
		c := &s.calls[number]
		c.sub.Rows, c.sub.Groups = c.sub.Rows[:0], c.sub.Groups[:0]
		if c.filter < 0 {
			all |= 1 << k
		}
	}
	rows := r.Rows
	wants := slices.Grow(o.wants[:0], len(rows))[:len(rows)]
	for i := range wants {
		wants[i] = all
	}
	for k, number := range o.calls {
		if at := s.calls[number].filter; at >= 0 {
			accepted, bit := o.filter.of(&r.Columns[at]), uint64(1)<<k
			for i, row := range rows {
				wants[i] |= uint64(accepted[row]) * bit
			}
		}
	}
	o.wants = wants
	return all != 0
}

// accepted returns the rows that have a value and that some call accepts, and removes the others from wants.
func (o *once) accepted(r *Rows, col *frame.Column) ([]int32, []uint32) {
	o.rows, o.groups = o.rows[:0], o.groups[:0]
	for i, g := range r.Groups {
		if row := r.Rows[i]; o.wants[i] != 0 && !col.Null(int(row)) {
			o.wants[len(o.rows)] = o.wants[i]
			o.rows, o.groups = append(o.rows, row), append(o.groups, g)
		}
	}
	return o.rows, o.groups
}

var groupType = schema.Of(schema.Int32)

// collect lists the values of rows in found. It lists a 64-bit value once per group, because most values repeat.
func (o *once) collect(rows []int32, groups []uint32, col *frame.Column) {
	found, wants := o.found[:0], o.wants
	if o.ints && o.group(rows, groups, col) {
		for _, i := range o.grouper.First {
			found = append(found, valueOf{group: groups[i], row: rows[i]})
		}
		for i, number := range o.grouper.Numbers {
			found[number].wants |= wants[i]
		}
	} else {
		for i, row := range rows {
			found = append(found, valueOf{groups[i], row, wants[i]})
		}
	}
	o.found = found
}

func (o *once) group(rows []int32, groups []uint32, col *frame.Column) bool {
	values, ints := slices.Grow(o.values[:0], len(rows))[:len(rows)], col.Int64s()
	for i, row := range rows {
		values[i] = ints[row]
	}
	o.values = values
	return o.grouper.Group([]frame.Column{frame.Fixed(&groupType, groups, nil), frame.Fixed(col.Type, values, nil)}, o.sequence.First(len(rows)))
}

// quickText is MIN or MAX of strings over append-only input. The accumulator stores the first bytes, which decide most
// comparisons, so a short string requires no map.
//
//	accumulator: | length + 1, or 0 8 | first bytes 24 |      map, of a longer one: | number of the call 1 | -> | the text |
type quickText struct {
	id     []byte
	column int
	max    bool
}

const headOfText = 24

func (quickText) needsMap() bool { return true }
func (quickText) width() int     { return 8 + headOfText }

func (e quickText) add(r *Rows) error {
	col := &r.Columns[e.column]
	for i, g := range r.Groups {
		row := int(r.Rows[i])
		if col.Null(row) {
			continue
		}
		text, acc := col.BytesAt(row), r.Accs[g]
		if load(acc) != 0 {
			if c := e.compare(text, acc, r.GroupMaps, g); c == 0 || (c > 0) != e.max {
				continue
			}
		}
		store(acc, int64(len(text))+1)
		clear(acc[8+copy(acc[8:8+headOfText], text) : 8+headOfText])
		if len(text) > headOfText {
			if err := r.GroupMaps.Put(g, e.id, text); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e quickText) compare(text, acc []byte, s GroupMaps, g uint32) int {
	n := int(load(acc)) - 1
	head := acc[8 : 8+min(n, headOfText)]
	if c := bytes.Compare(text[:min(len(text), headOfText)], head); c != 0 {
		return c
	}
	if n <= headOfText || len(text) <= headOfText {
		return len(text) - n
	}
	whole, _ := s.Get(g, e.id)
	return bytes.Compare(text, whole)
}

func (quickText) merge(*merging) error { return errMerge }

func (e quickText) write(acc []byte, s GroupMaps, g uint32, out *frame.ColumnBuilder) error {
	switch n := int(load(acc)) - 1; {
	case n < 0:
		out.AppendNull()
	case n <= headOfText:
		out.AppendBytes(acc[8 : 8+n])
	default:
		whole, _ := s.Get(g, e.id)
		out.AppendBytes(whole)
	}
	return nil
}
