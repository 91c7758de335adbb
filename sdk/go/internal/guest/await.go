package guest

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/weirstream/weir/sdk/go/internal/abi"
)

// AddEndpoint declares an endpoint.
func (f *Function) AddEndpoint(name string) {
	f.Fail(checkName("endpoint", name))
	if !slices.Contains(f.Endpoints, name) {
		f.Endpoints = append(f.Endpoints, name)
	}
}

// Workflow lists the type names of a workflow's signals and read-only handlers.
type Workflow struct{ Signals, ReadOnly []string }

// Awaits reports whether the function's handlers can await.
func (f *Function) Awaits() bool { return len(f.Endpoints) > 0 || f.Workflow != nil }

// Issue passes a request to the host and returns its number.
func (c *Call) Issue(request []byte) uint32 {
	StateAppend(abi.JournalState, c.Slot, request)
	c.issued++
	return c.issued - 1
}

// Response is the response to a request, or a completion.
type Response struct {
	Index    int               `json:"index"`
	Status   int               `json:"status"`
	Headers  map[string]string `json:"headers"`
	Typename string            `json:"typename"`
	Time     int64             `json:"time"`
	Code     string            `json:"code"`
	Error    string            `json:"error"`
	Effect   string            `json:"effect"`
	Body     []byte            `json:"-"`
}

// Response returns the response to a request. If it has not arrived, the result is nil and the call is suspended.
func (c *Call) Response(number uint32) *Response {
	key := le.AppendUint32(nil, number)
	n := StateGet(abi.JournalState, c.Slot, key, nil)
	if n < 0 {
		c.Suspended = true
		return nil
	}
	encoded := make([]byte, n)
	StateGet(abi.JournalState, c.Slot, key, encoded)
	head, body, _ := bytes.Cut(encoded, []byte{'\n'})
	r := &Response{Body: body}
	if err := json.Unmarshal(head, r); err != nil {
		Fatal("read a response: " + err.Error())
	}
	return r
}

var nextRequest = []byte("{\"step\":\"next\"}\n")

// nextCompletion waits for a step of a workflow. It returns nil if the handler is suspended or has a fault.
func (c *Call) nextCompletion() *Response {
	if c.Bytes > c.max {
		c.Fault(abi.CodeUser, c.outputTooLarge())
	}
	if c.fault != nil {
		c.Suspended = true
		return nil
	}
	c.flushOutputs()
	flushMetrics()
	c.Arena.Release()
	r := c.Response(c.Issue(nextRequest))
	if r != nil {
		c.Clock = max(c.Clock, r.Time)
	}
	return r
}

func (c *Call) withdraw(index int) {
	c.Issue([]byte(`{"step":"withdraw","index":` + strconv.Itoa(index) + "}\n"))
}
