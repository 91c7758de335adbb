// Package chunkstream carries files of any length through streams of messages.
package chunkstream

import "io"

// Size is the payload size of every message except the last.
const Size = 1 << 20

// Writer splits a byte stream into messages.
type Writer struct {
	send func([]byte) error
	buf  []byte
}

// NewWriter returns a writer that passes chunks to send, which must not retain them.
func NewWriter(send func([]byte) error) *Writer { return &Writer{send: send} }

// Write implements io.Writer.
func (w *Writer) Write(b []byte) (int, error) {
	w.buf = append(w.buf, b...)
	rest := w.buf
	for ; len(rest) >= Size; rest = rest[Size:] {
		if err := w.send(rest[:Size]); err != nil {
			return 0, err
		}
	}
	w.buf = append(w.buf[:0], rest...)
	return len(b), nil
}

// Flush sends the buffered bytes.
func (w *Writer) Flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	rest := w.buf
	w.buf = w.buf[:0]
	return w.send(rest)
}

// Message is a message that contains a chunk.
type Message interface{ GetData() []byte }

// Reader concatenates the chunk of first and the chunks that next receives until io.EOF.
func Reader[M Message](first M, next func() (M, error)) io.Reader {
	return &reader[M]{next: next, rest: first.GetData()}
}

type reader[M Message] struct {
	next func() (M, error)
	rest []byte
}

func (r *reader[M]) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		m, err := r.next()
		if err != nil {
			return 0, err
		}
		r.rest = m.GetData()
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
