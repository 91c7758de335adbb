// Package trace traces individual records and calls, and exports the spans to OpenTelemetry
// collectors.
package trace

import (
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
)

// Header is the W3C Trace Context header.
const Header = "traceparent"

// Context identifies a span of a trace. The zero value means that nothing is traced.
type Context struct {
	High, Low uint64 // the trace ID
	Span      uint64 // 0 if there is none
}

// On reports whether the context belongs to a trace.
func (c Context) On() bool { return c.Span != 0 }

const (
	headerBytes = 55 // 00-TRACE-SPAN-01
	sampled     = 1  // of the flags
)

// Parse parses a header. It returns the zero Context if the header is invalid or the trace is not
// sampled.
func Parse(header []byte) Context {
	// A later version may append more fields.
	if len(header) < headerBytes || len(header) > headerBytes && (header[headerBytes] != '-' || string(header[:2]) == "00") {
		return Context{}
	}
	var b [1 + 16 + 8 + 1]byte
	at := 0
	for i, end := range [...]int{2, 35, 52, headerBytes} {
		from := [...]int{0, 3, 36, 53}[i]
		if i > 0 && header[from-1] != '-' {
			return Context{}
		}
		n, err := hex.Decode(b[at:], header[from:end])
		if err != nil {
			return Context{}
		}
		at += n
	}
	be := binary.BigEndian
	c := Context{be.Uint64(b[1:]), be.Uint64(b[9:]), be.Uint64(b[17:])}
	if b[0] == 0xff || b[25]&sampled == 0 || c.High|c.Low == 0 {
		return Context{}
	}
	return c
}

// String returns the header value.
func (c Context) String() string {
	b := make([]byte, 0, headerBytes)
	b = append(b, "00-"...)
	b = append(append(b, c.trace()...), '-')
	return string(append(append(b, number(c.Span)...), "-01"...))
}

func (c Context) trace() string { return number(c.High) + number(c.Low) }

func number(n uint64) string {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], n)
	return hex.EncodeToString(b[:])
}

// identity returns a unique span ID.
func identity() uint64 {
	for {
		if n := rand.Uint64(); n != 0 {
			return n
		}
	}
}
