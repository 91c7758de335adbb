package jetstream

import (
	"encoding/binary"
	"slices"

	"github.com/nats-io/nats.go"
)

// headerRows contains the rowNumbers of a compacted frame as varint deltas. NATS cannot carry a name with a colon, so the
// header exists only in archives.
const headerRows = "Weir:Rows"

// rowNumbers are the indexes that a frame's rows had before compaction, which positions refer to. It is nil for a whole frame.
type rowNumbers []int32

func parseRowNumbers(h nats.Header) (numbers rowNumbers) {
	at := int32(0)
	for rest := []byte(h.Get(headerRows)); len(rest) > 0; {
		delta, n := binary.Uvarint(rest)
		at += int32(delta)
		numbers, rest = append(numbers, at), rest[max(n, 1):]
	}
	return numbers
}

func (n rowNumbers) encode() string {
	var out []byte
	at := int32(0)
	for _, number := range n {
		out, at = binary.AppendUvarint(out, uint64(number-at)), number
	}
	return string(out)
}

// number returns the original index of a row.
func (n rowNumbers) number(row int) int32 {
	if row < len(n) {
		return n[row]
	}
	return int32(row)
}

// row returns the first row whose original index is at least number.
func (n rowNumbers) row(number int32) int {
	if n == nil {
		return int(number)
	}
	row, _ := slices.BinarySearch(n, number)
	return row
}
