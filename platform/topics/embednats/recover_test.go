package embednats

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func TestRecoveringStreamsAreNotReportedAsMissing(t *testing.T) {
	s := start(t, Options{})
	nc := connect(t, s)
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"A", "B"} {
		if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name}}); err != nil {
			t.Fatal(err)
		}
		if _, err := js.Publish(t.Context(), name, make([]byte, 1000)); err != nil {
			t.Fatal(err)
		}
	}
	stop, asked := make(chan struct{}), make(chan int)
	go func() { // like a reader whose stream is missing
		gone := 0
		for {
			select {
			case <-stop:
				asked <- gone
				return
			default:
			}
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
			m, err := nc.RequestWithContext(ctx, "$JS.API.STREAM.INFO.B", nil)
			if errors.Is(err, nats.ErrNoResponders) || err == nil && isGone(m) {
				gone++
			}
			cancel()
		}
	}()
	for range 20 {
		if err := s.recovery.again(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := js.Stream(t.Context(), "A"); err != nil {
			t.Fatal(err)
		}
	}
	close(stop)
	if gone := <-asked; gone != 0 {
		t.Errorf("a stream was taken for deleted %d times", gone)
	}
	if _, err := js.Publish(t.Context(), "B", nil); err != nil {
		t.Error(err)
	}
}

func TestARequestIsExecutedOnceAfterRestarts(t *testing.T) {
	t.Parallel()
	r := newGuardRig(t)
	r.start()
	defer r.server.Close()
	r.must(r.server.SetMapping("alias", "other"))
	for range 3 {
		r.must(r.server.recovery.again(t.Context()))
	}
	const requests = 50
	for range requests { // without a name, each execution creates another consumer
		_, err := r.js.Conn().Request("$JS.API.CONSUMER.CREATE.other", []byte(`{"stream_name":"other","config":{"inactive_threshold":600000000000}}`), time.Minute)
		r.must(err)
	}
	_, err := r.js.Publish(t.Context(), "alias", nil)
	r.must(err)
	stream, err := r.js.Stream(t.Context(), "other")
	if r.must(err); stream.CachedInfo().State.Consumers != requests {
		t.Errorf("%d requests have created %d consumers", requests, stream.CachedInfo().State.Consumers)
	}
}

func isGone(m *nats.Msg) bool {
	var answer struct {
		Error *jetstream.APIError `json:"error"`
	}
	return json.Unmarshal(m.Data, &answer) == nil && answer.Error != nil && answer.Error.Code == 404
}
