package replay

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

// sentRows are the output rows of earlier calls that the current call has not repeated.
type sentRows struct {
	counts  map[uint64]int // by digest
	missing int
}

func sentRowsOf(j *Journal) sentRows {
	s := sentRows{make(map[uint64]int, len(j.Sent)), len(j.Sent)}
	for _, digest := range j.Sent {
		s.counts[digest]++
	}
	return s
}

// match removes the repeated rows. It returns the other rows by output, and their digests.
func (s *sentRows) match(schemas []*schema.Schema, outputs []frame.Output) (unsent [][]int32, digests []uint64) {
	unsent = make([][]int32, len(outputs))
	var encoded []byte
	for i := range outputs {
		for row := range outputs[i].Rows {
			encoded = appendRow(append(encoded[:0], byte(i)), schemas[i], outputs[i].Columns, row)
			if digest := xxhash.Sum64(encoded); s.counts[digest] > 0 {
				s.counts[digest]--
				s.missing--
			} else {
				unsent[i], digests = append(unsent[i], int32(row)), append(digests, digest)
			}
		}
	}
	return unsent, digests
}

// appendRow appends an unambiguous encoding of a stateful function's output row.
func appendRow(dst []byte, s *schema.Schema, columns []frame.Column, row int) []byte {
	for i := range columns {
		switch c, kind := &columns[i], s.Fields[i].Type.Kind; {
		case c.Null(row):
			dst = append(dst, 0)
		case kind == schema.Utf8 || kind == schema.Binary:
			dst = append(binary.AppendUvarint(dst, uint64(len(c.BytesAt(row)))+1), c.BytesAt(row)...)
		default:
			dst = binary.AppendVarint(append(dst, 1), c.IntAt(row))
		}
	}
	return dst
}
