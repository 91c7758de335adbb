package blockfile

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// appendRecord appends a record without a valid checksum, and returns the offset of a length that the checksum omits.
func appendRecord(b []byte, rng *rand.Rand) (_ []byte, lengthAt int) {
	subject, body, start := 1+rng.IntN(40), rng.IntN(1<<rng.IntN(16)), len(b)
	b = append(b, make([]byte, PrefixBytes+subject+4+body+ChecksumBytes)...)
	r, length := b[start:], uint32(len(b)-start)
	binary.LittleEndian.PutUint64(r[12:], rng.Uint64())
	binary.LittleEndian.PutUint16(r[20:], uint16(subject))
	if lengthAt = start + PrefixBytes - 2; rng.IntN(2) == 0 {
		length, lengthAt = length|hasHeaders, start+PrefixBytes+subject
		binary.LittleEndian.PutUint32(b[lengthAt:], uint32(rng.IntN(body+1)))
	}
	binary.LittleEndian.PutUint32(r, length)
	return b, lengthAt
}

func TestTheSumsLocateAChangedLengthInAGrowingAndCutBlock(t *testing.T) {
	rng, path := rand.New(rand.NewPCG(testseed.Next(t), 0)), filepath.Join(t.TempDir(), "1.blk")
	var content []byte
	var records []Span
	var lengths []int
	for range 300 {
		if len(records) > 0 && rng.IntN(5) == 0 {
			n := rng.IntN(len(records))
			content, records, lengths = content[:records[n].Start], records[:n], lengths[:n]
		}
		for range 1 + rng.IntN(8) {
			start, at := len(content), 0
			content, at = appendRecord(content, rng)
			records, lengths = append(records, Span{start, len(content)}), append(lengths, at)
		}
		if got := LoadLengthSums(path).Changed(content); got != (Span{}) {
			t.Fatalf("outdated sums report %v", got)
		}
		torn, _ := appendRecord(nil, rng)
		err := errors.Join(os.WriteFile(path, slices.Concat(content, torn[:rng.IntN(len(torn))]), 0o600), RecordLengths(path))
		if errors.Is(err, errors.ErrUnsupported) {
			t.Skip(err)
		} else if err != nil {
			t.Fatal(err)
		}
		n, changed := rng.IntN(len(records)), slices.Clone(content)
		changed[lengths[n]+rng.IntN(2)] ^= byte(1 + rng.IntN(255))
		if got := LoadLengthSums(path).Changed(changed); got != records[n] {
			t.Fatalf("found %v instead of %v", got, records[n])
		}
	}
}
