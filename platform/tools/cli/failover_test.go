package cli

import (
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func TestCommandsUseTheFirstReachableServer(t *testing.T) {
	const down = "http://127.0.0.1:1"
	f, up := newFake(t)
	servers := down + ", " + up
	if _, errs, exit := run(t, servers, "", Local{}, "topic", "create", "t"); exit != ExitOK {
		t.Fatalf("create: exit %d: %s", exit, errs)
	}
	if _, errs, exit := run(t, servers, "{}\n{}\n", Local{}, "topic", "publish", "t", "--file", "-"); exit != ExitOK || len(f.topics["t"].records) != 2 {
		t.Errorf("publish: exit %d: %s", exit, errs)
	}
	if _, errs, exit := run(t, down+","+down, "", Local{}, "topic", "list"); exit != ExitUnreachable || !strings.Contains(errs, down+", "+down) {
		t.Errorf("no reachable server: exit %d: %s", exit, errs)
	}
	if _, errs, exit := run(t, "https://127.0.0.1:1,"+up, "", Local{}, "topic", "list"); exit != ExitUsage {
		t.Errorf("fallback from TLS to plain HTTP: exit %d: %s", exit, errs)
	}
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestFailoverKeepsAStreamedBodyAndNeverRepeatsASentRequest(t *testing.T) {
	var hosts []string
	var received []byte
	f := &failover{servers: []*url.URL{{Host: "refuses"}, {Host: "resets"}, {Host: "spare"}}}
	f.next = transportFunc(func(r *http.Request) (*http.Response, error) {
		defer func() { _ = r.Body.Close() }()
		if hosts = append(hosts, r.URL.Host); r.URL.Host == "refuses" {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}
		received, _ = io.ReadAll(r.Body) // an error shows as missing bytes
		return nil, &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	})
	body, w := io.Pipe()
	go func() {
		_, err := io.WriteString(w, "payload")
		_ = w.CloseWithError(err)
	}()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://refuses/", body)
	if err != nil {
		t.Fatal(err)
	}
	response, err := f.RoundTrip(request)
	if err == nil {
		_ = response.Body.Close()
		t.Fatal("the reset connection was not reported")
	}
	if !slices.Equal(hosts, []string{"refuses", "resets"}) || string(received) != "payload" {
		t.Errorf("tried %q and sent %q", hosts, received)
	}
}
