package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/weirstream/weir/platform/record/format"
)

// page is a fetched part of a partition: record batches as brokers store them. See appendBatch for their format.
type page struct {
	err          error
	high, stable int64 // the high watermark and the last stable offset

	from    int64             // earlier offsets have already been read
	at      int64             // the offset after the consumed records
	rest    []byte            // batches that have not been opened
	aborted map[int64][]int64 // first offsets of aborted transactions, by producer
	// gapEnd follows the last offset that compaction may have removed, according to the batches so far.
	gapEnd int64

	// The current batch.
	body       []byte
	left       int32
	base, end  int64 // its offset range
	first      int64 // its first timestamp
	appendTime bool  // first is the timestamp of all records
	old        []*kgo.Record
}

// entry is a fetched record. It shares the page's memory.
type entry struct {
	offset, millis int64
	key, value     []byte
	headers        []byte
	count          int64 // of headers
}

var (
	errBatch     = errors.New("corrupt record batch")
	decompressor = kgo.DefaultDecompressor()
)

const (
	lengthAt  = 8
	magicAt   = 16
	logAppend = 1 << 3
	control   = 1 << 5
)

// endOf returns the offset after the complete batches of a response, or 0 if there are none, and the epoch of the last batch.
func endOf(b []byte) (next int64, epoch int32) {
	for len(b) > magicAt {
		length := int64(binary.BigEndian.Uint32(b[lengthAt:])) + 12
		if length > int64(len(b)) {
			break
		}
		next, epoch = int64(binary.BigEndian.Uint64(b))+1, -1
		if b[magicAt] == 2 && length >= batchHead {
			next += int64(binary.BigEndian.Uint32(b[23:]))
			epoch = int32(binary.BigEndian.Uint32(b[12:]))
		}
		b = b[length:]
	}
	return next, epoch
}

func (p *page) aborts(all []kmsg.FetchResponseTopicPartitionAbortedTransaction) {
	if len(all) == 0 {
		return
	}
	p.aborted = make(map[int64][]int64)
	for _, a := range all {
		p.aborted[a.ProducerID] = append(p.aborted[a.ProducerID], a.FirstOffset)
	}
	for _, offsets := range p.aborted {
		slices.Sort(offsets) // brokers do not have to sort them
	}
}

// uncommitted reports whether the partition has an open transaction.
func (p *page) uncommitted() bool { return p.stable >= 0 && p.stable < p.high }

// spent reports whether the page is exhausted.
func (p *page) spent() bool { return p.left == 0 && len(p.old) == 0 && len(p.rest) <= magicAt }

// next reads the next record and reports whether there is one.
func (p *page) next(e *entry) (bool, error) {
	for {
		for p.left == 0 && len(p.old) == 0 {
			if p.at = max(p.at, p.end); len(p.rest) <= magicAt {
				return false, nil
			}
			if err := p.begin(); err != nil {
				return false, fmt.Errorf("after offset %d: %w", p.at, err)
			}
		}
		if err := p.read(e); err != nil {
			return false, fmt.Errorf("after offset %d: %w", p.at, err)
		}
		if e.offset >= p.from {
			p.at = e.offset + 1
			return true, nil
		}
	}
}

// begin opens the next batch. It skips a batch that has no records for consumers.
func (p *page) begin() error {
	b := p.rest
	length := int64(binary.BigEndian.Uint32(b[lengthAt:])) + 12
	if length > int64(len(b)) { // truncated by the response size limit; it is fetched again
		p.rest = nil
		return nil
	}
	if b[magicAt] != 2 {
		return p.beginOld()
	}
	if length < batchHead {
		return errBatch
	}
	b, p.rest = b[:length], b[length:]
	get := binary.BigEndian
	if crc32.Checksum(b[crcFrom:], castagnoli) != get.Uint32(b[17:]) {
		return fmt.Errorf("%w: checksum mismatch", errBatch)
	}
	attributes := get.Uint16(b[21:])
	previous := p.end
	p.base = int64(get.Uint64(b))
	p.end = p.base + int64(get.Uint32(b[23:])) + 1
	if p.base < previous || p.end <= p.base { // the checksum does not cover the base offset
		return fmt.Errorf("%w: its base offset %d is out of order", errBatch, p.base)
	}
	if len(p.rest) > magicAt && int64(get.Uint64(p.rest)) < p.base { // the base offset of either batch is damaged
		return fmt.Errorf("%w: its base offset %d exceeds that of the next batch", errBatch, p.base)
	}
	if int64(get.Uint32(b[57:])) < p.end-p.base {
		p.gapEnd = p.end
	} else if p.base > p.at {
		p.gapEnd = p.base
	}
	producer := int64(get.Uint64(b[43:]))
	gone := attributes&transactional != 0 && len(p.aborted[producer]) > 0 && p.base >= p.aborted[producer][0]
	if attributes&control != 0 {
		if gone && aborts(b[batchHead:]) {
			p.aborted[producer] = p.aborted[producer][1:]
		}
		return nil
	}
	if gone {
		return nil
	}
	p.first, p.appendTime = int64(get.Uint64(b[27:])), attributes&logAppend != 0
	if p.appendTime {
		p.first = int64(get.Uint64(b[35:]))
	}
	p.body, p.left = b[batchHead:], int32(get.Uint32(b[57:]))
	if codec := kgo.CompressionCodecType(attributes & 7); codec != kgo.CodecNone {
		var err error
		if p.body, err = decompressor.Decompress(p.body, codec); err != nil {
			return fmt.Errorf("%w: %w", errBatch, err)
		}
	}
	if p.left < 0 || int64(p.left)*leastRecord > int64(len(p.body)) {
		return errBatch
	}
	return nil
}

// aborts reports whether a marker ends an aborted transaction.
func aborts(body []byte) bool {
	var e entry
	p := page{body: body, left: 1}
	return p.read(&e) == nil && len(e.key) >= 4 && e.key[2] == 0 && e.key[3] == 0
}

// beginOld reads the legacy message format from before Kafka 0.11.
func (p *page) beginOld() error {
	next, _ := endOf(p.rest)
	got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: p.at}, &kmsg.FetchResponseTopicPartition{RecordBatches: p.rest}, decompressor, nil)
	p.rest, p.old, p.end = nil, got.Records, next
	return got.Err
}

// number reads a varint.
func number(b []byte) (v int64, rest []byte) {
	if len(b) > 0 && b[0] < 0x80 { // the common case
		return int64(b[0]>>1) ^ -int64(b[0]&1), b[1:]
	}
	if len(b) > 1 && b[1] < 0x80 {
		return (int64(b[0]&0x7f>>1) | int64(b[1])<<6) ^ -int64(b[0]&1), b[2:]
	}
	v, n := binary.Varint(b)
	if n <= 0 {
		return -2, nil // never a valid length
	}
	return v, b[n:]
}

// blobOf reads a length-prefixed byte string. ok is false if it is truncated.
func blobOf(b []byte) (v, rest []byte, ok bool) {
	n, b := number(b)
	if n == -1 {
		return nil, b, true
	}
	if n < 0 || n > int64(len(b)) {
		return nil, nil, false
	}
	return b[:n:n], b[n:], true
}

// read consumes the next record of the batch.
func (p *page) read(e *entry) error {
	if len(p.old) > 0 {
		r := p.old[0]
		p.old = p.old[1:]
		*e = entry{offset: r.Offset, millis: r.Timestamp.UnixMilli(), key: r.Key, value: r.Value}
		return nil
	}
	b, rest, ok := blobOf(p.body)
	if !ok || len(b) == 0 {
		return errBatch
	}
	p.body, p.left = rest, p.left-1
	after, b := number(b[1:])
	delta, b := number(b)
	var more bool
	e.key, b, ok = blobOf(b)
	e.value, b, more = blobOf(b)
	e.count, e.headers = number(b)
	if !ok || !more || delta < 0 || e.count < 0 {
		return errBatch
	}
	e.offset, e.millis = p.base+delta, p.first
	if !p.appendTime {
		e.millis += after
	}
	return nil
}

// micros returns the record's timestamp in microseconds.
func (e *entry) micros() int64 {
	if e.millis < 0 {
		return format.NoTime
	}
	return e.millis * 1000
}

// named returns the headers by name. For a repeated name, the last value wins.
func (e *entry) named() map[string][]byte {
	if e.count == 0 {
		return nil
	}
	all, b := make(map[string][]byte), e.headers
	for range e.count {
		name, rest, ok := blobOf(b)
		value, rest, more := blobOf(rest)
		if !ok || !more {
			break
		}
		all[string(name)], b = value, rest
	}
	return all
}
