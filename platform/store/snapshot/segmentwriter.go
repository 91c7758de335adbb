package snapshot

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"runtime"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/weirstream/weir/platform/store/state"
)

// segmentInfo describes a segment that has been written completely.
type segmentInfo struct {
	length     int64
	tailBytes  int64 // index and footer
	entries    int64
	firstHash  uint64
	lastHash   uint64
	blockCount int
}

// segmentWriter writes one segment.
type segmentWriter struct {
	w      io.Writer
	info   segmentInfo
	raw    encoder
	stored []byte // the closed pages of the open block

	// temporary segments are neither compressed nor restored, so their index omits the timers.
	temporary bool
	// cheapWrites selects lightCompression after the first compressedBytes.
	cheapWrites bool
	directory   directoryWriter
	copies      directoryCopies
	rawBytes    int // of the closed pages
	pageEntries int // of the open page

	names  []string
	number uint64 // of the last entry's state
	blocks encoder
	timers blockTimers // of the open block
	count  int         // its entries
	first  uint64      // their first hash
	last   Position
	begun  time.Time

	uncompressed int // how many more pages are stored without trying to compress them
}

func newSegmentWriter(w io.Writer) (*segmentWriter, error) {
	s := &segmentWriter{w: w, begun: time.Now()}
	var h encoder
	h.b = append(h.b, segmentMagic...)
	h.u16(segmentVersion)
	h.u16(0)
	return s, s.write(h.b)
}

func (s *segmentWriter) write(b []byte) error {
	n, err := s.w.Write(b)
	s.info.length += int64(n)
	return err
}

// add appends the next entry. It does not retain the memory of e.
func (s *segmentWriter) add(e *state.Entry) error {
	if s.info.entries == 0 {
		s.info.firstHash = e.Hash
	} else if e.Hash <= s.last.Hash && Compare(&s.last.Entry, e) >= 0 {
		return fmt.Errorf("cannot write the segment: the entry for state %s and key %x is out of order", e.State, e.Key)
	}
	if s.count == 0 {
		s.first = e.Hash
	}
	if e.State == state.TimerState && !e.Tombstone && !s.temporary {
		if err := s.timers.add(e.Sub); err != nil {
			return fmt.Errorf("cannot write key %x to the segment: %w", e.Key, err)
		}
	}
	s.directory.addEntry(e.Hash, len(s.raw.b) == 0)
	s.encode(e)
	s.count++
	s.info.entries++
	s.info.lastHash = e.Hash
	s.last.Set(e)
	if s.pageEntries++; !s.pageIsFull() {
		return nil
	}
	if s.closePage(); s.rawBytes >= pagedBlockBytes || len(s.directory.hashes) >= maxBlockHashes {
		return s.closeBlock()
	}
	return nil
}

func (s *segmentWriter) pageIsFull() bool {
	if s.pageEntries < minPageEntries {
		return len(s.raw.b) >= sparsePageBytes
	}
	return len(s.raw.b) >= pageBytes
}

func (s *segmentWriter) encode(e *state.Entry) {
	var flags uint8
	if e.Tombstone {
		flags |= entryTombstone
	}
	if e.Expires != 0 && !e.Tombstone {
		flags |= entryExpires
	}
	if e.Sub != nil {
		flags |= entryHasSub
	}
	var key, sub []byte
	if len(s.raw.b) > 0 {
		key, sub = s.last.Key, s.last.Sub
		if e.Hash == s.last.Hash {
			flags |= entrySameHash
			if bytes.Equal(key, e.Key) {
				flags |= entrySameKey
			}
		}
	}
	if s.info.entries == 0 || e.State != s.last.State {
		number := slices.Index(s.names, e.State) // there are few, and they can alternate with every entry
		if number < 0 {
			number, s.names = len(s.names), append(s.names, e.State)
		}
		s.number = uint64(number)
	}
	b := binary.AppendUvarint(append(s.raw.b, flags), s.number) // a local slice stays in registers
	if flags&entrySameHash == 0 {
		b = binary.LittleEndian.AppendUint64(b, e.Hash)
	}
	if flags&entrySameKey == 0 {
		b = appendShared(b, key, e.Key)
	}
	if flags&entryHasSub != 0 {
		b = appendShared(b, sub, e.Sub)
	}
	if flags&entryExpires != 0 {
		b = binary.LittleEndian.AppendUint64(b, uint64(e.Expires))
	}
	if !e.Tombstone {
		b = append(binary.AppendUvarint(b, uint64(len(e.Value))), e.Value...)
	}
	s.raw.b = b
}

// appendShared appends the length of the prefix that b has in common with last, and the rest of b.
func appendShared(dst, last, b []byte) []byte {
	n, most := 0, min(len(last), len(b))
	for ; n+8 <= most; n += 8 {
		if diff := binary.LittleEndian.Uint64(last[n:]) ^ binary.LittleEndian.Uint64(b[n:]); diff != 0 {
			n += bits.TrailingZeros64(diff) / 8
			most = n
			break
		}
	}
	for n < most && last[n] == b[n] {
		n++
	}
	return append(binary.AppendUvarint(binary.AppendUvarint(dst, uint64(n)), uint64(len(b)-n)), b[n:]...)
}

// patience is how long the writer of a segment keeps yielding to other goroutines.
const patience = time.Second

// letOthersRun yields the CPU to waiting tasks, because segments are written concurrently with them. If the tasks are
// never idle, each yield takes tens of milliseconds and a large segment would hardly finish, so yielding stops after
// patience.
func (s *segmentWriter) letOthersRun() {
	if time.Since(s.begun) < patience {
		runtime.Gosched()
	}
}

// compression is not tried for the next skippedPages pages if it has left more than maxPercent of a page.
type compression struct{ maxPercent, skippedPages int }

var (
	fullCompression = compression{84, 15}
	// lightCompression is for large checkpoints in a directory. Typical rows take several times as long to compress as to
	// write, and compaction compresses those that stay.
	lightCompression = compression{15, 63}
)

const compressedBytes = 256 << 10

// compress returns the compressed page in dst, or raw if compression is skipped.
func (s *segmentWriter) compress(dst, raw []byte) []byte {
	if s.uncompressed > 0 || s.temporary {
		s.uncompressed--
		return raw
	}
	body, policy := s2.Encode(dst, raw), fullCompression
	if s.cheapWrites && s.info.length > compressedBytes {
		policy = lightCompression
	}
	if len(body)*100 > len(raw)*policy.maxPercent {
		s.uncompressed = policy.skippedPages
	}
	return body
}

func (s *segmentWriter) closePage() {
	raw, begin := s.raw.b, len(s.stored)
	if need := blockHead + s2.MaxEncodedLen(len(raw)); begin+need > cap(s.stored) {
		s.stored = slices.Grow(s.stored, max(need, begin))
	}
	room := s.stored[begin+blockHead : cap(s.stored)]
	codec, length := byte(codecS2), len(s.compress(room, raw))
	if length >= len(raw) {
		codec, length = codecNone, copy(room, raw)
	}
	s.stored = s.stored[:begin+blockHead+length]
	sealPage(s.stored[begin:], len(raw), codec)
	s.directory.addPage(s.info.lastHash, len(s.stored))
	s.rawBytes, s.raw.b, s.pageEntries = s.rawBytes+len(raw), raw[:0], 0
}

// sealPage fills in the header of a page.
func sealPage(page []byte, rawBytes int, codec byte) {
	binary.LittleEndian.PutUint32(page[4:], uint32(rawBytes))
	page[8] = codec
	binary.LittleEndian.PutUint32(page, checksum(page[4:]))
}

// closeBlock adds the closed pages to the index as one block, and writes it.
func (s *segmentWriter) closeBlock() error {
	head := s.directory.finish()
	s.copies.add(head)
	return s.writeBlock(head, s.stored)
}

func (s *segmentWriter) writeBlock(head, pages []byte) error {
	s.blocks.u64(s.first)
	s.blocks.u64(s.info.lastHash)
	s.blocks.uvarint(uint64(len(head) + len(pages)))
	s.blocks.uvarint(uint64(s.count))
	s.timers.encodeTo(&s.blocks)
	s.blocks.uvarint(uint64(len(head)))
	s.blocks.uvarint(uint64(s.rawBytes))
	if err := s.write(head); err != nil {
		return err
	}
	s.info.blockCount++
	s.stored, s.rawBytes, s.count = s.stored[:0], 0, 0
	if !s.temporary && s.info.blockCount > 1 { // a task can be waiting for a temporary segment, and a commit for a small one
		s.letOthersRun()
	}
	return s.write(pages)
}

func (s *segmentWriter) close() (segmentInfo, error) {
	if len(s.raw.b) > 0 {
		s.closePage()
	}
	if s.count > 0 {
		if err := s.closeBlock(); err != nil {
			return s.info, err
		}
	}
	if err := s.writeCopies(); err != nil {
		return s.info, err
	}
	var index encoder
	index.uvarint(uint64(len(s.names)))
	for _, name := range s.names {
		index.str(name)
	}
	index.uvarint(uint64(s.info.blockCount))
	index.b = append(index.b, s.blocks.b...)

	var footer encoder
	footer.u64(uint64(s.info.length))
	footer.u32(uint32(len(index.b)))
	footer.u32(checksum(index.b))
	footer.u64(uint64(s.info.entries))
	footer.u16(segmentVersion)
	footer.u16(0)
	footer.u32(checksum(footer.b))
	footer.b = append(footer.b, footerMagic...)
	s.info.tailBytes = int64(len(index.b) + len(footer.b))
	return s.info, s.write(append(index.b, footer.b...))
}
