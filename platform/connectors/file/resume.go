package file

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/weirstream/weir/platform/record/connector"
)

// A file's end is looked at for a line end: first as much as one write mostly
// has, then more.
const (
	tailBytes    = 1 << 20
	maxTailBytes = 64 << 20
)

// appendTo opens the one file of an at-least-once sink behind what it holds.
func (s *Sink) appendTo() (f *os.File, empty bool, err error) {
	f, err = s.cfg.Files.OpenFile(s.cfg.Path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		return nil, false, err
	}
	if empty, err = s.mend(f); err == nil {
		err = s.cfg.Files.SyncParents(s.cfg.Path)
	}
	if err != nil {
		return nil, false, errors.Join(err, f.Close())
	}
	return f, empty, nil
}

// mend makes the file end where a line ends. A process that was killed, or a disk
// that was full, leaves half a line; its record was in no checkpoint yet and is
// written again.
func (s *Sink) mend(f *os.File) (empty bool, err error) {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return true, err // a pipe or a device holds nothing that could be read again
	}
	old, err := s.cfg.Files.Open(s.cfg.Path)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, old.Close()) }()
	if err := s.sameHeader(old); err != nil {
		return false, err
	}
	whole, err := s.wholeLines(old, info.Size())
	if err != nil || whole == info.Size() {
		return false, err
	}
	rest := make([]byte, min(info.Size()-whole, tailBytes))
	if _, err := old.ReadAt(rest, whole); err != nil {
		return false, err
	}
	if s.cfg.Whole != nil && s.cfg.Whole(rest) {
		_, err := f.WriteString("\n") // somebody's editor left the line end out
		return false, err
	}
	if s.cfg.Log != nil {
		s.cfg.Log.Warn("truncating an incomplete last line that was probably left by a crash; the record will be written again",
			"file", s.cfg.Path, "bytes", info.Size()-whole, "line", string(rest[:min(len(rest), maxShown)]))
	}
	return whole == 0, f.Truncate(whole)
}

// maxShown is how much of a line the log repeats.
const maxShown = 200

// sameHeader refuses to write rows below the names of other columns.
func (s *Sink) sameHeader(old io.Reader) error {
	if s.cfg.Header == "" {
		return nil
	}
	want := s.cfg.Header + "\n"
	first := make([]byte, len(want)+maxShown)
	n, err := io.ReadFull(old, first)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	if n = min(n, len(want)); string(first[:n]) == want[:n] {
		return nil // perhaps half of it
	}
	line, _, _ := bytes.Cut(bytes.TrimRight(first, "\x00"), []byte{'\n'})
	return fmt.Errorf("%w: the file starts with %q instead of the header %q; move the file, or choose another path for the sink",
		connector.ErrPermanent, line, s.cfg.Header)
}

// wholeLines tells where the last whole line ends.
func (s *Sink) wholeLines(old io.ReaderAt, size int64) (int64, error) {
	for window := int64(tailBytes); ; window *= 2 {
		if window > maxTailBytes {
			return 0, fmt.Errorf("%w: the file is not line-based, because its last %d MiB contain no line break; choose another path for the sink", connector.ErrPermanent, maxTailBytes>>20)
		}
		from := max(size-window, 0)
		tail := make([]byte, size-from)
		if _, err := old.ReadAt(tail, from); err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		whole := tail
		if i := bytes.IndexByte(tail, '\n'); from > 0 && i >= 0 {
			whole = tail[i+1:]
		}
		if s.cfg.Quoted && spansLines(whole) {
			return wholeRows(io.NewSectionReader(old, 0, size))
		}
		if i := bytes.LastIndexByte(tail, '\n'); i >= 0 || from == 0 {
			return from + int64(i) + 1, nil
		}
	}
}

// spansLines tells whether quotes are open at the end of some line.
func spansLines(text []byte) bool {
	for line := range bytes.Lines(text) {
		if bytes.Count(line, quote)%2 == 1 {
			return true
		}
	}
	return false
}

var quote = []byte{'"'}

// wholeRows tells where the last line ends that does so outside of quotes, which
// only the text from its beginning can say.
func wholeRows(text io.Reader) (int64, error) {
	end, at, open := int64(0), int64(0), false
	buf := make([]byte, 256<<10)
	for {
		n, err := text.Read(buf)
		for i := 0; i < n; {
			next := bytes.IndexByte(buf[i:n], '"')
			if next < 0 {
				next = n - i
			}
			if last := bytes.LastIndexByte(buf[i:i+next], '\n'); last >= 0 && !open {
				end = at + int64(i+last) + 1
			}
			i += next + 1
			open = open != (i <= n)
		}
		at += int64(n)
		if errors.Is(err, io.EOF) {
			return end, nil
		}
		if err != nil {
			return 0, err
		}
	}
}
