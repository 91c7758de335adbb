package dirorigin

import (
	"context"
	"crypto/rand"
	"errors"
	"time"
)

// quietPeriod is how long an original that did not shut down must be absent from the registry before it counts as gone.
// It covers the time that a running original requires to reconnect.
const quietPeriod = 15 * time.Second

// Claim states which directory is the original.
type Claim struct {
	Number uint64 `json:"number"` // grows with every claim, so that a registry that was rolled back is recognized
	Token  string `json:"token"`
	Run    string `json:"run"`
	Host   string `json:"host"`
	Path   string `json:"path"`
}

// Registry is a system that a directory shares with its copies.
type Registry interface {
	// Read returns the newest claim, or nil, and a version for Write.
	Read(ctx context.Context) (*Claim, uint64, error)
	// Write replaces the claim, unless it has changed since Read returned the version.
	Write(ctx context.Context, c Claim, version uint64) error
	// Running reports whether the process with the given Options.Run is connected. An error means that this is unknown.
	Running(ctx context.Context, run string) (bool, error)
}

// evidence is what the registry shows about other directories.
type evidence struct {
	claim   *Claim
	version uint64
	unread  bool // the registry is unavailable
	newer   bool // this directory does not know the claim
	running bool // the claim belongs to another process, which responds
	silent  bool // the claim belongs to another process, which is connected but does not respond
}

func (t *Tracker) observe(ctx context.Context) (e evidence, err error) {
	if t.options.Registry == nil {
		return e, nil
	}
	if e.claim, e.version, err = t.options.Registry.Read(ctx); err != nil || e.claim == nil || t.record.AnyClaim {
		e.unread = err != nil
		return e, err
	}
	e.newer = *e.claim != t.record.Held && *e.claim != t.record.Pending && e.claim.Number >= t.record.Held.Number
	if e.claim.Run != t.options.Run {
		running, unknown := t.options.Registry.Running(ctx, e.claim.Run)
		e.running, e.silent = running, unknown != nil
	}
	return e, nil
}

func (t *Tracker) check(ctx context.Context, renew bool) error {
	if c := t.record.Copy; c != nil && c.Confirmed && t.checked {
		return t.save()
	}
	e, err := t.observe(ctx)
	if !t.record.AnyClaim {
		t.decide(e)
	}
	t.checked = t.checked || !e.unread
	switch {
	case t.options.Registry == nil:
		t.record.AnyClaim = false
	case err == nil && t.record.Copy == nil && (renew || e.claim == nil || e.claim.Run != t.options.Run):
		return t.claim(ctx, e)
	}
	return errors.Join(err, t.save())
}

// decide applies the evidence. A copy that is neither confirmed nor adopted is examined again by the next check.
func (t *Tracker) decide(e evidence) {
	r, now := &t.record, t.options.Clock()
	var original neighbor
	if r.Copy != nil {
		original = t.disk.inspect(r.Copy.Origin.Path, r.Lineage)
	}
	if e.unread || e.silent || t.quietSince.IsZero() {
		t.quietSince = now
	}
	alone := t.disk.reserve(r.Lineage)
	running := e.running || original.running
	replaced := e.newer && e.claim.Host == r.Host && e.claim.Path == r.Path
	switch c := r.Copy; {
	case c != nil && c.Confirmed:
	case running || e.newer && !replaced || original.exists && original.run != c.Origin.Run:
		t.confirm(running, e.newer || !running)
	case replaced && !e.silent:
		t.adopt()
		r.Restore = &Restore{Detected: now, Proven: true}
	case replaced && c == nil:
		r.Copy = t.newCopy()
	case c == nil || original.exists || e.unread || e.silent:
	case c.Origin.Host == r.Host && alone:
		if t.adopt(); e.claim == nil && c.Origin.Path == r.Path {
			r.Restore = &Restore{Detected: now}
		}
	case e.claim != nil && c.Origin.Registry == r.Registry && (!c.Origin.Running || now.Sub(t.quietSince) >= quietPeriod):
		t.adopt()
	}
}

// confirm makes the directory a copy until it is adopted explicitly.
func (t *Tracker) confirm(running, outdated bool) {
	if t.record.Copy == nil {
		t.record.Copy = t.newCopy()
	}
	c := *t.record.Copy
	// A directory that has already run may have become the owner of the store, so it does not yield the store.
	c.Confirmed, c.Concurrent = true, running && !t.checked && c.Origin.Run == t.previous.Run
	if t.record.Copy = &c; outdated && !t.checked {
		t.record.Restore = &Restore{Detected: t.options.Clock(), Proven: true}
	}
}

// claim stores the next claim in the directory and then in the registry, so that a crash between the two loses nothing.
func (t *Tracker) claim(ctx context.Context, e evidence) error {
	r := &t.record
	if e.claim != nil {
		r.Held = *e.claim
	}
	r.Pending = Claim{Number: max(r.Held.Number, r.Pending.Number) + 1, Token: rand.Text(), Run: r.Run, Host: r.Host, Path: r.Path}
	r.AnyClaim = false
	if err := t.save(); err != nil {
		return err
	}
	return t.options.Registry.Write(ctx, r.Pending, e.version)
}
