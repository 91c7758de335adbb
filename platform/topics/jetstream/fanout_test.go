package jetstream

import (
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

// plainBacklog publishes padded numbers as a plain client, and returns the numbers of each partition.
func plainBacklog(t *testing.T, nc *nats.Conn, topic Topic, count, padding int) [][]int {
	t.Helper()
	want := make([][]int, topic.Partitions)
	for i := range count {
		key := "k" + strconv.Itoa(i%97)
		value := append(strconv.AppendInt(nil, int64(i), 10), make([]byte, 1+padding)...)
		var err error
		if i%500 == 0 || i == count-1 {
			_, err = nc.RequestWithContext(within(t), topic.PublicSubject(key), value)
		} else {
			err = nc.Publish(topic.PublicSubject(key), value)
		}
		if err != nil {
			t.Fatal(err)
		}
		p := Partition([]byte(key), topic.Partitions)
		want[p] = append(want[p], i)
	}
	return want
}

// backlogReader collects the numbers that plainBacklog published.
type backlogReader struct {
	connector.Reader
	got    []int
	shared bool // it has been a member of a fanout
}

// readUpTo reads until it has at least n numbers or an error occurs. The end of the split is no error.
func (r *backlogReader) readUpTo(ctx context.Context, n int) error {
	for len(r.got) < n {
		f, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		r.shared = r.shared || r.Reader.(*reader).feed.shared()
		if f.Batch == nil {
			continue
		}
		for i := range f.Batch.Len() {
			value := f.Batch.Columns[rawValue].BytesAt(i)
			number, _ := strconv.Atoi(string(value[:slices.Index(value, 0)]))
			r.got = append(r.got, number)
		}
		f.Batch.Release()
	}
	return nil
}

// reopen replaces the reader with one that starts at its position.
func (r *backlogReader) reopen(t *testing.T, src *Source, partition int) {
	t.Helper()
	at := r.Position()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	r.Reader = openSplit(t, src, partition, at)
}

// openBacklog opens all partitions and reads the first records of each, which makes it join the fanout.
func openBacklog(t *testing.T, nc *nats.Conn, topic Topic, bound connector.Bound) (*Source, []*backlogReader) {
	t.Helper()
	src := sourceOf(t, nc, SourceConfig{Topic: topic, Bound: bound, CheckInterval: quick})
	var readers []*backlogReader
	for p := range topic.Partitions {
		readers = append(readers, &backlogReader{Reader: openSplit(t, src, p, nil)})
	}
	for p, r := range readers {
		if err := r.readUpTo(within(t), 1); err != nil || !r.shared {
			t.Fatalf("partition %d: joined %v, error %v", p, r.shared, err)
		}
	}
	return src, readers
}

const everyRecord = 1 << 30

func TestFanoutDeliversEachPartitionInOrderAcrossARestore(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 3})
	want := plainBacklog(t, nc, topic, 24_000, 0)
	src, readers := openBacklog(t, nc, topic, connector.UntilEnd)
	var wg sync.WaitGroup
	for p, r := range readers {
		if err := r.readUpTo(within(t), 1+1000*p); err != nil {
			t.Fatal(err)
		}
		r.reopen(t, src, p)
		wg.Go(func() {
			if err := r.readUpTo(within(t), everyRecord); err != nil || !slices.Equal(r.got, want[p]) {
				t.Errorf("partition %d: read %d records, want %d in order; error: %v", p, len(r.got), len(want[p]), err)
			}
		})
	}
	wg.Wait()
}

func TestAPausedPartitionDoesNotBlockTheFanout(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 2})
	want := plainBacklog(t, nc, topic, 10_000, 3000) // each partition exceeds maxFanoutQueued
	_, readers := openBacklog(t, nc, topic, connector.UntilEnd)
	for p, r := range readers {
		if err := r.readUpTo(within(t), everyRecord); err != nil || !slices.Equal(r.got, want[p]) {
			t.Errorf("partition %d: read %d records, want %d in order; error: %v", p, len(r.got), len(want[p]), err)
		}
	}
}

func TestRecordsPurgedDuringAFanoutAreReportedAsLost(t *testing.T) {
	nc := serve(t)
	for _, partitions := range []int{1, 2} {
		topic := create(t, nc, Topic{Name: "t" + strconv.Itoa(partitions), Partitions: partitions})
		plainBacklog(t, nc, topic, 8000, 0)
		src, readers := openBacklog(t, nc, topic, connector.Unbounded)
		for p, r := range readers { // a restored reader counts its backlog immediately, a new one at its first check
			r.reopen(t, src, p)
			if err := r.readUpTo(within(t), len(r.got)+1); err != nil {
				t.Fatal(err)
			}
		}
		purge(t, nc, topic, nats_js.WithPurgeSequence(7000))
		ctx, cancel := context.WithCancel(within(t))
		err := concurrently(partitions, func(p int) error {
			defer cancel()
			return readers[p].readUpTo(ctx, everyRecord)
		})
		cancel()
		if lost := (*connector.DataLost)(nil); !errors.As(err, &lost) {
			t.Errorf("%d partitions: got error %v, want data loss", partitions, err)
		}
	}
}

func TestLargeMessagesShareAFanout(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: minLargeFanout})
	want := plainBacklog(t, nc, topic, 1500, 32<<10)
	for _, parallel := range []int{minLargeFanout, 1} { // one at a time, the paused partitions stall the fanout
		src, readers := openBacklog(t, nc, topic, connector.UntilEnd)
		readers[1].reopen(t, src, 1)
		for first := 0; first < len(readers); first += parallel {
			if err := concurrently(parallel, func(i int) error { return readers[first+i].readUpTo(within(t), everyRecord) }); err != nil {
				t.Fatal(err)
			}
		}
		for p, r := range readers {
			if !slices.Equal(r.got, want[p]) {
				t.Errorf("partition %d: read %d records, want %d in order", p, len(r.got), len(want[p]))
			}
		}
	}
}
