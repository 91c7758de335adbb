package wal

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// A log file is a sequence of records. Integers are little-endian.
//
//	| "WAL1" 4 | checksum 4 | kind 1 | name length 2 | data length 4 | name | data |
//
// The checksum is the CRC32C of the file's name and the rest of the record. File names have a random part, so the data
// of an object cannot imitate a record.
const (
	magic       = "WAL1"
	sumOffset   = 4
	kindOffset  = 8
	nameOffset  = 9
	sizeOffset  = 11
	headerBytes = 15

	kindPut    = 1
	kindDelete = 2
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type record struct {
	kind byte
	name string
	data []byte
}

func checksum(file string, encoded []byte) uint32 {
	return crc32.Update(crc32.Checksum([]byte(file), castagnoli), castagnoli, encoded[kindOffset:])
}

// encode appends the bytes of the record in a file to buffer.
func (r record) encode(buffer []byte, file string) []byte {
	b := append(append(buffer, magic...), 0, 0, 0, 0, r.kind)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(r.name)))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(r.data)))
	b = append(append(b, r.name...), r.data...)
	binary.LittleEndian.PutUint32(b[len(buffer)+sumOffset:], checksum(file, b[len(buffer):]))
	return b
}

// nextRecord returns the first intact record in b and the offset of its end, which is 0 if there is none. It skips other
// bytes, so that a damaged record does not cost the objects of other pipelines.
func nextRecord(b []byte, file string) (r record, end int) {
	for start := 0; ; start++ {
		skipped := bytes.Index(b[start:], []byte(magic))
		if start += skipped; skipped < 0 || len(b)-start < headerBytes {
			return record{}, 0
		}
		rest := b[start:]
		nameEnd := headerBytes + int(binary.LittleEndian.Uint16(rest[nameOffset:]))
		size := binary.LittleEndian.Uint32(rest[sizeOffset:])
		if size > MaxObjectBytes || nameEnd+int(size) > len(rest) {
			continue
		}
		if rest = rest[:nameEnd+int(size)]; checksum(file, rest) == binary.LittleEndian.Uint32(rest[sumOffset:]) {
			return record{rest[kindOffset], string(rest[headerBytes:nameEnd]), rest[nameEnd:]}, start + len(rest)
		}
	}
}
