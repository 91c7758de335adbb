package jetstream

import "encoding/binary"

// The dimensions of the history of a partition's message counts.
const (
	pastLevels = 48
	pastPlaces = 8 // a power of two
)

// past records how many messages of a partition had been received up to earlier sequences: the last eight multiples of
// each power of two. However far apart two readers are, both counts are thus known at a sequence close to the slower one.
type past [pastLevels][pastPlaces]uint64

// pass records that the count was the same at all sequences in a range.
func (p *past) pass(from, to, count uint64) {
	for k := range p {
		first, last := (from+1<<k-1)>>k, to>>k
		if from > to || first > last {
			return // there is no multiple of a higher power either
		}
		for i := max(first, last-min(last, pastPlaces-1)); i <= last; i++ {
			p[k][i%pastPlaces] = count
		}
	}
}

// common returns a sequence that is not after the lesser of two ends, and lies within the history of both.
func common(least, most uint64) (place uint64, level int, ok bool) {
	for level = range pastLevels {
		if most>>level-least>>level < pastPlaces {
			return least >> level << level, level, true
		}
	}
	return 0, 0, false
}

func (p *past) at(place uint64, level int) uint64 { return p[level][place>>level%pastPlaces] }

// encode serializes the history for other tasks, as differences from the newest count, which are mostly small.
func (p *past) encode(newest uint64) []byte {
	var out []byte
	for k := range p {
		for _, n := range p[k] {
			out = binary.AppendUvarint(out, newest-n)
		}
	}
	return out
}

func (p *past) decode(data []byte, newest uint64) bool {
	for k := range p {
		for i := range p[k] {
			n, used := binary.Uvarint(data)
			if used <= 0 {
				return false
			}
			p[k][i], data = newest-n, data[used:]
		}
	}
	return true
}
