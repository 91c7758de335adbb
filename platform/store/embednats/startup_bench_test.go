package embednats

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
)

// BenchmarkStartAfterACrash is the lower bound for restarting a server with a 2 GB topic. JetStream discards a stream's
// index if any message is newer, and then reads all blocks.
func BenchmarkStartAfterACrash(b *testing.B) {
	const streamBytes, messageBytes = 2_000_000_000, 256 << 10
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
	_, err = js.CreateStream(b.Context(), jetstream.StreamConfig{Name: "S"})
	check(err)
	message := make([]byte, messageBytes)
	for range streamBytes / messageBytes {
		_, err := js.Publish(b.Context(), "S", message)
		check(err)
	}
	nc.Close()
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
