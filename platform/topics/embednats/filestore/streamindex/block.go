package streamindex

import (
	"errors"
	"hash"
	"io"
	"os"
	"slices"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

const checksumBytes = blockfile.ChecksumBytes

// A read covers the next readAheadBytes, unless the previous record was so large that its payload is better skipped.
const (
	readAheadBytes   = 128 << 10
	largeRecordBytes = 16 << 10
	leastReadBytes   = 512
)

// errUnsupported means that a block is empty or damaged, or that its sequences are not consecutive.
var errUnsupported = errors.New("the block is not a series of consecutive messages")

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
		scan.hash = blockfile.BlockHash(s.name(), n)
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
		record, err := b.record(at)
		if err != nil {
			return new(summary), err
		}
		length, m, subject := record.Length(), message{record.Sequence(), record.Time()}, record[blockfile.PrefixBytes:record.SubjectEnd()]
		at += int64(length)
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

// record returns the record at an offset, at least up to the end of its subject.
func (b *blockScan) record(at int64) (record blockfile.Record, err error) {
	if record, err = b.read(at, blockfile.PrefixBytes); err != nil {
		return nil, err
	}
	length := record.Length()
	if !record.Plausible() || at+int64(length) > b.size {
		return nil, errUnsupported
	}
	if b.ahead = readAheadBytes; length >= largeRecordBytes {
		b.ahead = leastReadBytes
	}
	if b.hash == nil {
		return b.read(at, record.SubjectEnd())
	}
	if record, err = b.read(at, length); err == nil && !record.Intact(b.hash) {
		return nil, errUnsupported
	}
	return record, err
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
