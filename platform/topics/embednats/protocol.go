package embednats

import (
	"bytes"
	"errors"
	"strconv"
)

const (
	// maxControlLine exceeds the limit of NATS for clients, and the length of its INFO lines.
	maxControlLine = 32 << 10
	// maxInspectedBytes is the size of the largest payload that a scanner reports.
	maxInspectedBytes = 64 << 10
	lineEndBytes      = len("\r\n")
)

var errControlLine = errors.New("control line is too long")

// scanner finds the messages in one direction of the NATS client protocol, which it receives in chunks of any size. A message
// is a control line, which ends with the size of the payload, followed by the payload and a line end:
//
//	PUB  subject [reply] size            MSG  subject sid [reply] size
//	HPUB subject [reply] headers size    HMSG subject sid [reply] headers size
//
// All other operations are single lines. The scanner validates nothing, because the server does.
type scanner struct {
	// response receives the payload of each MSG and HMSG without a reply subject, before scan returns. It can be nil.
	response func(payload []byte)
	// selects, if set, receives every control line, and reports whether response receives the payload instead.
	selects func(line []byte) bool
	// started, if set, receives the subjects of each message, which are valid until it returns. It reports whether response
	// receives the payload in any case.
	started func(subject, reply []byte) bool
	// skipped, if set, receives the parts of all other payloads, with their line ends.
	skipped func(part []byte)

	partial []byte // the start of a control line, or of an inspected payload
	size    int    // of the current payload, including the line end
	left    int    // the bytes of that payload that have not arrived
	inspect bool
}

// incomplete returns the size of a message whose payload has not arrived in full, or 0.
func (s *scanner) incomplete() int {
	if s.left == 0 {
		return 0
	}
	return s.size
}

func (s *scanner) scan(chunk []byte) error {
	for len(chunk) > 0 {
		if s.left > 0 {
			n := min(s.left, len(chunk))
			s.payload(chunk[:n])
			chunk = chunk[n:]
			continue
		}
		line, rest, complete := bytes.Cut(chunk, []byte{'\n'})
		if len(s.partial)+len(line) > maxControlLine {
			return errControlLine
		}
		if !complete {
			s.partial = append(s.partial, line...)
			return nil
		}
		s.controlLine(s.join(line))
		chunk = rest
	}
	return nil
}

// join returns the line or payload that ends with last.
func (s *scanner) join(last []byte) []byte {
	if len(s.partial) > 0 {
		last, s.partial = append(s.partial, last...), nil
	}
	return last
}

func (s *scanner) payload(part []byte) {
	switch s.left -= len(part); {
	case !s.inspect:
		if s.skipped != nil {
			s.skipped(part)
		}
	case s.left > 0:
		s.partial = append(s.partial, part...)
	default:
		s.response(s.join(part)[:s.size-lineEndBytes])
	}
}

func (s *scanner) controlLine(line []byte) {
	selected := s.selects != nil && s.selects(line)
	var first [4][]byte
	var last []byte
	fields := 0
	for field := range bytes.FieldsFuncSeq(line, func(r rune) bool { return r == ' ' || r == '\t' || r == '\r' }) {
		if fields < len(first) {
			first[fields] = field
		}
		fields, last = fields+1, field
	}
	operation, sizes := first[0], 1
	if len(operation) > 0 && (operation[0] == 'H' || operation[0] == 'h') {
		operation, sizes = operation[1:], 2
	}
	delivers, replyAt := bytes.EqualFold(operation, []byte("MSG")), 2
	if delivers {
		replyAt++
	} else if !bytes.EqualFold(operation, []byte("PUB")) {
		return
	}
	size, err := strconv.ParseUint(string(last), 10, 30)
	if err != nil {
		return
	}
	var reply []byte
	if fields > replyAt+sizes {
		reply = first[replyAt]
	}
	selected = s.started != nil && s.started(first[1], reply) || selected || s.selects == nil && delivers && fields == replyAt+sizes
	s.size = int(size) + lineEndBytes
	s.left = s.size
	s.inspect = s.response != nil && size <= maxInspectedBytes && selected
}
