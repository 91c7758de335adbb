package streamsync

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
)

// TestEveryFileThatAStreamWritesIsSynced writes messages of many sizes to streams
// that come and go, and holds the files of all blocks against those that were synced.
func TestEveryFileThatAStreamWritesIsSynced(t *testing.T) {
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	dir := t.TempDir()
	_, js := startNATS(t, dir)
	s := newSyncer(dir, func(err error) { t.Error(err) })
	defer s.watch.close()
	defer s.blocks.closeAll()
	synced := map[string]int64{} // a block's size when it was last synced
	messages := make([]byte, 3<<20)
	for step := range 60 {
		name := fmt.Sprintf("S%d", r.IntN(4))
		if _, err := js.CreateOrUpdateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name}}); err != nil {
			t.Fatal(err)
		}
		for range r.IntN(4) { // a block holds 8 MiB
			if _, err := js.Publish(t.Context(), name, messages[:1+r.IntN(len(messages))]); err != nil {
				t.Fatal(err)
			}
		}
		if stream, err := js.Stream(t.Context(), name); err == nil && r.IntN(2) == 0 { // JetStream replaces the blocks that shrink
			if state := stream.CachedInfo().State; state.Msgs > 2 {
				sequence := state.FirstSeq + r.Uint64N(state.LastSeq-state.FirstSeq)
				if r.IntN(4) == 0 {
					stream.Purge(t.Context(), jetstream.WithPurgeSequence(sequence))
				}
				stream.DeleteMsg(t.Context(), sequence)
				stream.DeleteMsg(t.Context(), sequence+1)
			}
		}
		if step > 0 && r.IntN(20) == 0 {
			if err := js.DeleteStream(t.Context(), name); err != nil {
				t.Fatal(err)
			}
		}
		for _, path := range s.unsynced() {
			if info, err := os.Stat(path); err == nil {
				synced[path] = info.Size()
			}
		}
		files, err := filepath.Glob(filepath.Join(dir, "jetstream", "*", "streams", "[^.]*", "msgs", "*.blk"))
		if err != nil || step == 0 && len(files) != 1 {
			t.Fatalf("files %v: %v", files, err)
		}
		for _, file := range files {
			info, err := os.Stat(file)
			if err != nil {
				t.Fatal(err)
			}
			if synced[file] != info.Size() {
				t.Fatalf("step %d: %s has %d bytes, and had %d when it was synced", step, file, info.Size(), synced[file])
			}
		}
	}
	for time.Sleep(freshFine); len(s.busy) > 0 && runtime.GOOS == "linux"; time.Sleep(time.Millisecond) {
		s.unsynced() // a directory is synced again once its modification time is reliable
	}
	for _, path := range s.unsynced() {
		if strings.HasSuffix(path, ".blk") && runtime.GOOS == "linux" {
			t.Errorf("%s is synced though nothing was written", path)
		}
	}
}

// folderWith makes the folder of a stream with blocks of a few bytes.
func folderWith(t *testing.T, blocks int) (storeDir, msgs string) {
	t.Helper()
	storeDir = t.TempDir()
	msgs = filepath.Join(storeDir, "jetstream", "$G", "streams", "S", "msgs")
	if err := os.MkdirAll(msgs, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"meta.inf", "meta.sum"} {
		write(t, filepath.Join(msgs, "..", name))
	}
	for i := range blocks {
		write(t, filepath.Join(msgs, fmt.Sprintf("%d.blk", i+1)))
	}
	return storeDir, msgs
}

func write(t *testing.T, file string) {
	t.Helper()
	if err := os.WriteFile(file, []byte("messages"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestTheFirstRoundSyncsAllThatAFormerProcessMayHaveLeftUnsynced(t *testing.T) {
	dir, msgs := folderWith(t, 4)
	old := time.Now().Add(-2 * settled)
	if err := os.Chtimes(filepath.Join(msgs, "1.blk"), old, old); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, path := range newSyncer(dir, func(err error) { t.Error(err) }).unsynced() {
		name, err := filepath.Rel(dir, path)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, name)
	}
	slices.Sort(got)
	const s = "jetstream/$G/streams/S"
	want := []string{"jetstream", "jetstream/$G", "jetstream/$G/streams", s, s + "/meta.inf", s + "/meta.sum", s + "/msgs", s + "/msgs/2.blk", s + "/msgs/3.blk", s + "/msgs/4.blk"}
	if !slices.Equal(got, want) {
		t.Errorf("synced %v, want %v", got, want)
	}
}

func TestANewBlockIsSyncedAfterTheBlocksBeforeIt(t *testing.T) {
	for blocks := 2; blocks <= 2*maxSyncs; blocks++ {
		dir, msgs := folderWith(t, blocks)
		newest := filepath.Join(msgs, fmt.Sprintf("%d.blk", blocks))
		s := newSyncer(dir, func(err error) { t.Error(err) })
		var durable, beforeNewest atomic.Int64
		s.sync = func(path string) error {
			if path == newest {
				beforeNewest.Store(durable.Load())
			} else if time.Sleep(time.Millisecond); filepath.Dir(path) == msgs {
				durable.Add(1)
			}
			return nil
		}
		synctest.Test(t, func(*testing.T) { s.round() })
		s.watch.close()
		s.blocks.closeAll()
		if want := int64(blocks - 1); beforeNewest.Load() != want || durable.Load() != want {
			t.Errorf("%d older blocks had %d syncs before the newest one, and %d in total", want, beforeNewest.Load(), durable.Load())
		}
	}
}

func TestWhoWaitsIsCalledBehindARoundThatBeganLater(t *testing.T) {
	dir, msgs := folderWith(t, 1)
	s := newSyncer(dir, func(err error) { t.Error(err) })
	block := filepath.Join(msgs, "1.blk")
	var synced, called []string
	wait := func(who string) {
		s.Await(func() {
			slices.Sort(synced)
			called = append(called, who+" behind "+strings.Join(slices.Compact(synced), " "))
		})
	}
	during := func() { // written and asked for when the block's sync is under way already
		write(t, filepath.Join(msgs, "2.blk"))
		wait("second")
	}
	var mu sync.Mutex // files are synced beside each other
	s.sync = func(path string) error {
		mu.Lock()
		defer mu.Unlock()
		if path == block && during != nil {
			during()
			during = nil
		}
		if strings.HasSuffix(path, ".blk") {
			synced = append(synced, filepath.Base(path))
		}
		return nil
	}
	wait("first")
	s.round()
	if want := []string{"first behind 1.blk"}; !slices.Equal(called, want) {
		t.Errorf("behind the first round: %q, want %q", called, want)
	}
	s.round()
	if want := []string{"first behind 1.blk", "second behind 1.blk 2.blk"}; !slices.Equal(called, want) {
		t.Errorf("behind the second round: %q, want %q", called, want)
	}
}

func TestAFailedFsyncIsNeverRetriedAndConfirmed(t *testing.T) {
	dir, _ := folderWith(t, 1)
	s := newSyncer(dir, func(err error) { t.Errorf("the failure was treated as temporary: %v", err) })
	s.sync = func(string) error { return ErrSyncFailed }
	s.Await(func() { t.Error("the sync was confirmed") })
	s.round()
	s.sync = func(string) error { return nil } // as Linux does
	s.Await(func() { t.Error("a later sync was confirmed") })
	s.round()
	if err := s.Request()(t.Context()); !errors.Is(err, ErrSyncFailed) || !errors.Is(s.Err(), ErrSyncFailed) {
		t.Errorf("Sync returned %v, and Err %v", err, s.Err())
	}
}

func TestAFileThatCannotBeOpenedIsSyncedInALaterRound(t *testing.T) {
	dir, msgs := folderWith(t, 1)
	told := 0
	s := newSyncer(dir, func(err error) {
		if !errors.Is(err, syscall.EMFILE) || !strings.Contains(err.Error(), "1.blk") {
			t.Errorf("it says %v", err)
		}
		told++
	})
	broken, tries := true, 0
	s.sync = func(path string) error {
		if path != filepath.Join(msgs, "1.blk") {
			return nil
		}
		tries++
		if broken {
			return syscall.EMFILE
		}
		return nil
	}
	called := false
	s.Await(func() { called = true })
	s.round()
	s.round()
	if called || tries != 2 || told != 1 {
		t.Errorf("with a broken disk: called %v, %d tries, told %d times, want 2 and once", called, tries, told)
	}
	broken = false
	s.round()
	if !called || tries != 3 {
		t.Errorf("with a good disk: called %v, %d tries", called, tries)
	}
}

func TestAFileThatIsGoneNeedsNoSync(t *testing.T) {
	if err := File(filepath.Join(t.TempDir(), "1.blk")); err != nil {
		t.Error(err)
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := File(filepath.Join(file, "1.blk")); err == nil || errors.Is(err, os.ErrNotExist) {
		t.Errorf("%v", err)
	}
}

// TestWhatIsWrittenIsOnTheDiskWithinTheIntervalOrTwoSyncs writes all the time, on disks of
// several speeds, and measures how long each write had to wait for a sync that began behind it.
func TestWhatIsWrittenIsOnTheDiskWithinTheIntervalOrTwoSyncs(t *testing.T) {
	for _, c := range []struct{ takes, want time.Duration }{
		{time.Millisecond, syncInterval}, {30 * time.Millisecond, syncInterval}, {45 * time.Millisecond, syncInterval},
		{200 * time.Millisecond, 400*time.Millisecond + leastPause},
	} {
		t.Run(c.takes.String(), func(t *testing.T) {
			dir, msgs := folderWith(t, 1)
			block := filepath.Join(msgs, "1.blk")
			synctest.Test(t, func(t *testing.T) {
				s := newSyncer(dir, func(err error) { t.Error(err) })
				var mu sync.Mutex
				var unsynced []time.Time
				worst := time.Duration(0)
				s.sync = func(path string) error {
					if path != block {
						time.Sleep(c.takes)
						return nil
					}
					mu.Lock()
					takes := unsynced
					unsynced = nil
					mu.Unlock()
					time.Sleep(c.takes)
					mu.Lock()
					defer mu.Unlock()
					for _, written := range takes {
						worst = max(worst, time.Since(written))
					}
					return nil
				}
				ctx, stop := context.WithCancel(t.Context())
				go s.Run(ctx, syncInterval)
				for i := range 2500 {
					mu.Lock()
					if i == 1000 { // behind the first rounds, which sync folders too
						s.exposed.mu.Lock()
						worst, s.exposed.longest = 0, 0
						s.exposed.mu.Unlock()
					}
					if err := os.Truncate(block, int64(i)); err != nil {
						t.Error(err)
					}
					unsynced = append(unsynced, time.Now())
					mu.Unlock()
					time.Sleep(time.Millisecond)
				}
				stop()
				<-s.done
				if worst > c.want || worst < c.takes {
					t.Errorf("a message was off the disk for %s, want at most %s", worst, c.want)
				}
				if said := s.exposed.worst(); said < worst || said > c.want {
					t.Errorf("it says %s, and it was %s", said, worst)
				}
			})
		})
	}
}

func TestTheLongestTimeOffTheDiskIsForgottenAfterTwoMinutes(t *testing.T) {
	var e exposure
	now := time.Now()
	for _, step := range []struct{ after, took, want time.Duration }{
		{0, time.Second, time.Second}, {59 * time.Second, time.Millisecond, time.Second}, {2 * time.Second, 2 * time.Millisecond, time.Second},
		{61 * time.Second, 3 * time.Millisecond, 3 * time.Millisecond},
	} {
		now = now.Add(step.after)
		e.note(now, step.took)
		if got := e.worst(); got != step.want {
			t.Errorf("%s after: %s, want %s", step.after, got, step.want)
		}
	}
}

// A stream that rests is not looked at, however often it rests and is written to again.
func TestAStreamThatRestsIsSyncedAsSoonAsItIsWritten(t *testing.T) {
	dir, msgs := folderWith(t, 1)
	s := newSyncer(dir, func(err error) { t.Error(err) })
	defer s.watch.close()
	defer s.blocks.closeAll()
	changed := time.Now().Add(-time.Minute)
	rest := func() { // as if nothing had been written for long
		t.Helper()
		changed = changed.Add(time.Second)
		if err := errors.Join(os.Chtimes(msgs, changed, changed), os.Chtimes(filepath.Dir(msgs), changed, changed)); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			for one := range s.busy {
				one.pollUntil = time.Time{}
			}
			s.unsynced()
		}
		if len(s.busy) != 0 || len(s.streams) != 1 {
			t.Fatalf("%d of %d streams do not rest", len(s.busy), len(s.streams))
		}
	}
	if runtime.GOOS != "linux" {
		t.Skip("only there the kernel says which streams are written to")
	}
	rest()
	write(t, filepath.Join(msgs, "index.db"))
	if got := s.unsynced(); len(got)+len(s.busy) > 0 {
		t.Errorf("a new index caused syncs of %v, and polling of %d streams", got, len(s.busy))
	}
	for _, c := range []struct {
		name  string
		write func(name string) error
		want  string
	}{
		{"1.blk", func(name string) error { return os.WriteFile(name, []byte("other messages"), 0o600) }, "1.blk"},
		{"index.db", os.Remove, "."}, // an outdated index must not return
		{"1.blk", func(name string) error { return os.Truncate(name, 3) }, "1.blk"},
		{"2.blk", func(name string) error { return os.WriteFile(name, nil, 0o600) }, "2.blk"},
		{"../meta.inf", func(name string) error {
			return errors.Join(os.WriteFile(name+".new", []byte("more"), 0o600), os.Rename(name+".new", name))
		}, "../meta.inf"},
	} {
		if err := c.write(filepath.Join(msgs, c.name)); err != nil {
			t.Fatal(err)
		}
		if got := s.unsynced(); !slices.Contains(got, filepath.Join(msgs, c.want)) {
			t.Errorf("%s is written, and synced are %v", c.name, got)
		}
		rest()
	}
	// One of its name takes its place between two rounds.
	if err := errors.Join(os.Rename(filepath.Dir(msgs), filepath.Join(dir, "gone")), os.MkdirAll(msgs, 0o755)); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(msgs, "1.blk"))
	if got := s.unsynced(); !slices.Contains(got, filepath.Join(msgs, "1.blk")) {
		t.Errorf("it is another stream, and synced are %v", got)
	}
}
