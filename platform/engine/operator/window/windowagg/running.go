package windowagg

import (
	"encoding/binary"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/store/state"
)

// running is the last emitted window, for windows that share most of their slices. The next window is derived from it by
// adding and subtracting slices. It is rebuilt after a restart, and whenever a row arrives in a slice that it already
// contains.
type running struct {
	set      *aggfunc.Set
	memory   *state.PaneMemory
	from, to int64 // the slices in it; from == to: none
	empty    int   // keys without a row

	table []uint32 // open addressing: number of the key + 1, by its hash
	keys  []runningKey
	bytes []byte // of the keys
	accs  []byte
}

type runningKey struct {
	hash     uint64
	from, to uint32 // in bytes
}

// leastTable is a power of two.
const leastTable = 1024

func (r *running) reset() {
	clear(r.table)
	r.from, r.to, r.empty = 0, 0, 0
	r.keys, r.bytes, r.accs = r.keys[:0], r.bytes[:0], r.accs[:0]
}

func (r *running) acc(i int) []byte {
	w := r.set.Width()
	return r.accs[i*w : (i+1)*w]
}

func (r *running) key(i int) []byte { return r.bytes[r.keys[i].from:r.keys[i].to] }

// take adds or subtracts the rows of a slice.
func (r *running) take(rows []state.Row, sign int64) {
	for _, row := range rows {
		acc := r.find(row)
		had := aggfunc.Count(acc)
		r.set.AddWords(acc, r.memory.Value(row)[:len(acc)], sign)
		switch now := aggfunc.Count(acc); {
		case now == 0:
			r.empty++
		case had == 0:
			r.empty--
		}
	}
}

// find returns the accumulator of a row's key. A new one counts as empty.
func (r *running) find(row state.Row) []byte {
	if 2*len(r.keys) >= len(r.table) {
		r.grow()
	}
	hash, key := r.memory.Hash(row), r.memory.Key(row)
	mask := uint64(len(r.table) - 1)
	for at := hash & mask; ; at = (at + 1) & mask {
		n := r.table[at]
		if n == 0 {
			r.table[at] = uint32(len(r.keys) + 1)
			break
		}
		if k := &r.keys[n-1]; k.hash == hash && string(r.key(int(n-1))) == string(key) {
			return r.acc(int(n - 1))
		}
	}
	from := len(r.bytes)
	r.bytes = append(r.bytes, key...)
	r.keys = append(r.keys, runningKey{hash, uint32(from), uint32(len(r.bytes))})
	for range r.set.Width() / 8 {
		r.accs = binary.LittleEndian.AppendUint64(r.accs, 0)
	}
	r.empty++
	return r.acc(len(r.keys) - 1)
}

func (r *running) grow() {
	r.table = make([]uint32, max(leastTable, 2*len(r.table)))
	mask := uint64(len(r.table) - 1)
	for i := range r.keys {
		at := r.keys[i].hash & mask
		for r.table[at] != 0 {
			at = (at + 1) & mask
		}
		r.table[at] = uint32(i + 1)
	}
}

// crowded reports whether most keys are empty, so that the window should be rebuilt.
func (r *running) crowded() bool { return len(r.keys) > leastTable && r.empty > len(r.keys)/2 }

// give moves to the given window by subtracting the slices outside it and adding the missing ones. scan visits the rows of slices.
func (r *running) give(start, end int64, slices []int64, scan func(slices []int64, visit func([]state.Row)) error) error {
	if r.from > start || r.to > end || r.to <= start || r.crowded() {
		r.reset()
		r.from, r.to = start, start
	}
	var enter []int64
	for _, s := range slices {
		if s >= r.to && s < end {
			enter = append(enter, s)
		}
	}
	r.from, r.to = start, end
	return scan(enter, func(rows []state.Row) { r.take(rows, 1) })
}

// leave subtracts the slices before a time, which are about to be dropped.
func (r *running) leave(before int64, slices []int64, scan func(slices []int64, visit func([]state.Row)) error) error {
	var gone []int64
	for _, s := range slices {
		if s >= r.from && s < min(before, r.to) {
			gone = append(gone, s)
		}
	}
	r.from = max(r.from, before)
	return scan(gone, func(rows []state.Row) { r.take(rows, -1) })
}
