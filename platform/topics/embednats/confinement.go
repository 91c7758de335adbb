package embednats

import (
	"bytes"
	"cmp"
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
	inbox  string         // a subject prefix that ends with a dot
	owner  *consumerOwner // nil if the client can use all consumers
	input  scanner
	output []byte
	err    error

	// The message whose payload is inspected.
	call    consumerCall
	reply   string
	headers int // their size
}

func newConfinement(g *Grant, consumers consumerDirectory) *confinement {
	c := &confinement{inbox: g.Inbox}
	if g.ConsumerOwner != "" {
		c.owner = &consumerOwner{name: g.ConsumerOwner, directory: consumers}
	}
	c.input.selects, c.input.response, c.input.skipped = c.filterLine, c.filterCall, c.pass
	return c
}

// filter returns the input for the server, which is valid until the next call. If the chunk completes an operation that
// the client must not perform, it returns the input before that operation, and an error.
func (c *confinement) filter(chunk []byte) ([]byte, error) {
	c.output = c.output[:0]
	err := c.input.scan(chunk)
	return c.output, cmp.Or(c.err, err)
}

func (c *confinement) pass(input []byte) {
	if c.err == nil {
		c.output = append(c.output, input...)
	}
}

func (c *confinement) filterLine(line []byte) bool {
	inspects := c.checkLine(line)
	if !inspects {
		c.pass(line)
		c.pass([]byte{'\n'})
	}
	return inspects
}

func (c *confinement) reject(format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("%w for %s", errNotPermitted, fmt.Sprintf(format, args...))
	}
}

// checkLine reports whether the line starts a message whose payload filterCall must inspect.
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
	call, inspects := parseConsumerCall(subject)
	inspects = inspects && (c.owner != nil || call.kind == createsConsumer)
	switch {
	case headersErr != nil || err != nil || headers > size || inspects && size > maxInspectedBytes:
		c.reject("Publish to %.200q with an invalid size", subject)
	case len(subjects) > 1 && !bytes.HasPrefix(subjects[1], []byte(c.inbox)):
		c.reject("Publish with Reply of %.200q; set the inbox prefix of the client to %s", subjects[1], strings.TrimSuffix(c.inbox, "."))
	default:
		if c.call, c.reply, c.headers = call, "", int(headers); inspects && len(subjects) > 1 {
			c.reply = string(subjects[1])
		}
		return inspects
	}
	return false
}

// filterCall passes on a message that addresses a consumer. If the owner cannot be looked up, it drops the message, and
// the client retries as it does whenever JetStream is unavailable.
func (c *confinement) filterCall(payload []byte) {
	if c.err != nil {
		return
	}
	subject, headers, body := c.call.subject(), payload[:c.headers], payload[c.headers:]
	var err error
	switch {
	case c.call.kind != createsConsumer:
		subject, err = c.owner.use(c.call)
	case len(body) > 0: // NATS rejects an empty request
		if request := c.checkConsumer(body); c.err == nil && c.owner != nil {
			subject, body, err = c.owner.create(c.call, request)
		}
	}
	switch {
	case errors.Is(err, errNotPermitted):
		c.err = err
	case err != nil:
	case len(headers) > 0:
		c.pass(fmt.Appendf(nil, "HPUB %s %s %d %d\r\n%s%s\r\n", subject, c.reply, len(headers), len(headers)+len(body), headers, body))
	default:
		c.pass(fmt.Appendf(nil, "PUB %s %s %d\r\n%s\r\n", subject, c.reply, len(body), body))
	}
}

func (c *confinement) checkConsumer(body []byte) (request server.CreateConsumerRequest) {
	if err := json.Unmarshal(body, &request); err != nil {
		c.reject("an invalid consumer configuration")
	} else if request.Config.Direct || request.Config.Sourcing { // NATS exempts these from the limit of consumers per stream
		c.reject("a consumer with direct or sourcing, which are reserved for NATS servers")
	} else if to := request.Config.DeliverSubject; to != "" && !strings.HasPrefix(to, c.inbox) {
		c.reject("Delivery to %.200q; use a subject that starts with %s", to, c.inbox)
	}
	return request
}
