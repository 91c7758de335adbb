package row

import (
	"encoding/binary"

	"github.com/weirstream/weir/abi/schema"
)

// Renumbering converts rows to a schema that has the same field names under other IDs, and drops
// the fields that the target lacks. It is not safe for concurrent use.
type Renumbering struct {
	ids    map[int]int
	nested map[int]*nestedRenumbering // by source ID
	moved  []movedField
}

type movedField struct {
	id    int
	wire  Wire
	value []byte // with its length or scale, without tag
}

// Renumber returns the conversions between a function's own rows and stored rows, whose schema
// Adopt returned. Both are nil if the field IDs are identical at every depth.
func Renumber(own, stored *Schema) (toStored, toOwn *Renumbering) {
	return renumber(own, stored), renumber(stored, own)
}

func renumber(source, target *Schema) *Renumbering {
	n, same := &Renumbering{ids: map[int]int{}, nested: map[int]*nestedRenumbering{}}, true
	for _, f := range source.Fields {
		to := target.Named(f.Name)
		if to == nil {
			continue
		}
		n.ids[f.ID], same = to.ID, same && to.ID == f.ID
		if nested := renumberNested(&f.Type, &to.Type); nested != nil {
			n.nested[f.ID], same = nested, false
		}
	}
	if same {
		return nil
	}
	return n
}

// Nested reports whether members of nested structs are renumbered.
func (n *Renumbering) Nested() bool { return len(n.nested) > 0 }

// Append appends the row b with its fields renumbered.
func (n *Renumbering) Append(dst, b []byte) ([]byte, error) {
	n.moved = n.moved[:0]
	r := NewReader(b)
	for {
		from := r.pos
		id, wire, ok := r.Next()
		if !ok {
			break
		}
		to, known := n.ids[id]
		if !known {
			continue
		}
		_, tag := binary.Uvarint(b[from:])
		f := movedField{to, wire, b[from+tag : r.pos]}
		if nested := n.nested[id]; nested != nil && wire == WireBytes {
			var err error
			if f.value, err = nested.convert(r.Bytes()); err != nil {
				return dst, err
			}
		}
		at := len(n.moved)
		n.moved = append(n.moved, f)
		for ; at > 0 && n.moved[at-1].id > to; at-- { // few fields, nearly in order
			n.moved[at] = n.moved[at-1]
		}
		n.moved[at] = f
	}
	for _, f := range n.moved {
		dst = append(appendTag(dst, f.id, f.wire), f.value...)
	}
	return dst, r.Err()
}

// nestedRenumbering converts a struct, or a list or map that contains structs.
type nestedRenumbering struct {
	members     *Renumbering       // of a struct
	elem        *nestedRenumbering // of a list or map
	key         *schema.Type       // of a map
	body, value []byte             // buffers
}

// renumberNested returns nil if the values require no conversion.
func renumberNested(source, target *schema.Type) *nestedRenumbering {
	switch {
	case source.Kind != target.Kind:
	case source.Kind == schema.Struct:
		if members := renumber(memberSchema(source), memberSchema(target)); members != nil {
			return &nestedRenumbering{members: members}
		}
	case source.Kind == schema.List, source.Kind == schema.Map:
		if elem := renumberNested(source.Elem, target.Elem); elem != nil {
			return &nestedRenumbering{elem: elem, key: source.Key}
		}
	}
	return nil
}

// convert returns the converted value with its length. The result is valid until the next call.
func (n *nestedRenumbering) convert(b []byte) (_ []byte, err error) {
	if n.members != nil {
		n.body, err = n.members.Append(n.body[:0], b)
	} else {
		n.body, err = n.appendElements(n.body[:0], b)
	}
	n.value = AppendBytesValue(n.value[:0], n.body)
	return n.value, err
}

func (n *nestedRenumbering) appendElements(dst, b []byte) ([]byte, error) {
	l, count, err := NewList(b)
	if err != nil {
		return dst, err
	}
	dst = AppendCount(dst, count)
	for range count {
		if from := l.r.pos; n.key != nil {
			if _, _, err := l.Next(wireOf(n.key.Kind)); err != nil {
				return dst, err
			}
			dst = append(dst, b[from:l.r.pos]...)
		}
		v, null, err := l.Next(WireBytes)
		if err != nil {
			return dst, err
		}
		if null {
			dst = AppendAbsent(dst)
			continue
		}
		value, err := n.elem.convert(v.Bytes())
		if err != nil {
			return dst, err
		}
		dst = append(AppendPresent(dst), value...)
	}
	return dst, l.End()
}
