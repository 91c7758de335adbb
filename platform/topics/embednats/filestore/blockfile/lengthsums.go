package blockfile

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

const (
	// sumsAttribute is the extended attribute of a block that has its LengthSums, followed by their CRC-32. It disappears
	// together with the file, and when NATS replaces the block with a compacted copy.
	sumsAttribute = "user.weir"
	// windowBytes is the size of a read. The payloads of larger records are not read.
	windowBytes = 16 << 10
	// identityBytes is the part of a record's prefix that has its length, its sequence and its time.
	identityBytes = PrefixBytes - 2
)

// LengthSums protects the lengths of the subjects and the headers in the first part of a block, which NATS's checksums omit. A
// changed length would move bytes between the subject, the headers and the payload.
//
// The sums apply only while that part has the same records. An outdated or missing value therefore causes no false report, and
// requires no sync.
type LengthSums struct {
	// End is the size of the covered part, which has Count records. The last one starts at Last, and was stored at LastTime.
	End, Last, Count uint32
	LastTime         int64
	// Identity is the CRC-32 of the records' lengths, sequences and times.
	Identity uint32
	// Sum adds the protected lengths. Weighted multiplies each by its record's number first, which locates a single change.
	Sum, Weighted int64
}

// Span is a range of offsets in a block, excluding the end.
type Span struct{ Start, End int }

// LoadLengthSums returns the zero value if a block has no intact sums.
func LoadLengthSums(path string) LengthSums {
	s, _ := loadSums(func(b []byte) (int, error) { return unix.Getxattr(path, sumsAttribute, b) }) // handled like a missing value
	return s
}

func loadSums(get func([]byte) (int, error)) (s LengthSums, err error) {
	b := make([]byte, binary.Size(s)+crc32.Size)
	n, err := get(b)
	if end := n - crc32.Size; err == nil && n == len(b) && crc32.ChecksumIEEE(b[:end]) == binary.LittleEndian.Uint32(b[end:]) {
		_, err = binary.Decode(b, binary.LittleEndian, &s)
	}
	return s, err
}

// RecordLengths extends the sums of a block to its last complete record. It can run concurrently with itself and with NATS.
// The error is errors.ErrUnsupported on a file system without extended attributes.
func RecordLengths(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	fd := int(f.Fd())
	before, err := loadSums(func(b []byte) (int, error) { return unix.Fgetxattr(fd, sumsAttribute, b) })
	if errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	s, w := before, window{file: f, size: info.Size()}
	if last := Record(w.read(s.Last, PrefixBytes)); last == nil || last.Time() != s.LastTime || int(s.Last)+last.Length() != int(s.End) {
		s = LengthSums{} // NATS has cut the block
	}
	for s.advance(&w) {
	}
	if s == before || s.Count == 0 {
		return nil
	}
	b, err := binary.Append(nil, binary.LittleEndian, s)
	if err != nil {
		return err
	}
	return unix.Fsetxattr(fd, sumsAttribute, binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b)), 0)
}

// advance adds the next record, and reports whether that is complete.
func (s *LengthSums) advance(w *window) bool {
	r := Record(w.read(s.End, PrefixBytes))
	if r == nil || r.Length() < PrefixBytes+ChecksumBytes || r.Length() > maxRecordBytes || int64(s.End)+int64(r.Length()) > w.size {
		return false
	}
	lengths := int64(r.SubjectEnd() - PrefixBytes)
	if body := r.bodyStart(); body > r.SubjectEnd() && body <= r.Length() {
		if r = w.read(s.End, body); r == nil {
			return false
		}
		lengths += int64(binary.LittleEndian.Uint32(r[r.SubjectEnd():]))
	}
	s.End, s.Last, s.Count, s.LastTime = s.End+uint32(r.Length()), s.End, s.Count+1, r.Time()
	s.Identity = crc32.Update(s.Identity, crc32.IEEETable, r[:identityBytes])
	s.Sum, s.Weighted = s.Sum+lengths, s.Weighted+lengths*int64(s.Count)
	return true
}

// Changed returns the record whose subject or headers have another length than when the sums were recorded, or the whole
// covered part if several have. The result is empty if none has. The sums must have been loaded before the content.
func (s LengthSums) Changed(content []byte) Span {
	sumUp := func(count int64) (now LengthSums) {
		w := window{size: int64(len(content)), data: content}
		for int64(now.Count) < count && now.advance(&w) {
		}
		return now
	}
	now := sumUp(int64(s.Count))
	if now == s || now.End != s.End || now.Identity != s.Identity {
		return Span{}
	}
	if change, weighted := now.Sum-s.Sum, now.Weighted-s.Weighted; change != 0 && weighted%change == 0 {
		if number := weighted / change; number >= 1 && number <= int64(s.Count) {
			found := sumUp(number)
			return Span{int(found.Last), int(found.End)}
		}
	}
	return Span{0, int(s.End)}
}

// window caches a part of a file. It requires no file if data has the whole content.
type window struct {
	file        io.ReaderAt
	size, start int64
	data        []byte
}

// read returns n bytes, which are valid until the next call, or nil if they cannot be read.
func (w *window) read(offset uint32, n int) []byte {
	at := int64(offset)
	if at+int64(n) > w.size {
		return nil
	}
	if at < w.start || at+int64(n) > w.start+int64(len(w.data)) {
		size := int(min(int64(max(n, windowBytes)), w.size-at))
		if cap(w.data) < size {
			w.data = make([]byte, size)
		}
		got, _ := w.file.ReadAt(w.data[:size], at) // a short read ends the walk
		if w.start, w.data = at, w.data[:got]; got < n {
			return nil
		}
	}
	return w.data[at-w.start:][:n]
}
