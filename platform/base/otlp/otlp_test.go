package otlp

import (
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
		"otlp+https://collector":        "https://collector/v1/metrics",
		"otlp+https://collector:4318/a": "https://collector:4318/a",
	} {
		if c, err := Open(address, "/v1/metrics", Options{}); err != nil || c.url != want {
			t.Errorf("%s: got %+v, %v, want %s", address, c, err, want)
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
