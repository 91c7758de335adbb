package aggregate

import (
	"encoding/binary"

	"github.com/weirstream/weir/platform/record/int128"
)

// wideBytes is the size of a 128-bit integer in state and in a column.
const wideBytes = 16

func loadWide(b []byte) int128.Int {
	return int128.Int{Lo: binary.LittleEndian.Uint64(b), Hi: int64(binary.LittleEndian.Uint64(b[8:]))}
}

func storeWide(b []byte, v int128.Int) {
	binary.LittleEndian.PutUint64(b, v.Lo)
	binary.LittleEndian.PutUint64(b[8:], uint64(v.Hi))
}
