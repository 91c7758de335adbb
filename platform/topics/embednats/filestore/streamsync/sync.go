// Package streamsync makes the files of a single JetStream server durable, without taking JetStream's locks. See
// docs/internals/commits.md.
package streamsync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/maxprocs"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

// Limits of syncing.
const (
	// maxSyncs is how many files are brought to the disk at a time: a journal takes
	// them together.
	maxSyncs = 8
	// leastPause is the time between two rounds, unless a client waits for an acknowledgement.
	leastPause = 5 * time.Millisecond
	// maxWaiting bounds those who wait for a round; others ask again.
	maxWaiting = 1 << 16
	// A second change to a directory within this time can leave its modification time unchanged. fresh applies to file
	// systems that store whole seconds.
	fresh     = time.Second
	freshFine = 100 * time.Millisecond
	// settled is how long after its last change the kernel has certainly written a
	// file by itself: what a former process left is looked through only that far back.
	settled = time.Hour
	// repeatAfter is how long a disk that cannot sync is not complained of again.
	repeatAfter = 10 * time.Second
	// pollFor is how long a stream is polled if it has too many events, or cannot be watched.
	pollFor = 2 * time.Second
)

// Syncer brings what streams have written to the disk.
//
// JetStream would do it, but holds the lock of a stream's last block for as long as
// the disk takes, and then that of the whole stream: nothing is stored or read
// meanwhile, so that a disk which takes 50 ms for a sync stops every client for 50 ms,
// interval after interval. The kernel needs no such lock: whoever writes goes on while
// another descriptor of the file is synced. JetStream still syncs, every two minutes.
//
// The kernel reports which streams are written to, because polling thousands of them would take more than a core.
type Syncer struct {
	accounts  folder             // each has its streams in a folder of this name
	streamsOf map[string]*folder // by account
	streams   map[string]*stream // by folder
	busy      map[*stream]bool   // those to look at
	filled    map[string]bool    // the unsynced blocks that are not the newest of their stream
	watch     watch              // hears of the others
	since     time.Time          // what was written before is on the disk; zero behind the first round
	again     []string           // to be synced whether it has changed or not
	began     time.Time          // of this round
	unread    error              // of a directory that this round could not list
	told      time.Time          // when it was said last that the disk does not sync
	failed    func(error)
	sync      func(path string) error
	offline   func(path string) bool
	removed   func(storecheck.Store, []uint64)
	unlinked  func() error
	done      chan struct{} // closed when the last round is over
	wanted    chan struct{} // somebody waits for a round
	urgent    chan struct{} // a client waits for an acknowledgement
	exposed   exposure
	journal   streamJournal
	blocks    openBlocks
	ends      endLog
	buffer    []byte        // for reading blocks
	broken    chan struct{} // closed when an fsync has failed
	failure   error         // read after broken is closed

	mu         sync.Mutex
	waiting    []func()      // called when a round that begins from now on is over
	next       chan struct{} // closed by one of those functions; nil until it is required
	nextUrgent *Confirmation // likewise

	written   []string // other files and directories that it syncs
	published []string // the streams that have stored a message of a plain client
}

// Config configures a Syncer. The functions are called on the goroutine of Run, and can be nil, except for Failed.
type Config struct {
	// Dir is the server's store directory.
	Dir string
	// UseJournal reports whether small appends may be made durable through the stream journal.
	UseJournal func() bool
	// Offline reports whether JetStream has closed the stream of a file because of damage.
	Offline func(path string) bool
	// Removed receives the blocks that have disappeared, or nil for the whole stream.
	Removed func(storecheck.Store, []uint64)
	// Unlinked returns the damage of a stream that may be writing to a removed file. It is called before each confirmation.
	Unlinked func() error
	// Failed receives the errors that a later round retries.
	Failed func(error)
	// Sync replaces File. It is called concurrently.
	Sync func(path string) error
}

// New returns a Syncer that is not running yet.
func New(c Config) *Syncer {
	if c.Offline == nil {
		c.Offline = func(string) bool { return false }
	}
	if c.Removed == nil {
		c.Removed = func(storecheck.Store, []uint64) {}
	}
	if c.Unlinked == nil {
		c.Unlinked = func() error { return nil }
	}
	if c.Sync == nil {
		c.Sync = File
	}
	return &Syncer{
		accounts: folder{path: filepath.Join(c.Dir, server.JetStreamStoreDir)}, again: []string{c.Dir, filepath.Dir(c.Dir)},
		streamsOf: map[string]*folder{}, streams: map[string]*stream{}, busy: map[*stream]bool{}, filled: map[string]bool{},
		failed: c.Failed, sync: c.Sync, offline: c.Offline, removed: c.Removed, unlinked: c.Unlinked, since: time.Now().Add(-settled),
		done: make(chan struct{}), broken: make(chan struct{}), wanted: make(chan struct{}, 1), urgent: make(chan struct{}, 1),
		journal: streamJournal{dir: c.Dir, enabled: c.UseJournal, sync: c.Sync}, blocks: newOpenBlocks(), ends: newEndLog(c.Dir),
	}
}

// Run syncs until ctx ends, and then once more. A write is durable after the interval, or after twice the duration of a sync if
// that is longer.
func (s *Syncer) Run(ctx context.Context, interval time.Duration) {
	defer close(s.done)
	defer s.watch.close()
	defer s.blocks.closeAll()
	defer s.ends.close()
	defer func() { s.report(s.journal.close(s.failure)) }()
	least, pause := leastPause, leastPause // the first round finds out how long the disk takes
	covered := time.Now()                  // what had been written by then is on the disk
	var takes time.Duration
	load := syncLoad{addSpare: maxprocs.AddSpare, since: covered}
	defer load.release()
	for more, whole := true, true; more; {
		more = (whole || backoff.Sleep(ctx, leastPause)) && s.pause(ctx, min(least, pause), pause)
		began := time.Now()
		var synced bool
		synced, whole = s.round()
		ended := time.Now()
		load.note(began, ended)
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
func (s *Syncer) pause(ctx context.Context, least, most time.Duration) bool {
	earliest, timer := time.Now().Add(least), time.NewTimer(most)
	defer timer.Stop()
	for wanted := s.wanted; ; wanted = nil {
		select {
		case <-timer.C:
			return true
		case <-s.urgent:
			return ctx.Err() == nil
		case <-wanted:
			timer.Reset(time.Until(earliest))
		case <-ctx.Done():
			return false
		}
	}
}

// round syncs what has been written since the last one: whether there was anything, and
// whether all of it is on the disk.
func (s *Syncer) round() (synced, whole bool) {
	if s.failure != nil {
		return false, false
	}
	for _, requests := range [...]chan struct{}{s.wanted, s.urgent} { // this round serves all earlier requests
		select {
		case <-requests:
		default:
		}
	}
	s.mu.Lock()
	waiting, published, paths := s.waiting, s.published, append(s.again, s.written...)
	s.waiting, s.next, s.nextUrgent, s.written, s.published = nil, nil, nil, nil, nil
	s.mu.Unlock()
	paths = append(paths, s.unsynced()...)
	s.recordLengths(published)
	s.again, synced = nil, len(paths)+len(s.journal.appended) > 0
	s.report(s.unread)
	s.report(s.journal.rotate())
	// Filled blocks come first, because a power failure that keeps only the next block leaves a gap in the stream.
	s.syncFiles(slices.Collect(maps.Keys(s.filled)))
	s.syncFiles(slices.DeleteFunc(paths, func(path string) bool { return s.filled[path] }))
	if s.syncFiles(s.journal.commit()); s.failure != nil {
		return true, false
	}
	if len(s.again) == 0 && s.unread == nil {
		s.unread = s.ends.commit()
		s.report(s.unread)
	}
	if len(s.again) > 0 || s.unread != nil {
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
func (s *Syncer) syncFiles(paths []string) {
	if len(paths) == 0 {
		return
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	errs := s.syncAll(paths)
	for i, err := range errs {
		if err != nil && !errors.Is(err, ErrSyncFailed) && s.offline(paths[i]) { // it must not delay the other streams permanently
			syncWithoutOpening(s.journal.dir)
			errs[i] = nil
		} else if err != nil {
			s.again = append(s.again, paths[i])
		} else {
			s.journal.cancel(paths[i])
		}
	}
	s.report(errors.Join(errs...))
}

// report ends all confirmations after a failed fsync, and logs other errors at a limited rate.
func (s *Syncer) report(err error) {
	switch {
	case err == nil || s.failure != nil:
	case errors.Is(err, ErrSyncFailed):
		s.failure = err
		close(s.broken)
	case time.Since(s.told) > repeatAfter:
		s.told = time.Now()
		s.failed(err)
	}
}

func (s *Syncer) syncAll(paths []string) []error {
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
