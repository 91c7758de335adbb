package writethrough

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sys/unix"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/proof/powercut"
)

// A server without SyncAlways writes its blocks as a replica does. A copy of the disk's image has what a power cut leaves.
func TestAnEmptiedStreamKeepsItsSequenceThroughAPowerCut(t *testing.T) {
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, image := t.TempDir(), filepath.Join(t.TempDir(), "image")
	disk, err := powercut.MountExt4(dir, image)
	if err != nil {
		t.Skipf("mounting ext4 requires root: %v", err)
	}
	t.Cleanup(func() { must(nil, disk.Unmount()) })
	open := func(dir string) jetstream.JetStream {
		s, err := server.NewServer(&server.Options{JetStream: true, StoreDir: dir, DontListen: true, NoSigs: true})
		must(s, err)
		s.Start()
		t.Cleanup(s.Shutdown)
		if !s.ReadyForConnections(time.Minute) {
			t.Fatal("NATS did not start")
		}
		nc, err := nats.Connect("", nats.InProcessServer(s))
		must(nc, err)
		t.Cleanup(nc.Close)
		js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(time.Minute))
		must(js, err)
		return js
	}
	js := open(dir)
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	watching.Go(func() { Run(t.Context(), dir, func(err error) { t.Error(err) }) })

	const rounds, messages = 3, 11
	ways := map[string]func(jetstream.Stream) error{
		"purge":   func(s jetstream.Stream) error { return s.Purge(t.Context()) },
		"subject": func(s jetstream.Stream) error { return s.Purge(t.Context(), jetstream.WithPurgeSubject("subject.a")) },
		"sequence": func(s jetstream.Stream) error {
			return s.Purge(t.Context(), jetstream.WithPurgeSequence(s.CachedInfo().State.LastSeq+1))
		},
		"delete": func(s jetstream.Stream) (err error) {
			for state := s.CachedInfo().State; state.FirstSeq <= state.LastSeq; state.FirstSeq++ {
				err = errors.Join(err, s.DeleteMsg(t.Context(), state.FirstSeq))
			}
			return err
		},
	}
	for round := range rounds {
		for name := range ways {
			must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name + ".*"}}))
			awaitWriteThrough(t, dir, name, true)
			for range messages {
				must(js.PublishMsg(t.Context(), &nats.Msg{Subject: name + ".a", Header: []nats.Header{nil, {"A": {"b"}}}[round%2]}))
			}
			awaitWriteThrough(t, dir, name, false) // further messages cost no sync
		}
		must(exec.CommandContext(t.Context(), "sync", "--file-system", dir).Output()) // as before a Raft snapshot
		for name, empty := range ways {
			stream, err := js.Stream(t.Context(), name)
			must(stream, err)
			must(nil, empty(stream))
		}
	}
	must(nil, durable.Replace(filepath.Join(dir, "other"), strings.NewReader("x"), 0o600)) // any sync commits the block's deletion

	restarted := t.TempDir()
	must(exec.CommandContext(t.Context(), "cp", "--sparse=always", image, image+".cut").Output())
	must(exec.CommandContext(t.Context(), "mount", "-o", "loop", image+".cut", restarted).Output())
	t.Cleanup(func() { must(nil, syscall.Unmount(restarted, syscall.MNT_DETACH)) })
	js = open(restarted)
	for name := range ways {
		stream, err := js.Stream(t.Context(), name)
		must(stream, err)
		if last := stream.CachedInfo().State.LastSeq; last != rounds*messages {
			t.Errorf("%s: the last sequence is %d, want %d", name, last, rounds*messages)
		}
	}
}

// awaitWriteThrough waits until the only block of a stream has or lacks the attribute.
func awaitWriteThrough(t *testing.T, dir, stream string, want bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		blocks, _ := filepath.Glob(filepath.Join(dir, "jetstream/*/streams", stream, "msgs/*.blk"))
		if len(blocks) != 1 {
			continue
		}
		f, err := os.Open(blocks[0])
		if err != nil {
			t.Fatal(err)
		}
		attributes, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
		if err = errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		if (attributes&syncAttribute != 0) == want {
			return
		}
	}
	t.Fatalf("stream %s: synchronous writes are not %v", stream, want)
}
