package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/bits"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A part holds records of one partition, as checkpoints store them. It uses the brokers' storage format, so publishing requires
// no work per record.
//
//	 0  u8   version
//	 1  u8   1: a record has no key
//	 2  u16  length of the topic's name; 0: the sink's own topic
//	 4  u32  partition
//	 8  u32  number of records
//	12  i64  time of the first record, in milliseconds since 1970
//	20  i64  the latest time
//	28  ...  records as in a Kafka version 2 batch, then the topic's name
//
// Numbers are little-endian.
type part struct {
	topic         string // empty for the sink's own topic
	partition     int32
	count         int32
	keyless       bool
	first, latest int64
	bytes         []byte // space for the header, followed by the records
}

const (
	partVersion = 2
	partHead    = 28
	partTarget  = 512 << 10 // size in bytes at which a part is full, unless its topic has a lower limit
	leastRecord = 7         // bytes
)

var errPart = errors.New("corrupt transaction data")

// reset starts a new part in memory that may be reused from another part.
func (p *part) reset(topic string, partition int32, room []byte) {
	*p = part{topic: topic, partition: partition, bytes: append(room[:0], make([]byte, partHead)...)}
}

// varint is the length of a number as binary.AppendVarint writes it.
func varint(v int64) int { return (bits.Len64(uint64(v<<1)^uint64(v>>63)|1) + 6) / 7 }

func blob(b []byte) int {
	if b == nil {
		return 1
	}
	return varint(int64(len(b))) + len(b)
}

// add appends a record.
func (p *part) add(r *kgo.Record) {
	at := r.Timestamp.UnixMilli()
	if p.count == 0 {
		p.first, p.latest = at, at
	}
	p.latest = max(p.latest, at)
	p.keyless = p.keyless || r.Key == nil
	after := at - p.first
	size := 1 + varint(after) + varint(int64(p.count)) + blob(r.Key) + blob(r.Value) + varint(int64(len(r.Headers)))
	for _, h := range r.Headers {
		size += varint(int64(len(h.Key))) + len(h.Key) + blob(h.Value)
	}
	b := append(binary.AppendVarint(p.bytes, int64(size)), 0)
	b = binary.AppendVarint(binary.AppendVarint(b, after), int64(p.count))
	b = binary.AppendVarint(appendBlob(appendBlob(b, r.Key), r.Value), int64(len(r.Headers)))
	for _, h := range r.Headers {
		b = append(binary.AppendVarint(b, int64(len(h.Key))), h.Key...)
		b = appendBlob(b, h.Value)
	}
	p.bytes = b
	p.count++
}

func appendBlob(dst, b []byte) []byte {
	if b == nil {
		return binary.AppendVarint(dst, -1)
	}
	return append(binary.AppendVarint(dst, int64(len(b))), b...)
}

// seal returns the stored form of the part.
func (p *part) seal() []byte {
	h := p.bytes
	h[0], h[1] = partVersion, 0
	if p.keyless {
		h[1] = 1
	}
	binary.LittleEndian.PutUint16(h[2:], uint16(len(p.topic))) // Kafka allows 249 bytes
	binary.LittleEndian.PutUint32(h[4:], uint32(p.partition))
	binary.LittleEndian.PutUint32(h[8:], uint32(p.count))
	binary.LittleEndian.PutUint64(h[12:], uint64(p.first))
	binary.LittleEndian.PutUint64(h[20:], uint64(p.latest))
	return append(h, p.topic...)
}

// openPart parses the result of seal and shares its memory.
func openPart(b []byte) (p part, err error) {
	if len(b) < partHead || b[0] != partVersion || b[1] > 1 {
		return p, fmt.Errorf("%w: unknown format version", errPart)
	}
	name := int(binary.LittleEndian.Uint16(b[2:]))
	p.partition, p.count = int32(binary.LittleEndian.Uint32(b[4:])), int32(binary.LittleEndian.Uint32(b[8:]))
	if name > len(b)-partHead || p.partition < 0 || p.count <= 0 || int64(p.count)*leastRecord > int64(len(b)-partHead-name) {
		return p, fmt.Errorf("%w: a batch of %d bytes is too short for %d records", errPart, len(b), p.count)
	}
	p.keyless = b[1] == 1
	p.first, p.latest = int64(binary.LittleEndian.Uint64(b[12:])), int64(binary.LittleEndian.Uint64(b[20:]))
	p.bytes, p.topic = b[:len(b)-name], string(b[len(b)-name:])
	return p, nil
}

// records visits each record of a part. This is required only if the part no longer fits its topic.
func (p *part) records(visit func(kmsg.Record)) error {
	rest := p.bytes[partHead:]
	for i := range p.count {
		n, used := binary.Varint(rest)
		if used <= 0 || n < 0 || n > int64(len(rest)-used) {
			return fmt.Errorf("%w: record %d of %d has an invalid length", errPart, i, p.count)
		}
		var r kmsg.Record
		if err := r.ReadFrom(rest[:used+int(n)]); err != nil {
			return fmt.Errorf("%w: record %d of %d: %w", errPart, i, p.count, err)
		}
		visit(r)
		rest = rest[used+int(n):]
	}
	if len(rest) > 0 {
		return fmt.Errorf("%w: found %d unexpected bytes at the end", errPart, len(rest))
	}
	return nil
}

// The layout of the header that precedes the records of a part when it is sent to a broker as a record batch.
const (
	batchHead     = 61
	crcFrom       = 21 // start of the bytes that the checksum covers
	transactional = 1 << 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendBatch appends a part as a producer's record batch. compress returns the records, possibly compressed, and the codec.
func (p *part) appendBatch(dst []byte, id int64, epoch int16, sequence int32, compress func([]byte) ([]byte, int16)) []byte {
	records, codec := compress(p.bytes[partHead:])
	at := len(dst)
	dst = append(dst, make([]byte, batchHead)...)
	dst = append(dst, records...)
	b := dst[at:]
	put := binary.BigEndian
	put.PutUint32(b[8:], uint32(len(b)-12))
	put.PutUint32(b[12:], ^uint32(0)) // the leader epoch, which the leader fills in
	b[16] = 2
	put.PutUint16(b[21:], uint16(codec|transactional))
	put.PutUint32(b[23:], uint32(p.count-1))
	put.PutUint64(b[27:], uint64(p.first))
	put.PutUint64(b[35:], uint64(p.latest))
	put.PutUint64(b[43:], uint64(id))
	put.PutUint16(b[51:], uint16(epoch))
	put.PutUint32(b[53:], uint32(sequence))
	put.PutUint32(b[57:], uint32(p.count))
	put.PutUint32(b[17:], crc32.Checksum(b[crcFrom:], castagnoli))
	return dst
}
