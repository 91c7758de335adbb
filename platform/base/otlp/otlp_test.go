package otlp

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestDefaultPortDependsOnTheScheme(t *testing.T) {
	for address, want := range map[string]string{
		"otlp+http://collector":         "http://collector:4318/v1/metrics",
		"otlp+https://collector":        "https://collector/v1/metrics https://collector:4318/v1/metrics",
		"otlp+https://collector:4318/a": "https://collector:4318/a",
	} {
		if c, err := Open(address, "/v1/metrics", Options{}); err != nil || strings.Join(c.urls, " ") != want {
			t.Errorf("%s: got %+v, %v, want %s", address, c, err, want)
		}
	}
}

// ports is a transport that responds with the status code of a request's port, and never responds if there is none.
type ports struct {
	status    map[string]int
	requested []string
}

func (p *ports) RoundTrip(r *http.Request) (*http.Response, error) {
	port := cmp.Or(r.URL.Port(), "443")
	if p.requested = append(p.requested, port); p.status[port] == 0 {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return &http.Response{StatusCode: p.status[port], Body: http.NoBody}, nil
}

func TestHTTPSFindsTheCollectorOnEitherPort(t *testing.T) {
	for want, status := range map[string]map[string]int{
		"443 443 443":        {"443": http.StatusOK},
		"443 4318 4318 4318": {"443": http.StatusNotFound, "4318": http.StatusOK},
		"443 4318 4318":      {"4318": http.StatusOK},
	} {
		c, err := Open("otlp+https://collector", "/", Options{})
		if err != nil {
			t.Fatal(err)
		}
		transport := &ports{status: status}
		c.http.Transport = transport
		for i := range 3 {
			ctx, cancel := context.WithCancel(t.Context())
			silent := i == 0 && status["443"] == 0
			if silent {
				cancel() // as if the request had timed out
			}
			if err := c.Send(ctx, struct{}{}); (err != nil) != silent {
				t.Errorf("%v: request %d: %v", status, i, err)
			}
			cancel()
		}
		if got := strings.Join(transport.requested, " "); got != want {
			t.Errorf("%v: requested the ports %s, want %s", status, got, want)
		}
	}
}

func TestHeaderWithLineBreakIsRejected(t *testing.T) {
	if _, err := Open("otlp+http://collector", "/", Options{Headers: "key=a%0Ab"}); err == nil {
		t.Error("the header was accepted")
	}
}

func TestPartialSuccessIsAnError(t *testing.T) {
	for response, want := range map[string]string{
		``:                      "<nil>",
		`{"partialSuccess":{}}`: "<nil>",
		`{"partialSuccess":{"errorMessage":"only a warning"}}`:                   "<nil>",
		`{"partialSuccess":{"rejectedDataPoints":"3","errorMessage":"too old"}}`: "the collector rejected 3 items: too old",
		`{"partialSuccess":{"rejectedSpans":2,"errorMessage":"too large"}}`:      "the collector rejected 2 items: too large",
	} {
		collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, response) }))
		c, err := Open("otlp+"+collector.URL, "/", Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(c.Send(t.Context(), struct{}{})); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", response, got, want)
		}
		collector.Close()
	}
}
