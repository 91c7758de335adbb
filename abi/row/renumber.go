package row

import "encoding/binary"

// Renumbering converts rows to a schema that has the same field names under other IDs, and drops
// the fields that the target lacks. It is not safe for concurrent use.
type Renumbering struct {
	ids   map[int]int
	moved []movedField
}

type movedField struct {
	id    int
	wire  Wire
	value []byte // with its length or scale, without tag
}

// Renumber returns the conversions between a function's own rows and stored rows, whose schema
// Adopt returned. Both are nil if the field IDs are identical.
func Renumber(own, stored *Schema) (toStored, toOwn *Renumbering) {
	toStored, toOwn = &Renumbering{ids: map[int]int{}}, &Renumbering{ids: map[int]int{}}
	same := true
	for _, f := range own.Fields {
		to := stored.Named(f.Name)
		if to == nil {
			continue
		}
		same = same && to.ID == f.ID
		toStored.ids[f.ID], toOwn.ids[to.ID] = to.ID, f.ID
	}
	if same {
		return nil, nil
	}
	return toStored, toOwn
}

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
