// Package process calls functions that run in a process of the user, over HTTP. See ADR 207.
//
// A call counts against its rows only if the process reports that they have crashed or stalled a worker. Any other failure is
// an UnavailableError, because the process can stop at any time.
package process

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/wasmhost"
)

// startTimeout is how much longer than its time limit a call can take, to start a process or wait for one of its workers.
const startTimeout = 2 * time.Minute

// ErrMismatch reports that the process serves a function with another declaration.
var ErrMismatch = errors.New("the process does not match the pipeline")

var errNoResult = errors.New("a call has exceeded its time limit without a result; check that the process has enough workers, " +
	"and that no proxy waits for the end of a request")

// UnavailableError is the failure of a call that can be repeated.
type UnavailableError struct{ cause error }

func (e *UnavailableError) Error() string { return "the process is unavailable: " + e.cause.Error() }
func (e *UnavailableError) Unwrap() error { return e.cause }

// Endpoint returns the configuration of the client for a process.
func Endpoint(p *manifest.Process) endpoint.Config {
	return endpoint.Config{URL: p.URL, CA: p.CA, Headers: map[string]string{"Authorization": "Bearer " + p.Token}}
}

// Options describe the function that an Instance calls.
type Options struct {
	// Send sends a request, whose URL is relative to that of the process.
	Send     func(*http.Request) (*http.Response, error)
	Function *manifest.Function
	Config   json.RawMessage
	Imports  wasmhost.Imports
	// Timeout is the time for which a worker can run one call.
	Timeout time.Duration
}

// Instance calls one function. Like a sandbox, it belongs to one goroutine at a time.
type Instance struct {
	send    func(*http.Request) (*http.Response, error)
	imports wasmhost.Imports
	start   start
	reads   bool // the function can read during a call

	messages messageReader
	response *bufio.Reader
	page     []byte
	clock    int64
	logged   int // lines since the start of the call, or since FlushLog
	stats    wasmhost.Stats
}

// New returns an instance. It connects at its first call.
func New(o Options) *Instance {
	f := o.Function
	in := &Instance{
		send: o.Send, imports: o.Imports, response: bufio.NewReader(nil),
		start: start{Function: f.Name, Fingerprint: f.Fingerprint, Config: cmp.Or(string(o.Config), "{}"), TimeoutMs: o.Timeout.Milliseconds()},
		reads: len(f.BroadcastState)+len(f.Endpoints)+len(f.Models) > 0 || f.Workflow != nil,
	}
	for _, s := range f.State {
		in.reads = in.reads || s.Form == manifest.Hosted
	}
	return in
}

// Call sends the call container that write fills in, and returns the effects, which are valid until the next call.
func (in *Instance) Call(ctx context.Context, size int, write func(dst []byte), options wasmhost.CallOptions) ([]byte, error) {
	in.start.Entropy, in.clock, in.logged = options.Entropy, options.ClockMicros, 0
	head, err := json.Marshal(in.start)
	if err != nil {
		return nil, fmt.Errorf("encode a call: %w", err)
	}
	messages, body := appendMessage(make([]byte, 0, 2*headerBytes+len(head)+size), kindStart, len(head)) // net/http can keep it after a failure
	copy(body, head)
	messages, body = appendMessage(messages, kindCall, size)
	write(body)

	limit := time.Duration(in.start.TimeoutMs)*time.Millisecond + startTimeout
	bounded, cancel := context.WithTimeoutCause(ctx, limit, errNoResult)
	defer cancel()
	defer func(started time.Time) { in.stats.GuestTime += time.Since(started) }(time.Now())
	in.stats.Calls++
	out, err := in.exchange(bounded, messages, cmp.Or(options.MaxOutputBytes, wasmhost.DefaultMaxOutputBytes))
	_, trapped := errors.AsType[*wasmhost.Trap](err)
	switch {
	case err == nil || trapped || errors.Is(err, ErrMismatch) || errors.Is(err, wasmhost.ErrOpen) || errors.Is(err, connector.ErrPermanent):
		return out, err
	case ctx.Err() != nil:
		return nil, ctx.Err()
	}
	return nil, &UnavailableError{cmp.Or(context.Cause(bounded), err)}
}

func (in *Instance) exchange(ctx context.Context, messages []byte, limit uint32) ([]byte, error) {
	open := &openBody{pending: messages, replies: make(chan []byte, 1)}
	endRequest := sync.OnceFunc(func() { close(open.replies) })
	defer endRequest()
	var body io.Reader = open
	if !in.reads { // such a request passes through any proxy
		body = bytes.NewReader(messages)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "/call", body)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/octet-stream")
	response, err := in.send(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // it only explains the status
		return nil, fmt.Errorf("status %d: %.300s", response.StatusCode, strings.TrimSpace(string(text)))
	}
	in.response.Reset(response.Body)
	out, err := in.converse(ctx, open, limit)
	if endRequest(); err == nil {
		_, _ = in.response.ReadByte() // the connection is reused only after the end of the response
	}
	return out, err
}

// converse serves the imports of a call until its last message.
func (in *Instance) converse(ctx context.Context, request *openBody, limit uint32) ([]byte, error) {
	for {
		kind, body, err := in.messages.next(in.response, limit)
		switch {
		case errors.Is(err, errTooLarge):
			return nil, trap(wasmhost.ErrOutputTooLarge, abi.NoCause, err)
		case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
			return nil, errors.New("it closed the connection during a call")
		case err != nil:
			return nil, err
		case kind < kindLog:
			return result(kind, body)
		}
		c, err := parseImport(body)
		if err != nil {
			return nil, trap(wasmhost.ErrBadAnswer, abi.NoCause, err)
		}
		reply, err := in.serve(kind, c)
		if err == nil && reply != nil && !in.reads {
			err = errors.New("the function has no state that it can read")
		}
		if err != nil {
			return nil, trap(wasmhost.ErrImport, c.cause, err)
		}
		if reply != nil {
			if err := request.send(ctx, reply); err != nil {
				return nil, err
			}
		}
	}
}

// result interprets the last message of a call.
func result(kind uint32, body []byte) ([]byte, error) {
	if kind == kindEffects {
		return body, nil
	}
	text := strings.ToValidUTF8(string(body[:min(len(body), abi.MaxLogBytes)]), "?")
	switch kind {
	case kindCrash:
		return nil, trap(wasmhost.ErrExit, abi.NoCause, errors.New(text))
	case kindTimeout:
		return nil, trap(wasmhost.ErrDeadline, abi.NoCause, errors.New(text))
	case kindMismatch:
		return nil, fmt.Errorf("%w: %s; apply the pipeline with the script that the process runs", ErrMismatch, text)
	}
	return nil, fmt.Errorf("%w: %s", wasmhost.ErrOpen, text)
}

func trap(kind error, at uint32, cause error) error {
	return &wasmhost.Trap{Kind: kind, Export: "process", Cause: cause, Progress: at}
}

// SetClock changes the clock that the following replies of the call carry.
func (in *Instance) SetClock(micros int64) { in.clock = micros }

// FlushLog resets the limit on the log lines of a call.
func (in *Instance) FlushLog() { in.logged = 0 }

// Stats returns the counters of all calls. Their time includes the network.
func (in *Instance) Stats() wasmhost.Stats { return in.stats }
