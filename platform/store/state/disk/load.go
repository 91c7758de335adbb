package disk

import (
	"cmp"
	"fmt"
	"math"

	"github.com/weirstream/weir/platform/store/lsm"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// loader writes entries that arrive in order as one run.
type loader struct {
	b      *Backend
	out    *lsm.Writer
	last   snapshot.Position
	iter   *lsm.Iterator // over the entries that were stored before
	stored *state.Entry  // of iter
	group  group         // the hash that is being loaded
}

// Load adds an entry of a segment. It is fastest in the order of segments.
func (b *Backend) Load(e state.Entry) error {
	if b.used {
		return fmt.Errorf("cannot load state %s: the state backend is already in use; state must be loaded before any key is accessed", e.State)
	}
	return b.LoadLate(e)
}

// LoadLate implements state.LateLoader. The next Resolve sees the entry.
func (b *Backend) LoadLate(e state.Entry) error {
	if b.used && b.loading == state.LoadChanged {
		return fmt.Errorf("cannot load state %s lazily: all state must be loaded before any key is accessed, because the first checkpoint must be a full checkpoint", e.State)
	}
	s := b.stateNamed(e.State)
	if s == nil {
		return nil
	}
	if err := s.validate(&e); err != nil {
		return err
	}
	if b.hot.Has(e.Key, e.Hash) {
		return fmt.Errorf("cannot load state %s: the running task has already accessed the key that is being loaded", e.State)
	}
	e.Expires = s.expiry(&e, b.clock)
	if err := b.load(&e); err != nil {
		b.files.Fail(err)
	}
	return b.files.Err()
}

func (b *Backend) load(e *state.Entry) error {
	if b.loader != nil && snapshot.Compare(e, &b.loader.last.Entry) <= 0 {
		if err := b.finishLoader(); err != nil {
			return err
		}
	}
	if b.loader == nil {
		out, err := b.files.NewWriter()
		if err != nil {
			return err
		}
		b.loader = &loader{b: b, out: out, iter: b.tree.NewIterator(snapshot.IteratorOptions{})}
		b.loader.stored = b.loader.iter.SeekGE(&state.Entry{Hash: e.Hash}, math.MaxUint64)
	}
	l := b.loader
	l.last.Set(e)
	l.count(e)
	b.markCold(e.Hash)
	return cmp.Or(l.iter.Err(), l.out.Add(e))
}

// finishLoader adds the loader's run to the tree.
func (b *Backend) finishLoader() error {
	l := b.loader
	b.loader = nil
	l.endGroup()
	l.iter.Release()
	run, err := l.out.Finish()
	if err != nil {
		return err
	}
	b.tree.Add(run, b.epoch)
	return l.iter.Err()
}

// endLoad makes the loaded entries visible. With LoadChanged, they are part of the first barrier's changes.
func (b *Backend) endLoad() {
	if b.loader != nil {
		b.check(b.finishLoader())
	}
	if !b.used && b.loading == state.LoadChanged && b.cold.keys > 0 {
		r := b.addRun()
		r.segments, b.changes = b.tree.RetainRuns(), b.changes+b.cold.keys
		close(r.written)
	}
	b.used = true
}
