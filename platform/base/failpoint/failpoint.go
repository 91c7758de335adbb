// Package failpoint lets tests stop a process, or fail a step, at a named place.
// Off, a place costs one load of a word. It must not know what the places do.
package failpoint

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// The names of the places. Each stands right behind the step it is named for.
const (
	SinkPrepared       = "sink.prepared"        // the transaction is made, not yet in a snapshot
	SinkBeforePublish  = "sink.before-publish"  // committed, nothing visible
	SinkChunkReady     = "sink.chunk-ready"     // the progress is known, the next chunk is not sent
	SinkChunkPublished = "sink.chunk-published" // part of it visible
	SinkAckLost        = "sink.ack-lost"        // stored, and the answer thrown away
	SinkPublished      = "sink.published"       // all visible, the catalog does not know
	FileBeforeRename   = "file.before-rename"   // a whole file under its in-progress name
	FileAfterRename    = "file.after-rename"    // the file has its final name
	FileAppended       = "file.appended"        // rows are appended to a single file, its journal does not know
	BlobAside          = "blob.aside"           // a whole object without its name
	PartWritten        = "part.written"         // a worker's part is stored, the leader does not know
	ManifestBuilt      = "manifest.built"       // all parts are there, the manifest is not
	CheckpointWritten  = "checkpoint.written"   // files are stored, the commit not proposed
	CheckpointCommit   = "checkpoint.committed" // the commit is in the catalog, nobody was told
	CommitNoticed      = "commit.noticed"       // the worker's node has seen the commit, its tasks have not
	PublishedNoticed   = "published.noticed"    // the worker knows that all is visible, the leader does not
	PublishedCommit    = "published.committed"  // the catalog knows that all is visible
	MergeWritten       = "merge.written"        // merged segments are stored, no manifest names them
	FoldWritten        = "fold.written"         // a logged checkpoint is copied to the bucket, the catalog has not recorded it
	ArchiveWritten     = "archive.written"      // a topic's records are copied, the catalog has not recorded it
	ArchiveCommitted   = "archive.committed"    // the catalog has the copy, readers do not
	ArchiveAnnounced   = "archive.announced"    // readers can find the copy, the stream is not trimmed
	SweepDeleted       = "sweep.deleted"        // a sweep deleted one object
	AttemptStarting    = "attempt.starting"     // the checkpoint is read, no task is open
	StateConverted     = "state.converted"      // a task has converted its state, which is in no checkpoint yet
	MigrationPlanned   = "migration.planned"    // a revision of an earlier release is about to be replaced
	PieceLoaded        = "piece.loaded"         // a piece of state is restored, others are not
	NameTaken          = "name.taken"           // a successor has its name, the pipeline that had it is still there
	DifferenceEmitted  = "difference.emitted"   // a sink has received the difference of a backfill, which is in no checkpoint yet
	ChangeSetBegun     = "changeset.begun"      // a change set is in the catalog, its client does not know
	WayMade            = "way.made"             // a pipeline is to stand still for its successor
	BackfillPaused     = "backfill.paused"      // a backfill has caught up and is to stop for the cutover
	NameResolved       = "name.resolved"        // a stop or resume has found its pipeline, and has not changed it
	ReplayNoted        = "replay.noted"         // dead letters are noted as replayed, none is visible yet
	ReplayDelivered    = "replay.delivered"     // a task has processed dead letters, which are in no checkpoint yet
	SleepDecided       = "sleep.decided"        // nothing is there behind the last checkpoint, the catalog does not know that the job sleeps
)

// EnvVar arms places at the start of a process: name:n:kill[,name:n:kill]. The
// n-th passing of the place kills the process as kill -9 does.
const EnvVar = "WEIR_FAILPOINT"

// TrapDirVar names a directory of traps, which lets a test arm processes that are already running. A trap is a file with
// the name of a failpoint. The first process to pass that failpoint deletes the file and kills itself.
const TrapDirVar = "WEIR_FAILPOINT_DIR"

// ErrInjected is what a place armed by Fail returns.
var ErrInjected = errors.New("injected failure")

var (
	armed   atomic.Bool
	mu      sync.Mutex
	places  = map[string]*place{}
	trapDir string // set before armed, and then constant
)

type place struct {
	after int // passings before it acts
	act   func() error
}

// Hit is the place itself: nil unless a test armed it.
func Hit(name string) error {
	if !armed.Load() {
		return nil
	}
	return hit(name)
}

func hit(name string) error {
	if trapDir != "" && os.Remove(filepath.Join(trapDir, name)) == nil {
		return kill()
	}
	mu.Lock()
	p := places[name]
	if p == nil {
		mu.Unlock()
		return nil
	}
	p.after--
	act := p.after == 0
	mu.Unlock()
	if act {
		return p.act()
	}
	return nil
}

// Arm makes the n-th passing of a place call act. The result takes it back.
func Arm(name string, n int, act func() error) (disarm func()) {
	mu.Lock()
	defer mu.Unlock()
	places[name] = &place{after: n, act: act}
	armed.Store(true)
	return func() {
		mu.Lock()
		defer mu.Unlock()
		delete(places, name)
		armed.Store(len(places) > 0 || trapDir != "")
	}
}

// Fail makes the n-th passing of a place return ErrInjected.
func Fail(name string, n int) (disarm func()) {
	return Arm(name, n, func() error { return fmt.Errorf("%s: %w", name, ErrInjected) })
}

// FromEnv arms what EnvVar and TrapDirVar ask for. main calls it once.
func FromEnv() error {
	if trapDir = os.Getenv(TrapDirVar); trapDir != "" {
		armed.Store(true)
	}
	text := os.Getenv(EnvVar)
	if text == "" {
		return nil
	}
	for _, one := range strings.Split(text, ",") {
		name, rest, _ := strings.Cut(one, ":")
		count, action, _ := strings.Cut(rest, ":")
		n, err := strconv.Atoi(count)
		if err != nil || n < 1 || action != "kill" {
			return fmt.Errorf("%s=%q: expected NAME:N:kill, where N is at least 1", EnvVar, one)
		}
		Arm(name, n, kill)
	}
	return nil
}

// kill ends the process at once, without any deferred work.
func kill() error {
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		err = self.Kill()
	}
	if err != nil {
		return err
	}
	select {} // the signal is on its way
}
