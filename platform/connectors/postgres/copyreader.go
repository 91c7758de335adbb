package postgres

import (
	"io"
	"strconv"
	"sync"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// copyReader encodes rows in the text format of COPY while the server inserts the preceding ones.
type copyReader struct {
	encoders []*encoder
	columns  []int
	progress func()

	mu      sync.Mutex // after a failure, the client's goroutine can outlive its call
	batches []*batch.Batch
	next    int // in the first batch
	text    []byte
	sent    int // of text
	value   []byte
}

// Read implements io.Reader.
func (r *copyReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.text)-r.sent < len(p) {
		r.text, r.sent = append(r.text[:0], r.text[r.sent:]...), 0
	}
	for len(r.text) < len(p) && len(r.batches) > 0 {
		b := r.batches[0]
		r.text = r.appendRow(r.text, b, b.Row(r.next))
		if r.next++; r.next == b.Len() {
			r.batches, r.next = r.batches[1:], 0
			r.progress()
		}
	}
	n := copy(p, r.text[r.sent:])
	if r.sent += n; n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// close ends the use of the batches.
func (r *copyReader) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.batches = nil
}

func (r *copyReader) appendRow(dst []byte, b *batch.Batch, row int) []byte {
	for i, at := range r.columns {
		if i > 0 {
			dst = append(dst, '\t')
		}
		switch c, e := &b.Columns[at], r.encoders[at]; {
		case c.Null(row):
			dst = append(dst, `\N`...)
		case c.Type.Kind == schema.Utf8 && !e.bytes:
			dst = appendCopyText(dst, c.BytesAt(row))
		case c.Type.Kind.Integer():
			dst = strconv.AppendInt(dst, c.IntAt(row), 10)
		default:
			r.value = e.value(r.value[:0], c, row)
			dst = appendCopyText(dst, r.value)
		}
	}
	return append(dst, '\n')
}

var copyEscapeOf = [256]byte{'\\': '\\', '\t': 't', '\n': 'n', '\r': 'r'}

func appendCopyText(dst, value []byte) []byte {
	from := 0
	for i, c := range value {
		if escape := copyEscapeOf[c]; escape != 0 {
			dst, from = append(append(dst, value[from:i]...), '\\', escape), i+1
		}
	}
	return append(dst, value[from:]...)
}
