package textfile

import (
	"bytes"

	"github.com/weirstream/weir/platform/record/format/csv"
)

// emptyRowBytes are the bytes of a spreadsheet row whose cells are all empty.
const emptyRowBytes = csv.Delimiters + "\" \r\n"

func isEmptyRow(text []byte) bool { return len(bytes.TrimLeft(text, emptyRowBytes)) == 0 }

// readAhead buffers the start of a stored file, so that finding its header does not depend on the size of each read.
func (r *Reader) readAhead() {
	for r.o.Stored && !r.ended && r.deferred == nil && r.end < headBytes {
		r.deferred = r.fill()
	}
}

// skipEmptyRows skips the empty rows at the start of a CSV file if a header follows them. Otherwise, they are data.
func (r *Reader) skipEmptyRows() (skipped bool, err error) {
	for {
		text := r.buf[r.start:r.end]
		rest := bytes.TrimLeft(text, emptyRowBytes)
		if r.ended || len(text) >= headBytes || bytes.IndexByte(rest, r.lineEnd) >= 0 {
			n := bytes.LastIndexByte(text[:len(text)-len(rest)], r.lineEnd) + 1
			if skipped = n > 0 && (r.laterHeader(n) > 0 || r.o.Schema == nil && r.o.Header == WithHeader); skipped {
				r.move(n)
			}
			return skipped, nil
		}
		if err := r.fill(); err != nil {
			return false, err
		}
	}
}
