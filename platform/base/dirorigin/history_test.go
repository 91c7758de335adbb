package dirorigin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

// world contains the copies of one data directory and the systems that they share. It implements Registry.
type world struct {
	t        *testing.T
	random   *rand.Rand
	now      time.Time
	ids      int
	history  []string
	external bool // whether there is a registry
	claim    *Claim
	version  uint64

	production *fakeDirectory
	copies     []*fakeDirectory
	starts     int             // of production
	resources  map[string]bool // the streams and slots that exist
}

// fakeDirectory implements disk.
type fakeDirectory struct {
	world   *world
	place   use
	stored  *record
	tracker *Tracker             // nil while no process runs
	catalog map[string]time.Time // when each topic or pipeline was created

	reserved bool
	used     bool // since it was copied
	starts   int  // of production when it was copied
	origin   use  // production's place at that time
}

func (w *world) Read(context.Context) (*Claim, uint64, error) { return w.claim, w.version, nil }

// Write sometimes fails before or after it takes effect. Callers retry, as the server does.
func (w *world) Write(_ context.Context, c Claim, version uint64) error {
	fault := w.random.IntN(10)
	if fault > 0 && version == w.version {
		w.claim, w.version = &c, version+1
	}
	if fault < 2 {
		return errors.New("timeout")
	}
	return nil
}

func (w *world) Running(_ context.Context, run string) (bool, error) {
	return w.find(func(d *fakeDirectory) bool { return d.tracker != nil && d.tracker.options.Run == run }) != nil, nil
}

func (w *world) all() []*fakeDirectory { return append([]*fakeDirectory{w.production}, w.copies...) }

func (w *world) find(match func(*fakeDirectory) bool) *fakeDirectory {
	if i := slices.IndexFunc(w.all(), match); i >= 0 {
		return w.all()[i]
	}
	return nil
}

func (d *fakeDirectory) identify() use       { return d.place }
func (d *fakeDirectory) save(r record) error { d.stored = &r; return nil }
func (d *fakeDirectory) close() error        { return nil }

func (d *fakeDirectory) load() (record, error) {
	if d.stored == nil {
		return record{}, fs.ErrNotExist
	}
	return *d.stored, nil
}

func (d *fakeDirectory) inspect(path, _ string) neighbor {
	o := d.world.find(func(o *fakeDirectory) bool { return o != d && o.place.Host == d.place.Host && o.place.Path == path })
	if o == nil {
		return neighbor{}
	}
	return neighbor{exists: true, running: o.tracker != nil, run: o.stored.Run, anchor: o.place.Anchor}
}

func (d *fakeDirectory) reserve(string) bool {
	d.reserved = d.world.find(func(o *fakeDirectory) bool { return o != d && o.place.Host == d.place.Host && o.reserved }) == nil
	return d.reserved
}

func (d *fakeDirectory) String() string { return d.place.Host + ":" + d.place.Path }

func (w *world) id() int { w.ids++; return w.ids }

func (w *world) note(format string, args ...any) {
	w.history = append(w.history, fmt.Sprintf(format, args...))
}

func (w *world) require(ok bool, format string, args ...any) {
	if w.t.Helper(); !ok {
		w.t.Fatalf("%s; registry: %v; history:\n%s", fmt.Sprintf(format, args...), w.external, strings.Join(w.history, "\n"))
	}
}

func (w *world) retry(check func(context.Context) error) {
	for tries := 0; check(w.t.Context()) != nil; tries++ {
		w.require(tries < 100, "the check keeps failing")
	}
}

func (w *world) start(d *fakeDirectory) {
	w.note("start %v", d)
	o := Options{RegistryID: "nats", StoreID: "bucket", Run: fmt.Sprint(w.id()), Clock: func() time.Time { return w.now }}
	if w.external {
		o.Registry = w
	}
	d.tracker, d.used = open(d, o), true
	w.retry(d.tracker.Check)
}

func (w *world) stop(d *fakeDirectory) {
	graceful := w.random.IntN(3) > 0
	if w.note("stop %v, graceful: %v", d, graceful); graceful && d.tracker != nil {
		w.retry(d.tracker.Renew)
		w.require(d.tracker.Close() == nil, "cannot close %v", d)
	}
	d.tracker, d.reserved = nil, false
}

// duplicate copies the files or clones the volume, to another path or another host.
func (w *world) duplicate(d *fakeDirectory) *fakeDirectory {
	c := &fakeDirectory{world: w, place: d.place, stored: d.stored, catalog: maps.Clone(d.catalog), starts: d.starts, origin: d.origin, used: d.used}
	if d == w.production {
		c.starts, c.origin, c.used = w.starts, d.place, false
	}
	if w.random.IntN(2) == 0 {
		c.place.Path = fmt.Sprint("/data", w.id())
	} else {
		c.place.Host = fmt.Sprint("host", w.id())
	}
	if w.random.IntN(3) > 0 {
		c.place.Anchor = fingerprint{uint64(w.id()), int64(w.id())}
	}
	w.note("copy %v to %v, clone: %v", d, c, c.place.Anchor == d.place.Anchor)
	return c
}

// distinguishable reports whether anything separates the first start of a copy from a move; see ADR 118.
func (w *world) distinguishable(c *fakeDirectory) bool {
	visible := c.place.Host == c.origin.Host && c.origin == w.production.place
	if w.external {
		return visible || w.production.tracker != nil || w.starts > c.starts
	}
	return visible || c.place.Anchor != c.origin.Anchor
}

func (w *world) startCopy(c *fakeDirectory) {
	if c.tracker != nil || !c.used && !w.distinguishable(c) {
		return
	}
	reachable := w.external || c.place.Host == c.origin.Host
	mustYield := !c.used && w.production.tracker != nil && reachable
	w.start(c)
	w.require(!mustYield || c.tracker.Status().YieldsStore, "%v competes with the running original for the store", c)
}

// replaceProduction continues production in another directory, and removes the old one.
func (w *world) replaceProduction(next *fakeDirectory, outdated bool) {
	old := w.production
	if !w.external { // nothing tells the remaining copies where production has gone
		w.copies = nil
	}
	w.production, w.starts = next, w.starts+1
	w.start(next)
	if w.external {
		w.now = w.now.Add(quietPeriod)
		w.retry(next.tracker.Check)
	} else if next.stored.Copy != nil && next.stored.Copy.Origin.Host != next.place.Host {
		w.note("takeover") // the hosts share nothing that could show that the original is gone
		w.require(next.tracker.Adopt() == nil, "cannot adopt %v", next)
		w.retry(next.tracker.Check)
	}
	restore := next.tracker.Status().Restore
	w.require(!outdated || !w.external || restore != nil && restore.Proven, "the restore of %v is not reported", old)
}

func (w *world) move() {
	old := w.production
	w.stop(old)
	next := w.duplicate(old)
	if w.random.IntN(3) == 0 { // a new disk is mounted in the same place
		next.place.Host, next.place.Path = old.place.Host, old.place.Path
	}
	w.note("move %v to %v", old, next)
	w.replaceProduction(next, false)
	before, after := old.stored.Restore, next.stored.Restore
	w.require(after == before || !after.Proven, "the move is reported as a restore")
}

func (w *world) restore(backup *fakeDirectory) {
	if backup.used {
		return
	}
	w.stop(w.production)
	w.note("restore %v in place of %v", backup, w.production)
	w.copies = slices.DeleteFunc(w.copies, func(c *fakeDirectory) bool { return c == backup })
	backup.place.Host, backup.place.Path = w.production.place.Host, w.production.place.Path
	maps.DeleteFunc(backup.catalog, func(name string, _ time.Time) bool { return !w.resources[name] })
	w.replaceProduction(backup, w.starts > backup.starts)
}

// edit creates or deletes a topic or pipeline, by the server's rule: a copy deletes only the resources that it has created.
func (w *world) edit(d *fakeDirectory) {
	names := slices.Sorted(maps.Keys(d.catalog))
	if len(names) == 0 || w.random.IntN(2) == 0 {
		name := fmt.Sprint("resource", w.id())
		d.catalog[name], w.resources[name] = w.now, true
		return
	}
	name := names[w.random.IntN(len(names))]
	w.note("delete %s in %v", name, d)
	w.retry(d.tracker.Check)
	if c := d.tracker.Status().Copy; c == nil || !d.catalog[name].Before(c.Detected) {
		delete(w.resources, name)
	}
	delete(d.catalog, name)
	w.require(d != w.production || !w.resources[name], "production has leaked %s", name)
}

func (w *world) step() {
	w.now = w.now.Add(time.Duration(1+w.random.IntN(20)) * time.Second)
	d := w.production
	if len(w.copies) > 0 && w.random.IntN(2) == 0 {
		d = w.copies[w.random.IntN(len(w.copies))]
	}
	switch action := w.random.IntN(10); {
	case action < 2:
		w.copies = append(w.copies, w.duplicate(d))
	case action == 2 && d == w.production:
		w.move()
	case action == 2:
		w.restore(d)
	case d.tracker == nil && d == w.production:
		w.starts++
		w.start(d)
	case d.tracker == nil:
		w.startCopy(d)
	case action == 3:
		w.stop(d)
	case action == 4:
		w.retry(d.tracker.Renew)
	default:
		w.edit(d)
	}
}

// The model knows which directory is production, and follows it through moves and restores.
func TestOnlyProductionDeletesItsResourcesInGeneratedHistories(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for range testseed.Size(2000, 20_000) {
		w := &world{t: t, random: random, now: time.Unix(1, 0), external: random.IntN(3) > 0, resources: map[string]bool{}}
		w.production = &fakeDirectory{world: w, place: use{Host: "host", Path: "/data"}, catalog: map[string]time.Time{}}
		w.start(w.production)
		for range 40 {
			w.step()
			for name := range w.production.catalog {
				w.require(w.resources[name], "%s of production was deleted", name)
			}
			for _, d := range w.all() {
				if d.tracker != nil {
					status := d.tracker.Status()
					w.require((status.Copy == nil) == (d == w.production), "%v has the status %+v", d, status.Copy)
				}
			}
		}
	}
}
