package embednats

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

// plainClient connects through the client port.
func plainClient(t *testing.T, s *Server, options ...nats.Option) jetstream.JetStream {
	nc, err := nats.Connect(s.URL(), append(options, nats.Timeout(time.Minute))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	js, _ := jetstream.New(nc, jetstream.WithDefaultTimeout(time.Minute))
	return js
}

// A crash leaves the copy as it was at the last confirmation, and any state file.
func TestAConfirmedAcknowledgementSurvivesACrash(t *testing.T) {
	t.Parallel()
	r, rng := newGuardRig(t), rand.New(rand.NewPCG(testseed.Next(t), 0))
	acknowledged := 0
	for range 8 {
		r.start()
		r.js = plainClient(t, r.server)
		count := 1 + rng.IntN(10)
		r.consume(count)
		if acknowledged += count; rng.IntN(2) == 0 {
			acknowledged = 1 + rng.IntN(acknowledged+10)
			_, err := r.js.Conn().Request("$JS.API.CONSUMER.RESET."+guardedStream+".d", fmt.Appendf(nil, `{"seq":%d}`, acknowledged+1), time.Minute)
			r.must(err)
		}
		copied, err := os.ReadFile(r.path("obs/d/weir-copy"))
		r.must(err)
		r.server.Close()
		r.must(errors.Join(storecheck.Inventory{}.Write(r.dir), os.WriteFile(r.path("obs/d/weir-copy"), copied, 0), os.Remove(r.path("obs/d/o.dat"))))
		r.start()
		consumer, err := r.js.Consumer(t.Context(), guardedStream, "d")
		r.must(err)
		if r.server.Close(); consumer.CachedInfo().NumPending != uint64(guardedMessages-acknowledged) || consumer.CachedInfo().NumAckPending != 0 {
			t.Fatalf("want the position %d: %+v", acknowledged, consumer.CachedInfo())
		}
	}
}

func TestAConsumerSurvivesDamageToAnyOfItsFiles(t *testing.T) {
	faults := map[string]func(*rand.Rand, []byte) []byte{
		"changed":   func(rng *rand.Rand, b []byte) []byte { b[rng.IntN(len(b))] ^= byte(1 + rng.IntN(255)); return b },
		"truncated": func(rng *rand.Rand, b []byte) []byte { return b[:rng.IntN(len(b))] },
		"missing":   nil,
	}
	for name, fault := range faults {
		for _, crashed := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s,crashed=%v", name, crashed), func(t *testing.T) {
				t.Parallel()
				r, rng := newGuardRig(t), rand.New(rand.NewPCG(testseed.Next(t), 0))
				r.start()
				r.consume(3)
				r.server.Close()
				files, _ := filepath.Glob(r.path("obs/d/*"))
				if len(files) != 4 {
					t.Fatalf("the consumer has the files %v", files)
				}
				for _, path := range files {
					if file := "obs/d/" + filepath.Base(path); fault == nil {
						r.must(os.Remove(path))
					} else {
						r.edit(file, func(b []byte) []byte { return fault(rng, b) })
					}
					if crashed {
						r.must(storecheck.Inventory{}.Write(r.dir))
					}
					r.requirePosition(3)
				}
			})
		}
	}
}

func TestDeletingAConsumerKeepsItsClientsConnected(t *testing.T) {
	t.Parallel()
	r := newGuardRig(t)
	r.start()
	defer r.server.Close()
	js := plainClient(t, r.server, nats.NoReconnect())
	for range 20 {
		consumer, err := js.CreateConsumer(t.Context(), guardedStream, jetstream.ConsumerConfig{Durable: "d"})
		r.must(err)
		batch, err := consumer.Fetch(30)
		r.must(err)
		for m := range batch.Messages() {
			r.must(js.Conn().PublishRequest(m.Reply(), js.Conn().NewRespInbox(), nil))
		}
		r.must(js.DeleteConsumer(t.Context(), guardedStream, "d"))
	}
}

func TestTheCopyOfAnEarlierConsumerIsIgnored(t *testing.T) {
	t.Parallel()
	r := newGuardRig(t)
	r.start()
	r.consume(5)
	r.server.copies.copyAll()
	earlier, err := os.ReadFile(r.path("obs/d/weir-copy"))
	r.must(errors.Join(err, r.js.DeleteConsumer(t.Context(), guardedStream, "d")))
	r.consume(2)
	r.server.Close()
	r.must(os.WriteFile(r.path("obs/d/weir-copy"), earlier, 0))
	r.requirePosition(2)
}

func TestADamagedConsumerWithoutACopyIsReported(t *testing.T) {
	t.Parallel()
	r := newGuardRig(t)
	r.start()
	r.consume(3)
	r.server.Close()
	r.must(errors.Join(os.Remove(r.path("obs/d/weir-copy")), os.Remove(r.path("obs/d/meta.inf"))))
	r.start()
	r.requireOffline("obs/d is missing or corrupt")
	r.server.Close()

	r.must(storecheck.Inventory{}.Write(r.dir)) // as after a crash
	r.start()
	defer r.server.Close()
	if defects, _, err := r.server.Defects(t.Context(), false); err != nil || len(defects) != 1 || !defects[0].Consumer {
		t.Errorf("found %v: %v", defects, err)
	}
}
