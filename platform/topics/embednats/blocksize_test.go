package embednats

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

const kib, mib, gib = 1 << 10, 1 << 20, 1 << 30

func TestBlockSizeFollowsTheRateAndLimitsTheNumberOfBlocks(t *testing.T) {
	for _, c := range []struct{ stored, recent, original, want uint64 }{
		{100 * kib, 0, 8 * mib, 8 * mib},
		{mib, 256 * kib, 8 * mib, 256 * kib},
		{mib, 257 * kib, 8 * mib, mib},
		{100 * mib, 2 * mib, 8 * mib, 4 * mib},
		{100 * mib, 5 * mib, 8 * mib, 8 * mib},
		{256 * mib, 0, 8 * mib, 256 * kib}, // 1,024 blocks
		{257 * mib, 0, 8 * mib, mib},
		{5 * gib, 0, 8 * mib, 4 * mib},
		{65 * gib, 0, 8 * mib, 8 * mib},
		{mib, 0, 32_000, 32_000},
	} {
		if got := blockSizeFor(c.stored, c.recent, c.original); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

// lastBlock returns the number and the size of a stream's newest block.
func lastBlock(t *testing.T, dataDir, stream string) (last uint64, size int64) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(dataDir, server.JetStreamStoreDir, server.DEFAULT_GLOBAL_ACCOUNT, filestore.StreamsDir, stream, filestore.BlocksDir))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if n, ok := blockfile.Number(e.Name()); ok && n > last {
			info, err := e.Info()
			if err != nil {
				t.Fatal(err)
			}
			last, size = n, info.Size()
		}
	}
	return last, size
}

// sizerRig is a server whose blockSizer is stepped by the test.
type sizerRig struct {
	*Server
	t     *testing.T
	dir   string
	js    jetstream.JetStream
	sizer *blockSizer
	sizes map[string][]int // of the messages, by stream
}

func newSizerRig(t *testing.T, streams ...jetstream.StreamConfig) *sizerRig {
	r := &sizerRig{t: t, dir: t.TempDir(), sizes: map[string][]int{}}
	l := &launcher{log: newLogger(nil), admitted: true, create: func() (*server.Server, error) { return server.NewServer(serverOptions(Options{DataDir: r.dir})) }}
	if err := l.start(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	r.Server, r.sizer = &Server{launcher: l}, newBlockSizer(l.get().GlobalAccount())
	t.Cleanup(r.Close)
	r.js, _ = jetstream.New(connect(t, r.Server))
	for _, config := range streams {
		if _, err := r.js.CreateStream(t.Context(), config); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func payload(index, size int) []byte { return bytes.Repeat([]byte{byte(index)}, size) }

func (r *sizerRig) publish(stream string, count, size int) {
	r.t.Helper()
	for range count {
		if _, err := r.js.Publish(r.t.Context(), stream, payload(len(r.sizes[stream]), size)); err != nil {
			r.t.Fatal(err)
		}
		r.sizes[stream] = append(r.sizes[stream], size)
	}
}

func (r *sizerRig) step() {
	r.t.Helper()
	if err := r.sizer.step(); err != nil {
		r.t.Fatal(err)
	}
}

func TestSlowStreamsGetSmallBlocksAndKeepTheirMessages(t *testing.T) {
	const burstMessages, burstMessageBytes = 80, 64 * kib
	random := rand.New(rand.NewPCG(testseed.Next(t), 0))
	r := newSizerRig(t, jetstream.StreamConfig{Name: "mixed"}, jetstream.StreamConfig{Name: "periodic"},
		jetstream.StreamConfig{Name: "limited", MaxBytes: 512 * kib}, jetstream.StreamConfig{Name: "memory", Storage: jetstream.MemoryStorage},
		jetstream.StreamConfig{Name: "compressed", Compression: jetstream.S2Compression})
	r.step()
	for round := range 2 {
		// After the bursts of 10 MiB, the recent bytes fall below 256 KiB within 300 intervals of this trickle.
		for interval := range 400 + random.IntN(100) {
			for _, stream := range []string{"mixed", "limited", "memory", "compressed"} {
				r.publish(stream, 1, kib+random.IntN(2*kib))
			}
			for range 1 + random.IntN(3) {
				r.step()
			}
			for _, stream := range []string{"mixed", "limited"} {
				if _, size := lastBlock(t, r.dir, stream); size > 256*kib && (round == 0 || interval > 300) {
					t.Fatalf("round %d, interval %d: the last block of %s has %d bytes", round, interval, stream, size)
				}
			}
		}
		for _, stream := range []string{"mixed", "periodic"} {
			before, _ := lastBlock(t, r.dir, stream)
			r.publish(stream, burstMessages, burstMessageBytes)
			if r.step(); stream == "mixed" { // only the first interval of a burst has small blocks
				before, _ = lastBlock(t, r.dir, stream)
				r.publish(stream, burstMessages, burstMessageBytes)
				r.step()
			}
			if after, _ := lastBlock(t, r.dir, stream); after > before+1 {
				t.Errorf("round %d: a burst of 5 MiB started %d blocks in %s", round, after-before, stream)
			}
		}
	}
	if last, _ := lastBlock(t, r.dir, "compressed"); last != 1 {
		t.Errorf("the compressed stream has %d blocks, want 1", last)
	}
	if err := r.js.DeleteStream(t.Context(), "compressed"); err != nil {
		t.Fatal(err)
	}
	if r.step(); len(r.sizer.streams) != 4 {
		t.Errorf("%d streams are tracked, want 4", len(r.sizer.streams))
	}
	r.Close()
	r.step() // JetStream is disabled
	js, _ := jetstream.New(connect(t, start(t, Options{DataDir: r.dir})))
	stream, err := js.Stream(t.Context(), "mixed")
	if err != nil {
		t.Fatal(err)
	}
	for i, size := range r.sizes["mixed"] {
		if m, err := stream.GetMsg(t.Context(), uint64(i+1)); err != nil || !bytes.Equal(m.Data, payload(i, size)) {
			t.Fatalf("message %d is wrong after a restart: %v", i+1, err)
		}
	}
}

func TestTheBlocksOfAFastStreamExpireSooner(t *testing.T) {
	r := newSizerRig(t, jetstream.StreamConfig{Name: "s"})
	r.step()
	for _, c := range []struct {
		messages int // of 512 KiB in the last interval
		want     time.Duration
	}{{1, 10 * time.Second}, {9, time.Second}, {0, 10 * time.Second}} {
		r.step()
		r.publish("s", c.messages, 512*kib)
		r.step()
		r.publish("s", 17, 512*kib) // starts a block
		for store := range r.sizer.streams {
			newest := reflect.ValueOf(store).Elem().FieldByName("lmb").Elem()
			if got := time.Duration(newest.FieldByName("cexp").Int()); got != c.want {
				t.Errorf("after %d messages, a block expires in %s, want %s", c.messages, got, c.want)
			}
		}
	}
}

func TestAServerEndsTheLargeBlockOfASlowStream(t *testing.T) {
	r := newSizerRig(t, jetstream.StreamConfig{Name: "s"})
	r.publish("s", 2, mib)
	r.Close()
	r.js, _ = jetstream.New(connect(t, start(t, Options{DataDir: r.dir})))
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		r.publish("s", 1, 1)
		if last, _ := lastBlock(t, r.dir, "s"); last > 1 {
			return
		}
	}
	t.Error("the stream still has one block")
}
