package embednats

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/weirstream/weir/platform/store/embednats/restartnotice"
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
	if restartnotice.Is(t.Context(), nc) {
		t.Fatal("nothing comes back, and somebody says so")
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
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			m, err := nc.RequestWithContext(ctx, "$JS.API.STREAM.INFO.B", nil)
			if err == nil && isGone(m) && !restartnotice.Is(ctx, nc) {
				if m, err = nc.RequestWithContext(ctx, "$JS.API.STREAM.INFO.B", nil); err == nil && isGone(m) {
					gone++
				}
			}
			cancel()
		}
	}()
	for range 20 {
		// As in production, restarts are apart: NATS panics if JetStream stops before its API goroutines have started.
		time.Sleep(firstRecovery / 10)
		if err := s.recovery.again(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	close(stop)
	if gone := <-asked; gone != 0 {
		t.Errorf("a stream was taken for deleted %d times", gone)
	}
	if restartnotice.Is(t.Context(), nc) {
		t.Error("streams are back, and somebody says that they are not")
	}
	if _, err := js.Publish(t.Context(), "B", nil); err != nil {
		t.Error(err)
	}
}

func isGone(m *nats.Msg) bool {
	var answer struct {
		Error *jetstream.APIError `json:"error"`
	}
	return json.Unmarshal(m.Data, &answer) == nil && answer.Error != nil && answer.Error.Code == 404
}
