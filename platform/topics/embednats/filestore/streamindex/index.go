package streamindex

import (
	"encoding/binary"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// NATS's index, version 4. Later versions of NATS can read it, because they must open existing streams. Times are signed
// varints, relative to the stream's first time within blocks. Other numbers without a size are unsigned varints.
//
//	index   | 11 | 4 | messages | bytes | first | time | last | time | count | subjects | count | blocks | trailer |
//	subject | length | subject | messages | first block | last block |
//	block   | number | bytes | first | time | last | time | deleted messages | TTLs | schedules |
//	trailer | last block | its last checksum 8 | checksum of everything before 8 |
const (
	indexMagic   = 11
	indexVersion = 4
)

// index accumulates the summaries of a stream's blocks.
type index struct {
	first, last       message
	bytes             uint64
	subjects          map[string]*subjectRange
	blocks            []byte // encoded
	count, lastNumber uint64
}

type subjectRange struct{ messages, firstBlock, lastBlock uint64 }

// add appends a block, which must continue the previous one and must not delete any message that the stream still stores.
func (x *index) add(number uint64, s *summary) error {
	if x.count == 0 {
		x.first, x.subjects = s.first, map[string]*subjectRange{}
	} else if s.first.sequence != x.last.sequence+1 {
		return errUnsupported
	}
	if s.empty() || s.tombstone >= x.first.sequence {
		return errUnsupported
	}
	x.last, x.bytes, x.count, x.lastNumber = s.last, x.bytes+s.bytes, x.count+1, number
	for _, c := range s.subjects {
		r := x.subjects[c.subject]
		if r == nil {
			r = &subjectRange{firstBlock: number}
			x.subjects[c.subject] = r
		}
		r.messages, r.lastBlock = r.messages+c.messages, number
	}
	b := appendNumbers(x.blocks, number, s.bytes)
	x.blocks = appendNumbers(appendMessages(b, x.first.time, s.first, s.last), 0, 0, 0)
	return nil
}

func appendMessages(b []byte, base int64, messages ...message) []byte {
	for _, m := range messages {
		b = binary.AppendVarint(appendNumbers(b, m.sequence), m.time-base)
	}
	return b
}

func (x *index) encode(streamName string, lastChecksum [checksumBytes]byte) []byte {
	b := appendNumbers([]byte{indexMagic, indexVersion}, x.last.sequence-x.first.sequence+1, x.bytes)
	b = appendNumbers(appendMessages(b, 0, x.first, x.last), uint64(len(x.subjects)))
	for subject, r := range x.subjects {
		b = appendNumbers(append(appendNumbers(b, uint64(len(subject))), subject...), r.messages, r.firstBlock, r.lastBlock)
	}
	b = append(appendNumbers(b, x.count), x.blocks...)
	b = append(appendNumbers(b, x.lastNumber), lastChecksum[:]...)
	h := blockfile.NewHash(streamName)
	h.Write(b)
	return h.Sum(b)
}
