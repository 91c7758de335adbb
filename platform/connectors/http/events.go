package http

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// events reads server-sent events.
type events struct {
	*asker
	end     context.CancelFunc
	body    io.ReadCloser
	lines   *bufio.Reader
	place   string
	data    []byte
	started bool // the first line, which can have a byte order mark, has been read
}

func (a *asker) events(ctx context.Context, place string) (messaging.Inbox, error) {
	if err := a.awaitServer(ctx); err != nil {
		return nil, err
	}
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, end)()
	answer, err := a.ask(life, a.url, "Accept", "text/event-stream", "Last-Event-ID", place)
	if err != nil {
		end()
		return nil, err
	}
	if kind := answer.Header.Get("Content-Type"); answer.StatusCode == http.StatusOK && !strings.HasPrefix(kind, "text/event-stream") {
		end()
		_ = answer.Body.Close()
		return nil, connector.Permanentf(nil, "the response has content type %q instead of text/event-stream; to poll the URL, set an interval (poll_interval: 10s)", kind)
	}
	return &events{asker: a, end: end, body: answer.Body, lines: bufio.NewReaderSize(&lineFeeds{from: answer.Body}, 64<<10), place: place}, nil
}

// Receive returns the next event.
func (e *events) Receive(ctx context.Context) (messaging.Message, error) {
	defer context.AfterFunc(ctx, e.end)()
	e.data = e.data[:0]
	kind, some := "", false
	for {
		line, err := e.line()
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF // servers occasionally close connections
			}
			return messaging.Message{}, fmt.Errorf("%s: %w", e.host, err)
		}
		if len(line) == 0 {
			if !some {
				continue
			}
			m := messaging.Message{Record: format.Record{Value: e.data, TimeMicros: time.Now().UnixMicro()}, Place: e.place}
			if kind != "" {
				m.Key = []byte(kind)
			}
			return m, nil
		}
		field, value, _ := bytes.Cut(line, []byte{':'})
		value = bytes.TrimPrefix(value, []byte{' '})
		switch string(field) {
		case "data":
			if some {
				e.data = append(e.data, '\n')
			}
			if e.data, some = append(e.data, value...), true; len(e.data) > maxEvent {
				return messaging.Message{}, connector.Permanentf(nil, "%s sent an event larger than %d MiB", e.host, maxEvent>>20)
			}
		case "id":
			if id := string(value); validHeaderValue(id) { // it is sent back as Last-Event-ID
				e.place = id
			}
		case "event":
			kind = string(value)
		}
	}
}

func (e *events) line() ([]byte, error) {
	line, err := e.lines.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) { // a long line
		long := bytes.Clone(line)
		for errors.Is(err, bufio.ErrBufferFull) && len(long) < maxEvent {
			line, err = e.lines.ReadSlice('\n')
			long = append(long, line...)
		}
		line = long
	}
	if !e.started {
		line, e.started = bytes.TrimPrefix(line, []byte("\ufeff")), true
	}
	return bytes.TrimSuffix(line, []byte{'\n'}), err
}

// lineFeeds converts the line endings CR and CRLF, which event streams may use, to LF.
type lineFeeds struct {
	from    io.Reader
	afterCR bool
}

// Read implements io.Reader.
func (l *lineFeeds) Read(p []byte) (int, error) {
	n, err := l.from.Read(p)
	out := p[:0]
	for _, c := range p[:n] {
		switch {
		case c == '\r':
			out = append(out, '\n')
		case c != '\n' || !l.afterCR:
			out = append(out, c)
		}
		l.afterCR = c == '\r'
	}
	return len(out), err
}

// Waits reports whether a complete event has been received. A block without data, such as a comment, is not an event.
func (e *events) Waits() bool {
	received, _ := e.lines.Peek(e.lines.Buffered())
	hasData := false
	for line := range bytes.Lines(received) {
		if hasData && line[0] == '\n' {
			return true
		}
		hasData = hasData || bytes.HasPrefix(line, []byte("data:")) || string(line) == "data\n"
	}
	return false
}

// Ack does nothing, because HTTP has no acknowledgments.
func (e *events) Ack(uint64) error { return nil }

// Close cancels the request.
func (e *events) Close() {
	e.end()
	_ = e.body.Close()
}
