package embednats

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// BenchmarkStartAfterACrash restarts a server with a 2 GB topic whose index is lost. NATS reads the messages within the
// deduplication window at every start, so the second case is the lower bound for a topic that was just loaded.
func BenchmarkStartAfterACrash(b *testing.B) {
	b.Run("older than the deduplication window", func(b *testing.B) { benchmarkStart(b, time.Second) })
	b.Run("within the deduplication window", func(b *testing.B) { benchmarkStart(b, time.Hour) })
}

func benchmarkStart(b *testing.B, window time.Duration) {
	const streamBytes, messageBytes = 2_000_000_000, 64 << 10
	check := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	options := Options{DataDir: b.TempDir()}
	s, err := Start(b.Context(), options)
	check(err)
	nc, err := s.Connect(b.Name())
	check(err)
	js, err := jetstream.New(nc)
	check(err)
	_, err = js.CreateStream(b.Context(), jetstream.StreamConfig{Name: "S", Duplicates: window})
	check(err)
	message := make([]byte, messageBytes)
	for range streamBytes / messageBytes {
		_, err := js.Publish(b.Context(), "S", message)
		check(err)
	}
	nc.Close()
	time.Sleep(15 * time.Second) // for the summaries
	for b.Loop() {
		b.StopTimer()
		s.Close()
		check(os.Remove(filepath.Join(options.DataDir, "jetstream/$G/streams/S/msgs/index.db")))
		b.StartTimer()
		s, err = Start(b.Context(), options)
		check(err)
	}
	s.Close()
}
