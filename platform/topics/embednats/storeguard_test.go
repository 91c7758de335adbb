package embednats

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

const (
	guardedStream   = "WEIR_t"
	guardedMessages = 300
)

// guardRig has a stream of four blocks, and an intact one next to it.
type guardRig struct {
	*testing.T
	dir    string
	server *Server
	js     jetstream.JetStream
}

func newGuardRig(t *testing.T) *guardRig {
	r := &guardRig{T: t, dir: t.TempDir()}
	r.start()
	for _, name := range []string{"other", guardedStream} {
		_, err := r.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, MaxBytes: 120_000})
		r.must(err)
	}
	for i := range guardedMessages {
		_, err := r.js.PublishAsync(guardedStream, fmt.Appendf(nil, "<%03d>%s", i, strings.Repeat("x", 330)))
		r.must(err)
	}
	<-r.js.PublishAsyncComplete()
	r.server.Close()
	return r
}

func (r *guardRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *guardRig) start() {
	var err error
	r.server, err = Start(r.Context(), Options{DataDir: r.dir, Listen: "127.0.0.1:0"})
	r.must(err)
	r.js, err = jetstream.New(connect(r.T, r.server))
	r.must(err)
}

func (r *guardRig) path(name string) string {
	return filepath.Join(string(storecheck.Stream(r.dir, guardedStream)), name)
}

func (r *guardRig) edit(name string, change func([]byte) []byte) {
	content, err := os.ReadFile(r.path(name))
	r.must(err)
	r.must(os.WriteFile(r.path(name), change(content), 0))
}

// crash removes what only a graceful shutdown writes.
func (r *guardRig) crash() {
	r.must(errors.Join(storecheck.Inventory{}.Write(r.dir), os.Remove(r.path("msgs/index.db"))))
}

func (r *guardRig) requireOffline(cause string) {
	r.Helper()
	defects, _, err := r.server.Defects(r.Context(), false)
	if err != nil || len(defects) != 1 || defects[0].Stream != guardedStream || !strings.Contains(defects[0].Cause, cause) {
		r.Fatalf("found %v, want %q: %v", defects, cause, err)
	}
	if _, err := r.js.CreateStream(r.Context(), jetstream.StreamConfig{Name: guardedStream}); err == nil {
		r.Error("the stream was created again")
	}
	_, err = r.js.Publish(r.Context(), "other", nil)
	r.must(errors.Join(err, r.server.Sync(r.Context())))
}

func (r *guardRig) requireMessages(want uint64) {
	r.Helper()
	r.start()
	defer r.server.Close()
	stream, err := r.js.Stream(r.Context(), guardedStream)
	r.must(err)
	if defects, _, err := r.server.Defects(r.Context(), true); err != nil || defects != nil || stream.CachedInfo().State.Msgs != want {
		r.Errorf("the stream has %d of %d messages, and the defects %v: %v", stream.CachedInfo().State.Msgs, want, defects, err)
	}
}

func TestADamagedStreamIsOfflineUntilItsFileIsRestored(t *testing.T) {
	changed := func(b []byte) []byte { b[len(b)/2] ^= 1; return b }
	for _, c := range []struct {
		file, cause string
		crashed     bool
		change      func([]byte) []byte // nil removes the file
	}{
		{"msgs/1.blk", "1.blk is missing", false, nil},
		{"msgs/4.blk", "4.blk is missing", false, nil},
		{"msgs/2.blk", "1.blk and", true, nil},
		{"msgs/4.blk", "4.blk is truncated", false, func(b []byte) []byte { return b[:len(b)-1] }},
		{"msgs/2.blk", "2.blk is corrupt", false, changed},
		{"msgs/2.blk", "2.blk has a corrupt record", true, changed},
		{"msgs/4.blk", "4.blk has a corrupt record", true, func(b []byte) []byte { b[len(b)-1] ^= 1; return b }},
		{"msgs/4.blk", "4.blk has a corrupt record at offset 0", true, func(b []byte) []byte { b[2] ^= 1; return b }},
	} {
		t.Run(c.cause, func(t *testing.T) {
			t.Parallel()
			r := newGuardRig(t)
			original, err := os.ReadFile(r.path(c.file))
			if r.must(err); c.crashed {
				r.crash()
			}
			if c.change == nil {
				r.must(os.Remove(r.path(c.file)))
			} else {
				r.edit(c.file, c.change)
			}
			for range 2 {
				r.start()
				r.requireOffline(c.cause)
				r.server.Close()
			}
			r.must(os.WriteFile(r.path(c.file), original, 0o600))
			r.requireMessages(guardedMessages)
		})
	}
}

func TestAnInterruptedWriteIsNotDamage(t *testing.T) {
	for name, tear := range map[string]func([]byte) []byte{
		"incomplete record": func(b []byte) []byte { return append(b, b[:40]...) },
		"unwritten sector":  func(b []byte) []byte { return append(append(b, make([]byte, 1024)...), b[:40]...) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newGuardRig(t)
			r.crash()
			r.edit("msgs/4.blk", tear)
			r.requireMessages(guardedMessages)
		})
	}
}

func TestAStreamThatCannotBeOpenedIsNotMissing(t *testing.T) {
	t.Parallel()
	r := newGuardRig(t)
	r.must(errors.Join(os.RemoveAll(r.path("obs")), os.WriteFile(r.path("obs"), nil, 0o600))) // only NATS notices this
	r.start()
	r.requireOffline("consumer storage directory")
	r.must(os.Remove(r.path("obs")))

	r.must(errors.Join(os.Rename(r.path("msgs/4.blk"), r.path("saved")), os.Symlink("4.blk", r.path("msgs/4.blk"))))
	r.must(r.server.recovery.again(t.Context()))
	r.requireOffline("4.blk")
	r.server.Close()

	// The process crashes while the stream is replaced.
	r.must(os.Rename(r.path("saved"), r.path("msgs/4.blk")))
	r.must(storecheck.Replace(r.dir, storecheck.Stream(r.dir, guardedStream), "test"))
	r.requireMessages(guardedMessages)
}

func TestRepairRestoresTheRecordsThatNATSHasCut(t *testing.T) {
	t.Parallel()
	r := newGuardRig(t)
	info, err := os.Stat(r.path("msgs/2.blk"))
	r.must(err)
	r.edit("msgs/2.blk", func(b []byte) []byte {
		b[bytes.Index(b, []byte("<100>"))-len(guardedStream)-20] ^= 1 // the length
		return b
	})
	r.must(errors.Join(os.Chtimes(r.path("msgs/2.blk"), info.ModTime(), info.ModTime().Add(-singleUnsynced)), storecheck.Inventory{}.Write(r.dir)))
	r.start()
	if stream, err := r.js.Stream(t.Context(), guardedStream); err == nil {
		stream.GetMsg(t.Context(), 101)
	}
	r.server.Close()
	r.start()
	r.requireOffline("2.blk has a corrupt record")
	r.server.Close()
	if repaired, err := Repair(r.dir, false); err != nil || fmt.Sprint(repaired[0].Missing) != "[message 101]" {
		t.Fatalf("repaired %v: %v", repaired, err)
	}
	r.requireMessages(guardedMessages - 1)
}

func TestAFailedSyncInNATSEndsTheServer(t *testing.T) {
	s := start(t, Options{})
	s.guard.log.Errorf("RAFT [a - b] Critical write error: %v", &fs.PathError{Op: "write", Path: "1.blk", Err: syscall.EIO})
	if s.Err() != nil || !s.guard.log.writeFailed.Load() {
		t.Errorf("a failed write does not lead to a restart of JetStream: %v", s.Err())
	}
	s.guard.log.Errorf("RAFT [a - b] Critical write error: %v", &fs.PathError{Op: "sync", Path: "1.blk", Err: syscall.EIO})
	if <-s.Failed(); !errors.Is(s.Err(), streamsync.ErrSyncFailed) || !errors.Is(s.launcher.start(t.Context(), true), streamsync.ErrSyncFailed) {
		t.Errorf("the server has failed with %v", s.Err())
	}
}

func TestReplicaComparison(t *testing.T) {
	whole := replica{Group: "g", First: 1, Last: 9, Applied: 9, Committed: 9, KeepsAll: true}
	for name, c := range map[string]struct {
		change func(own, other *replica)
		lacks  bool
	}{
		"equal":            {func(_, _ *replica) {}, false},
		"hole":             {func(own, _ *replica) { own.Deleted = 2 }, true},
		"no beginning":     {func(own, _ *replica) { own.First = 3 }, true},
		"retention":        {func(own, _ *replica) { own.First, own.KeepsAll = 3, false }, false},
		"pending deletion": {func(own, _ *replica) { own.Deleted, own.Committed = 2, 10 }, false},
		"trimmed hole":     {func(own, other *replica) { own.Deleted, other.First = 2, 5 }, false},
		"catching up":      {func(own, _ *replica) { own.Deleted, own.CatchingUp = 2, true }, false},
	} {
		own, other := whole, whole
		if c.change(&own, &other); own.lacksMessagesOf(other) != c.lacks {
			t.Errorf("%s: want %v", name, c.lacks)
		}
	}
}
