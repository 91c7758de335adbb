package recordmeta

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
)

// The metadata of NATS messages, in addition to Timestamp, Headers and subject.N. Record.Key contains the subject.
const (
	Subject  Column = "subject"
	Sequence Column = "sequence"
)

// CheckMessage is like Check for the messages of a NATS subject.
func (m Column) CheckMessage(t *schema.Type) error {
	switch {
	case m == Timestamp, m == Headers:
		return m.Check(t)
	case m != Sequence && m != Subject && m.tokenNumber() == 0:
		return fmt.Errorf("unknown metadata key %q; the available keys are subject, subject.N (from 1), sequence, timestamp and headers", m)
	case m == Sequence && t.Kind != schema.Int64:
		return fmt.Errorf("metadata %s has type BIGINT, but the column has type %s", m, t)
	case m != Sequence && t.Kind != schema.Utf8:
		return fmt.Errorf("metadata %s has type STRING, but the column has type %s", m, t)
	}
	return nil
}

// tokenNumber returns the N of subject.N, or 0 for other metadata.
func (m Column) tokenNumber() int {
	text, ok := strings.CutPrefix(string(m), "subject.")
	if n, err := strconv.Atoi(text); ok && err == nil {
		return max(n, 0)
	}
	return 0
}

// token returns the nth token of a subject, or nil if it has fewer.
func token(subject []byte, n int) (found []byte) {
	for ; n > 0; n-- {
		if subject == nil {
			return nil
		}
		found, subject, _ = bytes.Cut(subject, []byte("."))
	}
	return found
}
