package embednats

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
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
	// pollFor is how long a stream is polled if it has too many events, or cannot be watched.
	pollFor = 2 * time.Second
)

// syncer brings what streams have written to the disk.
//
// JetStream would do it, but holds the lock of a stream's last block for as long as
// the disk takes, and then that of the whole stream: nothing is stored or read
// meanwhile, so that a disk which takes 50 ms for a sync stops every client for 50 ms,
// interval after interval. The kernel needs no such lock: whoever writes goes on while
// another descriptor of the file is synced. JetStream still syncs, every two minutes.
//
// The kernel reports which streams are written to, because polling thousands of them would take more than a core.
type syncer struct {
	accounts  folder             // each has its streams in a folder of this name
	streamsOf map[string]*folder // by account
	streams   map[string]*stream // by folder
	busy      map[*stream]bool   // those to look at
	filled    map[string]bool    // the unsynced blocks that are not the newest of their stream
	watch     watch              // hears of the others
	since     time.Time          // what was written before is on the disk; zero behind the first round
	again     []string           // to be synced whether it has changed or not
	told      time.Time          // when it was said last that the disk does not sync
	failed    func(error)
	sync      func(path string) error
	done      chan struct{} // closed when the last round is over
	wanted    chan struct{} // somebody waits for a round
	exposed   exposure
	journal   streamJournal
	blocks    openBlocks
	other     *stream       // the last file outside the streams, or nil
	buffer    []byte        // for reading blocks
	broken    chan struct{} // closed when an fsync has failed
	failure   error         // read after broken is closed

	mu       sync.Mutex
	waiting  []func() // called when a round that begins from now on is over
	appended []string // the files outside the streams that the next round covers
}

// startSyncer syncs until ctx ends, and then once more. What is written is on the disk
// after the interval, or after twice what a sync takes if that is longer.
func startSyncer(ctx context.Context, storeDir string, interval time.Duration, useJournal func() bool, failed func(error)) *syncer {
	s := newSyncer(storeDir, failed)
	s.journal.enabled = useJournal
	go s.run(ctx, interval)
	return s
}

func newSyncer(storeDir string, failed func(error)) *syncer {
	return &syncer{
		accounts: folder{path: filepath.Join(storeDir, "jetstream")}, streamsOf: map[string]*folder{}, streams: map[string]*stream{}, busy: map[*stream]bool{},
		again: []string{storeDir, filepath.Dir(storeDir)}, since: time.Now().Add(-settled), failed: failed, sync: syncFile, done: make(chan struct{}), wanted: make(chan struct{}, 1),
		broken: make(chan struct{}), journal: streamJournal{dir: storeDir, sync: syncFile}, blocks: newOpenBlocks(), filled: map[string]bool{},
	}
}

func (s *syncer) run(ctx context.Context, interval time.Duration) {
	defer close(s.done)
	defer s.watch.close()
	defer s.blocks.closeAll()
	defer func() { s.report(s.journal.close(s.failure)) }()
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
	earliest, timer := time.Now().Add(least), time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-s.wanted:
		return backoff.Sleep(ctx, time.Until(earliest))
	case <-ctx.Done():
		return false
	}
}

// await calls done when everything that has been written up to now is on the disk. It returns false if the limit of
// waiting calls is reached.
func (s *syncer) await(done func()) bool {
	defer s.request()
	return s.join(done, "")
}

// join is like await, but does not advance the next round. That round also covers a file, unless the path is empty.
func (s *syncer) join(done func(), path string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) >= maxWaiting {
		return false
	}
	if s.waiting = append(s.waiting, done); path != "" && !slices.Contains(s.appended, path) {
		s.appended = append(s.appended, path)
	}
	return true
}

// request starts the next round as soon as possible.
func (s *syncer) request() {
	select {
	case s.wanted <- struct{}{}:
	default:
	}
}

// round syncs what has been written since the last one: whether there was anything, and
// whether all of it is on the disk.
func (s *syncer) round() (synced, whole bool) {
	if s.failure != nil {
		return false, false
	}
	select {
	case <-s.wanted: // this round serves all earlier calls of await
	default:
	}
	s.mu.Lock()
	waiting, appended := s.waiting, s.appended
	s.waiting, s.appended = nil, nil
	s.mu.Unlock()
	paths := s.otherAppends(append(s.again, s.unsynced()...), appended)
	s.again, synced = nil, len(paths)+len(s.journal.appended) > 0
	s.report(s.journal.rotate())
	// Filled blocks come first, because a power failure that keeps only the next block leaves a gap in the stream.
	s.syncFiles(slices.Collect(maps.Keys(s.filled)))
	s.syncFiles(slices.DeleteFunc(paths, func(path string) bool { return s.filled[path] }))
	if s.syncFiles(s.journal.commit()); s.failure != nil {
		return true, false
	}
	if len(s.again) > 0 {
		s.mu.Lock()
		s.waiting = append(waiting, s.waiting...)
		s.mu.Unlock()
		return true, false
	}
	for _, done := range waiting {
		done()
	}
	return synced, true
}

// syncFiles syncs files and directories, and leaves any that cannot be opened to the next round.
func (s *syncer) syncFiles(paths []string) {
	if len(paths) == 0 {
		return
	}
	errs := s.syncAll(paths)
	for i, err := range errs {
		if err != nil {
			s.again = append(s.again, paths[i])
		} else {
			s.journal.cancel(paths[i])
		}
	}
	s.report(errors.Join(errs...))
}

// report ends all confirmations after a failed fsync, and logs other errors at a limited rate.
func (s *syncer) report(err error) {
	switch {
	case err == nil || s.failure != nil:
	case errors.Is(err, errSyncFailed):
		s.failure = err
		close(s.broken)
	case time.Since(s.told) > repeatAfter:
		s.told = time.Now()
		s.failed(err)
	}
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
