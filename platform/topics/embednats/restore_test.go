package embednats

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// The server summarizes the inner blocks while it runs, and restores the index from the summaries when it starts.
func TestTheIndexOfALargeStreamIsRestoredAtStartup(t *testing.T) {
	t.Parallel()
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
	dir := filepath.Join(o.DataDir, "jetstream/$G/streams/S")
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		summaries, _ := os.ReadDir(filepath.Join(dir, "weir-summaries")) // missing at first
		if len(summaries) == messages-2 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("the server stored %d summaries, expected %d", len(summaries), messages-2)
		}
	}
	s.Close()
	index := filepath.Join(dir, "msgs/index.db")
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
