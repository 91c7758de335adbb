package e2e

import (
	"bytes"
	"net/http"
	"testing"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go/jetstream"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/service/history"
)

// Counters from a few seconds before a server is killed are available on the next server.
func TestCountersSurviveAKill(t *testing.T) {
	w := alone(t)
	if err := w.client.PushModule(t.Context(), "count", built.count); err != nil {
		t.Fatal(err)
	}
	in, out := w.topic(t, "kept-in", 2), w.topic(t, "kept-out", 2)
	uid := w.apply(t, countPipeline, "kept")
	const keys = 1000
	if err := newCounts(w.nc, in, "kept-in", 2).feed(t.Context(), keys, 1); err != nil {
		t.Fatal(err)
	}
	rows := 0
	w.follow(t, out, func(m Message) error { // a checkpoint then covers it, and nothing is read again
		rows += m.Frame.Rows
		return nil
	}, func() bool { return rows == keys })

	js, err := jetstream.New(w.nc)
	if err != nil {
		t.Fatal(err)
	}
	for ctx := within(t, patience); ; {
		page, err := js.Stream(ctx, history.Stream)
		if err == nil {
			var last *jetstream.RawStreamMsg
			if last, err = page.GetLastMsgForSubject(ctx, "weir.history"); err == nil && bytes.Contains(last.Data, []byte(uid)) && bytes.Contains(last.Data, []byte(`"r":1000,"w":1000`)) {
				break
			}
		}
		if err := pause(ctx, pollEvery); err != nil {
			t.Fatal("what was read is not stored: ", err)
		}
	}
	w.process.Kill()
	if w.process, err = w.setup.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	observe := weirv1connect.NewObserveServiceClient(http.DefaultClient, w.setup.URL())
	for ctx := within(t, patience); ; {
		r, err := observe.GetHistory(ctx, connect.NewRequest(&weirv1.GetHistoryRequest{Namespace: Namespace, Name: "kept"}))
		if err == nil && r.Msg.GetDayRead() != 0 {
			if read, written := r.Msg.GetDayRead(), r.Msg.GetDayWritten(); read != keys || written != keys {
				t.Errorf("%d were read and %d written, want %d", read, written, keys)
			}
			return
		}
		if err := pause(ctx, pollEvery); err != nil {
			t.Fatal("the next server knows of nothing: ", err)
		}
	}
}
