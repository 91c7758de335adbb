// Package dirorigin decides whether a data directory is the original, which may delete the resources that it names in
// other systems, or a copy, which must leave them to the original; see ADR 118.
//
// The file system shows only that a directory is in a new place. The directory was moved, rather than copied, if the
// original is not running and has not run since. There are two sources of evidence for that: the original's path on the
// same host, and a Registry in which the original renews a claim. Without evidence, the directory counts as a copy.
package dirorigin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"
)

// Options configures a Tracker.
type Options struct {
	// Registry is nil if the directory shares no NATS with its copies.
	Registry Registry
	// RegistryID and StoreID identify the address of the registry and of the object store. An empty StoreID means that the
	// store is inside the directory.
	RegistryID, StoreID string
	// Run identifies this process. Registry.Running must report it.
	Run   string
	Clock func() time.Time
}

// Status is what is known about a directory. It never changes.
type Status struct {
	Copy *Copy // nil for the original
	// FormerID is the ID that the directory had while it counted as a copy.
	FormerID string
	// Restore is set if the directory has replaced another version of itself.
	Restore *Restore
	// YieldsStore is set if the original was found running with the same object store.
	YieldsStore bool
}

// Tracker maintains the status of a directory while a process uses it.
type Tracker struct {
	options   Options
	disk      disk
	status    atomic.Pointer[Status]
	restarted bool

	mu         sync.Mutex // guards the fields below
	record     record
	saved      record
	previous   use       // the last use before this one
	checked    bool      // whether the registry has been read in this run
	quietSince time.Time // since when the holder of the claim has not been running
}

// Open reads the record of a directory. A directory without one is an original, unless Check finds a claim.
func Open(dir string, o Options) *Tracker { return open(openDirectory(dir), o) }

func open(d disk, o Options) *Tracker {
	t := &Tracker{options: o, disk: d}
	now := d.identify()
	now.Store, now.Registry, now.Run, now.Running = o.StoreID, o.RegistryID, o.Run, true
	r, err := d.load()
	t.previous = r.use
	switch {
	case errors.Is(err, fs.ErrNotExist):
		t.previous = now
	case err != nil:
		r.Copy = t.newCopy()
	case t.relocated(r, now) || r.Copy != nil && r.Host != now.Host: // the latter may be a clone of a copy
		r.AnyClaim = false
		if r.Copy == nil {
			r.Copy = t.newCopy()
		} else if r.Host != now.Host || d.inspect(r.Path, r.Lineage).exists { // otherwise the copy itself was moved
			r.Copy = &Copy{ID: rand.Text(), Detected: o.Clock(), Origin: r.Copy.Origin, Confirmed: true, Concurrent: r.Copy.Concurrent}
		}
	}
	t.restarted = r.Copy == nil && !t.previous.Running
	if r.Lineage == "" {
		r.Lineage = rand.Text()
	}
	r.use = now
	t.record = r
	t.publish()
	return t
}

// relocated reports whether the directory is another one than at its last use. A clone of a volume has the same
// fingerprint, so it is noticed here only if the original is still visible.
func (t *Tracker) relocated(r record, now use) bool {
	if r.Anchor.Inode != now.Anchor.Inode && r.Anchor.Changed != now.Anchor.Changed {
		return true
	}
	other := t.disk.inspect(r.Path, r.Lineage)
	return other.exists && other.anchor == now.Anchor
}

func (t *Tracker) newCopy() *Copy {
	return &Copy{ID: rand.Text(), Detected: t.options.Clock(), Origin: t.previous}
}

// Status returns the result of the last check. It does not block.
func (t *Tracker) Status() *Status { return t.status.Load() }

// Restarted reports whether the directory is the original, and was last used in the same place by a process that called
// Close. Any other directory may be a snapshot of a running original.
func (t *Tracker) Restarted() bool { return t.restarted && t.Status().Copy == nil }

func (t *Tracker) publish() {
	r := t.record
	yields := r.Copy != nil && r.Copy.Concurrent && r.Store != "" && r.Store == r.Copy.Origin.Store
	t.status.Store(&Status{Copy: r.Copy, FormerID: r.FormerID, Restore: r.Restore, YieldsStore: yields})
}

func (t *Tracker) save() error {
	if t.publish(); t.record == t.saved {
		return nil
	}
	if err := t.disk.save(t.record); err != nil {
		return fmt.Errorf("record the origin of the data directory: %w", err)
	}
	t.saved = t.record
	return nil
}

// Check updates the status from the available evidence. The original also claims the registry once per run.
func (t *Tracker) Check(ctx context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.check(ctx, false)
}

// Renew is like Check, but the original always makes a new claim, which outdates all existing copies.
func (t *Tracker) Renew(ctx context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.check(ctx, true)
}

// Adopt declares that the directory is the original. The next check replaces any claim.
func (t *Tracker) Adopt() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.adopt()
	t.record.AnyClaim = true
	return t.save()
}

func (t *Tracker) adopt() {
	if c := t.record.Copy; c != nil {
		t.record.Copy, t.record.FormerID = nil, c.ID
	}
}

// Close records a graceful shutdown. Call Renew first, to outdate the copies that were made during this run.
func (t *Tracker) Close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.record.Running = false
	return errors.Join(t.save(), t.disk.close())
}

// Adopt declares that a directory that is not in use is the original.
func Adopt(dir string) error {
	t := Open(dir, Options{Clock: time.Now})
	return errors.Join(t.Adopt(), t.Close())
}
