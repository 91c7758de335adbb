package embednats

import (
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/proof/powercut"
)

// A server without SyncAlways writes its blocks as a replica does. A copy of the disk's image has what a power cut leaves.
func TestAnEmptiedCheckpointLogKeepsItsSequenceThroughAPowerCut(t *testing.T) {
	const name, messages = CheckpointStreamPrefix + "test", 11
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
	stream, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{"object.*"}})
	must(stream, err)
	must(markLogsWriteThrough(dir))
	for range messages {
		must(js.Publish(t.Context(), "object.a", nil))
	}
	must(exec.CommandContext(t.Context(), "sync", "--file-system", dir).Output()) // as before a Raft snapshot
	must(nil, stream.Purge(t.Context(), jetstream.WithPurgeSubject("object.a")))
	must(nil, durable.Replace(filepath.Join(dir, "other"), strings.NewReader("x"), 0o600)) // any sync commits the block's deletion

	restarted := t.TempDir()
	must(exec.CommandContext(t.Context(), "cp", "--sparse=always", image, image+".cut").Output())
	must(exec.CommandContext(t.Context(), "mount", "-o", "loop", image+".cut", restarted).Output())
	t.Cleanup(func() { must(nil, syscall.Unmount(restarted, syscall.MNT_DETACH)) })
	stream, err = open(restarted).Stream(t.Context(), name)
	must(stream, err)
	if last := stream.CachedInfo().State.LastSeq; last != messages {
		t.Errorf("the last sequence is %d, want %d", last, messages)
	}
}
