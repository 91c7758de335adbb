package jetstream

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/nats-io/nats.go"
)

// The headers of Weir's messages. Every other header belongs to the user.
const (
	headerFrame   = "Weir-Frame"   // "1": the message is a stored frame
	headerKey     = "Weir-Key"     // the record's key, where it is printable
	headerKeyB64  = "Weir-Key-B64" // the record's key in base64, where it is not
	headerTime    = "Weir-Time"    // the record's own time, microseconds
	headerNull    = "Weir-Null"    // "1": the record's value is null
	headerUser    = "Weir-Header"  // a user's header that NATS would drop or change: name:value, both in base64
	headerTxn     = "Weir-Txn"     // checkpoint;chunk;chunks;digest of an exactly-once sink
	headerPad     = "P"            // makes the frame behind the headers begin at a multiple of 8
	headerExpect  = "Nats-Expected-Last-Subject-Sequence"
	frameVersion1 = "1"
)

// setKey puts a record's key into its headers.
func setKey(h nats.Header, key []byte) {
	if headerText(key) {
		h[headerKey] = []string{string(key)}
		return
	}
	h[headerKeyB64] = []string{base64.StdEncoding.EncodeToString(key)}
}

// headerText tells whether a key is text that survives as a header's value:
// printable UTF-8 without blanks at the ends, which NATS trims.
func headerText(b []byte) bool {
	if len(b) > 0 && (b[0] == ' ' || b[len(b)-1] == ' ') {
		return false
	}
	for _, c := range b {
		if c < ' ' || c == 0x7f {
			return false
		}
	}
	return len(b) > 0 && utf8.Valid(b)
}

// record is a message that is one record.
type record struct {
	key, value []byte
	timeMicros int64
	headers    map[string][]byte // nil without user headers
}

// readRecord takes a message apart. stampMicros is the time the server stored it.
func readRecord(m *nats.Msg, stampMicros int64) (record, error) {
	r := record{value: m.Data, timeMicros: stampMicros}
	if len(m.Header) == 0 {
		r.key, _ = subjectKey(m.Subject)
		return r, nil
	}
	found := false
	for name, values := range m.Header {
		value := ""
		if len(values) > 0 {
			value = values[0]
		}
		switch name {
		case headerKey:
			r.key, found = []byte(value), true
		case headerKeyB64:
			key, err := base64.StdEncoding.DecodeString(value)
			if err != nil {
				return r, fmt.Errorf("header %s: %w", headerKeyB64, err)
			}
			r.key, found = key, true
		case headerTime:
			micros, err := strconv.ParseInt(value, 10, 64)
			if err != nil {
				return r, fmt.Errorf("header %s: %q is not a time in microseconds", headerTime, value)
			}
			r.timeMicros = micros
		case headerNull:
			r.value = nil
		case headerUser:
			for _, text := range values {
				name, value, err := unpackHeader(text)
				if err != nil {
					return r, err
				}
				r.setHeader(name, value)
			}
		default:
			if !reserved(name) {
				r.setHeader(name, []byte(value))
			}
		}
	}
	if !found {
		r.key, _ = subjectKey(m.Subject)
	}
	return r, nil
}

func (r *record) setHeader(name string, value []byte) {
	if r.headers == nil {
		r.headers = make(map[string][]byte)
	}
	r.headers[name] = value
}

// reserved tells whether a header is NATS's or Weir's own.
func reserved(name string) bool {
	return strings.HasPrefix(name, "Nats-") || strings.HasPrefix(name, "Weir-") || name == headerPad
}

// setRecord fills the headers of a message that is one record.
func setRecord(h nats.Header, r record, withTime bool) {
	if r.key != nil {
		setKey(h, r.key)
	}
	if r.value == nil {
		h[headerNull] = []string{"1"}
	}
	if withTime {
		h[headerTime] = []string{strconv.FormatInt(r.timeMicros, 10)}
	}
	for name, value := range r.headers {
		if survives(name, value) {
			h[name] = []string{string(value)}
		} else {
			h[headerUser] = append(h[headerUser], packHeader(name, value))
		}
	}
}

// survives tells whether a user's header arrives as it is: the client refuses some
// names, trims blanks, and makes blanks of line breaks.
func survives(name string, value []byte) bool {
	if name == "" || reserved(name) || bytes.ContainsAny(value, "\r\n") {
		return false
	}
	for _, c := range []byte(name) {
		if c <= ' ' || c > '~' || strings.IndexByte(`"()/,:;<=>?@[\]{}`, c) >= 0 {
			return false
		}
	}
	return len(value) == 0 || !blank(value[0]) && !blank(value[len(value)-1])
}

func blank(c byte) bool { return c == ' ' || c == '\t' }

func packHeader(name string, value []byte) string {
	return base64.StdEncoding.EncodeToString([]byte(name)) + ":" + base64.StdEncoding.EncodeToString(value)
}

func unpackHeader(text string) (name string, value []byte, err error) {
	first, second, _ := strings.Cut(text, ":")
	n, err := base64.StdEncoding.DecodeString(first)
	if err == nil {
		value, err = base64.StdEncoding.DecodeString(second)
	}
	if err != nil {
		return "", nil, fmt.Errorf("header %s: invalid value %.60q, expected a Base64-encoded name and value separated by a colon: %w", headerUser, text, err)
	}
	return string(n), value, nil
}

// headerBytes is what headers take in a message.
func headerBytes(h nats.Header) int {
	size := len("NATS/1.0\r\n") + len("\r\n")
	for name, values := range h {
		for _, v := range values {
			size += len(name) + len(v) + len(": \r\n")
		}
	}
	return size
}

// pad adds a header so that the message's data begins at a multiple of 8 of
// what the receiver allocates: its frame is then read where it stands.
func pad(h nats.Header) {
	size := headerBytes(h) + len(headerPad) + len(": \r\n")
	h[headerPad] = []string{"-------"[:(8-size%8)%8]}
}
