package rpc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/rpcretry"
)

func TestOnlyAnEventSourceReceivesTransientErrorsAsEvents(t *testing.T) {
	const unavailable = `{"code":"unavailable","message":"no leader"}`
	reconnect := http.Header{"Accept": {sseContent}, "Cache-Control": {"no-cache"}, "Last-Event-Id": {"c7"}}
	for name, c := range map[string]struct {
		format     string
		header     http.Header
		status     int
		body       string
		wantStatus int
		want       string
	}{
		"reconnection":  {formatEventSource, reconnect, 503, unavailable + "\n", 200, "id: c7\nevent: error\ndata: " + unavailable + "\n\n"},
		"plain text":    {formatEventSource, reconnect, 503, "no leader\n", 200, "id: c7\nevent: error\ndata: " + unavailable + "\n\n"},
		"first request": {formatEventSource, http.Header{}, 503, unavailable, 200, "id: \nevent: error\ndata: " + unavailable + "\n\n"},
		"success":       {formatEventSource, reconnect, 200, "data: 1\n\n", 200, "data: 1\n\n"},
		"deleted view":  {formatEventSource, reconnect, 404, "{}", 404, "{}"},
		"revoked token": {formatEventSource, reconnect, 401, "{}", 401, "{}"},
		"by default":    {"", reconnect, 503, unavailable, 503, unavailable},
	} {
		t.Run(name, func(t *testing.T) {
			leader := httptest.NewServer(KeepEventSources(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(c.status)
				w.Write([]byte(c.body))
			})))
			defer leader.Close()
			gateway := KeepEventSources(Proxy(&rpcretry.Transport{Next: http.DefaultTransport, Target: func() (string, error) { return leader.URL, nil }}))
			for via, handler := range map[string]http.Handler{"leader": leader.Config.Handler, "gateway": gateway} {
				request, response := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/views/v/changes?format="+c.format, nil), httptest.NewRecorder()
				request.Header = c.header.Clone()
				handler.ServeHTTP(response, request)
				if response.Code != c.wantStatus || response.Body.String() != c.want {
					t.Errorf("%s: %d %q, want %d %q", via, response.Code, response.Body, c.wantStatus, c.want)
				}
				if h := response.Result().Header; c.status != c.wantStatus && (h.Get("Content-Type") != sseContent || h.Get("Content-Length") != "") {
					t.Errorf("%s: headers %v", via, h)
				}
			}
		})
	}
}

func TestAnEventSourceSurvivesAProcessThatCannotReachTheLeader(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond) // ends the search for a leader
	defer cancel()
	gateway := KeepEventSources(Proxy(&rpcretry.Transport{Next: &http.Transport{}, Target: func() (string, error) { return "", rpcretry.ErrNowhere }}))
	for from, want := range map[string]int{"": http.StatusOK, "1": http.StatusServiceUnavailable} {
		request, response := httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/views/v/changes?format=eventsource", nil), httptest.NewRecorder()
		request.Header = http.Header{"Accept": {sseContent}, "Cache-Control": {"no-cache"}, "Last-Event-Id": {"c7"}, forwarded: {from}}
		gateway.ServeHTTP(response, request)
		if body := response.Body.String(); response.Code != want || !strings.Contains(body, "unavailable") || strings.HasPrefix(body, "id: c7\nevent: error\ndata: {") != (from == "") {
			t.Errorf("forwarded %q: %d %q", from, response.Code, body)
		}
	}
}
