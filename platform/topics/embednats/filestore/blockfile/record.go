package blockfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"

	"github.com/minio/highwayhash"
)

// The sizes of a record's parts.
const (
	PrefixBytes    = 22
	ChecksumBytes  = 8
	maxRecordBytes = 32 << 20

	hasHeaders = 1 << 31 // in the length
)

// Record starts with a record of a block, and has at least PrefixBytes. Numbers are little-endian. The header length is present
// if the top bit of the length is set. The checksum covers everything but the three lengths.
//
//	| length 4 | sequence 8 | time 8 | subject length 2 | subject | header length 4 | headers and payload | checksum 8 |
type Record []byte

// Length returns the size that the record claims to have.
func (r Record) Length() int { return int(binary.LittleEndian.Uint32(r) &^ hasHeaders) }

// Sequence includes the flags Tombstone and Erased.
func (r Record) Sequence() uint64 { return binary.LittleEndian.Uint64(r[4:]) }

// Time returns when the message was stored, in nanoseconds.
func (r Record) Time() int64 { return int64(binary.LittleEndian.Uint64(r[12:])) }

// SubjectEnd returns the offset that follows the subject.
func (r Record) SubjectEnd() int { return PrefixBytes + int(binary.LittleEndian.Uint16(r[20:])) }

func (r Record) bodyStart() int {
	if binary.LittleEndian.Uint32(r)&hasHeaders != 0 {
		return r.SubjectEnd() + 4
	}
	return r.SubjectEnd()
}

// Plausible reports whether the lengths in the prefix are consistent.
func (r Record) Plausible() bool {
	return r.Length() >= r.bodyStart()+ChecksumBytes && r.Length() <= maxRecordBytes
}

// Intact reports whether r, whatever length it claims, is a whole record with the right checksum.
func (r Record) Intact(h hash.Hash64) bool {
	body, end := r.bodyStart(), len(r)-ChecksumBytes
	if body > end || body > r.SubjectEnd() && int64(binary.LittleEndian.Uint32(r[r.SubjectEnd():])) > int64(end-body) {
		return false
	}
	h.Reset()
	h.Write(r[4:20])
	h.Write(r[PrefixBytes:r.SubjectEnd()])
	h.Write(r[body:end])
	return bytes.Equal(h.Sum(nil), r[end:]) && r.hasConsistentLengths()
}

// AppendTombstone appends a record that deletes a message. NATS does not reuse its sequence.
func AppendTombstone(b []byte, h hash.Hash64, sequence uint64, timeNanos int64) []byte {
	b = binary.LittleEndian.AppendUint32(b, PrefixBytes+ChecksumBytes)
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, sequence|Tombstone), uint64(timeNanos))
	h.Reset()
	h.Write(b[len(b)-16:])
	return h.Sum(append(b, 0, 0))
}

// NewHash returns NATS's checksum function for the files of a stream or a Raft group, other than its blocks.
func NewHash(name string) hash.Hash64 {
	key := sha256.Sum256([]byte(name))
	h, err := highwayhash.New64(key[:])
	if err != nil {
		panic(err) // the key has the required size
	}
	return h
}

// BlockHash returns NATS's checksum function for the records of a block.
func BlockHash(name string, number uint64) hash.Hash64 {
	return NewHash(fmt.Sprintf("%s-%d", name, number))
}
