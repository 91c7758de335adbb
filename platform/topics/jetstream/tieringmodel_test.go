package jetstream

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

var archiveFailpoints = []string{failpoint.ArchiveWritten, failpoint.ArchiveCommitted, failpoint.ArchiveAnnounced}

// crash interrupts a step of the archivers at a random point, and replaces them.
func (r *tierRig) crash(rng *rand.Rand, step func() error) {
	defer failpoint.Arm(archiveFailpoints[rng.IntN(3)], 1, func() error { return failpoint.ErrInjected })()
	if err := step(); !errors.Is(err, failpoint.ErrInjected) {
		r.must(err)
	}
	r.restartArchivers()
}

// tierModel compares readers with the list of all records, whose addresses are noted while they are still in the stream.
type tierModel struct {
	*tierRig
	rng     *rand.Rand
	log     []*tierReader // by partition
	readers []*tierReader
	written int
	rarity  int // one in this many records is a tombstone
}

func tableOf(rows []addressed) map[string]string {
	table := map[string]string{}
	for _, r := range rows {
		if table[r.key] = r.value; r.value == "" {
			delete(table, r.key)
		}
	}
	return table
}

func (m *tierModel) write() {
	p := publisherOf(m, m.nc, m.topic)
	for range 1 + m.rng.IntN(40) { // more messages than a consumer prefetches
		records := make([]Record, 1+m.rng.IntN(8))
		for i := range records {
			if records[i].Key = fmt.Append(nil, "k", m.rng.IntN(200)); m.rng.IntN(m.rarity) > 0 {
				records[i].Value = fmt.Append(nil, m.written)
			}
			m.written++
		}
		publishAll(m, p, records...)
	}
	for _, r := range m.log {
		m.must(r.finish())
	}
}

// advance reads up to a number of batches. It restarts a reader that has rightly reported missing tombstones.
func (m *tierModel) advance(r *tierReader, batches int) {
	log := m.log[r.partition].rows
	for ; batches > 0 && len(log) > 0; batches-- {
		end := log[len(log)-1].at.sequence
		if p, _ := parsePosition(r.position); p.next() > end {
			return
		}
		err := r.step()
		if lost := (*connector.DataLost)(nil); errors.As(err, &lost) && m.tiering.TombstoneRetention == time.Nanosecond &&
			slices.ContainsFunc(log, func(a addressed) bool { return a.value == "" && a.at.sequence >= lost.From && a.at.sequence <= lost.To }) {
			r.close()
			r.position, r.rows, err = nil, nil, nil
		}
		m.must(err)
	}
}

func (m *tierModel) compare(what string, partition int, got []addressed) {
	m.Helper()
	want := m.log[partition].rows
	rest := want
	for _, row := range got {
		i := slices.Index(rest, row)
		if i < 0 {
			m.Fatalf("%s of partition %d: %v is repeated, out of order or at another address", what, partition, row)
		}
		rest = rest[i+1:]
	}
	if m.tiering.TombstoneRetention == 0 && len(got) != len(want) || !maps.Equal(tableOf(got), tableOf(want)) {
		m.Fatalf("%s of partition %d: %d of %d records, with the table %v instead of %v", what, partition, len(got), len(want), tableOf(got), tableOf(want))
	}
}

func (m *tierModel) compareOtherReaders() {
	read, tailed := make([][]addressed, len(m.log)), make([][]addressed, len(m.log))
	add := func(to [][]addressed, f Found) error {
		to[f.Partition] = append(to[f.Partition], addressed{string(f.Key), string(f.Value), rowAddress{f.Sequence, f.Row}})
		return nil
	}
	m.must(Read(within(m), m.nc, m.topic, ReadOptions{Bound: connector.UntilEnd}, func(f Found) error { return add(read, f) }))
	for _, shard := range m.topic.Shards() {
		from := shard.Earliest()
		for err := errQuiet; errors.Is(err, errQuiet); { // occasionally resumes from a cursor
			err = Tail(within(m), m.nc, shard, TailOptions{From: from, Bound: connector.UntilEnd}, func(f Found, next Offset) error {
				if m.rng.IntN(150) == 0 {
					return errQuiet
				}
				from = next
				return add(tailed, f)
			})
		}
	}
	total := 0
	for p, log := range m.log {
		m.compare("Read", p, read[p])
		m.compare("Tail", p, tailed[p])
		total += len(log.rows)
	}
	if total != m.written {
		m.Fatalf("the log has %d of %d records", total, m.written)
	}
}

func (m *tierModel) run() {
	for p := range m.topic.Partitions {
		m.log = append(m.log, &tierReader{tierRig: m.tierRig, partition: p})
		m.readers = append(m.readers, &tierReader{tierRig: m.tierRig, partition: p}, &tierReader{tierRig: m.tierRig, partition: p})
	}
	for range 80 {
		m.archivers[0].compactionKeys = 1 + m.rng.IntN(300)
		if block := 1 + m.rng.Uint64N(100); block%2 == 0 {
			m.archivers[0].PurgePoint = func(_ string, wanted uint64) (uint64, error) { return wanted / block * block, nil }
		}
		switch r := m.readers[m.rng.IntN(len(m.readers))]; m.rng.IntN(10) {
		case 0, 1:
			m.write()
		case 2:
			m.must(m.move())
		case 3:
			m.must(errors.Join(m.maintain(), m.maintain()))
		case 4:
			m.crash(m.rng, []func() error{m.move, m.maintain}[m.rng.IntN(2)])
		case 5:
			r.close()
		default:
			m.advance(r, 1<<m.rng.IntN(8))
		}
	}
	for _, r := range m.readers {
		m.advance(r, 1<<20)
		m.compare("source", r.partition, r.rows)
	}
	m.compareOtherReaders()
}

func randomTieredTopic(rng *rand.Rand) Topic {
	partitions := 1 + rng.IntN(4)
	return Topic{Partitions: partitions, Streams: min(partitions, 1+rng.IntN(2)), Layout: []Layout{Frames, Records}[rng.IntN(2)]}
}

func TestTieredReadersEqualTheModel(t *testing.T) {
	for range 9 {
		seed := testseed.Next(t)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 52))
			tiering := Tiering{TombstoneRetention: []time.Duration{0, time.Hour, time.Nanosecond}[seed%3]}
			(&tierModel{tierRig: newTierRig(t, serve(t), randomTieredTopic(rng), tiering), rng: rng, rarity: 3 << rng.IntN(6)}).run()
		})
	}
}

func (r *tierRig) sink() *Sink {
	return sinkOf(r, r.nc, SinkConfig{Topic: r.topic, Key: "key", NewEncoder: func() format.Encoder { return plainEncoder{} }})
}

// checkNumbers checks that the topic has each of makeRows' numbers once, in order per key.
func (r *tierRig) checkNumbers(count int) {
	r.Helper()
	var all []int64
	for key, got := range numbers(r, r.nc, r.topic, false) {
		if all = append(all, got...); !slices.IsSorted(got) {
			r.Fatalf("key %s is out of order", key)
		}
	}
	if slices.Sort(all); len(all) != count || len(slices.Compact(all)) != count {
		r.Fatalf("the topic has %d records, expected %d different ones", len(all), count)
	}
}

func TestTieredSinkIsExactlyOnceWhenItsSubjectIsTrimmedAtAnyPoint(t *testing.T) {
	for range 6 {
		seed := testseed.Next(t)
		rng := rand.New(rand.NewPCG(seed, 53))
		r := newTierRig(t, serve(t), randomTieredTopic(rng), Tiering{})
		sinks, rows := []*Sink{r.sink(), r.sink()}, 0
		w := writerOf(t, sinks[0], 0)
		var done []connector.Transaction
		for checkpoint := range uint64(20) {
			n := 1 + rng.IntN(12)
			writeRows(t, w, makeRows(rows, n, 5))
			txn, result := prepare(t, w, checkpoint+1), []error{nil, connector.ErrPermanent}[rng.IntN(2)]
			// While one process pauses, another can complete the transaction, and all evidence leaves the stream.
			overtake := rng.IntN(2) == 0
			disarm := failpoint.Arm([]string{failpoint.SinkAckLost, failpoint.SinkChunkPublished, failpoint.SinkChunkReady}[rng.IntN(3)], 1+rng.IntN(3), func() error {
				if overtake {
					_ = r.sink().Publish(t.Context(), txn)
				}
				return errors.Join(r.move(), result)
			})
			_ = sinks[rng.IntN(2)].Publish(t.Context(), txn)
			disarm()
			r.crash(rng, r.move)
			rows, done, sinks[1] = rows+n, append(done, txn), r.sink()
			publish(t, sinks[rng.IntN(2)], txn)
			r.must(r.move())
			publish(t, sinks[rng.IntN(2)], done[rng.IntN(len(done))])
			r.must(r.sink().CheckMarks(t.Context(), txn.Marks))
		}
		r.checkNumbers(rows)
	}
}

func TestReplicatedTieredTopicAppliesBackpressureAndLosesNothing(t *testing.T) {
	const rows = 6000
	r := newTierRig(t, natstest.Cluster(t), Topic{Partitions: 3, Replicas: 3, Layout: Records}, Tiering{LocalBytes: 128 << 10})
	stop, stopped := make(chan struct{}), make(chan error)
	go func() {
		for {
			select {
			case <-stop:
				stopped <- r.move()
				return
			case <-time.After(5 * time.Millisecond):
				_ = r.move()
			}
		}
	}()
	reader, p := &tierReader{tierRig: r}, publisherOf(t, r.nc, r.topic)
	r.must(reader.step())
	want := 0
	for i := range rows {
		key := fmt.Append(nil, "k", i%20)
		r.must(p.Publish(t.Context(), Record{Key: key, Value: fmt.Append(nil, i)}))
		if Partition(key, 3) == 0 {
			want++
		}
		for i%1500 == 1499 && len(reader.rows) < want {
			r.must(reader.step())
		}
	}
	r.must(p.Flush(t.Context()))
	close(stop)
	r.must(<-stopped)
	r.checkNumbers(rows)
	if info, err := Describe(t.Context(), r.nc, r.topic); err != nil || info.Messages != rows || info.ArchivedMessages < rows/2 || info.FirstSequence != 1 {
		t.Errorf("%+v: %v", info, err)
	}
}
