package file

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
)

// endsRecord reports whether text that ends with a byte has no unfinished record.
func (c *SourceConfig) endsRecord(last byte) bool {
	return last == '\n' || last == '\r' || c.Text.Format != "csv" && c.Text.Format != "raw" && (last == '}' || last == ']')
}

// endsInLine reports whether a local file is uncompressed text whose last line is unfinished.
func (c *SourceConfig) endsInLine(name string, size int64) bool {
	if c.Bucket != nil || c.Rows != nil {
		return false
	}
	f, err := c.Files.Open(name)
	if err != nil {
		return false // the reader reports the error
	}
	defer f.Close()
	last := []byte{0}
	_, _ = f.ReadAt(last, size-1)
	return compressionOf(f) == Plain && last[0] != 0 && !c.endsRecord(last[0]) // UTF-16 ends with 0
}

// The reasons why a file cannot be continued. They follow the file's name in a message.
var (
	errRewritten = errors.New("was changed or replaced after it was read; only uncompressed text files can grow, so give other files new names")
	errLineGrew  = errors.New("continues a line that was already read as a row, so that row was truncated; write whole lines, " +
		"or write the file under a name that starts with a dot and then rename it")
)

// continuation returns the position of the bytes that were appended to an extent.
func (c *SourceConfig) continuation(read extent, m *prefixMatch) (position, error) {
	if !read.Appendable {
		return position{}, errRewritten
	}
	at, last, next := position{read.Size, m.lines}, m.edge[0], m.edge[1:]
	switch { // skip the rest of the last line's terminator
	case last == '\n':
	case bytes.HasPrefix(next, []byte("\r\n")):
		at.Offset, at.Line = at.Offset+2, at.Line+1
	case next[0] == '\n', next[0] == '\r' && last != '\r':
		at.Offset, at.Line = at.Offset+1, at.Line+1
	case !c.endsRecord(last):
		return position{}, errLineGrew
	}
	return at, nil
}

// filePrefix is a file without the bytes that were appended after it was listed, which can end within a line.
type filePrefix struct {
	*io.SectionReader
	file diskFile
}

var errTruncated = errors.New("the file was truncated while it was read")

// Read implements io.Reader. It fails instead of ending early, which would truncate a line.
func (f filePrefix) Read(p []byte) (int, error) {
	n, err := f.SectionReader.Read(p)
	if at, _ := f.Seek(0, io.SeekCurrent); errors.Is(err, io.EOF) && at < f.Size() {
		err = &fs.PathError{Op: "read", Path: f.file.Name(), Err: errTruncated}
	}
	return n, err
}

// Close implements io.Closer.
func (f filePrefix) Close() error { return f.file.Close() }

func (f filePrefix) size() (int64, error) { return f.file.size() }
