package pebble

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/platform/store/state"
)

const (
	// maxUnmerged bounds the generations that wait to be merged. A task that is
	// so far ahead of the disk waits for it.
	maxUnmerged = 2
	// ingestChanges is from when on a generation is a file of its own. A smaller
	// one goes through the memtable, in batches of at most batchBytes.
	ingestChanges = 8192
	batchBytes    = 1 << 20
	// changesTogether is how long what Pebble merges, and what is loaded, is gathered
	// before tables are looked for.
	changesTogether = 100 * time.Millisecond
)

// merge is a generation on its way to the LSM.
type merge struct {
	number uint32
	frozen *generation
	run    *run // to keep as well; nil: the barrier's own
}

// generation is a frozen generation of the tier, which is released when both
// the LSM and the checkpoint have it.
type generation struct {
	state.Frozen
	holds atomic.Int32
}

func (g *generation) letGo() {
	if g.holds.Add(-1) == 0 {
		g.Frozen.Release()
	}
}

// freeze ends the tier's generation and sends it to be merged.
func (b *Backend) freeze(holds int32, r *run) *generation {
	m := merge{number: b.hot.Generation(), run: r}
	m.frozen = &generation{Frozen: b.hot.Freeze()}
	m.frozen.holds.Store(holds)
	b.send(m)
	return m.frozen
}

// mergeNow merges entries that are not in the tier into the LSM, and into r unless it is nil. It waits for all merges.
func (b *Backend) mergeNow(entries state.Frozen, r *run) {
	m := merge{number: b.hot.Generation() - 1, frozen: &generation{Frozen: entries}, run: r}
	m.frozen.holds.Store(1)
	for b.send(m); b.unmerged > 0; {
		b.settle(wait)
	}
}

func (b *Backend) send(m merge) {
	for b.unmerged >= maxUnmerged {
		b.settle(wait)
	}
	b.unmerged++
	b.merges <- m
}

type patience uint8

// Whether settle waits until a generation is merged.
const (
	noWait patience = iota
	wait
)

// settle learns which generations are merged.
func (b *Backend) settle(p patience) {
	for b.unmerged > 0 {
		var number uint32
		if p == wait {
			number = <-b.merged
		} else {
			select {
			case number = <-b.merged:
			default:
				return
			}
		}
		p = noWait
		b.checkDisk()
		b.unmerged--
		b.below = number
		b.hot.Merged(number)
	}
}

// mergeAll is the goroutine that merges, one generation after the other, and follows
// what Pebble merges.
func (b *Backend) mergeAll() {
	var later <-chan time.Time
	for {
		var m merge
		select {
		case <-b.changed:
			if later == nil {
				later = time.After(changesTogether)
			}
			continue
		case <-later:
			later = nil
			b.try("list SST files", b.seeTables)
			continue
		case next, open := <-b.merges:
			if !open {
				return
			}
			m = next
		}
		b.try("merge a state snapshot", func() error { return b.mergeOne(m) })
		b.try("list SST files", b.seeTables) // before anybody relies on it
		if m.run != nil {
			m.run.err = b.written.failed()
			close(m.run.written)
		}
		m.frozen.letGo()
		b.epoch.Add(1)
		b.merged <- m.number
	}
}

// try does nothing once something has failed.
func (b *Backend) try(what string, do func() error) {
	if b.written.failed() != nil {
		return
	}
	if err := do(); err != nil {
		b.written.fail(fmt.Errorf("%s: %w", what, err))
	}
}

func (b *Backend) mergeOne(m merge) error {
	defer func() {
		metrics := b.db.Metrics()
		b.disk.Store(int64(metrics.DiskSpaceUsage()))
		b.throttle.update(int(metrics.Levels[0].Sublevels) + int(b.reclaimer.pending.Load()))
	}()
	if m.run == nil && m.frozen.Len() < b.store.ingest {
		return b.mergeByBatch(m.frozen)
	}
	w := b.newFiles(m.run)
	if err := w.addAll(m.frozen); err != nil {
		return errors.Join(err, w.abandon())
	}
	return w.ingest()
}

func (b *Backend) mergeByBatch(f state.Frozen) (err error) {
	b.batchMerge.Lock()
	defer b.batchMerge.Unlock()
	w := batchWriter{b: b, clears: clearing{db: b.db}}
	defer func() { err = errors.Join(err, w.close()) }()
	rank := -1
	young := slices.Clone(b.inFiles.young)
	defer func() {
		slices.Sort(young)
		b.inFiles.young = slices.Compact(young)
	}()
	for e := range f.Entries() {
		if rank = b.rankOf(e.State, rank); rank < 0 {
			continue
		}
		young = append(young, e.Hash)
		if err := w.add(&e, rank); err != nil {
			return err
		}
	}
	return w.finish()
}

// batchWriter writes entries in order through the memtable.
type batchWriter struct {
	b          *Backend
	batch      *pebble.Batch
	clears     clearing
	key, value []byte
}

func (w *batchWriter) remove(key []byte) error {
	return w.commitIfFull(w.open().Delete(key, nil))
}

func (w *batchWriter) open() *pebble.Batch {
	if w.batch == nil {
		w.batch = w.b.db.NewBatchWithSize(64 << 10)
	}
	return w.batch
}

// commitIfFull takes the result of a write to the batch.
func (w *batchWriter) commitIfFull(err error) error {
	if err != nil || w.batch.Len() < batchBytes {
		return err
	}
	return w.commit()
}

func (w *batchWriter) add(e *state.Entry, rank int) error {
	w.key = w.b.appendRow(w.key[:0], e, rank)
	if err := w.clears.upTo(w.key, w.remove); err != nil {
		return err
	}
	switch {
	case w.b.isClear(e, rank):
		return w.clears.begin(w.key)
	case e.Tombstone:
		return w.remove(w.key)
	}
	w.b.sees(rank)
	w.value = w.b.appendValue(w.value[:0], e, rank)
	return w.commitIfFull(w.open().Set(w.key, w.value, nil))
}

func (w *batchWriter) commit() error {
	if w.batch == nil {
		return nil
	}
	batch := w.batch
	w.batch = nil
	return errors.Join(batch.Commit(pebble.NoSync), batch.Close())
}

func (w *batchWriter) finish() error {
	if err := w.clears.upTo(nil, w.remove); err != nil {
		return err
	}
	return w.commit()
}

func (w *batchWriter) close() error {
	err := w.clears.close()
	if w.batch != nil {
		err = errors.Join(err, w.batch.Close())
	}
	return err
}

// isClear says that an entry takes away all entries of a state.
func (sc *schema) isClear(e *state.Entry, rank int) bool {
	return e.Tombstone && e.Sub == nil && sc.states[rank].form == state.Entries
}

// files writes sorted entries to files, each of which can be taken in by the LSM
// where no file of it overlaps with another.
type files struct {
	b          *Backend
	run        *run
	dir        string
	paths      []string
	w          *sstable.Writer
	bytes      int
	key, value []byte
	clears     clearing
}

func (b *Backend) newFiles(r *run) *files {
	return &files{b: b, run: r, clears: clearing{db: b.db}, dir: filepath.Join(b.dir, fmt.Sprintf("in-%d", b.folders.Add(1)))}
}

func (f *files) addAll(changes state.Frozen) error {
	rank := -1
	for e := range changes.Entries() {
		if rank = f.b.rankOf(e.State, rank); rank < 0 {
			continue
		}
		if err := f.add(&e, rank); err != nil {
			return err
		}
	}
	return nil
}

// add adds an entry behind those before.
func (f *files) add(e *state.Entry, rank int) error {
	f.key = f.b.appendRow(f.key[:0], e, rank)
	if err := f.clears.upTo(f.key, f.remove); err != nil {
		return err
	}
	switch {
	case f.b.isClear(e, rank):
		if err := f.clears.begin(f.key); err != nil || f.run == nil {
			return err
		}
		return f.remove(f.key) // so that the run knows
	case e.Tombstone:
		return f.remove(f.key)
	}
	f.b.sees(rank)
	f.value = f.b.appendValue(f.value[:0], e, rank)
	return f.set(f.key, f.value)
}

func (f *files) remove(key []byte) error {
	if err := f.reserve(len(key)); err != nil {
		return err
	}
	return f.w.Delete(key)
}

func (f *files) set(key, value []byte) error {
	if err := f.reserve(len(key) + len(value)); err != nil {
		return err
	}
	return f.w.Set(key, value)
}

// reserve counts a row, and starts a new file for it if the current one is full.
func (f *files) reserve(size int) error {
	if f.bytes += size; f.w != nil && f.bytes <= spillFileBytes {
		return nil
	}
	if err := f.closeFile(); err != nil {
		return err
	}
	if len(f.paths) == 0 {
		if err := os.Mkdir(f.dir, 0o755); err != nil {
			return err
		}
	}
	path := filepath.Join(f.dir, fmt.Sprintf("%d.sst", len(f.paths)))
	file, err := f.b.options.FS.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	f.paths = append(f.paths, path)
	f.bytes = size
	f.w = sstable.NewWriter(objstorageprovider.NewFileWritable(vfs.NewSyncingFile(file, vfs.SyncingFileOptions{NoSyncOnClose: true, BytesPerSync: writtenBytes})),
		f.b.options.MakeWriterOptions(0, f.b.db.TableFormat()))
	return nil
}

func (f *files) closeFile() error {
	if f.w == nil {
		return nil
	}
	w := f.w
	f.w = nil
	return w.Close()
}

// ingest gives the files to the LSM, and keeps them for the run if there is one.
func (f *files) ingest() error {
	if err := errors.Join(f.clears.upTo(nil, f.remove), f.clears.close(), f.closeFile()); err != nil {
		return err
	}
	if len(f.paths) == 0 {
		return nil
	}
	if f.run != nil {
		if err := f.run.open(f.b, f.paths); err != nil {
			return err
		}
	}
	if err := f.b.db.Ingest(context.Background(), f.paths); err != nil {
		return err
	}
	return os.RemoveAll(f.dir)
}

func (f *files) abandon() error {
	return errors.Join(f.clears.close(), f.closeFile(), os.RemoveAll(f.dir))
}
