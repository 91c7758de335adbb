// Package journal implements a file of records, each of which is durable after one write and one sync. It is placed in front
// of storage whose own syncs are more expensive, and is removed once that storage contains the records. See docs/internals/commits.md.
//
// Integers are little-endian. The salt is random, so that the data of a record cannot imitate another record.
//
//	file:   | "WJN1" 4 | salt 8 | CRC32C of both 4 | records | zeros |
//	record: | salt 8 | CRC32C of the rest 4 | length 4 | data |
package journal

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

const (
	magic       = "WJN1"
	saltBytes   = 8
	headerBytes = 16 // of the file, and of a record
	// The file grows by whole pages, because a sync is cheaper if the size has not changed.
	pageBytes = 4 << 10
	// Space is allocated ahead, so that a sync does not have to write the free space map too.
	preallocateBytes = 256 << 10
)

// ErrDamaged means that a durable part of a journal is invalid.
var ErrDamaged = errors.New("checksum mismatch")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Writer appends to a journal. It is not safe for concurrent use.
type Writer struct {
	path      string
	file      *os.File // nil before the first record
	salt      [saltBytes]byte
	end, size int64 // of the records, and of the file
	allocated int64 // by preallocate, if it has succeeded
	buffer    []byte
	failure   error
}

// NewWriter returns a writer whose first record creates the file, which must not exist.
func NewWriter(path string) *Writer { return &Writer{path: path} }

// Size returns the bytes that have been appended.
func (w *Writer) Size() int64 { return w.end }

// Append stores a record durably. An error lasts until Remove, because a second sync can succeed without writing anything.
func (w *Writer) Append(data []byte) error {
	if w.file == nil && w.failure == nil {
		w.failure = w.create()
	}
	if w.failure != nil {
		return w.failure
	}
	b := append(append(w.buffer[:0], w.salt[:]...), 0, 0, 0, 0)
	b = append(binary.LittleEndian.AppendUint32(b, uint32(len(data))), data...)
	binary.LittleEndian.PutUint32(b[saltBytes:], crc32.Checksum(b[saltBytes+4:], castagnoli))
	at := w.end
	if w.end += int64(len(b)); w.end > w.allocated {
		w.allocated = w.end + preallocateBytes
		preallocate(w.file, at, w.allocated-at)
	}
	if w.end > w.size {
		w.size = (w.end + pageBytes - 1) / pageBytes * pageBytes
		b = append(b, make([]byte, w.size-w.end)...)
	}
	w.buffer = b
	if _, w.failure = w.file.WriteAt(b, at); w.failure == nil {
		w.failure = syncData(w.file)
	}
	return w.failure
}

// create syncs the header by itself, so a longer file always has a valid one.
func (w *Writer) create() (err error) {
	if w.file, err = os.OpenFile(w.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return err
	}
	_, _ = rand.Read(w.salt[:]) // never fails
	w.end = headerBytes
	_, err = w.file.Write(header(w.salt[:]))
	return errors.Join(err, w.file.Sync(), syncEntry(w.path))
}

func header(salt []byte) []byte {
	b := append([]byte(magic), salt...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// Close closes the file and keeps it.
func (w *Writer) Close() {
	if w.file != nil {
		_ = w.file.Close() // all records have been synced
	}
	w.file, w.failure = nil, fs.ErrClosed
}

// Remove deletes the file durably, if it exists. The next record creates it again.
func (w *Writer) Remove() error {
	w.Close()
	if err := os.Remove(w.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := syncEntry(w.path); err != nil {
		return err
	}
	*w = Writer{path: w.path}
	return nil
}

func syncEntry(path string) error {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	if err = dir.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil // the file system changes directories synchronously
	}
	return errors.Join(err, dir.Close())
}

// Read returns the records of a journal, or none if it does not exist. An invalid last record is omitted, because its
// append may have been interrupted. With ErrDamaged, Read returns the records before the damage.
func Read(path string) ([][]byte, error) {
	b, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	records, err := parse(b)
	if err != nil {
		err = fmt.Errorf("read %s: %w after %d records", path, err, len(records))
	}
	return records, err
}

func parse(b []byte) (records [][]byte, err error) {
	if len(b) <= headerBytes {
		return nil, nil
	}
	salt := b[len(magic):][:saltBytes]
	b, valid := bytes.CutPrefix(b, header(salt))
	if !valid {
		return nil, ErrDamaged
	}
	for len(b) >= headerBytes && bytes.HasPrefix(b, salt) {
		end := headerBytes + int64(binary.LittleEndian.Uint32(b[saltBytes+4:]))
		if end > int64(len(b)) || crc32.Checksum(b[saltBytes+4:end], castagnoli) != binary.LittleEndian.Uint32(b[saltBytes:]) {
			break
		}
		records, b = append(records, b[headerBytes:end:end]), b[end:]
	}
	if len(b) > 0 && bytes.Contains(b[1:], salt) { // a record is started only when the previous one is durable
		return records, ErrDamaged
	}
	return records, nil
}
