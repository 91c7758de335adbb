package storecheck

import (
	"bytes"
	"hash"
	"os"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

const (
	// sectorBytes is the smallest unit that a power failure can leave unwritten.
	sectorBytes = 512
	// maxCandidateBytes limits the checksums that the search for the next intact record computes in one block.
	maxCandidateBytes = 1 << 30
)

// block is the result of reading a block.
type block struct {
	number     uint64
	runs       []Range // of the intact messages
	tombstones bool
	// firstTime and lastTime are those of the intact messages, in nanoseconds.
	firstTime, lastTime int64
	holes               []hole
	// cached means that an earlier check has read the block.
	cached bool
}

// hole is a part of a block that contains no intact record.
type hole struct {
	start, end int
	// torn means that it looks like an interrupted write: it is an incomplete last record, or has an unwritten sector.
	torn bool
	// open means that it is an incomplete last record.
	open bool
	// resumed is the time of the next intact message in the block, or 0.
	resumed int64
}

// readBlock returns the content of a block without its compression.
func (s Store) readBlock(n uint64) ([]byte, error) {
	data, err := os.ReadFile(s.blockPath(n))
	if err != nil {
		return nil, classify(err)
	}
	var info server.CompressionInfo
	skip, err := info.UnmarshalMetadata(data)
	if err == nil && skip > 0 {
		data, err = info.Algorithm.Decompress(data[skip:])
	}
	if err != nil {
		return nil, damagef("cannot decompress %s: %v", s.blockPath(n), err)
	}
	return data, nil
}

func (s Store) scanBlock(n uint64) (block, error) {
	sums := blockfile.LoadLengthSums(s.blockPath(n))
	data, err := s.readBlock(n)
	b := scanContent(data, blockfile.BlockHash(s.Name(), n), sums)
	b.number = n
	return b, err
}

// scanContent consults the sums only if the checksums reveal nothing, because a torn write also changes lengths.
func scanContent(data []byte, h hash.Hash64, sums blockfile.LengthSums) block {
	b := scanRecords(data, h, blockfile.Span{})
	if changed := sums.Changed(data); changed.End > 0 && (b.holes == nil || b.holes[0].start >= changed.End) {
		return scanRecords(data, h, changed)
	}
	return b
}

// scanRecords treats the records in a span as corrupt.
func scanRecords(data []byte, h hash.Hash64, corrupt blockfile.Span) (b block) {
	budget := maxCandidateBytes
	for at := 0; at < len(data); {
		if at == corrupt.Start && at < corrupt.End {
			b.holes, at = append(b.holes, hole{start: at, end: corrupt.End}), corrupt.End
			continue
		}
		r := recordAt(data, at)
		if r != nil && r.Intact(h) {
			b.add(r)
			at += len(r)
			continue
		}
		end := at + 1
		for ; end < len(data); end++ {
			if next := recordAt(data, end); next != nil && next.Sequence() != 0 && budget > 0 {
				if budget -= len(next); next.Intact(h) {
					break
				}
			}
		}
		// A whole record with a wrong length is not incomplete.
		rest := blockfile.Record(data[at:])
		open := end == len(data) && (len(rest) < blockfile.PrefixBytes || rest.Plausible() && rest.Length() > len(rest) && !rest.Intact(h))
		b.holes = append(b.holes, hole{start: at, end: end, open: open, torn: open || hasEmptySector(data, at, end)})
		at = end
	}
	return b
}

// recordAt returns nil unless a complete record can start at an offset.
func recordAt(data []byte, at int) blockfile.Record {
	if r := blockfile.Record(data[at:]); len(r) >= blockfile.PrefixBytes && r.Plausible() && r.Length() <= len(r) {
		return r[:r.Length()]
	}
	return nil
}

// hasEmptySector reports whether a sector that overlaps a range has only zeros from the start of that range on.
func hasEmptySector(data []byte, start, end int) bool {
	for start < end {
		next := min(start-start%sectorBytes+sectorBytes, len(data))
		if len(bytes.TrimLeft(data[start:next], "\x00")) == 0 {
			return true
		}
		start = next
	}
	return false
}

func (b *block) add(r blockfile.Record) {
	sequence := r.Sequence()
	if sequence == 0 || sequence&(blockfile.Tombstone|blockfile.Erased) != 0 {
		b.tombstones = true
		return
	}
	for i := len(b.holes) - 1; i >= 0 && b.holes[i].resumed == 0; i-- {
		b.holes[i].resumed = r.Time()
	}
	switch last := len(b.runs) - 1; {
	case last < 0:
		b.runs, b.firstTime = []Range{{sequence, sequence}}, r.Time()
	case sequence == b.runs[last].To+1:
		b.runs[last].To++
	case sequence > b.runs[last].To:
		b.runs = append(b.runs, Range{sequence, sequence})
	}
	b.lastTime = r.Time()
}

// last returns the highest sequence in the block, or 0.
func (b block) last() uint64 {
	if len(b.runs) == 0 {
		return 0
	}
	return b.runs[len(b.runs)-1].To
}

func (s Store) holeDamage(b block, h hole) *Damage {
	if h.open {
		return damagef("%s is truncated in the record at offset %d", s.blockPath(b.number), h.start)
	}
	return damagef("%s has a corrupt record at offset %d", s.blockPath(b.number), h.start)
}
