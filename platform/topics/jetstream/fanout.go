package jetstream

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

// Limits of a fanout. Numbers of messages are multiplied by feed.weight.
const (
	// fanoutMessages and fanoutBytes limit one round of reading.
	fanoutMessages = 4096
	fanoutBytes    = 2 << 20
	// maxFanoutQueued is the size of all members' queues at which reading pauses.
	maxFanoutQueued = 8 << 20
	// maxFanoutSpread is how many sequence numbers a joining feed can be away from the fanout's position.
	maxFanoutSpread = 32 << 10
	// fanoutStall is how long a member waits for a message before it leaves.
	fanoutStall = 250 * time.Millisecond
	// A fanout is dissolved when it has read maxFanoutWaste messages more than fanoutGain times those it has queued.
	fanoutGain     = 3
	maxFanoutWaste = 32 << 10
	// Large messages gain less. They require this many partitions, all read by this process, and have half the fanoutGain.
	minLargeFanout = 4
)

// A fanout reads a backlog with one unfiltered consumer and distributes its messages to the partitions' feeds.
//
// For each message that a filtered consumer delivers, NATS visits every matching subject of the storage block and then
// copies each message of another partition that it skips. Plain clients put the key into the subject, so this costs several
// times as much as the delivery. An unfiltered consumer does neither.
//
// A fanout has no goroutine: a member whose queue is empty reads the next round. It is only an optimization. A member
// receives exactly the messages that its own consumer would deliver, and returns to its own consumer whenever the
// fanout fails or stalls, so a paused partition cannot block the others.
type fanout struct {
	key   fanoutKey
	topic Topic

	mu       sync.Mutex // guards the fields below and those of the members
	readers  int        // open feeds, whether or not they are members
	members  []*member
	feed     *feed  // nil while a member reads from it, and after a failure
	reading  bool   // a member is reading a round
	joined   bool   // a member has joined since the last round started
	position uint64 // the last sequence that was read
	waste    int
	changed  chan struct{} // closed and replaced after each round, and when a queue shrinks
}

// member is one partition's place in a fanout.
type member struct {
	partition int
	upTo      uint64 // all messages of the partition up to this sequence have been queued
	queue     []queued
	bytes     int // of the queue
	taken     int // bytes of the messages that the feed is working through
	dismissed bool
}

type queued struct {
	msg *nats.Msg
	at  delivery
}

// fanoutKey identifies the readers that share a fanout. Those of different pipelines do not, because the slower one
// would throttle the other.
type fanoutKey struct {
	nc     *nats.Conn
	stream string
	group  any
}

var fanouts = struct {
	sync.Mutex
	open map[fanoutKey]*fanout
}{open: map[fanoutKey]*fanout{}}

// openFanout registers a reader. The caller must call release.
func openFanout(nc *nats.Conn, t Topic, group any) *fanout {
	key := fanoutKey{nc, t.Stream, group}
	fanouts.Lock()
	defer fanouts.Unlock()
	o := fanouts.open[key]
	if o == nil {
		o = &fanout{key: key, topic: t, changed: make(chan struct{})}
		fanouts.open[key] = o
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.readers++
	return o
}

func (o *fanout) release() {
	fanouts.Lock()
	defer fanouts.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.readers--; o.readers == 0 {
		delete(fanouts.open, o.key)
	}
}

// join adds a partition that has been read up to a sequence. It returns nil if this process reads too few of the
// stream's partitions, or if the other members are too far away.
func (o *fanout) join(partition int, after uint64, weight int) *member {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.members) == 0 {
		o.position, o.waste = after, 0
	}
	tooFew := 2*o.readers < o.topic.width() || weight > 1 && o.readers < max(o.topic.width(), minLargeFanout)
	if tooFew || max(after, o.position)-min(after, o.position) > uint64(maxFanoutSpread/weight) {
		return nil
	}
	m := &member{partition: partition, upTo: after}
	o.members, o.joined = append(o.members, m), true
	return m
}

func (o *fanout) leave(m *member) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.members = slices.DeleteFunc(o.members, func(other *member) bool { return other == m })
	if len(o.members) == 0 && o.feed != nil {
		o.feed.close()
		o.feed = nil
	}
	o.signal()
}

func (o *fanout) signal() {
	close(o.changed)
	o.changed = make(chan struct{})
}

// take returns a member's next messages. If there are none, it reads or waits for them until the deadline. ok is false
// if no more will come.
func (o *fanout) take(ctx context.Context, m *member, deadline time.Time) (messages []queued, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if m.taken > 0 {
		m.taken = 0
		o.signal()
	}
	for len(m.queue) == 0 && !m.dismissed && ctx.Err() == nil && time.Now().Before(deadline) {
		if !o.reading && o.queued() < maxFanoutQueued {
			o.round(ctx)
			continue
		}
		changed, timer := o.changed, time.NewTimer(time.Until(deadline))
		o.mu.Unlock()
		select {
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
		o.mu.Lock()
	}
	messages, m.taken = m.queue, m.bytes
	m.queue, m.bytes = nil, 0
	return messages, len(messages) > 0 || !m.dismissed
}

func (o *fanout) queued() (bytes int) {
	for _, m := range o.members {
		bytes += m.bytes + m.taken
	}
	return bytes
}

// round reads messages and queues them for the current members. It releases the lock while it reads.
func (o *fanout) round(ctx context.Context) {
	members := slices.DeleteFunc(slices.Clone(o.members), func(m *member) bool { return m.dismissed })
	after := uint64(math.MaxUint64)
	for _, m := range members {
		after = min(after, m.upTo)
	}
	f := o.feed
	if f != nil && o.joined { // the new member may be behind, or may have seen the stream being recreated
		f.close()
		f = nil
	}
	o.feed, o.reading, o.joined = nil, true, false
	o.mu.Unlock()
	var read []queued
	var err error
	weight := 1
	if f == nil {
		f, err = openFeed(ctx, o.key.nc, o.topic, allPartitions, startAt{sequence: after + 1})
	}
	if err == nil {
		read, err = f.readRound(ctx)
		weight = f.weight()
	}
	o.mu.Lock()
	o.feed, o.reading = f, false
	o.waste = max(0, o.waste+weight*(len(read)-fanoutGain*o.distribute(read, members)/min(weight, 2)))
	if err != nil || o.waste > maxFanoutWaste {
		for _, m := range members {
			m.dismissed = true
		}
		if f != nil {
			f.close()
		}
		o.feed, o.waste = nil, 0
	}
	o.signal()
}

// readRound reads until a round is full or the stream ends. The messages are valid even if there is an error.
func (f *feed) readRound(ctx context.Context) ([]queued, error) {
	read := make([]queued, 0, fanoutMessages/f.weight())
	for bytes := 0; len(read) < fanoutMessages && bytes < fanoutBytes; {
		m, d, err := f.next(ctx, fanoutStall)
		if err != nil || f.replay.current != nil { // each member reads its own blocks of an archive
			return read, cmp.Or(err, errQuiet)
		}
		read, bytes = append(read, queued{m, d}), bytes+messageSize(m)
		if d.pending == 0 {
			break
		}
	}
	return read, nil
}

// distribute queues messages for the members that do not have them yet, and returns how many it queued.
func (o *fanout) distribute(read []queued, members []*member) (count int) {
	if len(read) == 0 {
		return 0
	}
	byPartition := make([][]*member, o.topic.Partitions)
	for _, m := range members {
		byPartition[m.partition] = append(byPartition[m.partition], m)
		m.queue = slices.Grow(m.queue, len(read)/len(members))
	}
	for _, q := range read {
		partition, ok := o.topic.PartitionOf(q.msg.Subject)
		if !ok {
			continue
		}
		for _, m := range byPartition[partition] {
			if q.at.stream > m.upTo {
				m.queue, m.bytes = append(m.queue, q), m.bytes+messageSize(q.msg)
				count++
			}
		}
	}
	o.position = read[len(read)-1].at.stream
	for _, m := range members {
		m.upTo = max(m.upTo, o.position)
	}
	return count
}
