package embednats

import (
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// BenchmarkStoreBesideSyncs stores a message every few milliseconds, in turns in a
// stream that JetStream syncs and in one that the syncer does, both every 100 ms.
func BenchmarkStoreBesideSyncs(b *testing.B) {
	open := func(nc *nats.Conn) jetstream.JetStream {
		js, err := jetstream.New(nc)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := js.CreateStream(b.Context(), jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}}); err != nil {
			b.Fatal(err)
		}
		return js
	}
	o := serverOptions(Options{DataDir: b.TempDir(), Name: "theirs"})
	o.SyncInterval = DefaultSyncInterval
	theirs, err := server.NewServer(o)
	if err != nil {
		b.Fatal(err)
	}
	theirs.Start()
	defer theirs.WaitForShutdown()
	defer theirs.Shutdown()
	if !theirs.ReadyForConnections(readyWait) {
		b.Fatal("not ready")
	}
	nc, err := nats.Connect("", nats.InProcessServer(theirs))
	if err != nil {
		b.Fatal(err)
	}
	defer nc.Close()
	ours, err := Start(b.Context(), Options{DataDir: b.TempDir()})
	if err != nil {
		b.Fatal(err)
	}
	defer ours.Close()
	nc2, err := ours.Connect("ours")
	if err != nil {
		b.Fatal(err)
	}
	defer nc2.Close()
	streams := []jetstream.JetStream{open(nc), open(nc2)}
	times := make([][]float64, len(streams))
	value := make([]byte, 300)
	for b.Loop() {
		for i, js := range streams {
			begin := time.Now()
			if _, err := js.Publish(b.Context(), "s", value); err != nil {
				b.Fatal(err)
			}
			times[i] = append(times[i], time.Since(begin).Seconds()*1000)
		}
		time.Sleep(3 * time.Millisecond)
	}
	for i, name := range []string{"jetstream", "syncer"} {
		slices.Sort(times[i])
		b.ReportMetric(times[i][len(times[i])/2], name+"-p50-ms")
		b.ReportMetric(times[i][len(times[i])*99/100], name+"-p99-ms")
	}
}
