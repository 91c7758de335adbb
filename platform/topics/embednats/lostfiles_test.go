package embednats

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

// consume creates the durable consumer d, which acknowledges some messages.
func (r *guardRig) consume(count int) {
	consumer, err := r.js.CreateOrUpdateConsumer(r.Context(), guardedStream, jetstream.ConsumerConfig{Durable: "d"})
	r.must(err)
	for range count {
		m, err := consumer.Next()
		r.must(err)
		r.must(m.DoubleAck(r.Context()))
	}
}

func (r *guardRig) requirePosition(want uint64) {
	r.Helper()
	r.start()
	defer r.server.Close()
	consumer, err := r.js.Consumer(r.Context(), guardedStream, "d")
	if r.must(err); consumer.CachedInfo().AckFloor.Stream != want {
		r.Errorf("the consumer is at %d, want %d", consumer.CachedInfo().AckFloor.Stream, want)
	}
}

func (r *guardRig) repair() {
	r.Helper()
	if repaired, err := Repair(r.dir, false); err != nil || len(repaired) != 1 {
		r.Fatalf("repaired %v: %v", repaired, err)
	}
}

func TestARemovedFileKeepsItsStreamOffline(t *testing.T) {
	for _, file := range []string{"", "msgs", "msgs/1.blk", "msgs/2.blk", "msgs/4.blk", "obs/d"} {
		for _, running := range []bool{false, true} {
			for _, restored := range []bool{false, true} {
				if running && strings.HasPrefix(file, "obs") { // JetStream has their content
					continue
				}
				t.Run(fmt.Sprintf("%s,running=%v,restored=%v", file, running, restored), func(t *testing.T) {
					t.Parallel()
					r, saved := newGuardRig(t), filepath.Join(t.TempDir(), "saved")
					r.start()
					if r.consume(3); !running {
						r.server.Close()
					}
					if r.must(os.Rename(r.path(file), saved)); running {
						r.server.Close()
					}
					for range 2 {
						r.start()
						r.requireOffline("is missing")
						r.server.Close()
					}
					if restored {
						r.must(errors.Join(os.RemoveAll(r.path(file)), os.Rename(saved, r.path(file))))
						r.requireMessages(guardedMessages)
						return
					}
					r.repair()
					r.start()
					defer r.server.Close()
					_, err := r.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: guardedStream, MaxBytes: 120_000})
					r.must(err)
					if ack, err := r.js.Publish(t.Context(), guardedStream, nil); err != nil || ack.Sequence != guardedMessages+1 {
						t.Errorf("published %v: %v", ack, err)
					}
					if defects, _, err := r.server.Defects(t.Context(), true); err != nil || defects != nil {
						t.Errorf("found %v: %v", defects, err)
					}
				})
			}
		}
	}
}

func TestARemovedActiveBlockKeepsItsStreamOffline(t *testing.T) {
	t.Parallel()
	r := newGuardRig(t)
	r.start()
	publish := func() {
		_, err := r.js.Publish(t.Context(), guardedStream, nil)
		r.must(errors.Join(err, r.server.Sync(t.Context())))
	}
	publish()
	r.must(os.Remove(r.path("msgs/4.blk")))
	publish()
	r.server.Close()
	r.start()
	defer r.server.Close()
	r.requireOffline("is missing")
}

// JetStream closes the file of an idle stream, and creates it again for the next message.
func TestARemovedIdleBlockIsNotConcealedByTheNextMessage(t *testing.T) {
	for _, noticed := range []bool{false, true} {
		for _, crashed := range []bool{false, true} {
			t.Run(fmt.Sprintf("noticed=%v,crashed=%v", noticed, crashed), func(t *testing.T) {
				t.Parallel()
				r := newGuardRig(t)
				r.start()
				r.must(r.server.Sync(t.Context()))
				if r.must(os.Remove(r.path("msgs/4.blk"))); noticed {
					r.must(r.server.Sync(t.Context()))
				}
				want := uint64(guardedMessages)
				if _, err := r.js.Publish(t.Context(), guardedStream, nil); err == nil {
					want++
				}
				r.must(r.server.Sync(t.Context()))
				if r.server.Close(); crashed {
					r.must(storecheck.Inventory{}.Write(r.dir))
				}
				r.start()
				defer r.server.Close()
				if stream, err := r.js.Stream(t.Context(), guardedStream); err != nil {
					r.requireOffline("msgs")
				} else if _, err := stream.GetMsg(t.Context(), guardedMessages); err != nil || stream.CachedInfo().State.Msgs != want {
					t.Errorf("the stream is online with %d of %d messages: %v", stream.CachedInfo().State.Msgs, want, err)
				}
			})
		}
	}
}

func TestAMissingStreamCanBeDeleted(t *testing.T) {
	t.Parallel()
	r := newGuardRig(t)
	r.must(os.RemoveAll(r.path("")))
	r.start()
	r.must(r.server.recovery.again(t.Context()))
	r.requireOffline("is missing")
	r.must(r.js.DeleteStream(t.Context(), guardedStream))
	r.server.Close()
	r.requireNoDamage()
}

func (r *guardRig) requireNoDamage() {
	r.Helper()
	r.start()
	defer r.server.Close()
	if defects, _, err := r.server.Defects(r.Context(), true); err != nil || defects != nil {
		r.Errorf("found %v: %v", defects, err)
	}
}

// startPlainNATS opens the streams like a release that ignores the inventory.
func (r *guardRig) startPlainNATS() (stop func()) {
	s, err := server.NewServer(serverOptions(Options{DataDir: r.dir}))
	r.must(err)
	s.Start()
	r.must(awaitReady(r.Context(), s, newLogger(nil), true))
	nc, err := nats.Connect("", nats.InProcessServer(s), nats.Timeout(time.Minute))
	r.must(err)
	r.js, err = jetstream.New(nc)
	r.must(err)
	return func() { nc.Close(); s.Shutdown(); s.WaitForShutdown() }
}

func TestIntendedRemovalsAreNotDamage(t *testing.T) {
	purge := func(options ...jetstream.StreamPurgeOpt) func(*guardRig) {
		return func(r *guardRig) {
			stream, err := r.js.Stream(r.Context(), guardedStream)
			r.must(err)
			r.must(stream.Purge(r.Context(), options...))
		}
	}
	for name, change := range map[string]func(*guardRig){
		"purge":            purge(),
		"trim":             purge(jetstream.WithPurgeSequence(200)),
		"acknowledgments":  func(r *guardRig) { r.consume(2) },
		"deleted consumer": func(r *guardRig) { r.must(r.js.DeleteConsumer(r.Context(), guardedStream, "d")) },
		"deleted stream":   func(r *guardRig) { r.must(r.js.DeleteStream(r.Context(), guardedStream)) },
		"no streams": func(r *guardRig) {
			r.must(errors.Join(r.js.DeleteStream(r.Context(), guardedStream), r.js.DeleteStream(r.Context(), "other")))
		},
		"purges during reads": func(r *guardRig) {
			state, done := r.server.guard.streamStore(guardedStream), make(chan struct{})
			var readers sync.WaitGroup
			defer readers.Wait()
			defer close(done)
			readers.Go(func() {
				for state != nil && !isClosed(done) {
					state.LoadMsg(state.State().FirstSeq, nil)
				}
			})
			for range 20 {
				_, err := r.js.Publish(r.Context(), guardedStream, nil)
				r.must(err)
				purge()(r)
			}
		},
		"retention": func(r *guardRig) {
			for range 40 {
				_, err := r.js.Publish(r.Context(), guardedStream, make([]byte, 20_000))
				r.must(err)
			}
		},
	} {
		for _, downgraded := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s,downgraded=%v", name, downgraded), func(t *testing.T) {
				t.Parallel()
				r := newGuardRig(t)
				r.start()
				r.consume(3)
				stop := r.server.Close
				if downgraded {
					stop()
					stop = r.startPlainNATS()
				}
				change(r)
				stop()
				r.requireNoDamage()
			})
		}
	}
}

// The restart that follows the report must not take the cut for an interrupted write.
func TestABlockThatIsCutWhileTheServerRunsKeepsItsStreamOffline(t *testing.T) {
	for block := range 4 {
		t.Run(fmt.Sprint(block+1), func(t *testing.T) {
			t.Parallel()
			r, rng := &guardRig{T: t, dir: t.TempDir()}, rand.New(rand.NewPCG(testseed.Next(t), 0))
			r.start()
			r.must(errors.Join(publishPlain(t.Context(), r.js, 1), r.server.Sync(t.Context())))
			path := filepath.Join(string(storecheck.Stream(r.dir, "S")), "msgs", fmt.Sprint(block+1, ".blk"))
			original, err := os.ReadFile(path)
			r.must(errors.Join(err, os.Truncate(path, rng.Int64N(int64(len(original))))))
			_, _, err = r.server.Defects(t.Context(), true)
			r.server.Close()
			r.must(err)
			r.start()
			defects, _, err := r.server.Defects(t.Context(), false)
			if r.server.Close(); err != nil || len(defects) != 1 {
				t.Fatalf("found %v after a restart: %v", defects, err)
			}
			r.must(os.WriteFile(path, original, 0))
			r.requireNoDamage()
		})
	}
}

func TestAnIntactConfigurationOutlastsItsChecksumFile(t *testing.T) {
	t.Parallel()
	r, rng := &guardRig{T: t, dir: t.TempDir()}, rand.New(rand.NewPCG(testseed.Next(t), 0))
	r.start()
	r.must(publishPlain(t.Context(), r.js, 1))
	r.server.Close()
	sum, config := filepath.Join(string(storecheck.Stream(r.dir, "S")), "meta.sum"), filepath.Join(string(storecheck.Stream(r.dir, "S")), "meta.inf")
	original, err := os.ReadFile(sum)
	r.must(err)
	changed := slices.Clone(original)
	changed[rng.IntN(len(changed))] ^= byte(1 + rng.IntN(255))
	for _, fault := range []func() error{
		func() error { return os.Remove(sum) },
		func() error { return os.Truncate(sum, rng.Int64N(int64(len(original)))) },
		func() error { return os.WriteFile(sum, changed, 0) },
		func() error { return os.Rename(config, config+".tmp") }, // a crash during an update
	} {
		r.must(fault())
		r.start()
		stream, err := r.js.Stream(t.Context(), "S")
		if r.server.Close(); err != nil || stream.CachedInfo().State.Msgs != plainMessages {
			t.Fatalf("the stream is incomplete: %v", err)
		}
	}
	text, err := os.ReadFile(config)
	r.must(errors.Join(err, os.WriteFile(config, bytes.Replace(text, []byte("127000"), []byte("107000"), 1), 0)))
	if repaired, err := Repair(r.dir, false); err != nil || len(repaired) != 1 || !strings.Contains(repaired[0].Cause, "create the stream again") {
		t.Errorf("repaired %v: %v", repaired, err)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
