package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protowire"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const badFile = `
pipeline: bad
checkpoint: {interval: 200ms}
functions:
  remote:
    - {types: bad/*, url: "%s/{function.name}", call_timeout: 4s, read_timeout: 2s}
`

// Each type of the server fails in its own way, and is to be found by its reason.
func TestWhatIsWrongWithAServerOfFunctionsIsSaidByName(t *testing.T) {
	state := func(typename string) []byte {
		mutation := appendBytes(appendBytes(appendNumber(nil, 1, 1), 2, []byte("seen")), 3, typed(typename, []byte("1")))
		return appendBytes(nil, 100, appendBytes(nil, 1, mutation))
	}
	declared := func(typename string) []byte {
		return appendBytes(nil, 101, appendBytes(nil, 1, appendBytes(appendBytes(nil, 1, []byte("seen")), 3, []byte(typename))))
	}
	large := func(n int) []byte {
		send := appendBytes(appendBytes(nil, 1, wireAddress("bad/good/x")), 2, typed("t", make([]byte, n)))
		return appendBytes(nil, 100, appendBytes(nil, 2, send))
	}
	cases := []struct {
		name, reason string
		reply        func(w http.ResponseWriter, r *http.Request, body []byte)
	}{
		{"garbage", "reply", func(w http.ResponseWriter, _ *http.Request, _ []byte) { _, _ = io.WriteString(w, "\xff\xff\xff") }},
		{"page", "reply", func(w http.ResponseWriter, _ *http.Request, _ []byte) {
			w.Header().Set("Content-Type", "text/html")
			_, _ = io.WriteString(w, "<html>Welcome</html>")
		}},
		{"missing", "404 Not Found: no such function", func(w http.ResponseWriter, _ *http.Request, _ []byte) { http.Error(w, "no such function", 404) }},
		{"unknown-state", `modifies the undeclared state "seen"`, func(w http.ResponseWriter, _ *http.Request, _ []byte) { _, _ = w.Write(state("t")) }},
		{"state-type", "state seen has type t, but the function wrote a other", func(w http.ResponseWriter, _ *http.Request, body []byte) {
			if strings.Contains(string(body), "seen") {
				_, _ = w.Write(state("other"))
			} else {
				_, _ = w.Write(declared("t"))
			}
		}},
		{"oversize", "the limit is", func(w http.ResponseWriter, _ *http.Request, _ []byte) { _, _ = w.Write(large(2 << 20)) }},
		{"silent", "no response", func(_ http.ResponseWriter, r *http.Request, _ []byte) { <-r.Context().Done() }},
		{"slow", "the response stalled after 1 bytes", func(w http.ResponseWriter, r *http.Request, _ []byte) {
			_, _ = w.Write([]byte{1})
			_ = http.NewResponseController(w).Flush() // it has left, or the client has gone
			<-r.Context().Done()
		}},
		{"half", "the response was truncated", func(w http.ResponseWriter, _ *http.Request, _ []byte) {
			w.Header().Set("Content-Length", "100")
			_, _ = w.Write(protowire.AppendTag(nil, 100, protowire.BytesType))
			_ = http.NewResponseController(w).Flush() // as above
			panic(http.ErrAbortHandler)
		}},
	}
	var mended atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		for _, c := range cases {
			if r.URL.Path == "/"+c.name && !mended.Load() {
				c.reply(w, r, body)
				return
			}
		}
		_, _ = w.Write(appendBytes(nil, 100, nil))
	}))
	defer server.Close()
	w := alone(t)
	w.apply(t, badFile, server.URL)
	w.state(t, "bad", "running")
	var messages []*weirv1.FunctionMessage
	for _, c := range cases {
		messages = append(messages, &weirv1.FunctionMessage{Type: "bad/" + c.name, Id: "x", Value: []byte("1")})
	}
	messages = append(messages, &weirv1.FunctionMessage{Type: "bad/good", Id: "x", Value: []byte("1")})
	if err := w.client.SendMessages(t.Context(), "", messages); err != nil {
		t.Fatal(err)
	}
	functions := func(what string, wanted func(f *weirv1.FunctionsStatus) bool) *weirv1.PipelineStatus {
		t.Helper()
		s, err := w.client.Await(within(t, patience), "bad", what, func(s *weirv1.PipelineStatus) bool { return s.Functions != nil && wanted(s.Functions) })
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	all := uint64(len(cases))
	functions("to have all in quarantine", func(f *weirv1.FunctionsStatus) bool {
		return f.Quarantined == all && f.MessagesWaiting == all && f.Problem != ""
	})
	reasons := w.quarantine(t, len(cases))
	for _, c := range cases {
		if reasons["bad/"+c.name] == "" || !strings.Contains(reasons["bad/"+c.name], c.reason) {
			t.Errorf("%s: %q, want %q in it", c.name, reasons["bad/"+c.name], c.reason)
		}
	}
	for command, want := range map[string]string{
		"pipeline status bad":         fmt.Sprintf("%d addresses in quarantine", all),
		"pipeline status bad -o json": fmt.Sprintf(`"quarantined": %d`, all),
	} {
		if out, err := w.setup.Weir(t.Context(), strings.NewReader(""), strings.Fields(command)...); err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v\n%s\nwant %s in it", command, err, out, want)
		}
	}
	for _, want := range []string{`weir_function_quarantined{namespace="default",operator="functions.remote.bad/*",pipeline="bad",task="0"} ` + fmt.Sprint(all), "weir_function_loop_bytes{", "weir_function_requests_in_flight{"} {
		if page := w.page(t, "/metrics"); !strings.Contains(page, want) {
			t.Errorf("no %s in the metrics", want)
		}
	}
	mended.Store(true)
	for _, c := range cases {
		if out, err := w.setup.Weir(t.Context(), strings.NewReader(""), "function", "quarantine", "release", "bad/"+c.name+"/x"); err != nil {
			t.Errorf("release %s: %v\n%s", c.name, err, out)
		}
	}
	functions("to have nothing in quarantine", func(f *weirv1.FunctionsStatus) bool { return f.Quarantined == 0 && f.MessagesWaiting == 0 })
}

// quarantine lists the reasons by type, once there are so many.
func (w *world) quarantine(t *testing.T, n int) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := insist(t.Context(), patience, func(ctx context.Context) error {
		r, err := w.client.Functions.ListQuarantine(ctx, connect.NewRequest(&weirv1.ListQuarantineRequest{Namespace: Namespace}))
		if err != nil {
			return err
		}
		for _, f := range r.Msg.GetFunctions() {
			out[f.GetType()] = f.GetReason()
		}
		if len(out) < n {
			return fmt.Errorf("%d of %d are there", len(out), n)
		}
		return nil
	})
	if err != nil {
		t.Fatalf("quarantine: %v: %v", err, out)
	}
	return out
}

// page gets a page of the server.
func (w *world) page(t *testing.T, path string) string {
	t.Helper()
	c := http.Client{Transport: &http.Transport{DialContext: (&net.Dialer{Timeout: patience}).DialContext, DisableKeepAlives: true}}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, w.setup.URL()+path, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
