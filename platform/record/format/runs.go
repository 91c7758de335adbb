package format

import "github.com/weirstream/weir/platform/record/batch"

// Limits of a run, whose values should fit in the CPU's first-level cache.
const (
	MaxRunRecords = 64
	maxRunBytes   = 16 << 10
	minRunRecords = 4
)

// pausePerRecord is how many records are decoded singly for each record that a run has left. It bounds the wasted work on
// irregular input.
const pausePerRecord = 16

// RunDecoder is a Decoder that uses only the values of records, and is faster on several at a time.
type RunDecoder interface {
	// DecodeRun is equivalent to Decode on a prefix of the values, and returns the length of that prefix. It stops before
	// an invalid value, and can stop earlier.
	DecodeRun(b *batch.Builder, values [][]byte) int
}

// Runs collects the values of consecutive records for a RunDecoder. The zero value is never due.
type Runs struct {
	decoder RunDecoder
	values  [][]byte
	bytes   int
	pause   int
}

// NewRuns returns runs that are never due unless d is a RunDecoder.
func NewRuns(d Decoder) Runs {
	decoder, _ := d.(RunDecoder)
	return Runs{decoder: decoder, pause: 1} // the decoder learns the layout from the first record
}

// Due reports whether a run should start at the next of the available records. If not, decode that record singly.
func (r *Runs) Due(available int) bool {
	if r.pause > 0 {
		r.pause--
		return false
	}
	return r.decoder != nil && available >= minRunRecords
}

// Add appends a value to the run, and reports whether it was accepted.
func (r *Runs) Add(value []byte) bool {
	if r.bytes += len(value); len(value) == 0 || len(r.values) == MaxRunRecords || r.bytes > maxRunBytes {
		return false
	}
	r.values = append(r.values, value)
	return true
}

// Decode ends the run, and returns how many of its values have become rows. The caller must end those rows.
func (r *Runs) Decode(b *batch.Builder) (rows int) {
	if len(r.values) >= minRunRecords {
		rows = r.decoder.DecodeRun(b, r.values)
	}
	r.pause = pausePerRecord * (max(len(r.values), minRunRecords) - rows)
	clear(r.values)
	r.values, r.bytes = r.values[:0], 0
	return rows
}
