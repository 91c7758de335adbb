package rpc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"connectrpc.com/connect"
)

// maxErrorBodyBytes limits the error response that is converted to an event.
const maxErrorBodyBytes = 16 << 10

// transientStatuses maps the statuses after which an EventSource should reconnect to their error codes.
var transientStatuses = map[int]connect.Code{
	http.StatusTooManyRequests:    connect.CodeResourceExhausted,
	http.StatusServiceUnavailable: connect.CodeUnavailable,
	http.StatusGatewayTimeout:     connect.CodeDeadlineExceeded,
}

// KeepEventSources reports transient errors to a browser's EventSource as a stream that contains one error event. An
// EventSource reconnects when a stream ends, but stops permanently after any status other than 200.
func KeepEventSources(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The process that forwarded a request needs the status to find the leader, and converts it afterward.
		if !isEventSource(r) || r.Header.Get(forwarded) != "" {
			next.ServeHTTP(w, r)
			return
		}
		response := &eventSourceResponse{ResponseWriter: w}
		next.ServeHTTP(response, r)
		if response.code != 0 {
			response.writeErrorEvent(r.Header.Get("Last-Event-ID"))
		}
	})
}

// isEventSource reports whether a request has opted in. Headers cannot tell, because clients that act on the status send
// the same ones as an EventSource.
func isEventSource(r *http.Request) bool {
	return r.URL.RawQuery != "" && r.URL.Query().Get("format") == formatEventSource
}

// eventSourceResponse replaces a transient status with 200 and holds back the body of that response.
type eventSourceResponse struct {
	http.ResponseWriter
	code connect.Code // of the replaced status, or 0
	body []byte
}

// Unwrap lets http.ResponseController flush the response and set its deadlines.
func (e *eventSourceResponse) Unwrap() http.ResponseWriter { return e.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (e *eventSourceResponse) WriteHeader(status int) {
	if code, transient := transientStatuses[status]; transient {
		e.code, status = code, http.StatusOK
		e.Header().Del("Content-Length")
		e.Header().Set("Content-Type", sseContent)
		e.Header().Set("Cache-Control", "no-store")
	}
	e.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (e *eventSourceResponse) Write(p []byte) (int, error) {
	if e.code == 0 {
		return e.ResponseWriter.Write(p)
	}
	e.body = append(e.body, p[:min(len(p), maxErrorBodyBytes-len(e.body))]...)
	return len(p), nil
}

// writeErrorEvent repeats the client's cursor, because the first event of a response that has no ID can reset it.
func (e *eventSourceResponse) writeErrorEvent(cursor string) {
	var data bytes.Buffer
	if json.Compact(&data, e.body) != nil {
		data.Write(mustMarshal(map[string]string{"code": e.code.String(), "message": strings.TrimSpace(string(e.body))}))
	}
	fmt.Fprintf(e.ResponseWriter, "id: %s\nevent: error\ndata: %s\n\n", cursor, &data)
}
