package streamsync

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sys/unix"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/raftmeta/journal"
)

// readFiles returns the matching files by their path within dir.
func readFiles(dir, pattern string) map[string][]byte {
	files := map[string][]byte{}
	paths, _ := filepath.Glob(filepath.Join(dir, pattern))
	for _, path := range paths {
		files[strings.TrimPrefix(path, dir)], _ = os.ReadFile(path)
	}
	return files
}

const blockPattern = "jetstream/*/streams/[^.]*/msgs/*.blk"

// replayed returns the blocks after a restart with the journal of dir.
func replayed(t *testing.T, dir string, blocks map[string][]byte) map[string][]byte {
	files, restarted := readFiles(dir, journalPrefix+"*"), t.TempDir()
	maps.Copy(files, blocks)
	for name, data := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(restarted+name), 0o700), os.WriteFile(restarted+name, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := ReplayJournal(restarted, slog.Default()); err != nil || len(readFiles(restarted, journalPrefix+"*")) > 0 {
		t.Fatalf("the journal remains: %v", err)
	}
	return readFiles(restarted, blockPattern)
}

// changeStream applies a random operation to a stream.
func changeStream(t *testing.T, r *rand.Rand, js jetstream.JetStream, name string) error {
	ctx := t.Context()
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name}})
	if err != nil {
		return err
	}
	switch state := stream.CachedInfo().State; r.IntN(30) {
	case 0:
		return js.DeleteStream(ctx, name)
	case 1:
		return stream.Purge(ctx)
	case 2:
		return stream.Purge(ctx, jetstream.WithPurgeKeep(1))
	case 3:
		_ = stream.SecureDeleteMsg(ctx, state.LastSeq) // it may not exist
		return nil
	}
	_, err = js.Publish(ctx, name, bytes.Repeat([]byte{byte(r.IntN(3))}, r.IntN(1<<r.IntN(18))))
	return err
}

func TestTheJournalRestoresUnsyncedMessagesAndChangesNoOthers(t *testing.T) {
	r, dir := rand.New(rand.NewPCG(testseed.Next(t), 0)), t.TempDir()
	nats, js := startNATS(t, dir)
	// After the last stream is deleted, NATS removes the account's directory in the background, which can fail the next creation.
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "permanent"}); err != nil {
		t.Fatal(err)
	}
	disk, restored := sync.Map{}, 0
	s := newSyncer(dir, func(err error) { t.Error(err) })
	defer s.watch.close()
	defer s.blocks.closeAll()
	s.blocks.limit = 2 // of three streams
	s.sync = func(path string) error {
		data, _ := os.ReadFile(path)
		disk.Store(strings.TrimPrefix(path, dir), data)
		return nil
	}
	s.journal.sync, s.journal.enabled = s.sync, func() bool { return true }
	for step := range 150 {
		for range 1 + r.IntN(3) {
			if err := changeStream(t, r, js, fmt.Sprint("S", r.IntN(3))); err != nil {
				t.Fatal(err)
			}
		}
		if r.IntN(10) == 0 {
			setBlockSizes(t, nats, 1<<(10+r.IntN(14)))
		}
		ageDirectories(dir)
		blocks, durable := readFiles(dir, blockPattern), map[string][]byte{}
		if !maps.EqualFunc(replayed(t, dir, blocks), blocks, bytes.Equal) {
			t.Fatalf("step %d: a restart without a power failure has changed a block", step)
		}
		if f := s.journal.current; f != nil && r.IntN(20) == 0 {
			f.rotateAt = time.Time{}
		} else if f != nil && r.IntN(30) == 0 {
			f.Close() // as if the disk were full
		}
		if s.round(); s.journal.flushed != nil {
			s.report(s.journal.awaitFlush())
		}
		checkOpenBlocks(t, s.blocks)
		for name, current := range blocks {
			data, _ := disk.Load(name)
			durable[name], _ = data.([]byte)
			if missing := len(current) - len(durable[name]); missing > 0 {
				restored++
				durable[name] = append(bytes.Clone(durable[name]), make([]byte, missing*r.IntN(2))...)
			}
		}
		if !maps.EqualFunc(replayed(t, dir, durable), blocks, bytes.Equal) {
			t.Fatalf("step %d: a power failure has changed a block", step)
		}
	}
	if err := s.journal.close(nil); err != nil || restored == 0 || len(readFiles(dir, journalPrefix+"*")) > 0 {
		t.Errorf("%d blocks were restored, or the journal remains: %v", restored, err)
	}
}

// setBlockSizes lets streams start new blocks early, as slow ones do.
func setBlockSizes(t *testing.T, s *server.Server, size uint64) {
	stores, err := filestore.Streams(s.GlobalAccount())
	if err != nil {
		t.Fatal(err)
	}
	for _, store := range stores {
		f, err := filestore.Of(store)
		if err != nil {
			t.Fatal(err)
		}
		f.SetBlockSize(size)
	}
}

func checkOpenBlocks(t *testing.T, blocks openBlocks) {
	t.Helper()
	if len(blocks.descriptors) > blocks.limit {
		t.Fatalf("%d blocks are open", len(blocks.descriptors))
	}
	for one, fd := range blocks.descriptors {
		var open, named unix.Stat_t
		if err := errors.Join(unix.Fstat(fd, &open), unix.Stat(one.newest, &named)); err != nil || open.Ino != named.Ino {
			t.Fatalf("a replaced or deleted version of %s is open: %v", one.newest, err)
		}
	}
}

// ageDirectories backdates the changes of stream directories, after which the syncer watches and journals their streams.
func ageDirectories(dir string) {
	all, _ := filepath.Glob(filepath.Join(dir, filepath.Dir(blockPattern)))
	for _, blocks := range all {
		for _, path := range []string{blocks, filepath.Dir(blocks)} {
			if info, err := os.Stat(path); err == nil && time.Since(info.ModTime()) < time.Minute {
				past := time.Now().Add(-time.Minute)
				_ = os.Chtimes(path, past, past)
			}
		}
	}
}

// The bytes are a journal entry of release 0.4, for an append of "manifest" after "anchor00".
func TestAReleasedJournalRestoresTheLogOfTheObjectStore(t *testing.T) {
	const entry = "\x0f\x00" + "\x10\x00\x00\x00" + "\x02\x00\x00\x00\x00\x00\x00\x00" + "../blobs/.wal/f" + "anchor00manifest"
	root := t.TempDir()
	dir, log := filepath.Join(root, "nats"), filepath.Join(root, "blobs/.wal/f")
	w := journal.NewWriter(filepath.Join(dir, journalPrefix+"0000000000000001"))
	err := errors.Join(os.MkdirAll(dir, 0o700), os.MkdirAll(filepath.Dir(log), 0o700), os.WriteFile(log, []byte("..anchor00man"), 0o600), w.Append([]byte(entry)))
	w.Close()
	if err := errors.Join(err, ReplayJournal(dir, slog.New(slog.DiscardHandler))); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(log); string(got) != "..anchor00manifest" || len(readFiles(dir, journalPrefix+"*")) > 0 {
		t.Errorf("the log contains %q, or the journal remains: %v", got, err)
	}
}

func FuzzJournalEntries(f *testing.F) {
	j := streamJournal{dir: "/nats"}
	j.add("/nats/1.blk", 40, []byte("checksum and data"))
	f.Add(j.record)
	f.Fuzz(func(t *testing.T, record []byte) {
		appends := map[string][]blockAppend{}
		collectAppends(appends, record)
		for name, list := range appends {
			if !filepath.IsLocal(filepath.Join("nats", name)) || list[0].completes(nil) {
				t.Errorf("the entry for %q could write to another file", name)
			}
		}
	})
}
