package rpc

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Formats of responses, and their content types.
const (
	formatJSON   = "json"
	formatNDJSON = "ndjson"
	formatSSE    = "sse"
	// formatEventSource is formatSSE with the statuses of KeepEventSources.
	formatEventSource = "eventsource"

	ndjsonContent = "application/x-ndjson"
	sseContent    = "text/event-stream"
)

const (
	// streamKeepAlive is the interval of the empty lines that keep proxies from closing an idle stream.
	streamKeepAlive = 15 * time.Second
	// streamFlushDelay is how long a queued event waits for others.
	streamFlushDelay = 5 * time.Millisecond
)

// format returns the response format that the format parameter or the Accept header selects. The first one is the default.
func (c *call) format(supported ...string) (string, error) {
	if name := c.query.Get("format"); name != "" {
		if name == formatEventSource {
			name = formatSSE
		}
		if !slices.Contains(supported, name) {
			return "", problem.Refuse(catalog.ErrInvalid, "invalid format %.80q: expected one of %s", name, strings.Join(supported, ", "))
		}
		return name, nil
	}
	switch accept := c.Header.Get("Accept"); {
	case strings.Contains(accept, sseContent):
		return formatSSE, nil
	case strings.Contains(accept, ndjsonContent):
		return formatNDJSON, nil
	}
	return supported[0], nil
}

// position returns where a stream starts. A reconnecting EventSource repeats its URL, so Last-Event-ID takes precedence.
func (c *call) position(parameter string) string {
	if id := c.Header.Get("Last-Event-ID"); id != "" {
		return id
	}
	return c.query.Get(parameter)
}

// eventStream writes JSON events as server-sent events or as lines. The response starts with the first write, so that an
// earlier error gets its own status.
type eventStream struct {
	w       http.ResponseWriter
	control *http.ResponseController
	sse     bool
	still   func() error // fails once the caller's token is invalid
	queued  chan struct{}

	mu      sync.Mutex // guards w and what follows
	started bool
}

// stream runs produce until it returns, the client leaves, its token is revoked or the server shuts down.
func (h *httpAPI) stream(w http.ResponseWriter, c *call, format string, produce func(context.Context, *eventStream) error) error {
	ctx, cancel := context.WithCancelCause(c.Context())
	principal := auth.From(ctx)
	s := &eventStream{w: w, control: http.NewResponseController(w), sse: format == formatSSE, queued: make(chan struct{}, 1), still: func() error { return h.Gate.still(principal) }}
	var background sync.WaitGroup
	background.Go(func() { cancel(s.maintain(ctx, h.Closing)) })
	err := produce(ctx, s)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	cancel(nil)
	background.Wait()
	if err == nil || !s.started {
		return err
	}
	if s.sse {
		_ = s.write(true, []byte("event: error\ndata: "), errorJSON(err), []byte("\n\n")) // the client is gone if it fails
	} else {
		_ = s.write(true, []byte(`{"error":`), errorJSON(err), []byte("}\n"))
	}
	return nil
}

// maintain flushes queued events and keeps the connection alive.
func (s *eventStream) maintain(ctx context.Context, closing <-chan struct{}) (err error) {
	keepAlive := time.NewTicker(streamKeepAlive)
	defer keepAlive.Stop()
	var flush <-chan time.Time
	for err == nil {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-closing:
			return errClosing
		case <-s.queued:
			if flush == nil {
				flush = time.After(streamFlushDelay)
			}
		case <-flush:
			flush, err = nil, s.write(true)
		case <-keepAlive.C:
			if err = s.still(); err == nil {
				err = s.write(true, []byte("\n"))
			}
		}
	}
	return err
}

// open starts the response before there is an event. A client that reconnects before the first event resumes at id.
func (s *eventStream) open(id string) error {
	s.mu.Lock()
	s.w.Header().Set("Weir-Cursor", id)
	s.mu.Unlock()
	if s.sse {
		return s.write(true, []byte("id: "+id+"\n\n"))
	}
	return s.write(true)
}

// send writes an event and flushes it. The id can be empty; data must be one line.
func (s *eventStream) send(id string, data []byte) error { return s.event(id, data, true) }

// queue is like send, but flushes the event together with those that follow shortly.
func (s *eventStream) queue(id string, data []byte) error {
	err := s.event(id, data, false)
	select {
	case s.queued <- struct{}{}:
	default:
	}
	return err
}

func (s *eventStream) event(id string, data []byte, flush bool) error {
	if err := s.still(); err != nil {
		return err
	}
	switch {
	case !s.sse:
		return s.write(flush, data, []byte("\n"))
	case id == "":
		return s.write(flush, []byte("data: "), data, []byte("\n\n"))
	}
	return s.write(flush, []byte("id: "+id+"\ndata: "), data, []byte("\n\n"))
}

func (s *eventStream) write(flush bool, parts ...[]byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.started {
		header := s.w.Header()
		if header.Set("Content-Type", ndjsonContent); s.sse {
			header.Set("Content-Type", sseContent)
		}
		header.Set("Cache-Control", "no-store")
		header.Set("X-Accel-Buffering", "no") // for nginx
		s.started = true
	}
	for _, part := range parts {
		if _, err := s.w.Write(part); err != nil {
			return err
		}
	}
	if flush {
		return s.control.Flush()
	}
	return nil
}
