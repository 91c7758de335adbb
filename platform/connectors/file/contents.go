package file

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"iter"
	"os"
	"time"

	"github.com/weirstream/weir/platform/store/blob/bucket"
)

const (
	// headBytes is how much of a file's decompressed text identifies the files that it can have moved from.
	headBytes = 16 << 10
	// maxDrainedBytes is the size up to which the rest of an object is downloaded after its head, which keeps the connection open.
	maxDrainedBytes = 256 << 10
	scanBytes       = 256 << 10 // per read of a checksum
	// clockResolution is how long a later write can have the same time as an earlier one.
	clockResolution = 2 * time.Second
)

const headHashBits = 48

// prefixHashes returns the head of each prefix of a text: its length, followed by the upper bits of its FNV-1a hash.
func prefixHashes(text []byte) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		hash := uint64(14695981039346656037)
		for i, c := range text {
			hash = (hash ^ uint64(c)) * 1099511628211
			if !yield(uint64(i+1)<<headHashBits | hash>>(64-headHashBits)) {
				return
			}
		}
	}
}

func headOf(text []byte) (head uint64) {
	for head = range prefixHashes(text) { //nolint:revive // the last value is the result
	}
	return head
}

func headLength(head uint64) int { return int(head >> headHashBits) }

func hasHead(text []byte, head uint64) bool {
	return head != 0 && headLength(head) <= len(text) && headOf(text[:headLength(head)]) == head
}

// localMetadata returns a hash that changes with a file's contents, or 0 if the file is so new that it might not.
func localMetadata(info fs.FileInfo) uint32 {
	inode, changed := statusOf(info)
	if time.Since(changed).Abs() < clockResolution {
		return 0
	}
	return uint32(digestOf(fmt.Sprint(info.Size(), info.ModTime().UnixNano(), inode, changed.UnixNano()))) | 1
}

// remoteMetadata returns a hash of the size and the ETag, which survives a repeated upload, or else of the size and the
// modification time.
func remoteMetadata(f *bucket.File) uint32 {
	return uint32(digestOf(fmt.Sprint(f.SizeBytes, " ", cmp.Or(f.ETag, fmt.Sprint(nanos(f.Modified)))))) | 1
}

// nanos returns a time in nanoseconds, or 0 if it is unknown.
func nanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

// currentFile is a file as it is now. Its extent lacks the checksum until addChecksum is called.
type currentFile struct {
	extent
	name string
	text []byte   // the first bytes, decompressed
	file *os.File // nil for a remote file; it stays open, because the file can be renamed
}

var errReplacedSinceListing = errors.New("the file was replaced after it was listed")

// inspect opens a file, without the bytes that were appended since it was listed. The caller closes it, also after an error.
func (s *Source) inspect(ctx context.Context, name string, listed listedFile) (f *currentFile, err error) {
	f = &currentFile{name: name, extent: extent{Size: listed.size, Modified: nanos(listed.modified), Metadata: listed.metadata}}
	if s.cfg.Bucket != nil {
		o := &object{ctx: ctx, from: s.cfg.Bucket, info: bucket.File{Key: s.key(name), SizeBytes: listed.size}}
		defer o.Close()
		if err = s.readHead(f, o); err == nil && f.Size <= maxDrainedBytes {
			_, _ = io.Copy(io.Discard, o) // the head is complete
		}
		return f, err
	}
	f.extent = extent{}
	if f.file, err = s.cfg.Files.Open(name); err != nil {
		return f, err
	}
	info, err := f.file.Stat()
	switch {
	case err != nil:
		return f, err
	case listed.info == nil:
		listed.size = info.Size()
	case !os.SameFile(info, listed.info) || info.Size() < listed.size:
		return f, errReplacedSinceListing
	}
	f.extent = extent{Size: listed.size, Modified: nanos(info.ModTime()), Metadata: localMetadata(info), Identity: identityOf(f.file)}
	return f, s.readHead(f, io.NewSectionReader(f.file, 0, f.Size))
}

// readHead returns only I/O errors. The reader reports corrupt data.
func (s *Source) readHead(f *currentFile, from io.Reader) error {
	in := bufio.NewReader(from)
	magic, err := in.Peek(len(zstdMagic))
	if compression := compressionOf(bytes.NewReader(magic)); err == nil || errors.Is(err, io.EOF) {
		var text io.ReadCloser
		if text, err = decompress(compression, in, s.cfg.Memory); err == nil {
			defer text.Close()
			f.text, err = io.ReadAll(io.LimitReader(text, headBytes))
		}
		f.Head, f.Compressed = headOf(f.text), compression != Plain
	}
	if _, failed := errors.AsType[*fs.PathError](err); failed {
		return err
	}
	return nil
}

func (f *currentFile) close() {
	if f.file != nil {
		_ = f.file.Close() // nothing was written
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// scan extends the checksum of a prefix up to a size, and counts the lines in between.
func scan(ctx context.Context, f io.ReaderAt, prefix extent, size int64) (checksum uint32, lines int64, _ error) {
	checksum = prefix.Checksum
	buffer := make([]byte, min(max(size-prefix.Size, 0), scanBytes))
	for at := prefix.Size; at < size; at += scanBytes {
		part := buffer[:min(size-at, scanBytes)]
		if n, err := f.ReadAt(part, at); n < len(part) || ctx.Err() != nil {
			return 0, 0, cmp.Or(ctx.Err(), err)
		}
		checksum, lines = crc32.Update(checksum, castagnoli, part), lines+int64(bytes.Count(part, []byte{'\n'}))
	}
	return checksum, lines, nil
}

// addChecksum completes the extent of a local file. It does not read a prefix that is known to match.
func (f *currentFile) addChecksum(ctx context.Context, prefix extent) (err error) {
	if f.Compressed {
		prefix = extent{}
	}
	if f.file != nil {
		if f.Checksum, _, err = scan(ctx, f.file, prefix, f.Size); errors.Is(err, io.EOF) {
			return errReplacedSinceListing
		}
	}
	return err
}

// prefixMatch describes a file that starts with an extent.
type prefixMatch struct {
	lines int64  // in the extent
	edge  []byte // the last byte of the extent, and up to two bytes after it
}

func (m *prefixMatch) longer() bool { return len(m.edge) > 1 }

// startsWith compares a local file, or its decompressed text, with an extent. It returns nil if they differ.
func (s *Source) startsWith(ctx context.Context, f *currentFile, read extent) (*prefixMatch, error) {
	if read.Size <= 0 || read.Head != 0 && !hasHead(f.text, read.Head) {
		return nil, nil
	}
	var contents io.ReaderAt = io.NewSectionReader(f.file, 0, f.Size)
	if f.Compressed && !read.Compressed {
		text := s.textOf(f.file)
		defer text.close()
		contents = text
	}
	checksum, lines, err := scan(ctx, contents, extent{}, read.Size-1) // compressed text can only be read forward
	edge, n := make([]byte, 3), 0
	if err == nil {
		n, err = contents.ReadAt(edge, read.Size-1)
	}
	if _, failed := errors.AsType[*fs.PathError](err); failed || ctx.Err() != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	if n == 0 || crc32.Update(checksum, castagnoli, edge[:1]) != read.Checksum {
		return nil, nil
	}
	return &prefixMatch{lines + int64(bytes.Count(edge[:1], []byte{'\n'})), edge[:n]}, nil
}
