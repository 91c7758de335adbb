package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const lateFile = `
pipeline: late
checkpoint: {interval: 200ms}
functions:
  remote:
    - {types: late/*, url: "%s", call_timeout: 1h}
`

// A remote call is slow, so later messages to its address wait. That is not an error, and the waiting messages are
// visible both in a checkpoint and at the task.
func TestTheMailboxOfAnyAddressIsVisible(t *testing.T) {
	answers := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		select {
		case <-answers:
			_, _ = w.Write(appendBytes(nil, 100, nil))
		case <-r.Context().Done():
		}
	}))
	defer server.Close()
	w := alone(t)
	w.apply(t, lateFile, server.URL)
	w.state(t, "late", "running")
	const sent = 30 // more than are shown
	var messages []*weirv1.FunctionMessage
	for i := range sent {
		messages = append(messages, &weirv1.FunctionMessage{Type: "late/one", Id: "x", Typename: "t", Value: fmt.Append(nil, "message ", i)})
	}
	if err := w.client.SendMessages(t.Context(), "", messages); err != nil {
		t.Fatal(err)
	}
	look := func(live bool, waiting uint64) {
		t.Helper()
		for ctx := within(t, patience); ; {
			r, err := w.client.Functions.GetFunctionState(ctx, connect.NewRequest(&weirv1.GetFunctionStateRequest{Namespace: Namespace, Type: "late/one", Id: "x", Live: live}))
			if err == nil && r.Msg.GetWaiting() == waiting {
				for i, m := range r.Msg.GetMailbox() {
					if string(m.GetValue()) != fmt.Sprint("message ", i) || m.GetTypename() != "t" || m.GetKind() != weirv1.FunctionEvent_KIND_RECEIVED {
						t.Errorf("live %t: message %d is %v", live, i, m)
					}
				}
				if n := len(r.Msg.GetMailbox()); n != int(min(waiting, 20)) || len(r.Msg.GetEntries()) != 0 {
					t.Errorf("live %t: %d messages are shown, and %v", live, n, r.Msg.GetEntries())
				}
				return
			}
			if stopped := pause(ctx, pollEvery); stopped != nil {
				t.Fatalf("live %t: %v, %v, want %d that wait", live, r, err, waiting)
			}
		}
	}
	look(true, sent)
	look(false, sent)
	for args, want := range map[string]string{
		"function state late/one/x":         "30 queued messages, starting with:\nreceived from an external client  t  message 0\n",
		"function state late/one/x -o json": `"waiting": 30`,
	} {
		if out, err := w.setup.Weir(t.Context(), strings.NewReader(""), strings.Fields(args)...); err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v\n%s\nwant %s in it", args, err, out, want)
		}
	}
	close(answers)
	look(false, 0)
}
