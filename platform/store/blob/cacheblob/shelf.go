package cacheblob

import (
	"container/list"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var (
	errAbsent = errors.New("the chunk is not in the cache")
	errNoRoom = errors.New("all cache entries are still being written")
)

// draftPrefix begins the names of files that are being written.
const draftPrefix = ".new-"

// usedEvery is how exactly a file's time tells when it was last used, for the
// order in which files go after a restart.
const usedEvery = time.Minute

// shelf is the folder and who goes first when it is full.
type shelf struct {
	dir    string
	drafts atomic.Uint64 // names of drafts

	mu      sync.Mutex // guards what follows
	max     int64
	bytes   int64     // of files that are there or promised
	order   list.List // of *entry, the one that was used last in front
	objects map[object]map[uint32]*entry
	evicted uint64

	opened    list.List // of the *entry that have a file, newest first
	maxOpened int
}

// entry is a cached chunk. The fields that point reads use come first, so that they share a cache line.
type entry struct {
	file openFile
	used time.Time // the modification time of the file
	// reused is set by point reads instead of moving the entry to the front, which would miss the CPU cache several times.
	reused bool

	at      place
	bytes   int64
	element *list.Element // in shelf.order
}

func openShelf(dir string, limit int64) (*shelf, error) {
	s := &shelf{dir: dir, max: limit, maxOpened: openFileLimit(), objects: map[object]map[uint32]*entry{}}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	found, err := s.list()
	if err != nil {
		return nil, err
	}
	slices.SortFunc(found, func(a, b entry) int { return a.used.Compare(b.used) })
	for _, e := range found {
		s.enter(e)
	}
	return s, nil
}

// statEvery is how many consecutive chunks share the time of the first one after a restart. Reading the time of every file
// would delay the start in proportion to the size of the cache.
const statEvery = 16

// list returns the chunks in the directory, and deletes all other files.
func (s *shelf) list() (found []entry, _ error) {
	objects := map[object][]uint32{}
	if err := listChunks(s.dir, objects); err != nil {
		return nil, err
	}
	for o, numbers := range objects {
		slices.Sort(numbers)
		for i, number := range numbers {
			at := place{o, number}
			if i%statEvery > 0 && i+1 < len(numbers) && numbers[i-1]+1 == number { // only an object's last chunk is shorter
				found = append(found, entry{at: at, bytes: headBytes + chunkBytes, used: found[len(found)-1].used})
				continue
			}
			info, err := os.Lstat(s.path(at))
			if err != nil {
				return nil, err
			}
			found = append(found, entry{at: at, bytes: info.Size(), used: info.ModTime()})
		}
	}
	return found, nil
}

func listChunks(dir string, into map[object][]uint32) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	files, err := f.ReadDir(-1) // unsorted, unlike os.ReadDir
	for i := 0; err == nil && i < len(files); i++ {
		name := files[i].Name()
		switch at, isChunk := placeOf(name); {
		case files[i].IsDir():
			err = listChunks(filepath.Join(dir, name), into)
		case isChunk && name[:2] == filepath.Base(dir):
			into[at.object] = append(into[at.object], at.number)
		default:
			err = os.Remove(filepath.Join(dir, name)) // a draft of a process that was killed
		}
	}
	return err
}

func (s *shelf) resize(limit int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.max = limit
	s.makeRoom(0)
}

// path spreads files over 256 folders.
func (s *shelf) path(at place) string {
	id := hex.EncodeToString(at.object[:])
	return s.dir + string(filepath.Separator) + id[:2] + string(filepath.Separator) + id + "-" + strconv.FormatUint(uint64(at.number), 16)
}

func placeOf(file string) (at place, ok bool) {
	id, number, _ := strings.Cut(file, "-")
	n, err := strconv.ParseUint(number, 16, 32)
	if err != nil || len(id) != hex.EncodedLen(len(at.object)) {
		return at, false
	}
	_, err = hex.Decode(at.object[:], []byte(id))
	at.number = uint32(n)
	return at, err == nil
}

// read gives a chunk that is here, and notes that it was used.
func (s *shelf) read(at place, into *chunk) error {
	if s.use(at) == nil {
		return errAbsent
	}
	f, err := os.Open(s.path(at))
	if errors.Is(err, fs.ErrNotExist) {
		s.drop(at) // evicted since, or by somebody's hand
		return errAbsent
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return into.open(at, f)
}

// use records a use of a chunk, and returns nil if it is not cached.
func (s *shelf) use(at place) (e *entry) {
	s.mu.Lock()
	stale := false
	if e = s.objects[at.object][at.number]; e != nil {
		s.order.MoveToFront(e.element)
		if stale = time.Since(e.used) > usedEvery; stale {
			e.used = time.Now()
		}
	}
	s.mu.Unlock()
	if stale {
		now := time.Now()
		_ = os.Chtimes(s.path(at), now, now) // it only helps to choose who goes first
	}
	return e
}

// draft writes a chunk beside its place; keep puts it there, or discard takes it away.
func (s *shelf) draft(at place, c *chunk) (*draft, error) {
	b := c.seal(at)
	d := &draft{shelf: s, at: at, bytes: int64(len(b))}
	s.mu.Lock()
	room := s.makeRoom(d.bytes)
	if room {
		s.bytes += d.bytes
	}
	s.mu.Unlock()
	if !room {
		return nil, errNoRoom
	}
	d.path = filepath.Join(filepath.Dir(s.path(at)), draftPrefix+strconv.FormatUint(s.drafts.Add(1), 16))
	err := os.WriteFile(d.path, b, 0o600)
	if errors.Is(err, fs.ErrNotExist) {
		if err = os.MkdirAll(filepath.Dir(d.path), 0o700); err == nil {
			err = os.WriteFile(d.path, b, 0o600)
		}
	}
	if err != nil {
		d.discard()
		return nil, fmt.Errorf("write chunk: %w", err)
	}
	return d, nil
}

type draft struct {
	shelf *shelf
	at    place
	path  string
	bytes int64
}

// keep adds the chunk to the cache. The rename is under the lock: otherwise the eviction of an earlier copy could unlink the
// new file, and leave an entry without a file.
func (d *draft) keep() error {
	s := d.shelf
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes -= d.bytes
	if err := os.Rename(d.path, s.path(d.at)); err != nil {
		return fmt.Errorf("store chunk: %w", errors.Join(err, os.Remove(d.path)))
	}
	s.enter(entry{at: d.at, bytes: d.bytes, used: time.Now()})
	return nil
}

func (d *draft) discard() {
	_ = os.Remove(d.path) // what is left goes at the next start
	d.shelf.release(d.bytes)
}

func (s *shelf) release(bytes int64) {
	s.mu.Lock()
	s.bytes -= bytes
	s.mu.Unlock()
}

// enter adds or replaces the entry of a file. The caller holds the lock, or has not shared the shelf yet.
func (s *shelf) enter(e entry) {
	s.remove(e.at)
	of := s.objects[e.at.object]
	if of == nil {
		of = map[uint32]*entry{}
		s.objects[e.at.object] = of
	}
	of[e.at.number], e.element = &e, s.order.PushFront(&e)
	s.bytes += e.bytes
}

// remove takes a file out of account; the lock is held.
func (s *shelf) remove(at place) bool {
	of := s.objects[at.object]
	e, ok := of[at.number]
	if !ok {
		return false
	}
	s.order.Remove(e.element)
	s.bytes -= e.bytes
	s.closeFile(e)
	delete(of, at.number)
	if len(of) == 0 {
		delete(s.objects, at.object)
	}
	return true
}

// makeRoom evicts the least recently used chunks, but gives a reused one a second chance. The lock is held, so that no
// file is counted while it is being unlinked.
func (s *shelf) makeRoom(bytes int64) bool {
	for s.bytes+bytes > s.max {
		oldest := s.order.Back()
		if oldest == nil {
			return false
		}
		e := oldest.Value.(*entry) //nolint:forcetypeassert // of this list
		if e.reused {
			e.reused = false
			s.order.MoveToFront(oldest)
			continue
		}
		s.remove(e.at)
		_ = os.Remove(s.path(e.at)) // what is left is found at the next start
		s.evicted++
	}
	return true
}

func (s *shelf) drop(at place) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.remove(at) {
		_ = os.Remove(s.path(at)) // as in makeRoom
	}
}

func (s *shelf) dropObject(o object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for number := range s.objects[o] {
		at := place{o, number}
		s.remove(at)
		_ = os.Remove(s.path(at)) // as in makeRoom
	}
}

// after is the first chunk from a number on that is here, below a limit; the limit if none is.
func (s *shelf) after(o object, from, limit uint32) uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if from < limit && s.objects[o][from] != nil {
		return from
	}
	for number := range s.objects[o] {
		if number >= from && number < limit {
			limit = number
		}
	}
	return limit
}

// precedingRun returns how many consecutive chunks immediately before a place are cached, up to a limit.
func (s *shelf) precedingRun(at place, limit int64) (n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n < min(limit, int64(at.number)) && s.objects[at.object][at.number-1-uint32(n)] != nil {
		n++
	}
	return n
}

func (s *shelf) numbers() (bytes int64, evicted uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytes, s.evicted
}
