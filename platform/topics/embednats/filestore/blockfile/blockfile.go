// Package blockfile names and inspects the numbered files in which JetStream stores the messages of a stream.
package blockfile

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Suffix ends the name of each block.
const Suffix = ".blk"

// Flags in the sequence of a record.
const (
	Tombstone = 1 << 62 // the record deletes that message
	Erased    = 1 << 63
)

// Path returns the path of a block in a stream's directory msgs.
func Path(dir string, number uint64) string {
	return filepath.Join(dir, strconv.FormatUint(number, 10)+Suffix)
}

// Number returns the number in a file name, and reports whether the file is a block.
func Number(name string) (number uint64, ok bool) {
	digits, ok := strings.CutSuffix(name, Suffix)
	number, err := strconv.ParseUint(digits, 10, 64)
	return number, ok && err == nil
}

// FirstSequence returns the sequence of a block's first record, or 0 if that is a tombstone or is erased. The error is
// io.EOF if the block has no record.
//
//	| length 4 | sequence 8 | ...
func FirstSequence(path string) (uint64, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var field [8]byte
	if _, err := f.ReadAt(field[:], 4); err != nil {
		return 0, err
	}
	if sequence := binary.LittleEndian.Uint64(field[:]); sequence&(Tombstone|Erased) == 0 {
		return sequence, nil
	}
	return 0, nil
}

// LastChecksum returns the last bytes of a block, by which NATS recognizes an outdated index.
func LastChecksum(path string) (checksum [ChecksumBytes]byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return checksum, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil && info.Size() >= ChecksumBytes {
		_, err = f.ReadAt(checksum[:], info.Size()-ChecksumBytes)
	}
	return checksum, err
}
