package jetstream

import (
	"math"
	"sync"
)

// tally counts the messages that were taken of all partitions of a topic. The stream
// numbers its messages one after the other and each stands in one partition: as many
// as there are numbers means all of them, whatever the stream has dropped since and
// whichever partition it was of.
type tally struct {
	stride int // between the numbers of the stream's partitions

	mu    sync.Mutex // guards what follows
	lanes []lane
	sure  uint64 // all up to here were taken, at some time
	base  *base  // nil: not known yet
	early uint64 // messages that were told of and that a backlog may still miss
}

// lane is a partition's part of a tally.
type lane struct {
	open  bool // somebody reads it,
	own   bool // this source does
	sound bool // nothing behind count.Since was missing when the count began
	count count
	end   uint64 // of what the stream held up to here, the partition's messages were taken

	begin uint64 // everything behind it has to come; unsure: that is not known yet
	taken uint64 // messages up to end, from any number on
	told  uint64 // messages that were said to be missing
	past  past   // of taken
}

// unsure is the beginning of a lane of which it is not known yet: the stream may still
// drop what was there before.
const unsure = math.MaxUint64

// move passes everything up to a sequence.
func (l *lane) move(to uint64) {
	if to > l.end {
		l.past.pass(l.end, to-1, l.taken)
		l.end = to
	}
}

// count is how many messages of a partition were taken behind a sequence.
type count struct {
	Since    uint64 `json:"since"`
	Messages uint64 `json:"messages"`
	// Complete: the counts of all partitions were known to who counted.
	Complete bool `json:"complete,omitempty"`
}

// newTally is nil for a stream of one partition, where a gap is plain to see.
func newTally(shard Topic) *tally {
	if shard.width() == 1 {
		return nil
	}
	return &tally{stride: shard.stride(), lanes: make([]lane, shard.width())}
}

func (t *tally) lane(partition int) *lane { return &t.lanes[partition/t.stride] }

// open enters a partition that is read on behind end; begun says that all behind it has to come.
func (t *tally) open(partition int, c count, end uint64, sound, begun bool) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.lane(partition)
	*l = lane{open: true, own: true, sound: sound, count: c, end: end, begin: unsure, taken: c.Messages}
	if begun {
		l.begin = end
	}
	t.base = nil
}

// take counts a message. What came before it was to come from behind previous on.
func (t *tally) take(partition int, previous, sequence uint64) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.lane(partition)
	if l.begin == unsure {
		l.begin, l.end = previous, previous
	}
	l.move(sequence)
	l.count.Messages++
	l.taken++
}

// of gives a partition's count.
func (t *tally) of(partition int) count {
	if t == nil {
		return count{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.lane(partition).count
	c.Complete = true
	for i := range t.lanes {
		c.Complete = c.Complete && t.lanes[i].open
	}
	return c
}

// book counts messages that a partition's backlog is missing as taken, and says whether
// they are to be told of: they may have been already.
func (t *tally) book(partition int, missing uint64) bool {
	if t == nil {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.early >= missing {
		t.early -= missing
		return false
	}
	t.lane(partition).tell(missing)
	return true
}

// tell counts messages that are known to be missing as taken: they are told of once.
func (l *lane) tell(missing uint64) {
	l.count.Messages += missing
	l.told += missing
}

// all tells whether every message up to last, where the stream ends, was taken.
func (t *tally) all(last uint64) bool {
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.allLocked(last)
}

func (t *tally) allLocked(last uint64) bool {
	since, sum := t.lanes[0].count.Since, uint64(0)
	for i := range t.lanes {
		l := &t.lanes[i]
		if !l.open || l.end > last || l.count.Since != since { // the stream has gone on, or they did not begin together
			return false
		}
		sum += l.count.Messages
	}
	if since+sum != last {
		return false
	}
	for i := range t.lanes {
		t.lanes[i].sound = true
	}
	t.sure = last
	return true
}

// base is where the counts of all partitions were right, or are taken to be.
type base struct{ at, taken, told uint64 }

// missing gives how many messages up to a sequence nobody has taken, in any partition, and
// behind which one. Every reader is past that sequence, whatever comes later.
func (t *tally) missing() (messages, behind, upTo uint64) {
	if t == nil {
		return 0, 0, 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.missingLocked()
}

func (t *tally) missingLocked() (messages, behind, upTo uint64) {
	least, most, begin, told := uint64(math.MaxUint64), uint64(0), uint64(0), uint64(0)
	since, sound := t.lanes[0].count.Since, true
	for i := range t.lanes {
		l := &t.lanes[i]
		if !l.open {
			return 0, 0, 0
		}
		least, most, begin = min(least, l.end), max(most, l.end), max(begin, l.begin)
		told += l.told
		sound = sound && l.sound && l.count.Since == since
	}
	place, level := least, 0
	if least < most {
		var ok bool
		if place, level, ok = common(least, most); !ok {
			return 0, 0, 0
		}
	}
	if begin > place {
		return 0, 0, 0 // unsure among them
	}
	taken := uint64(0)
	for i := range t.lanes {
		if l := &t.lanes[i]; l.end == place {
			taken += l.taken
		} else {
			taken += l.past.at(place, level)
		}
	}
	if t.base == nil {
		t.base = &base{place, taken, told}
		if sound {
			t.base = &base{at: since}
		}
	}
	all, known := place-min(t.base.at, place), taken-t.base.taken+told-t.base.told
	if known >= all {
		t.sure = max(t.sure, place)
		return 0, 0, 0
	}
	return all - known, max(t.base.at, t.sure), place
}

// leads tells whether this task is the one that speaks for all.
func (t *tally) leads() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lanes[0].own
}

// tell notes that missing messages are told of by a reader, before its backlog may do so.
func (t *tally) tell(partition int, missing uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lane(partition).tell(missing)
	t.early += missing
}

// rest notes that a partition has nothing more to read up to last.
func (t *tally) rest(partition int, last uint64) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.lane(partition)
	if l.begin == unsure {
		l.begin, l.end = max(last, l.end), max(last, l.end)
	}
	l.move(last)
}

// anew begins to count behind last if all partitions have been read up to there, and what
// was missing is told.
func (t *tally) anew(last uint64) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.allLocked(last) {
		return
	}
	next := base{at: last}
	for i := range t.lanes {
		l := &t.lanes[i]
		if !l.open || l.end != last {
			return // somebody has still to read
		}
		next.taken += l.taken
		next.told += l.told
	}
	if missing, _, _ := t.missingLocked(); missing > 0 {
		return // some are on their way from another copy of the stream
	}
	for i := range t.lanes {
		t.lanes[i].count, t.lanes[i].sound = count{Since: last}, true
	}
	t.base, t.sure = &next, last
}
