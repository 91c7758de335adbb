package pebble

import (
	"io"
	"slices"
	"sort"
	"sync"
)

// tables are the files of the LSM at one time. What was merged into it before is in
// them, but for a few hashes. They stay open while someone reads them, though Pebble
// may have merged them into others and deleted them: then they say the same.
//
// Pebble's iterators see all of that too. But they look into every level, which takes
// two blocks for a key that was written lately, and take every block into a cache
// that has no room for it.
type tables struct {
	levels []level  // newest first
	recent int      // how many of them are of Pebble's level 0
	upper  *filter  // of the hashes in those
	young  []uint64 // sorted: rows of these may be in no file yet
	loads  uint64   // runs of Load whose rows are in files
	holds  int

	unfiltered int // the number of newest levels whose hashes can be missing from upper
}

// level is files that have no row in common, in order. Each of Pebble's level 0 is
// a level.
type level struct {
	lasts []uint64 // hashes, by table
	files []*table
}

// from is the first table that may have rows of a hash.
func (l *level) from(hash uint64) int {
	return sort.Search(len(l.lasts), func(i int) bool { return l.lasts[i] >= hash })
}

func (t *tables) isYoung(hash uint64) bool {
	if len(t.young) == 0 {
		return false
	}
	_, is := slices.BinarySearch(t.young, hash)
	return is
}

func (t *tables) all(yield func(*table) bool) {
	for _, l := range t.levels {
		for _, f := range l.files {
			if !yield(f) {
				return
			}
		}
	}
}

// newest hands out the newest tables, and closes what nobody has any more. One
// goroutine sets them.
type newest struct {
	mu        sync.Mutex
	now       *tables
	reclaimer *reclaimer
}

// hold gives the newest tables, to be given to letGo; nil: there are none.
func (n *newest) hold() *tables {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.now != nil {
		n.now.holds++
	}
	return n.now
}

func (n *newest) letGo(t *tables) {
	if t == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reclaimer.close(t.release())
}

func (n *newest) set(t *tables) {
	n.mu.Lock()
	defer n.mu.Unlock()
	last := n.now
	n.now = t
	if t != nil {
		t.holds++
		for f := range t.all {
			f.holds++
		}
	}
	n.reclaimer.close(last.release())
}

// release returns the files that are no longer in use.
func (t *tables) release() (unused []io.Closer) {
	if t == nil {
		return nil
	}
	if t.holds--; t.holds > 0 {
		return nil
	}
	for f := range t.all {
		if f.holds--; f.holds == 0 {
			unused = append(unused, f.file)
		}
	}
	return unused
}
