package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fitting rebuilds parts. It handles parts that no longer fit their topic, because its limit was lowered after they were written, and
// records from checkpoints that predate parts.
type fitting struct {
	topic   string
	of      *traits
	begun   []part // by partition
	parts   []part
	refused error // why the topic rejects some records entirely; those are skipped
}

func (f *fitting) add(partition int32, r *kgo.Record) {
	if why := f.of.refuse(r); why != nil {
		f.refused = errors.Join(f.refused, why)
		return
	}
	for int(partition) >= len(f.begun) {
		f.begun = append(f.begun, part{})
	}
	p := &f.begun[partition]
	if p.count > 0 && f.of.largest > 0 && len(p.bytes)+sizeOf(r) > f.of.largest {
		f.parts = append(f.parts, *p)
		p.count = 0
	}
	if p.count == 0 {
		p.reset(f.topic, partition, nil)
	}
	p.add(r)
}

// close returns the parts. The parts of a partition are in record order.
func (f *fitting) close() []part {
	for _, p := range f.begun {
		if p.count > 0 {
			f.parts = append(f.parts, p)
		}
	}
	return f.parts
}

// take adds the individual records of a part.
func (f *fitting) take(p *part) error {
	return p.records(func(r kmsg.Record) {
		rec := kgo.Record{Key: r.Key, Value: r.Value, Timestamp: time.UnixMilli(p.first + r.TimestampDelta64)}
		for _, h := range r.Headers {
			rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
		}
		f.add(p.partition%int32(len(f.of.leaders)), &rec)
	})
}

// Version 1 of the checkpoint format stores consecutive records without their partitions:
//
//	version (1 byte) | number of records (4 bytes, little endian) | records
//	record: key, value: bytes; milliseconds since 1970: uvarint; number of headers: uvarint; headers: name, value
//	bytes:  uvarint of the length plus 1, or 0 for null; then the data
const (
	firstVersion = 1
	firstHead    = 5
)

// takeFirst adds records in version 1 format and chooses their partitions.
func (f *fitting) takeFirst(chunk []byte) error {
	if len(chunk) < firstHead {
		return fmt.Errorf("%w: the chunk is only %d bytes long", errPart, len(chunk))
	}
	r := firstReader{rest: chunk[firstHead:]}
	choose, keyless := partitioner.ForTopic(f.topic), rand.Int32N(int32(len(f.of.leaders)))
	n := binary.LittleEndian.Uint32(chunk[1:])
	for i := range n {
		rec := kgo.Record{Key: r.bytes(), Value: r.bytes(), Timestamp: time.UnixMilli(int64(r.number()))}
		for left := r.number(); left > 0 && !r.bad; left-- {
			rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: string(r.bytes()), Value: r.bytes()})
		}
		if r.bad {
			return fmt.Errorf("%w: record %d of %d has an invalid length", errPart, i, n)
		}
		to := keyless
		if rec.Key != nil {
			to = int32(choose.Partition(&rec, len(f.of.leaders)))
		}
		f.add(to, &rec)
	}
	if len(r.rest) > 0 {
		return fmt.Errorf("%w: found %d unexpected bytes at the end", errPart, len(r.rest))
	}
	return nil
}

// firstReader reads the integers and byte strings of version 1. Its results share the input's memory.
type firstReader struct {
	rest []byte
	bad  bool
}

func (r *firstReader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.bad = true
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *firstReader) bytes() []byte {
	n := r.number()
	if n == 0 {
		return nil
	}
	if n--; n > uint64(len(r.rest)) {
		r.bad = true
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}
