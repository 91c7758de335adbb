package streamindex

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"slices"

	"github.com/minio/highwayhash"

	"github.com/weirstream/weir/platform/store/embednats/blockfile"
)

// A block is a sequence of little-endian records. The header length is present if the top bit of the length is set. The
// checksum covers everything but the three lengths.
//
//	| length 4 | sequence 8 | time 8 | subject length 2 | subject | header length 4 | headers and payload | checksum 8 |
const (
	prefixBytes    = 22
	checksumBytes  = 8
	maxRecordBytes = 32 << 20

	hasHeaders = 1 << 31 // in the length
)

// A read covers the next readAheadBytes, unless the previous record was so large that its payload is better skipped.
const (
	readAheadBytes   = 128 << 10
	largeRecordBytes = 16 << 10
	leastReadBytes   = 512
)

// errUnsupported means that a block is empty or damaged, or that its sequences are not consecutive.
var errUnsupported = errors.New("the block is not a series of consecutive messages")

// newHash returns NATS's checksum function for a stream's or a block's name.
func newHash(name string) hash.Hash64 {
	key := sha256.Sum256([]byte(name))
	h, err := highwayhash.New64(key[:])
	if err != nil {
		panic(err) // the key has the required size
	}
	return h
}

// scanBlock returns the summary of a block. Unless verify is set, it reads neither payloads nor checksums.
func (s stream) scanBlock(n uint64, verify bool) (*summary, error) {
	f, err := os.Open(s.blockPath(n))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	scan := blockScan{file: f, size: info.Size()}
	if verify {
		scan.hash = newHash(fmt.Sprintf("%s-%d", s.name(), n))
	}
	sum, err := scan.run()
	sum.version = versionOf(info)
	return sum, err
}

type blockScan struct {
	file   io.ReaderAt
	size   int64
	hash   hash.Hash64 // nil skips the verification
	buffer []byte
	offset int64 // of the buffer
	ahead  int
}

// run returns an empty summary together with an error.
func (b *blockScan) run() (*summary, error) {
	sum, subjects := new(summary), map[string]int{}
	b.ahead = leastReadBytes
	for at := int64(0); at < b.size; {
		record, length, err := b.record(at)
		if err != nil {
			return new(summary), err
		}
		at += int64(length)
		m := message{binary.LittleEndian.Uint64(record[4:]), int64(binary.LittleEndian.Uint64(record[12:]))}
		subject := subjectOf(record)
		switch {
		case m.sequence&blockfile.Tombstone != 0:
			sum.tombstone = max(sum.tombstone, m.sequence&^blockfile.Tombstone)
			continue
		case m.sequence&blockfile.Erased != 0 || m.sequence == 0 || len(subject) == 0 || !sum.empty() && m.sequence != sum.last.sequence+1:
			return new(summary), errUnsupported
		case sum.empty():
			sum.first = m
		}
		sum.last, sum.bytes = m, sum.bytes+uint64(length)
		i, known := subjects[string(subject)]
		if !known {
			i, sum.subjects = len(sum.subjects), append(sum.subjects, subjectCount{subject: string(subject)})
			subjects[sum.subjects[i].subject] = i
		}
		sum.subjects[i].messages++
	}
	if sum.empty() {
		return new(summary), errUnsupported
	}
	return sum, nil
}

func subjectOf(record []byte) []byte {
	return record[prefixBytes:][:binary.LittleEndian.Uint16(record[20:])]
}

// record returns the record at an offset, at least up to the end of its subject, and its whole length.
func (b *blockScan) record(at int64) (record []byte, length int, err error) {
	if record, err = b.read(at, prefixBytes); err != nil {
		return nil, 0, err
	}
	field := binary.LittleEndian.Uint32(record)
	length = int(field &^ hasHeaders)
	subjectEnd := prefixBytes + int(binary.LittleEndian.Uint16(record[20:]))
	body := subjectEnd
	if field&hasHeaders != 0 {
		body += 4
	}
	if length < body+checksumBytes || length > maxRecordBytes || at+int64(length) > b.size {
		return nil, 0, errUnsupported
	}
	if b.ahead = readAheadBytes; length >= largeRecordBytes {
		b.ahead = leastReadBytes
	}
	if b.hash == nil {
		record, err = b.read(at, subjectEnd)
		return record, length, err
	}
	if record, err = b.read(at, length); err != nil {
		return nil, 0, err
	}
	b.hash.Reset()
	b.hash.Write(record[4:20])
	b.hash.Write(record[prefixBytes:subjectEnd])
	b.hash.Write(record[body : length-checksumBytes])
	if !bytes.Equal(b.hash.Sum(nil), record[length-checksumBytes:]) {
		return nil, 0, errUnsupported
	}
	return record, length, nil
}

// read returns n bytes, which are valid until the next call. The offset must not decrease.
func (b *blockScan) read(at int64, n int) ([]byte, error) {
	if at+int64(n) > b.size {
		return nil, errUnsupported
	}
	if at+int64(n) > b.offset+int64(len(b.buffer)) {
		size := int(min(int64(max(n, b.ahead)), b.size-at))
		b.buffer, b.offset = slices.Grow(b.buffer[:0], size)[:size], at
		if _, err := b.file.ReadAt(b.buffer, at); err != nil {
			return nil, err
		}
	}
	return b.buffer[at-b.offset:][:n], nil
}

// lastChecksum returns the last bytes of a block, by which NATS recognizes an outdated index.
func (s stream) lastChecksum(n uint64) (checksum [checksumBytes]byte, err error) {
	f, err := os.Open(s.blockPath(n))
	if err != nil {
		return checksum, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil && info.Size() >= checksumBytes {
		_, err = f.ReadAt(checksum[:], info.Size()-checksumBytes)
	}
	return checksum, err
}
