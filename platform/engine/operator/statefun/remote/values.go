package remote

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/weirstream/weir/platform/connectors/shared/statefun/wire"
	"github.com/weirstream/weir/platform/store/state"
)

// MaxStateBytes is the maximum total state size of an address. It equals the payload limit of
// StateFun's client.
const MaxStateBytes = 32 << 20

// partBytes is the maximum number of a value's bytes in one entry.
const partBytes = 512 << 10

// A value is stored under the name of its state:
//
//	write time (8 bytes, microseconds) | length-prefixed type name | 0, or 1 and the value
//
// A value larger than partBytes is split into parts of that size, and the entry under its name is:
//
//	write time (8 bytes, microseconds) | inParts | length-prefixed type name | length of the value
//
// The key of a part consists of partMark, the length-prefixed name and the part number (4 bytes, big-endian). No state
// name starts with partMark, because names are UTF-8. Builds that do not support parts read inParts as a type name
// length that exceeds the size of the entry.
const (
	partMark = 0xff
	inParts  = math.MaxUint64
)

// value is the decoded entry under a state's name.
type value struct {
	written int64
	wire.Typed
	parts int // the value's length if it is split into parts; Value is then nil
}

func (v *value) size() int { return max(len(v.Value), v.parts) }

func appendValue(dst []byte, now int64, v *wire.Typed) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, uint64(now))
	large := len(v.Value) > partBytes
	if large {
		dst = binary.AppendUvarint(dst, inParts)
	}
	dst = binary.AppendUvarint(dst, uint64(len(v.Typename)))
	dst = append(dst, v.Typename...)
	switch {
	case large:
		return binary.AppendUvarint(dst, uint64(len(v.Value)))
	case v.Value == nil:
		return append(dst, 0)
	}
	return append(append(dst, 1), v.Value...)
}

func readValue(b []byte) (v value, err error) {
	if len(b) < 9 {
		return v, ErrDamaged
	}
	v.written, b = int64(binary.LittleEndian.Uint64(b)), b[8:]
	n, used := binary.Uvarint(b)
	large := used > 0 && n == inParts
	if large {
		b = b[used:]
		n, used = binary.Uvarint(b)
	}
	if used <= 0 || n > uint64(len(b)-used) {
		return v, ErrDamaged
	}
	v.Typename, b = b[used:used+int(n):used+int(n)], b[used+int(n):]
	switch {
	case len(b) == 0:
		return v, ErrDamaged
	case large:
		if n, used = binary.Uvarint(b); used != len(b) || n <= partBytes || n > MaxStateBytes {
			return v, ErrDamaged
		}
		v.parts = int(n)
	case b[0] == 1:
		v.Value = b[1:]
	}
	return v, nil
}

func partKey(dst, name []byte, number int) []byte {
	dst = binary.AppendUvarint(append(dst, partMark), uint64(len(name)))
	return binary.BigEndian.AppendUint32(append(dst, name...), uint32(number))
}

func isPart(key []byte) bool { return len(key) > 0 && key[0] == partMark }

// value reads a state of an address, and returns false if it is not set. The bytes are valid until the state is written
// or another value is read.
func (o *Operator) value(slot state.Slot, name []byte) (v value, found bool, err error) {
	stored, found := o.ctx.State.GetEntry(slot, stateValues, name)
	if !found {
		return v, false, nil
	}
	if v, err = readValue(stored); err != nil || v.parts == 0 {
		return v, true, err
	}
	v.Typename = bytes.Clone(v.Typename) // reading a part may move it
	o.whole = o.whole[:0]
	var key []byte
	for i := 0; len(o.whole) < v.parts; i++ {
		key = partKey(key[:0], name, i)
		part, ok := o.ctx.State.GetEntry(slot, stateValues, key)
		if !ok || len(part) != min(partBytes, v.parts-len(o.whole)) {
			return v, true, ErrDamaged
		}
		o.whole = append(o.whole, part...)
	}
	v.Value = o.whole
	return v, true, nil
}

// putValue writes a state of an address.
func (o *Operator) putValue(slot state.Slot, name []byte, now int64, v *wire.Typed) error {
	parts := 0
	if len(v.Value) > partBytes {
		for rest := v.Value; len(rest) > 0; parts++ {
			n := min(partBytes, len(rest))
			if err := o.ctx.State.PutEntry(slot, stateValues, partKey(nil, name, parts), rest[:n]); err != nil {
				return err
			}
			rest = rest[n:]
		}
	}
	o.dropParts(slot, name, parts)
	o.scratch = appendValue(o.scratch[:0], now, v)
	return o.ctx.State.PutEntry(slot, stateValues, name, o.scratch)
}

func (o *Operator) deleteValue(slot state.Slot, name []byte) {
	o.dropParts(slot, name, 0)
	o.ctx.State.DeleteEntry(slot, stateValues, name)
}

// dropParts deletes the parts of the stored value, starting with the given part number.
func (o *Operator) dropParts(slot state.Slot, name []byte, from int) {
	stored, found := o.ctx.State.GetEntry(slot, stateValues, name)
	if !found {
		return
	}
	old, err := readValue(stored)
	if err != nil {
		return // the next read reports the error
	}
	for i := from; i*partBytes < old.parts; i++ {
		o.ctx.State.DeleteEntry(slot, stateValues, partKey(nil, name, i))
	}
}
