package embednats

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
)

func TestTheIndexOfALargeStreamIsRestoredAtStartup(t *testing.T) {
	o := Options{DataDir: t.TempDir()}
	s := start(t, o)
	js, _ := jetstream.New(connect(t, s))
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S"}); err != nil {
		t.Fatal(err)
	}
	const messages = 5 // each fills a block
	for range messages {
		if _, err := js.Publish(t.Context(), "S", make([]byte, 5*mib)); err != nil {
			t.Fatal(err)
		}
	}
	s.Close()
	index := filepath.Join(o.DataDir, "jetstream/$G/streams/S/msgs/index.db")
	if err := os.Remove(index); err != nil {
		t.Fatal(err)
	}
	js, _ = jetstream.New(connect(t, start(t, o)))
	if _, err := os.Stat(index); err != nil { // NATS would write one only after two minutes
		t.Error(err)
	}
	stream, err := js.Stream(t.Context(), "S")
	if err != nil {
		t.Fatal(err)
	}
	if got := stream.CachedInfo().State.Msgs; got != messages {
		t.Errorf("the stream has %d messages, expected %d", got, messages)
	}
}
