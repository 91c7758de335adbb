package embednats

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// Waits and sizes of the recovery.
const (
	// probeBytes is what must fit on the disk before JetStream is started again:
	// less would only fill it anew.
	probeBytes = 1 << 20
	// lookEvery is how often it is asked whether that much fits.
	lookEvery = 2 * time.Second
	// firstRecovery and longestRecovery bound the pause between two attempts. A
	// stream that is marked again within calm lets the pause grow.
	firstRecovery   = time.Second
	longestRecovery = time.Minute
	calm            = 5 * time.Minute
	// watchEvery is how often it is asked whether JetStream has turned itself off.
	watchEvery = 5 * time.Second
	probeName  = ".weir-probe"
)

const restartsForDamage = "a stream is damaged"

// recovery restarts the server after a write error, when a stream is damaged, or when JetStream has disabled itself.
type recovery struct {
	guard  *storeGuard
	copies *consumerCopies
	reads  *readGuard // nil without a client port
	log    *logger
	admit  func(context.Context) error // lets the clients reconnect

	mu    sync.Mutex // guards what follows
	why   string     // empty: streams take messages
	since time.Time
}

// trouble says why streams refuse messages; empty if they do not.
func (r *recovery) trouble() string {
	if text := r.full(); text != "" {
		return text
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.why == "" {
		return ""
	}
	if r.why == restartsForDamage {
		return "JetStream is restarting to take a damaged stream offline, or to replace its replica"
	}
	return fmt.Sprintf("streams have been rejecting messages since %s: %s; they recover automatically when %d KiB can be written to %s",
		r.since.UTC().Format(time.RFC3339), r.why, probeBytes>>10, r.guard.dir)
}

func (r *recovery) began() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.since
}

func (r *recovery) set(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.why == "" && why != "" {
		r.since = time.Now()
	}
	r.why = why
}

func (r *recovery) run(ctx context.Context) {
	watch := time.NewTicker(watchEvery)
	defer watch.Stop()
	pause, last := firstRecovery, time.Time{}
	for {
		select {
		case why := <-r.log.marked:
			r.set(why)
		case <-r.guard.found:
			if stop, err := r.guard.mayStop(ctx); !stop {
				if err != nil && ctx.Err() == nil {
					r.log.log.Error("cannot repair a damaged stream", "error", err)
				}
				continue
			}
			r.set(restartsForDamage)
			last = time.Time{}
		case <-watch.C:
			r.guard.known() // records the deletion of a damaged stream
			switch {
			case !r.guard.launcher.get().JetStreamEnabled():
				r.set("JetStream disabled itself")
			case r.roomier():
				r.set("the storage limit was reached")
			default:
				continue
			}
		case <-ctx.Done():
			return
		}
		if time.Since(last) > calm {
			pause = firstRecovery
		}
		for {
			select {
			case <-time.After(pause):
			case <-ctx.Done():
				return
			}
			if r.log.err() != nil { // a restart would read the pages that the failed fsync has not stored
				return
			}
			err := probe(r.guard.dir)
			if err == nil {
				pause = min(2*pause, longestRecovery)
				if err = r.again(ctx); err != nil && ctx.Err() == nil {
					r.set(err.Error())
					r.log.log.Error("cannot restart JetStream; retrying", "error", err)
				}
			} else { // looking costs little, and whoever makes room waits for it
				pause = min(pause, lookEvery)
			}
			if err == nil {
				break
			}
			r.log.log.Debug("streams are still rejecting messages", "error", err)
		}
		last = time.Now()
		r.set("")
	}
}

// again restarts the server, which reads the streams from their files.
func (r *recovery) again(ctx context.Context) error {
	if r.guard.launcher.get().Running() {
		r.reads.rewindAll()
		if err := r.guard.launcher.disconnect(); err != nil {
			return fmt.Errorf("disconnect the clients: %w", err)
		}
		r.copies.copyAll()
		r.guard.checkAllBlocks()
		r.guard.known()
	}
	r.guard.launcher.stop()
	for drained := false; !drained; { // marks of what has just been closed
		select {
		case <-r.log.marked:
		default:
			drained = true
		}
	}
	r.log.writeFailed.Store(false)
	defer r.guard.leaving.Store(false)
	if err := r.guard.open(ctx); err != nil {
		return fmt.Errorf("start JetStream: %w", err)
	}
	r.copies.copyAll()
	if err := r.admit(ctx); err != nil {
		return fmt.Errorf("admit the clients: %w", err)
	}
	r.log.log.Warn("JetStream was restarted, and streams are accepting messages again", "after", time.Since(r.began()).Round(time.Millisecond))
	return nil
}

// probe writes as much as a stream needs to go on.
func probe(dir string) (err error) {
	name := filepath.Join(dir, probeName)
	defer func() {
		if removed := os.Remove(name); !errors.Is(removed, os.ErrNotExist) {
			err = errors.Join(err, removed)
		}
	}()
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, probeBytes))
	return errors.Join(err, f.Sync(), f.Close())
}
