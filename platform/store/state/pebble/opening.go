package pebble

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
)

// youngHashes is from when on rows that came in a few at a time are made a file.
const youngHashes = 16 << 10

// inFiles is what is known of the memtable, by the goroutine that merges.
type inFiles struct {
	young    []uint64 // sorted hashes, of which it may hold rows; never changed, since tables have it
	loads    uint64   // it holds nothing of as many runs of Load
	expected uint64   // as many runs there were when it was last looked
	filtered filteredTables
}

// filteredTables is the last filter of the recent levels. It outlives its tables, which a lazy restore closes repeatedly.
type filteredTables struct {
	filter *filter
	tables map[string]bool // the names of tables whose hashes are in filter
}

// seeTables looks what the LSM has in files by now. It is called by the goroutine
// that merges, when that has merged something or Pebble has.
func (b *Backend) seeTables() error {
	loads, f := b.loads.Load(), &b.inFiles
	if loads != f.loads && loads != f.expected {
		f.expected = loads
		tell(b.changed) // look again soon: more are probably on their way
		b.newest.set(nil)
		return nil
	}
	if loads != f.loads || len(f.young) > youngHashes {
		if err := b.db.Flush(); err != nil {
			return err
		}
		f.loads, f.young = loads, nil
	}
	return b.renewTables()
}

// tablesNow are tables that say all but what is young, to be given to letGo; nil:
// there are none.
func (b *Backend) tablesNow() *tables {
	t := b.newest.hold()
	if t != nil && t.loads != b.loads.Load() {
		b.newest.letGo(t)
		return nil
	}
	return t
}

const (
	// openings is how often the LSM is asked anew for its files, of which it has deleted
	// one before it could be opened.
	openings = 5
	// maxTables are files that a backend has open beside Pebble.
	maxTables = 4096
	// filterGrowth is the most by which the filter of the recent levels exceeds their rows.
	filterGrowth = 8
	// staleFactor is the most by which the hashes in that filter exceed those rows.
	staleFactor = 3
	// filterReadBytes is how much one renewal of the tables reads to fill that filter, rounded up to a whole file.
	filterReadBytes = 64 << 20
)

// renewTables opens what is new of the files that the LSM has. Where that cannot be,
// there are no tables, and iterators read.
func (b *Backend) renewTables() error {
	for range openings {
		levels, err := b.db.SSTables()
		if err != nil {
			return fmt.Errorf("list tables: %w", err)
		}
		if !areReadable(levels) {
			break
		}
		o := opening{b: b, known: map[string]*table{}, filterBytes: b.store.filterBytes()}
		if b.newest.now != nil { // nobody else sets it
			for f := range b.newest.now.all {
				o.known[f.name] = f
			}
		}
		t := &tables{young: b.inFiles.young, loads: b.inFiles.loads}
		if err = o.open(t, levels); err == nil {
			b.newest.set(t)
			return nil
		}
		err = errors.Join(err, o.close())
		if errors.Is(err, syscall.EMFILE) {
			break
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	b.newest.set(nil)
	return nil
}

// areReadable says that there are not too many files, and none is a part of another.
func areReadable(levels [][]pebble.SSTableInfo) bool {
	n := 0
	for _, l := range levels {
		n += len(l)
		if slices.ContainsFunc(l, func(t pebble.SSTableInfo) bool { return t.Virtual }) {
			return false
		}
	}
	return n <= maxTables
}

// opening opens tables that are not known.
type opening struct {
	b           *Backend
	known       map[string]*table
	opened      []*table
	filterBytes int64 // that there is memory for
}

func (o *opening) open(t *tables, levels [][]pebble.SSTableInfo) (err error) {
	recent := levels[0]
	slices.SortFunc(recent, func(x, y pebble.SSTableInfo) int {
		return -cmp.Or(cmp.Compare(x.LargestSeqNum, y.LargestSeqNum), cmp.Compare(x.SmallestSeqNum, y.SmallestSeqNum), cmp.Compare(x.FileNum, y.FileNum))
	})
	for i := range recent {
		if t.levels, err = o.level(t.levels, recent[i:i+1]); err != nil {
			return err
		}
	}
	t.recent = len(t.levels)
	if err := o.filterRecent(t); err != nil {
		return err
	}
	for _, infos := range levels[1:] {
		if t.levels, err = o.level(t.levels, infos); err != nil {
			return err
		}
	}
	return nil
}

// filterRecent makes a filter of all recent levels together: most keys are in none of
// them, and each has a filter of its own elsewhere in memory.
//
// Building it requires reading those files, so new hashes are added to the previous filter until that is full or most of
// its hashes belong to files that have been compacted. The files can hold gigabytes, and the task may be waiting for this
// goroutine, so each call adds only some of them, oldest first.
func (o *opening) filterRecent(t *tables) error {
	recent := t.levels[:t.recent]
	last := o.b.inFiles.filtered
	t.upper = last.filter
	added := slices.DeleteFunc(slices.Clone(recent), func(l level) bool { return last.tables[l.files[0].name] })
	rows := rowsOfLevels(recent)
	if t.upper == nil || t.upper.n+rowsOfLevels(added) > min(t.upper.room(), staleFactor*rows) {
		room := min(filterGrowth*rows, int(o.filterBytes/2*8/filterBits))
		t.upper, last.tables = newFilter(max(room, rows+rows/2)), nil
	} else if len(added) > 0 {
		t.upper = t.upper.clone()
	}
	filtered, budget := make(map[string]bool, len(recent)), o.b.store.filterRead
	for i, l := range slices.Backward(recent) {
		f := l.files[0]
		switch {
		case last.tables[f.name]:
		case budget <= 0:
			t.unfiltered = max(t.unfiltered, i+1)
			continue
		default:
			if err := f.addHashes(t.upper); err != nil {
				return err
			}
			o.b.written.countStep()
			budget -= int64(f.begins[len(f.begins)-1])
		}
		filtered[f.name] = true
	}
	o.b.inFiles.filtered = filteredTables{t.upper, filtered}
	if t.unfiltered > 0 {
		tell(o.b.changed)
	}
	return nil
}

// rowsOfLevels counts the rows of recent levels, each of which is one file.
func rowsOfLevels(recent []level) (rows int) {
	for _, l := range recent {
		rows += l.files[0].rows
	}
	return rows
}

func (o *opening) level(all []level, infos []pebble.SSTableInfo) ([]level, error) {
	var l level
	for i := range infos {
		if infos[i].Smallest.UserKey[0] != tagRow {
			continue // timers alone
		}
		t := o.known[tableName(&infos[i])]
		if t == nil {
			var err error
			if t, err = o.b.openTable(&infos[i]); err != nil {
				return nil, err
			}
			o.opened = append(o.opened, t)
			if int64(t.filterAt.Length) <= o.filterBytes {
				if err := t.readFilter(); err != nil {
					return nil, err
				}
			}
		}
		o.filterBytes -= int64(len(t.filter))
		l.files, l.lasts = append(l.files, t), append(l.lasts, t.last)
	}
	if l.files == nil {
		return all, nil
	}
	return append(all, l), nil
}

// close closes what was opened in vain.
func (o *opening) close() error {
	var errs []error
	for _, t := range o.opened {
		errs = append(errs, t.file.Close())
	}
	return errors.Join(errs...)
}
