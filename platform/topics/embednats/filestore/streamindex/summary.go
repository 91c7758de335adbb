package streamindex

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"

	"github.com/klauspost/compress/s2"
)

// summary describes the messages of a block. It is empty for a block that is not supported.
type summary struct {
	version     fileVersion
	first, last message
	bytes       uint64 // without tombstones
	tombstone   uint64 // the highest sequence that the block deletes
	subjects    []subjectCount
}

type message struct {
	sequence uint64
	time     int64 // Unix nanoseconds
}

type subjectCount struct {
	subject  string
	messages uint64
}

// fileVersion changes whenever NATS rewrites a block.
type fileVersion struct{ size, modified int64 }

func versionOf(info fs.FileInfo) fileVersion {
	return fileVersion{info.Size(), info.ModTime().UnixNano()}
}

func (s *summary) empty() bool { return s.first.sequence == 0 }

// A summary file is not synced, because a missing or damaged one only costs reading its block. The numbers of the body are
// unsigned varints, and the body is compressed with S2.
//
//	file    | format 1 | body | CRC-32 of both 4 |
//	body    | size | modified | first sequence | time | last sequence | time | bytes | tombstone | subjects |
//	subject | length | subject | messages |
const (
	summaryFormat   = 1
	maxSummaryBytes = 64 << 20 // uncompressed; twice the largest block
)

var errDamagedSummary = errors.New("the summary is damaged or has an unknown format")

func (s *summary) encode() []byte {
	body := appendNumbers(nil, uint64(s.version.size), uint64(s.version.modified), s.first.sequence, uint64(s.first.time),
		s.last.sequence, uint64(s.last.time), s.bytes, s.tombstone)
	for _, c := range s.subjects {
		body = appendNumbers(append(appendNumbers(body, uint64(len(c.subject))), c.subject...), c.messages)
	}
	return seal(body)
}

func seal(body []byte) []byte {
	b := append([]byte{summaryFormat}, s2.Encode(nil, body)...)
	return binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

func decodeSummary(b []byte) (*summary, error) {
	end := len(b) - crc32.Size
	if end < 1 || b[0] != summaryFormat || crc32.ChecksumIEEE(b[:end]) != binary.LittleEndian.Uint32(b[end:]) {
		return nil, errDamagedSummary
	}
	if n, err := s2.DecodedLen(b[1:end]); err != nil || n > maxSummaryBytes {
		return nil, errDamagedSummary
	}
	body, err := s2.Decode(nil, b[1:end])
	if err != nil {
		return nil, errDamagedSummary
	}
	d := decoder{rest: body}
	s := &summary{
		version: fileVersion{int64(d.number()), int64(d.number())},
		first:   message{d.number(), int64(d.number())}, last: message{d.number(), int64(d.number())},
		bytes: d.number(), tombstone: d.number(),
	}
	for len(d.rest) > 0 {
		s.subjects = append(s.subjects, subjectCount{d.text(), d.number()})
	}
	if d.failed {
		return nil, errDamagedSummary
	}
	return s, nil
}

// storedSummary returns the summary of a block, or nil. It removes an invalid one, so that a Summarizer replaces it.
func (s stream) storedSummary(n uint64) *summary {
	b, err := os.ReadFile(s.summaryPath(n))
	if err != nil {
		return nil
	}
	if sum, err := decodeSummary(b); err == nil {
		if info, err := os.Stat(s.blockPath(n)); err == nil && versionOf(info) == sum.version {
			return sum
		}
	}
	_ = os.Remove(s.summaryPath(n)) // otherwise it is rejected again
	return nil
}
