package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestFailoverSkipsAServerThatDoesNotAnswerTheHandshake(t *testing.T) {
	t.Parallel()
	starting := httptest.NewUnstartedServer(nil)
	defer starting.Close()
	running := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) }))
	defer running.Close()
	servers, err := parseServers("https://" + starting.Listener.Addr().String() + "," + running.URL)
	if err != nil {
		t.Fatal(err)
	}
	transport := running.Client().Transport.(*http.Transport)
	transport.TLSHandshakeTimeout = 3 * time.Second
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, servers[0].String(), strings.NewReader("body"))
	if err != nil {
		t.Fatal(err)
	}
	response, err := (&failover{servers: servers, next: transport}).RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if echo, err := io.ReadAll(response.Body); string(echo) != "body" {
		t.Errorf("got %q, %v", echo, err)
	}
}
