package aggfunc

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/packed"
)

// value packs values of one column, and reads them back.
type value struct {
	format *packed.Format
	rows   *frame.Builder
	bytes  []byte
}

func newValue(t schema.Type) value {
	t.Nullable = true
	s := schema.Must(schema.New(schema.Field{Name: "v", Type: t}))
	return value{format: packed.New(s), rows: frame.NewBuilder(s)}
}

func (v *value) pack(dst []byte, c *frame.Column, row int) []byte {
	return v.format.Append(dst, []frame.Column{*c}, row)
}

// unpack returns a value as a column with one row.
func (v *value) unpack(b []byte) (*frame.Column, error) {
	v.rows.Reset()
	if err := v.format.Read(b, v.rows, 0); err != nil {
		return nil, err
	}
	return &v.rows.Columns()[0], nil
}

func (v *value) write(b []byte, out *frame.ColumnBuilder) error {
	c, err := v.unpack(b)
	if err == nil {
		out.AppendFrom(c, 0)
	}
	return err
}

// keptExtreme is MIN or MAX for values that can be retracted or have a variable width. With changelog input, the map
// stores all values with their counts, best first. Otherwise it stores only the best value.
//
//	| number of the call 1 | the value as a key, for a maximum with all bits turned | -> | count 8 | the value |
type keptExtreme struct {
	value
	id      byte
	column  int
	max     bool
	changes bool
	key     []byte
}

func newExtreme(id byte, at int, t schema.Type, greatest, changes bool) *keptExtreme {
	return &keptExtreme{value: newValue(t), id: id, column: at, max: greatest, changes: changes}
}

func (*keptExtreme) needsMap() bool { return true }
func (*keptExtreme) width() int     { return 0 }

func (e *keptExtreme) add(r *Rows) error {
	col := &r.Columns[e.column]
	for i, g := range r.Groups {
		if row := int(r.Rows[i]); !col.Null(row) {
			if err := e.take(r.GroupMaps, g, col, row, r.sign(i), r.Expiring); err != nil {
				return err
			}
		}
	}
	return nil
}

// encodeKey sets e.key to the key of a value.
func (e *keptExtreme) encodeKey(col *frame.Column, row int) {
	e.key = key.AppendColumn(append(e.key[:0], e.id), col, row, key.Inner)
	if e.max {
		for i := range e.key[1:] {
			e.key[1+i] = ^e.key[1+i]
		}
	}
}

func (e *keptExtreme) take(s GroupMaps, g uint32, col *frame.Column, row int, sign int64, expiring bool) error {
	e.encodeKey(col, row)
	if !e.changes {
		if best, ok := e.best(s, g); ok {
			if string(best) <= string(e.key) {
				return nil
			}
			s.Delete(g, append([]byte(nil), best...))
		}
		return e.put(s, g, col, row, 1)
	}
	count := sign
	old, ok := s.Get(g, e.key)
	if ok {
		count += load(old)
	}
	if count == 0 || count < 0 && expiring {
		s.Delete(g, e.key)
		return nil
	}
	if ok && sign < 0 { // 0.0 and -0.0 share a key, and the result must not depend on which one was retracted
		e.bytes = append(binary.LittleEndian.AppendUint64(e.bytes[:0], uint64(count)), old[8:]...)
		return s.Put(g, e.key, e.bytes)
	}
	return e.put(s, g, col, row, count)
}

func (e *keptExtreme) put(s GroupMaps, g uint32, col *frame.Column, row int, count int64) error {
	e.bytes = binary.LittleEndian.AppendUint64(e.bytes[:0], uint64(count))
	e.bytes = e.pack(e.bytes, col, row)
	return s.Put(g, e.key, e.bytes)
}

// best returns the key of the first value in the map.
func (e *keptExtreme) best(s GroupMaps, g uint32) (best []byte, ok bool) {
	s.Each(g, []byte{e.id}, func(k, _ []byte) bool { best, ok = k, true; return false })
	return best, ok
}

func (e *keptExtreme) merge(m *merging) error {
	return m.other.eachCopy(m.fromGroup, []byte{e.id}, func(v []byte) error {
		col, err := e.unpack(v[8:])
		if err != nil {
			return err
		}
		return e.take(m.groupMaps, m.group, col, 0, load(v), false)
	})
}

func (e *keptExtreme) write(_ []byte, s GroupMaps, g uint32, out *frame.ColumnBuilder) error {
	err, found := error(nil), false
	s.Each(g, []byte{e.id}, func(_, v []byte) bool {
		if load(v) <= 0 { // retracted before it was inserted
			return true
		}
		found = true
		err = e.value.write(v[8:], out)
		return false
	})
	if !found {
		out.AppendNull()
	}
	return err
}

// list implements FIRST_VALUE, LAST_VALUE, LISTAGG and SINGLE_VALUE by storing values in arrival order. With
// append-only input, it stores only the values that the result requires.
//
//	accumulator: | the next number 8 |      map: | number of the call 1 | number 8, big-endian | -> | the value |
type list struct {
	value
	fn        string
	separator string
	fractions []float64
	id        byte
	column    int
	changes   bool
	key       []byte
	results   *resultMemory
}

func newList(c *Call, id byte, at int, t schema.Type, changes bool) *list {
	separator := c.Separator
	return &list{value: newValue(t), fn: c.Fn, separator: separator, fractions: c.Fractions, id: id, column: at, changes: changes}
}

func (*list) needsMap() bool { return true }
func (*list) width() int     { return 8 }

func (l *list) add(r *Rows) error {
	col := &r.Columns[l.column]
	for i, g := range r.Groups {
		row := int(r.Rows[i])
		if col.Null(row) && l.fn != "SINGLE_VALUE" && l.fn != "ARRAY_AGG" {
			continue
		}
		l.bytes = l.pack(l.bytes[:0], col, row)
		if r.sign(i) < 0 {
			l.retract(r.Accs[g], r.GroupMaps, g)
			continue
		}
		if err := l.take(r.Accs[g], r.GroupMaps, g); err != nil {
			return err
		}
	}
	return nil
}

// take appends l.bytes to the list.
func (l *list) take(acc []byte, s GroupMaps, g uint32) error {
	at := uint64(load(acc))
	if !l.changes && at > 0 {
		switch l.fn {
		case "FIRST_VALUE":
			return nil
		case "LAST_VALUE":
			at = 0
		}
	}
	store(acc, int64(at)+1)
	if l.changes && at >= firstIndexed {
		if err := s.Put(g, l.indexKey(l.bytes, at), zero); err != nil {
			return err
		}
	}
	return s.Put(g, l.valueKey(at), l.bytes)
}

func (l *list) merge(m *merging) error {
	return m.other.eachCopy(m.fromGroup, []byte{l.id}, func(v []byte) error {
		l.bytes = v
		return l.take(m.into, m.groupMaps, m.group)
	})
}

func (l *list) write(acc []byte, s GroupMaps, g uint32, out *frame.ColumnBuilder) error {
	switch l.fn {
	case "ARRAY_AGG", "COLLECT", "PERCENTILE":
		return l.gather(s, g, out)
	case "LAST_VALUE":
		if value, ok := l.last(acc, s, g); ok {
			return l.value.write(value, out)
		}
	}
	var err error
	n := 0
	var text strings.Builder
	l.bytes = l.bytes[:0]
	s.Each(g, []byte{l.id}, func(_, v []byte) bool {
		n++
		if l.fn != "LISTAGG" {
			l.bytes = append(l.bytes[:0], v...)
			return l.fn != "FIRST_VALUE"
		}
		var col *frame.Column
		if col, err = l.unpack(v); err != nil {
			return false
		}
		if n > 1 {
			text.WriteString(l.separator)
		}
		text.Write(col.BytesAt(0))
		err = l.results.reserve(text.Len())
		return err == nil
	})
	switch {
	case err != nil:
		return err
	case n == 0:
		out.AppendNull()
	case l.fn == "SINGLE_VALUE" && n > 1 && !l.changes: // a restart would find the same rows
		return &native.RowError{Permanent: true, Text: fmt.Sprintf("a scalar subquery returned %d rows", n)}
	case l.fn == "SINGLE_VALUE" && n > 1:
		return fmt.Errorf("a scalar subquery returned %d rows", n)
	case l.fn == "LISTAGG":
		out.AppendString(text.String())
	default:
		return l.value.write(l.bytes, out)
	}
	return nil
}

// distinct passes each value on once, however often it occurs.
//
//	map: | number of the call 1, highest bit set | the value as a key | -> | count 8 | the value |
type distinct struct {
	function
	value
	id     byte
	column int
	nulls  bool // NULL is a value, too
	key    []byte
	rows   Rows
	signs  []int8
}

const ofDistinct = 0x80

func newDistinct(of function, id byte, at int, in *schema.Schema) *distinct {
	l, ok := of.(*list)
	return &distinct{nulls: ok && l.fn == "ARRAY_AGG", function: of, value: newValue(in.Fields[at].Type), id: id | ofDistinct, column: at}
}

func (*distinct) needsMap() bool { return true }

func (d *distinct) add(r *Rows) error {
	col := &r.Columns[d.column]
	d.rows.Rows, d.rows.Groups, d.signs = d.rows.Rows[:0], d.rows.Groups[:0], d.signs[:0]
	for i, g := range r.Groups {
		row := int(r.Rows[i])
		if col.Null(row) && !d.nulls {
			continue
		}
		sign, err := d.seen(r.GroupMaps, g, col, row, r.sign(i), r.Expiring)
		if err != nil {
			return err
		}
		if sign != 0 {
			d.rows.Rows, d.rows.Groups, d.signs = append(d.rows.Rows, r.Rows[i]), append(d.rows.Groups, g), append(d.signs, sign)
		}
	}
	d.rows.Columns, d.rows.Accs, d.rows.GroupMaps, d.rows.Signs = r.Columns, r.Accs, r.GroupMaps, nil
	if r.Signs != nil {
		d.rows.Signs = d.signs
	}
	return d.function.add(&d.rows)
}

// keyOf sets d.key to the key of a value, and returns it.
func (d *distinct) keyOf(col *frame.Column, row int) []byte {
	d.key = key.AppendColumn(append(d.key[:0], d.id), col, row, key.Last)
	return d.key
}

// seen updates the count of a value, and returns whether the value has appeared, disappeared or neither.
func (d *distinct) seen(s GroupMaps, g uint32, col *frame.Column, row int, sign int64, expiring bool) (int8, error) {
	before := int64(0)
	if old, ok := s.Get(g, d.keyOf(col, row)); ok {
		before = load(old)
	}
	after := before + sign
	if after == 0 || after < 0 && expiring {
		s.Delete(g, d.key)
	} else {
		d.bytes = binary.LittleEndian.AppendUint64(d.bytes[:0], uint64(after))
		if err := s.Put(g, d.key, d.pack(d.bytes, col, row)); err != nil {
			return 0, err
		}
	}
	switch {
	case before <= 0 && after > 0:
		return 1, nil
	case before > 0 && after <= 0:
		return -1, nil
	}
	return 0, nil
}

func (d *distinct) merge(m *merging) error {
	rows := Rows{Columns: make([]frame.Column, d.column+1), Rows: []int32{0}, Groups: []uint32{m.group}, Accs: make([][]byte, m.group+1), GroupMaps: m.groupMaps}
	rows.Accs[m.group] = m.into
	move := func(packed []byte) error {
		col, err := d.unpack(packed)
		if err != nil {
			return err
		}
		entry, ok := m.other.Get(m.fromGroup, d.keyOf(col, 0))
		if !ok {
			return nil
		}
		count := load(entry)
		m.other.Delete(m.fromGroup, d.key)
		sign, err := d.seen(m.groupMaps, m.group, col, 0, count, false)
		if err != nil || sign == 0 {
			return err
		}
		if rows.Columns[d.column], rows.Signs = *col, nil; sign < 0 {
			rows.Signs = []int8{sign}
		}
		return d.function.add(&rows)
	}
	if l, ok := d.function.(*list); ok { // a list's values move first, so that they keep their order
		if err := m.other.eachCopy(m.fromGroup, []byte{l.id}, move); err != nil {
			return err
		}
	}
	return m.other.eachCopy(m.fromGroup, []byte{d.id}, func(v []byte) error { return move(v[8:]) })
}

func (d *distinct) write(acc []byte, s GroupMaps, g uint32, out *frame.ColumnBuilder) error {
	return d.function.write(acc, s, g, out)
}
