package frame

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math/bits"

	"github.com/weirstream/weir/abi/schema"
)

var mapKeySeed = maphash.MakeSeed()

// MergeDuplicateKeys removes repeated keys from the last value of a map column. As in Java's maps, a key keeps its last
// value. All entries must be complete. Keys of a nested type are not compared.
func (c *ColumnBuilder) MergeDuplicateKeys() {
	entries, keys := &c.children[0], c.MapKey()
	from := int(binary.LittleEndian.Uint32(c.values[len(c.values)-4:]))
	count := entries.length - from
	if count < 2 || keys.typ.Kind.Nested() {
		return
	}
	var small [256]int32 // most maps require no allocation
	size, room := 2<<bits.Len(uint(count)), small[:]
	if size+count > len(room) {
		room = make([]int32, size+count)
	}
	// kept lists the last entry of each key. A slot of the hash table is an index into kept plus one, or zero.
	slots, kept := room[:size], room[size:size]
	for i := from; i < entries.length; i++ {
		key := keys.scalarBytes(i)
		at := int(maphash.Bytes(mapKeySeed, key)) & (size - 1)
		for slots[at] != 0 && !bytes.Equal(keys.scalarBytes(int(kept[slots[at]-1])), key) {
			at = (at + 1) & (size - 1)
		}
		if slots[at] == 0 {
			kept = append(kept, 0)
			slots[at] = int32(len(kept))
		}
		kept[slots[at]-1] = int32(i)
	}
	if len(kept) < count {
		entries.replaceTail(from, kept)
	}
}

// replaceTail replaces the values from an index on with the listed values.
func (c *ColumnBuilder) replaceTail(from int, kept []int32) {
	var copied ColumnBuilder
	copied.init(c.typ)
	values := newColumn(c.typ)
	c.view(&values)
	for _, i := range kept {
		copied.AppendFrom(&values, int(i))
	}
	c.truncate(from)
	copied.view(&values)
	c.AppendRange(&values, 0, len(kept))
}

var boolBytes = [2][]byte{{0}, {1}}

// scalarBytes returns the bytes of value i, which must not have a nested type.
func (c *ColumnBuilder) scalarBytes(i int) []byte {
	switch kind := c.typ.Kind; {
	case kind == schema.Bool:
		return boolBytes[c.values[i>>3]>>(i&7)&1]
	case kind.VarLen():
		end := len(c.bytes)
		if i+1 < c.length {
			end = int(binary.LittleEndian.Uint32(c.values[4*i+4:]))
		}
		return c.bytes[binary.LittleEndian.Uint32(c.values[4*i:]):end]
	default:
		return c.values[i*kind.Width():][:kind.Width()]
	}
}
