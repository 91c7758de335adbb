package topicarchive

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/klauspost/compress/s2"
)

// Every stored unit, whether a block, a page or a root, has this envelope:
//
//	version:1  crc32c:4  S2-compressed content
//
// A block contains messages of one partition. Integers are varints, and strings have a length prefix:
//
//	sequence delta  time delta  subject  header count  (name value)*  data length  padding  data
//
// Data of at least alignedBytes is padded to start at a multiple of 8, so that a frame is decoded in place.
const (
	formatVersion = 1
	envelopeBytes = 5
	alignedBytes  = 1 << 10
	// maxContentBytes leaves room for a block that ends with the largest message of any NATS server.
	maxContentBytes = 128 << 20
)

// ErrDamaged reports an object whose content is invalid.
var ErrDamaged = errors.New("the object is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Message is a message with the sequence and the time that its stream assigned.
type Message struct {
	Sequence  uint64
	TimeNanos int64
	Partition int
	Subject   string
	Header    map[string][]string
	Data      []byte
}

// seal returns content in an envelope. It reuses buffer if that is large enough.
func seal(buffer, content []byte) []byte {
	if size := envelopeBytes + s2.MaxEncodedLen(len(content)); cap(buffer) < size {
		buffer = make([]byte, size+size/8)
	}
	compressed := s2.Encode(buffer[envelopeBytes:cap(buffer)], content)
	buffer = append(buffer[:0], formatVersion)[:envelopeBytes+len(compressed)]
	binary.LittleEndian.PutUint32(buffer[1:], checksum(buffer))
	return buffer
}

// checksum covers the version and the compressed content.
func checksum(stored []byte) uint32 {
	return crc32.Update(uint32(stored[0]), castagnoli, stored[envelopeBytes:])
}

func intact(stored []byte) bool {
	return len(stored) >= envelopeBytes && binary.LittleEndian.Uint32(stored[1:]) == checksum(stored)
}

func unseal(stored []byte) ([]byte, error) {
	if !intact(stored) {
		return nil, fmt.Errorf("%w: checksum mismatch", ErrDamaged)
	}
	if stored[0] != formatVersion {
		return nil, fmt.Errorf("format version %d requires a newer version of Weir", stored[0])
	}
	if size, err := s2.DecodedLen(stored[envelopeBytes:]); err != nil || size > maxContentBytes {
		return nil, fmt.Errorf("%w: invalid size", ErrDamaged)
	}
	return s2.Decode(nil, stored[envelopeBytes:])
}

// blockBuilder collects the messages of one partition.
type blockBuilder struct {
	content []byte
	node    Node
}

func (b *blockBuilder) add(m *Message) {
	out := binary.AppendUvarint(b.content, m.Sequence-b.node.Last)
	out = binary.AppendVarint(out, m.TimeNanos-b.node.LastTime)
	out = appendString(out, m.Subject)
	headers := 0
	for _, values := range m.Header {
		headers += len(values)
	}
	out = binary.AppendUvarint(out, uint64(headers))
	for name, values := range m.Header {
		for _, value := range values {
			out = appendString(appendString(out, name), value)
		}
	}
	out = binary.AppendUvarint(out, uint64(len(m.Data)))
	if len(m.Data) >= alignedBytes {
		out = append(out, make([]byte, -len(out)&7)...)
	}
	if len(b.content) == 0 {
		b.node.First, b.node.Partitions = m.Sequence, []Extent{{Partition: m.Partition}}
	}
	out = append(out, m.Data...)
	b.content, b.node.Last, b.node.LastTime = out, m.Sequence, m.TimeNanos
	b.node.Partitions[0].Messages++
	b.node.Partitions[0].Last = m.Sequence
}

func appendString(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// blockDecoder returns zero values after the first error.
type blockDecoder struct {
	rest    []byte
	invalid bool
}

func (d *blockDecoder) number() uint64 {
	v, n := binary.Uvarint(d.rest)
	d.invalid, d.rest = d.invalid || n <= 0, d.rest[max(n, 0):]
	return v
}

func (d *blockDecoder) bytes(n uint64) (b []byte) {
	if d.invalid = d.invalid || n > uint64(len(d.rest)); !d.invalid {
		b, d.rest = d.rest[:n:n], d.rest[n:]
	}
	return b
}

func (d *blockDecoder) header() (h map[string][]string) {
	for n := d.number(); n > 0 && !d.invalid; n-- {
		if h == nil {
			h = map[string][]string{}
		}
		name := string(d.bytes(d.number()))
		h[name] = append(h[name], string(d.bytes(d.number())))
	}
	return h
}

// decodeBlock appends the messages of a block to dst. Their data refers to content.
func decodeBlock(dst []Message, content []byte, partition int) ([]Message, error) {
	d, m := blockDecoder{rest: content}, Message{Partition: partition}
	for len(d.rest) > 0 {
		m.Sequence += d.number()
		zigzag := d.number()
		m.TimeNanos += int64(zigzag>>1) ^ -int64(zigzag&1)
		if subject := d.bytes(d.number()); string(subject) != m.Subject {
			m.Subject = string(subject)
		}
		m.Header = d.header()
		size := d.number()
		if size >= alignedBytes {
			d.bytes(uint64((len(d.rest) - len(content)) & 7))
		}
		if m.Data = d.bytes(size); d.invalid {
			return nil, fmt.Errorf("%w: truncated message", ErrDamaged)
		}
		dst = append(dst, m)
	}
	return dst, nil
}
