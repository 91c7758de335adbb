package embednats

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// errNotPermitted starts as the errors of NATS do, so that clients report it as such.
var errNotPermitted = errors.New("Permissions Violation") //nolint:staticcheck // the text is part of the protocol

// confinement checks the input of a client that has access to only some subjects.
//
// NATS checks the subject of a message, but not the subjects to which JetStream then sends with its own permissions: the
// reply subject, and a consumer's delivery subject. Through them, a client could write to any stream and call the whole
// API. Both must therefore be in the client's inbox.
//
// The server must not read the input differently, so a confinement also rejects every irregular control line.
type confinement struct {
	inbox   string // a subject prefix that ends with a dot
	input   scanner
	headers int // the size of the headers in the inspected payload
	err     error
}

func newConfinement(inbox string) *confinement {
	c := &confinement{inbox: inbox}
	c.input.selects, c.input.response = c.checkLine, c.checkConsumer
	return c
}

// check returns an error if a chunk completes an operation that the client must not perform.
func (c *confinement) check(chunk []byte) error {
	if err := c.input.scan(chunk); err != nil {
		return err
	}
	return c.err
}

func (c *confinement) reject(format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("%w for %s", errNotPermitted, fmt.Sprintf(format, args...))
	}
}

// checkLine reports whether the line starts a request that creates or updates a consumer.
func (c *confinement) checkLine(line []byte) bool {
	line = bytes.TrimSuffix(line, []byte{'\r'})
	var buffer [6][]byte // one more than any message has
	fields := buffer[:0]
	for field := range bytes.FieldsFuncSeq(line, func(r rune) bool { return r == ' ' || r == '\t' }) {
		if len(fields) < len(buffer) {
			fields = append(fields, field)
		}
	}
	is := func(name string) bool {
		return len(fields) > 0 && len(fields[0]) == len(name) && bytes.EqualFold(fields[0], []byte(name))
	}
	switch {
	case bytes.IndexByte(line, '\r') >= 0:
	case is("PING"), is("PONG"), (is("SUB") || is("UNSUB") || is("CONNECT")) && len(fields) > 1:
		return false
	case is("PUB") && (len(fields) == 3 || len(fields) == 4):
		return c.checkMessage(fields[1:len(fields)-1], []byte{'0'}, fields[len(fields)-1])
	case is("HPUB") && (len(fields) == 4 || len(fields) == 5):
		return c.checkMessage(fields[1:len(fields)-2], fields[len(fields)-2], fields[len(fields)-1])
	}
	c.reject("the invalid operation %.40q", line)
	return false
}

// checkMessage takes the subject and the optional reply subject, and the sizes of the headers and of the whole payload.
func (c *confinement) checkMessage(subjects [][]byte, headerSize, totalSize []byte) bool {
	headers, headersErr := strconv.ParseUint(string(headerSize), 10, 30)
	size, err := strconv.ParseUint(string(totalSize), 10, 30)
	subject := subjects[0]
	createsConsumer := bytes.HasPrefix(subject, []byte("$JS.API.CONSUMER.CREATE.")) || bytes.HasPrefix(subject, []byte("$JS.API.CONSUMER.DURABLE.CREATE."))
	switch {
	case headersErr != nil || err != nil || headers > size || createsConsumer && size > maxInspectedBytes:
		c.reject("Publish to %.200q with an invalid size", subject)
	case len(subjects) > 1 && !bytes.HasPrefix(subjects[1], []byte(c.inbox)):
		c.reject("Publish with Reply of %.200q; set the inbox prefix of the client to %s", subjects[1], strings.TrimSuffix(c.inbox, "."))
	default:
		c.headers = int(headers)
		return createsConsumer && size > headers // NATS rejects an empty request
	}
	return false
}

func (c *confinement) checkConsumer(payload []byte) {
	var request server.CreateConsumerRequest
	if err := json.Unmarshal(payload[c.headers:], &request); err != nil {
		c.reject("an invalid consumer configuration")
	} else if request.Config.Direct || request.Config.Sourcing { // NATS exempts these from the limit of consumers per stream
		c.reject("a consumer with direct or sourcing, which are reserved for NATS servers")
	} else if to := request.Config.DeliverSubject; to != "" && !strings.HasPrefix(to, c.inbox) {
		c.reject("Delivery to %.200q; use a subject that starts with %s", to, c.inbox)
	}
}
