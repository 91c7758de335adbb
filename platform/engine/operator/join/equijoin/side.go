package equijoin

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
)

// side is one input and its rows. A row is keyed by its content, and is stored with its count and the number of
// matching rows on the other side:
//
//	| 0 | the row |              -> | count 8 | matches 8 |
//	| 1 | SHA-256 of the row 32 | -> | count 8 | matches 8 | the row |   if it is long
//
// With Config.StampsRows, the time at which the row expires can follow the matches, in 8 more bytes. The two highest bits
// of the matches, which are otherwise equal, then differ.
type side struct {
	number int
	id     state.ID
	format *packed.Format
	keyer  *batch.Keyer
	keys   []int // columns in which NULL matches nothing
	row    []byte
	key    []byte
	value  []byte
}

const (
	longestInKey = 256
	headBytes    = 16
	stampBytes   = 8
	stampedBit   = 1 << 62

	inKey    = 0
	inDigest = 1
)

func newSide(number int, s *schema.Schema, key []string, nullsMatch []int) (*side, error) {
	k, err := batch.NewKeyer(s, key)
	if err != nil {
		return nil, err
	}
	out := &side{number: number, id: state.ID(number), format: packed.New(s), keyer: k}
	for i, name := range key {
		matches := false
		for _, n := range nullsMatch {
			matches = matches || n == i
		}
		if !matches {
			out.keys = append(out.keys, s.Index(name))
		}
	}
	return out, nil
}

// nullKey reports whether a NULL in the row's key prevents any match.
func (s *side) nullKey(b *batch.Batch, row int) bool {
	for _, c := range s.keys {
		if b.Columns[c].Null(row) {
			return true
		}
	}
	return false
}

// pack encodes a row into s.row and s.key.
func (s *side) pack(columns []frame.Column, row int) {
	s.row = s.format.Append(s.row[:0], columns, row)
	if len(s.row) <= longestInKey {
		s.key = append(append(s.key[:0], inKey), s.row...)
		return
	}
	digest := sha256.Sum256(s.row)
	s.key = append(append(s.key[:0], inDigest), digest[:]...)
}

// stored is a decoded state entry.
type stored struct {
	key            []byte
	row            []byte
	count, matches int64
	at             int64 // the row's time in an interval join
	expires        int64 // in microseconds; 0 if the row expires with its state entry
}

func read(key, value []byte) stored {
	e := stored{key: key, count: int64(binary.LittleEndian.Uint64(value)), matches: int64(binary.LittleEndian.Uint64(value[8:])), row: value[headBytes:]}
	if (e.matches < 0) != (e.matches&stampedBit != 0) {
		e.matches, e.expires, e.row = e.matches^stampedBit, int64(binary.LittleEndian.Uint64(e.row)), e.row[stampBytes:]
	}
	if key[0] == inKey {
		e.row = key[1:]
	}
	return e
}

// write stores an entry with its new counts, or deletes it if its count is 0.
func (s *side) write(b state.Backend, slot state.Slot, e *stored) error {
	if e.count == 0 {
		b.DeleteEntry(slot, s.id, e.key)
		return nil
	}
	s.value = binary.LittleEndian.AppendUint64(s.value[:0], uint64(e.count))
	if e.expires == 0 {
		s.value = binary.LittleEndian.AppendUint64(s.value, uint64(e.matches))
	} else {
		s.value = binary.LittleEndian.AppendUint64(s.value, uint64(e.matches^stampedBit))
		s.value = binary.LittleEndian.AppendUint64(s.value, uint64(e.expires))
	}
	if e.key[0] == inDigest {
		s.value = append(s.value, e.row...)
	}
	return b.PutEntry(slot, s.id, e.key, s.value)
}
