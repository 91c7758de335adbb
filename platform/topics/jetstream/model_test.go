package jetstream

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/connector"
)

// reading is a topic whose messages are all known, with readers for all of its partitions.
type reading struct {
	t       *testing.T
	nc      *nats.Conn
	rng     *rand.Rand
	topic   Topic
	publish *Publisher
	keys    [][]byte
	readers []connector.Reader
	tasks   int // that share the partitions
	starts  int
	of      []int  // the partition of each message, indexed by sequence minus one
	read    []bool // whether each message was read
	first   uint64 // the first sequence that the stream still has
	steps   []string
}

func (m *reading) note(format string, args ...any) {
	m.steps = append(m.steps, fmt.Sprintf(format, args...))
}

// unread returns the first unread message, or the sequence after the last one.
func (m *reading) unread() uint64 {
	for i, read := range m.read {
		if !read {
			return uint64(i) + 1
		}
	}
	return uint64(len(m.read)) + 1
}

// open opens the readers, and returns the reported loss, if any.
func (m *reading) open(at map[string]connector.Position) (lost *connector.DataLost) {
	m.starts++
	sources, settled := make([]*Source, m.tasks), make([]map[string]connector.Position, m.tasks)
	for i := range sources {
		sources[i] = sourceOf(m.t, m.nc, SourceConfig{Topic: m.topic, CheckInterval: 2 * time.Millisecond})
		m.t.Cleanup(func() { _ = sources[i].Close() })
		if err := sources[i].Join(fmt.Sprint(m.topic.Name, m.starts)); err != nil {
			m.t.Fatal(err)
		}
	}
	for p := range m.readers {
		src, id := sources[p%m.tasks], strconv.Itoa(p)
		if p < m.tasks {
			settled[p] = src.Settle(m.t.Context(), at)
		}
		r, err := src.Open(m.t.Context(), connector.Split{ID: id}, settled[p%m.tasks][id])
		if errors.As(err, &lost) {
			return lost
		}
		if err != nil {
			m.t.Fatalf("%v\n%v", err, m.steps)
		}
		m.readers[p] = r
	}
	return nil
}

func (m *reading) close() map[string]connector.Position {
	at := map[string]connector.Position{}
	for p, r := range m.readers {
		if r == nil { // a loss was reported before it was opened
			continue
		}
		at[strconv.Itoa(p)] = r.Position()
		_ = r.Close()
		m.readers[p] = nil
	}
	return at
}

// next reads from a partition with a short timeout. It returns the reported loss, if any.
func (m *reading) next(p int) *connector.DataLost {
	ctx, cancel := context.WithTimeout(m.t.Context(), 10*time.Millisecond)
	defer cancel()
	f, err := m.readers[p].Next(ctx)
	var lost *connector.DataLost
	switch {
	case errors.As(err, &lost):
		return lost
	case err != nil && !errors.Is(err, context.DeadlineExceeded):
		m.t.Fatalf("%v\n%v", err, m.steps)
	case f.Batch == nil:
		return nil
	}
	for i := range f.Batch.Len() {
		n, err := strconv.Atoi(string(f.Batch.Columns[rawValue].BytesAt(f.Batch.Row(i))))
		if err != nil || m.of[n-1] != p || m.read[n-1] {
			m.t.Fatalf("partition %d gives %d, which is of %d; read before: %v (%v)\n%v", p, n, m.of[n-1], m.read[n-1], err, m.steps)
		}
		m.read[n-1] = true
	}
	f.Batch.Release()
	return nil
}

func (m *reading) drop(before uint64) {
	before = min(before, uint64(len(m.of))+1)
	stream, err := natsJS(m.t, m.nc).Stream(m.t.Context(), m.topic.Stream)
	if err == nil {
		err = stream.Purge(m.t.Context(), nats_js.WithPurgeSequence(before))
	}
	if err != nil {
		m.t.Fatal(err)
	}
	m.first = max(m.first, before)
}

// run performs random actions until a loss is reported, and then checks that the loss is real.
func (m *reading) run() (lossy bool) {
	for range 60 {
		switch what := m.rng.IntN(20); {
		case what < 7:
			var records []Record
			for range 1 + m.rng.IntN(40) {
				p := m.rng.IntN(1 + m.rng.IntN(len(m.readers))) // the first partitions get the most
				m.of, m.read = append(m.of, p), append(m.read, false)
				records = append(records, Record{Key: m.keys[p], Value: strconv.AppendInt(nil, int64(len(m.of)), 10)})
			}
			for _, r := range records { // one at a time, so that their numbers equal their sequences
				publishAll(m.t, m.publish, r)
			}
			m.note("published up to %d", len(m.of))
		case what < 16:
			p := m.rng.IntN(len(m.readers))
			if lost := m.next(p); lost != nil {
				return m.lost(lost)
			}
		case what < 18: // drop what all readers have read
			m.drop(m.unread())
			m.note("dropped what was read, before %d", m.first)
		case what < 19:
			at := m.close()
			m.note("restarted at %s", at)
			if m.unread() > uint64(len(m.of)) {
				m.drop(m.unread()) // everything was read, so nothing that is dropped in the meantime is a loss
			}
			if lost := m.open(at); lost != nil {
				return m.lost(lost)
			}
		case lossy:
			m.drop(m.unread() + uint64(m.rng.IntN(30)))
			m.note("dropped before %d, unread from %d", m.first, m.unread())
		default:
			lossy = m.rng.IntN(3) == 0
		}
	}
	for deadline := time.Now().Add(5 * time.Second); time.Now().Before(deadline); {
		for p := range m.readers {
			if lost := m.next(p); lost != nil {
				return m.lost(lost)
			}
		}
		if m.unread() > uint64(len(m.of)) {
			return false
		}
	}
	m.t.Errorf("message %d of partition %d was not read, and nobody says so\n%v", m.unread(), m.of[m.unread()-1], m.steps)
	return true
}

func (m *reading) lost(lost *connector.DataLost) bool {
	if m.unread() >= m.first {
		m.t.Errorf("%v, but all before %d was read\n%v", lost, m.unread(), m.steps)
	}
	return true
}

func TestLossesAreReportedAndNothingElseWhateverHappens(t *testing.T) {
	nc := serve(t)
	const runs = 24
	losses := 0
	begin := testseed.Next(t)
	for seed := begin; seed < begin+runs; seed++ {
		partitions := 1 + int(seed%4)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			topic := create(t, nc, Topic{Name: fmt.Sprint("t", seed), Partitions: partitions, Layout: Records})
			m := &reading{t: t, nc: nc, rng: rand.New(rand.NewPCG(seed, 0)), topic: topic, publish: publisherOf(t, nc, topic),
				keys: keys(partitions), readers: make([]connector.Reader, partitions), tasks: min(1+int(seed/4%3), partitions), first: 1}
			m.open(nil)
			if m.run() {
				losses++
			}
			m.close()
		})
	}
	if losses == 0 || losses == runs {
		t.Errorf("%d of %d runs lost something", losses, runs)
	}
}
