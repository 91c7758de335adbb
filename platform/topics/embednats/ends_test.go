package embednats

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

// kill stops the server, and leaves the files of a crash after the last sync. The index is as old as the last start.
func (r *guardRig) kill() {
	r.must(r.server.Sync(r.Context()))
	ends, _ := os.ReadFile(storecheck.EndsPath(r.dir)) // missing without messages
	r.server.Close()
	r.must(errors.Join(storecheck.Inventory{}.Write(r.dir), os.RemoveAll(r.path("msgs/index.db")), os.WriteFile(storecheck.EndsPath(r.dir), ends, 0o600)))
}

func TestTheLostEndOfAStreamIsFoundAfterACrash(t *testing.T) {
	truncate := func(name string, size func(whole int64) int64) func(*guardRig) error {
		return func(r *guardRig) error {
			info, err := os.Stat(r.path(name))
			r.must(err)
			return os.Truncate(r.path(name), size(info.Size()))
		}
	}
	remove := func(names ...string) func(*guardRig) error {
		return func(r *guardRig) (err error) {
			for _, name := range names {
				err = errors.Join(err, os.RemoveAll(r.path(name)))
			}
			return err
		}
	}
	rng := rand.New(rand.NewPCG(testseed.Next(t), 0))
	part := rng.Float64()
	for name, c := range map[string]struct {
		cause string
		lose  func(*guardRig) error
	}{
		"last byte":    {"4.blk is truncated", truncate("msgs/4.blk", func(whole int64) int64 { return whole - 1 })},
		"any part":     {"4.blk is truncated", truncate("msgs/4.blk", func(whole int64) int64 { return int64(part * float64(whole)) })},
		"empty":        {"4.blk is truncated", truncate("msgs/4.blk", func(int64) int64 { return 0 })},
		"inner block":  {"2.blk is truncated", truncate("msgs/2.blk", func(whole int64) int64 { return int64(part * float64(whole-1)) })},
		"first block":  {"1.blk is", truncate("msgs/1.blk", func(whole int64) int64 { return int64(part * float64(whole-1)) })},
		"no beginning": {"1.blk is missing", remove("msgs/1.blk")},
		"two blocks":   {"4.blk is missing", remove("msgs/3.blk", "msgs/4.blk")},
		"directory":    {"is missing", remove("")},
	} {
		for _, restored := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s,restored=%v", name, restored), func(t *testing.T) {
				t.Parallel()
				r, saved := newGuardRig(t), t.TempDir()
				r.start()
				_, err := r.js.Publish(t.Context(), guardedStream, nil)
				r.must(err)
				r.kill()
				r.must(errors.Join(os.CopyFS(saved, os.DirFS(r.path(""))), c.lose(r)))
				if restored {
					for range 2 {
						r.start()
						r.requireOffline(c.cause)
						r.server.Close()
					}
					r.must(errors.Join(os.RemoveAll(r.path("")), os.CopyFS(r.path(""), os.DirFS(saved))))
					r.requireMessages(guardedMessages + 1)
					return
				}
				r.repair()
				r.requireNoDamage()
				r.start()
				defer r.server.Close()
				_, err = r.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: guardedStream, MaxBytes: 120_000})
				r.must(err)
				if ack, err := r.js.Publish(t.Context(), guardedStream, nil); err != nil || ack.Sequence <= guardedMessages+1 {
					t.Errorf("published %v: %v", ack, err)
				}
			})
		}
	}
}

// The ends can be older than the files, because JetStream changes them between two syncs.
func TestOutdatedEndsAreNotDamage(t *testing.T) {
	t.Parallel()
	r, rng := newGuardRig(t), rand.New(rand.NewPCG(testseed.Next(t), 0))
	r.start()
	defer r.server.Close()
	stream, err := r.js.Stream(t.Context(), guardedStream)
	r.must(err)
	var earlier []storecheck.End
	for last := uint64(guardedMessages); len(earlier) < 60; {
		r.must(r.server.Sync(t.Context()))
		earlier = append(earlier, storecheck.LoadEnds(r.dir)[guardedStream])
		change, retained := rng.IntN(8), len(earlier) < 25
		if retained {
			change = -1
		}
		switch change {
		case 0:
			r.must(stream.Purge(t.Context()))
		case 1:
			r.must(stream.Purge(t.Context(), jetstream.WithPurgeSequence(last-rng.Uint64N(5))))
		case 2:
			stream.DeleteMsg(t.Context(), last-rng.Uint64N(3)) // it may have been deleted before
		default:
			_, err := r.js.Publish(t.Context(), guardedStream, make([]byte, rng.IntN(9000)))
			r.must(err)
			last++
		}
		for _, end := range earlier {
			if !retained {
				end.Oldest = storecheck.OldestBlock{} // a partial purge is confirmed only after the next end is stored
			}
			if err := storecheck.Stream(r.dir, guardedStream).CheckEnd(end); err != nil || end.Size == 0 {
				t.Fatalf("%+v: %v", end, err)
			}
		}
	}
	r.must(errors.Join(r.js.DeleteStream(t.Context(), guardedStream), r.server.Sync(t.Context())))
	if ends := storecheck.LoadEnds(r.dir); len(ends) != 0 {
		t.Errorf("a deleted stream has an end: %v", ends)
	}
}

func TestAnEmptyConsumerStateIsFoundAfterACrash(t *testing.T) {
	t.Parallel()
	r := newGuardRig(t)
	r.start()
	r.consume(3)
	r.kill()
	r.must(os.RemoveAll(r.path("obs/d/weir-copy")))
	r.must(os.Truncate(r.path("obs/d/o.dat"), 0))
	r.start()
	r.requireOffline("o.dat is empty")
	r.server.Close()
	r.repair()
	r.requireMessages(guardedMessages)
}

func TestAWriteToARemovedFileIsNotAcknowledged(t *testing.T) {
	streams := filepath.Join("jetstream", "$G", "streams")
	for _, c := range []struct{ stream, file string }{
		{guardedStream, streams + "/WEIR_t/msgs/4.blk"}, {guardedStream, streams + "/WEIR_t/msgs"}, {guardedStream, streams + "/WEIR_t"},
		{guardedStream, "jetstream"}, {guardedStream, ""}, {"new", streams + "/new/msgs/1.blk"},
	} {
		for _, port := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s,port=%v", c.file, port), func(t *testing.T) {
				t.Parallel()
				r := newGuardRig(t)
				s := start(t, Options{DataDir: r.dir, Listen: "127.0.0.1:0"})
				nc := connect(t, s)
				if port {
					var err error
					nc, err = nats.Connect(s.URL(), nats.NoReconnect(), nats.Timeout(handshakeTimeout))
					r.must(err)
					defer nc.Close()
				}
				js, err := jetstream.New(nc)
				r.must(err)
				publish := func(stream string) error {
					_, err := js.Publish(t.Context(), stream, nil)
					if err == nil && !port {
						err = s.Acknowledge(t.Context())
					}
					return err
				}
				_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "new"})
				r.must(errors.Join(err, publish(guardedStream), s.Sync(t.Context())))
				r.must(os.Rename(filepath.Join(r.dir, c.file), filepath.Join(t.TempDir(), "removed")))
				if publish(c.stream) != nil {
					return
				}
				// JetStream creates a block again if it had closed the file.
				if info, err := os.Stat(filepath.Join(r.dir, c.file)); c.stream != "new" || err != nil || info.Size() == 0 {
					t.Error("the message was acknowledged")
				}
			})
		}
	}
}
