package embednats

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Limits of syncing.
const (
	// maxSyncs is how many files are brought to the disk at a time: a journal takes
	// them together.
	maxSyncs = 8
	// leastPause is between two rounds, however many wait for the next one.
	leastPause = 5 * time.Millisecond
	// maxWaiting bounds those who wait for a round; others ask again.
	maxWaiting = 1 << 16
	// fresh is how long after a change of a folder another one may not show in its time.
	fresh = time.Second
	// settled is how long after its last change the kernel has certainly written a
	// file by itself: what a former process left is looked through only that far back.
	settled = time.Hour
	// repeatAfter is how long a disk that cannot sync is not complained of again.
	repeatAfter = 10 * time.Second
	// restAfter is how long nothing is written to a stream before it is not looked at any more.
	restAfter = 2 * time.Second
)

// syncer brings what streams have written to the disk.
//
// JetStream would do it, but holds the lock of a stream's last block for as long as
// the disk takes, and then that of the whole stream: nothing is stored or read
// meanwhile, so that a disk which takes 50 ms for a sync stops every client for 50 ms,
// interval after interval. The kernel needs no such lock: whoever writes goes on while
// another descriptor of the file is synced. JetStream still syncs, every two minutes.
//
// A round looks at the streams that are written to. Of others the kernel says when they are:
// with ten thousand of them, looking would take more than a core.
type syncer struct {
	accounts  folder             // each has its streams in a folder of this name
	streamsOf map[string]*folder // by account
	streams   map[string]*stream // by folder
	busy      map[*stream]bool   // those to look at
	watch     watch              // hears of the others
	since     time.Time          // what was written before is on the disk; zero behind the first round
	again     []string           // to be synced whether it has changed or not
	told      time.Time          // when it was said last that the disk does not sync
	failed    func(error)
	sync      func(path string) error
	done      chan struct{} // closed when the last round is over
	wanted    chan struct{} // somebody waits for a round
	exposed   exposure
	broken    chan struct{} // closed when an fsync has failed
	failure   error         // read after broken is closed

	mu      sync.Mutex
	waiting []func() // called when a round that begins from now on is over
}

// folder is the names in one, read again only when it has changed.
type folder struct {
	path    string
	changed time.Time
	sure    bool // nothing can have changed since without a sign
	names   []string
}

// stream is the folder of one, in which its configuration stands, and that of its
// messages. These are added to the last block alone.
type stream struct {
	folder
	blocks  folder
	last    uint64 // number of the newest block
	size    int64  // of it, when it was synced
	written time.Time
	moved   time.Time // when something was found to sync
}

// startSyncer syncs until ctx ends, and then once more. What is written is on the disk
// after the interval, or after twice what a sync takes if that is longer.
func startSyncer(ctx context.Context, storeDir string, interval time.Duration, failed func(error)) *syncer {
	s := newSyncer(storeDir, failed)
	go s.run(ctx, interval)
	return s
}

func newSyncer(storeDir string, failed func(error)) *syncer {
	return &syncer{
		accounts: folder{path: filepath.Join(storeDir, "jetstream")}, streamsOf: map[string]*folder{}, streams: map[string]*stream{}, busy: map[*stream]bool{},
		again: []string{storeDir, filepath.Dir(storeDir)}, since: time.Now().Add(-settled), failed: failed, sync: syncFile, done: make(chan struct{}), wanted: make(chan struct{}, 1),
		broken: make(chan struct{}),
	}
}

func (s *syncer) run(ctx context.Context, interval time.Duration) {
	defer close(s.done)
	defer s.watch.close()
	least, pause := leastPause, leastPause // the first round finds out how long the disk takes
	covered := time.Now()                  // what had been written by then is on the disk
	var takes time.Duration
	for more := true; more; {
		more = s.pause(ctx, min(least, pause), pause)
		began := time.Now()
		synced, whole := s.round()
		ended := time.Now()
		if whole {
			s.exposed.note(ended, ended.Sub(covered))
			covered = began
		}
		if synced { // a round that finds nothing says nothing of the disk
			takes = ended.Sub(began)
		}
		// Who waits gives the disk as long a rest as it has worked. The interval does not: a
		// message that comes when a round has just begun is on the disk at the end of the next
		// one, so on a slow disk that has to begin at once.
		least = max(leastPause, takes)
		pause = max(leastPause, interval-leastPause-2*takes)
		if !synced { // then a message waits for no other sync than its own
			pause = max(interval, 2*takes) - leastPause - takes
		}
	}
}

// pause waits for the next round, which is sooner if somebody waits for it; false: it is the last.
func (s *syncer) pause(ctx context.Context, least, most time.Duration) bool {
	timer := time.NewTimer(least)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
		return false
	}
	timer.Reset(most - least)
	select {
	case <-timer.C:
	case <-s.wanted:
	case <-ctx.Done():
		return false
	}
	return true
}

// await calls done when everything that has been written up to now is on the disk. It returns false if the limit of
// waiting calls is reached.
func (s *syncer) await(done func()) bool {
	s.mu.Lock()
	accepted := len(s.waiting) < maxWaiting
	if accepted {
		s.waiting = append(s.waiting, done)
	}
	s.mu.Unlock()
	select {
	case s.wanted <- struct{}{}:
	default:
	}
	return accepted
}

// round syncs what has been written since the last one: whether there was anything, and
// whether all of it is on the disk.
func (s *syncer) round() (synced, whole bool) {
	if s.failure != nil {
		return false, false
	}
	s.mu.Lock()
	waiting := s.waiting
	s.waiting = nil
	s.mu.Unlock()
	paths := append(s.again, s.unsynced()...)
	errs := s.syncAll(paths)
	if err := errors.Join(errs...); errors.Is(err, errSyncFailed) {
		s.failure = err
		close(s.broken)
		return true, false
	}
	s.again = nil
	for i, err := range errs {
		if err != nil {
			s.again = append(s.again, paths[i])
		}
	}
	if len(s.again) > 0 {
		if time.Since(s.told) > repeatAfter {
			s.told = time.Now()
			s.failed(errors.Join(errs...))
		}
		s.mu.Lock()
		s.waiting = append(waiting, s.waiting...)
		s.mu.Unlock()
		return true, false
	}
	for _, done := range waiting {
		done()
	}
	return len(paths) > 0, true
}

func (s *syncer) syncAll(paths []string) []error {
	var wait sync.WaitGroup
	room := make(chan struct{}, maxSyncs)
	errs := make([]error, len(paths))
	for i, path := range paths {
		room <- struct{}{}
		wait.Go(func() {
			defer func() { <-room }()
			if err := s.sync(path); err != nil {
				errs[i] = fmt.Errorf("sync %s: %w", path, err)
			}
		})
	}
	wait.Wait()
	return errs
}

// unsynced lists files with new messages, changed configurations, and folders with new files.
func (s *syncer) unsynced() (paths []string) {
	paths = s.changed(paths, &s.accounts)
	for _, account := range s.accounts.names {
		in := s.streamsOf[account]
		if in == nil {
			in = &folder{path: filepath.Join(s.accounts.path, account, "streams")}
			s.streamsOf[account] = in
			paths = append(paths, filepath.Dir(in.path))
		}
		if !in.read() {
			continue
		}
		if !in.changed.Before(s.since) {
			paths = append(paths, in.path)
		}
		s.enter(in)
	}
	if all := s.watch.heard(func(one *stream) { s.look(one) }); all {
		for _, one := range s.streams {
			s.look(one)
		}
	}
	now := time.Now()
	for one := range s.busy {
		before := len(paths)
		if paths = s.unsyncedOf(paths, one); len(paths) > before {
			one.moved = now
			continue
		}
		if !one.sure || !one.blocks.sure || now.Sub(one.moved) <= restAfter {
			continue
		}
		if !s.watch.add(one) {
			one.moved = now // it is tried again after a while
			continue
		}
		// What was written before the kernel listens is seen now, what comes later is heard.
		if paths = s.unsyncedOf(paths, one); len(paths) == before {
			delete(s.busy, one)
		}
	}
	s.since = time.Time{}
	return paths
}

// look has the rounds look at a stream again, if it is still there.
func (s *syncer) look(one *stream) {
	if s.streams[one.path] == one {
		s.busy[one] = true
	}
}

// enter takes over which streams an account has.
func (s *syncer) enter(in *folder) {
	there := make(map[string]bool, len(in.names))
	for _, name := range in.names {
		if strings.HasPrefix(name, ".") {
			continue // it is being deleted
		}
		path := filepath.Join(in.path, name)
		there[path] = true
		if s.streams[path] == nil {
			one := &stream{folder: folder{path: path}, blocks: folder{path: filepath.Join(path, "msgs")}}
			s.streams[path], s.busy[one] = one, true
		}
	}
	for path, one := range s.streams {
		if filepath.Dir(path) == in.path && !there[path] {
			delete(s.streams, path)
			delete(s.busy, one)
		}
	}
}

// changed adds a folder if its names are others than in the last round.
func (s *syncer) changed(paths []string, f *folder) []string {
	if f.read() && !f.changed.Before(s.since) {
		paths = append(paths, f.path)
	}
	return paths
}

func (s *syncer) unsyncedOf(paths []string, one *stream) []string {
	before := len(paths)
	if paths = s.changed(paths, &one.folder); len(paths) > before {
		for _, name := range one.names { // a configuration is written anew and renamed
			if strings.HasPrefix(name, "meta.") {
				paths = append(paths, filepath.Join(one.path, name))
			}
		}
	}
	if one.blocks.read() {
		paths = s.newBlocks(paths, one)
	}
	if one.last == 0 {
		return paths
	}
	newest := one.block(one.last)
	info, err := os.Stat(newest)
	if err != nil || info.Size() == one.size && info.ModTime().Equal(one.written) {
		return paths // or gone: the folder says so in the next round
	}
	// Taken before the sync: what comes meanwhile makes a difference in the next round.
	one.size, one.written = info.Size(), info.ModTime()
	if one.written.Before(s.since) {
		return paths
	}
	return append(paths, newest)
}

// newBlocks finds the newest block, and adds those that were filled since the last round.
func (s *syncer) newBlocks(paths []string, one *stream) []string {
	before := one.last
	one.last = 0
	for _, name := range one.blocks.names {
		if n, ok := blockNumber(name); ok {
			one.last = max(one.last, n)
		}
	}
	if one.last == before {
		return paths
	}
	one.size, one.written = -1, time.Time{}
	if !one.blocks.changed.Before(s.since) {
		paths = append(paths, one.blocks.path)
	}
	for _, name := range one.blocks.names {
		n, ok := blockNumber(name)
		if !ok || n < before || n == one.last {
			continue
		}
		if info, err := os.Stat(one.block(n)); err == nil && !info.ModTime().Before(s.since) {
			paths = append(paths, one.block(n))
		}
	}
	return paths
}

func (s *stream) block(n uint64) string {
	return filepath.Join(s.blocks.path, strconv.FormatUint(n, 10)+".blk")
}

func blockNumber(name string) (n uint64, ok bool) {
	number, ok := strings.CutSuffix(name, ".blk")
	n, err := strconv.ParseUint(number, 10, 64)
	return n, ok && err == nil
}

// read lists the folder if it may have changed, and says whether it did.
func (f *folder) read() bool {
	info, err := os.Stat(f.path)
	if err != nil {
		again := len(f.names) > 0
		*f = folder{path: f.path}
		return again
	}
	if f.sure && info.ModTime().Equal(f.changed) {
		return false
	}
	entries, err := os.ReadDir(f.path)
	if err != nil {
		return false
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	sure := time.Since(info.ModTime()) > fresh
	again := sure || !info.ModTime().Equal(f.changed) || !slices.Equal(names, f.names)
	f.changed, f.sure, f.names = info.ModTime(), sure, names
	return again
}
