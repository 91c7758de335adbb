package jetstream

import (
	"math"
	"sync"
)

// tally counts the messages received from all partitions of a topic. The stream numbers its messages consecutively, and
// each belongs to one partition. If the count equals the number of sequences, all messages were received, whatever the
// stream has dropped since and from whichever partition.
type tally struct {
	stride int // between the numbers of the stream's partitions

	mu    sync.Mutex // guards the fields below
	lanes []lane
	sure  uint64 // all messages up to here were received at some time
	base  *base  // nil until it is known
	early uint64 // messages that were reported as lost and that a backlog may still find missing
}

// lane is a partition's part of a tally.
type lane struct {
	open  bool // a task reads it
	own   bool // this source reads it
	sound bool // nothing after count.Since was missing when counting started
	count count
	end   uint64 // the partition's messages that the stream held up to here were received

	begin uint64 // everything after it must arrive; unsure if that is not known yet
	taken uint64 // messages up to end, from an arbitrary base
	told  uint64 // messages that were reported as missing
	past  past   // of taken
}

// unsure marks a lane whose beginning is not known yet, because the stream may still drop its earlier contents.
const unsure = math.MaxUint64

// move advances the lane to a sequence.
func (l *lane) move(to uint64) {
	if to > l.end {
		l.past.pass(l.end, to-1, l.taken)
		l.end = to
	}
}

// count is the number of messages of a partition that were received after a sequence.
type count struct {
	Since    uint64 `json:"since"`
	Messages uint64 `json:"messages"`
	// Complete is set if the counts of all partitions were known when this one was taken.
	Complete bool `json:"complete,omitempty"`
}

// newTally returns nil for a stream with one partition, where a gap is directly visible.
func newTally(shard Topic) *tally {
	if shard.width() == 1 {
		return nil
	}
	return &tally{stride: shard.stride(), lanes: make([]lane, shard.width())}
}

func (t *tally) lane(partition int) *lane { return &t.lanes[partition/t.stride] }

// open registers a partition whose reading continues after end. begun means that everything after end must arrive.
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

// take counts a message. The partition's messages were expected from the sequence after previous.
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

// of returns a partition's count.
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

// book counts the messages that a partition's backlog is missing as received. It returns false if they have already been reported.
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

// tell counts messages that are known to be missing as received, so that they are reported only once.
func (l *lane) tell(missing uint64) {
	l.count.Messages += missing
	l.told += missing
}

// all reports whether every message up to last, the end of the stream, was received.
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
		if !l.open || l.end > last || l.count.Since != since { // the stream has advanced, or the counts did not start together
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

// base is a point at which the counts of all partitions were correct, or are assumed to be.
type base struct{ at, taken, told uint64 }

// missing returns the number of messages up to a sequence that no partition's reader has received, and the sequence after
// which they lie. Every reader has passed upTo, whatever arrives later.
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
		return 0, 0, 0 // this includes a lane that is unsure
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

// leads reports whether this task reports on behalf of all tasks.
func (t *tally) leads() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lanes[0].own
}

// tell records that a reader reports missing messages before its backlog can do so.
func (t *tally) tell(partition int, missing uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lane(partition).tell(missing)
	t.early += missing
}

// rest records that a partition has nothing more to read up to last.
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

// anew restarts the count after last, if all partitions have been read up to there and all losses have been reported.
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
			return // a partition has not been read that far
		}
		next.taken += l.taken
		next.told += l.told
	}
	if missing, _, _ := t.missingLocked(); missing > 0 {
		return // some are in flight from another replica of the stream
	}
	for i := range t.lanes {
		t.lanes[i].count, t.lanes[i].sound = count{Since: last}, true
	}
	t.base, t.sure = &next, last
}
