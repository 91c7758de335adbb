package jetstream

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"
	"github.com/weirstream/weir/platform/record/connector"
)

// keys returns one key for each partition.
func keys(partitions int) [][]byte {
	out, left := make([][]byte, partitions), partitions
	for i := 0; left > 0; i++ {
		k := fmt.Append(nil, "k", i)
		if p := Partition(k, partitions); out[p] == nil {
			out[p], left = k, left-1
		}
	}
	return out
}

func purge(t *testing.T, nc *nats.Conn, topic Topic, o ...nats_js.StreamPurgeOpt) {
	t.Helper()
	stream, err := natsJS(t, nc).Stream(t.Context(), topic.Stream)
	if err == nil {
		err = stream.Purge(t.Context(), o...)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// awaitSent waits until the server has sent as many messages as a new reader asks for.
func awaitSent(t *testing.T, r connector.Reader) {
	t.Helper()
	awaitDelivered(t, r, firstFeed)
}

// awaitDelivered waits until n messages are buffered in a reader. The server delivers them
// asynchronously, so a purge can drop messages whose publication was already acknowledged.
func awaitDelivered(t *testing.T, r connector.Reader, n int) {
	t.Helper()
	f := r.(*reader).feed
	for deadline := time.Now().Add(time.Minute); len(f.msgs) < n; runtime.Gosched() {
		if time.Now().After(deadline) {
			t.Fatalf("%d messages came", len(f.msgs))
		}
	}
}

// numbered publishes a range of numbers with a key.
func numbered(t *testing.T, p *Publisher, key []byte, from, to int) {
	t.Helper()
	var all []Record
	for i := from; i <= to; i++ {
		all = append(all, Record{Key: key, Value: strconv.AppendInt(nil, int64(i), 10)})
	}
	publishAll(t, p, all...)
}

func TestRetentionThatOvertakesAReaderIsDataLostFromTheFirstMissingRecordOn(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Records, MaxMessages: 100})
	r := openSplit(t, sourceOf(t, nc, SourceConfig{Topic: topic}), 0, nil)
	if f, err := r.Next(within(t)); err != nil || !f.Drained {
		t.Fatal(f, err)
	}
	// The server sends only as many as were requested, and retains the last 100 of the others.
	numbered(t, publisherOf(t, nc, topic), nil, 1, 500)
	rows, err := readOn(t, r)
	for i, row := range rows {
		if row != fmt.Sprint("-=", i+1) {
			t.Fatalf("record %d of %d is %s, and nothing was said", i+1, len(rows), row)
		}
	}
	var lost *connector.DataLost
	if !errors.As(err, &lost) || lost.From != uint64(len(rows))+1 || lost.To < lost.From || lost.To > 400 {
		t.Errorf("after %d records: %v", len(rows), err)
	}
}

func TestALossInAnotherPartitionIsNotReportedForThisOne(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 2, Layout: Records, MaxMessages: 100})
	p, key := publisherOf(t, nc, topic), keys(2)
	src := sourceOf(t, nc, SourceConfig{Topic: topic, CheckInterval: quick})
	r := openSplit(t, src, 0, nil)
	numbered(t, p, key[0], 1, 1)
	rows, _, _ := readUntilDrained(t, r)
	for len(rows) == 0 {
		rows, _, _ = readUntilDrained(t, r)
	}
	numbered(t, p, key[1], 1, 500)
	numbered(t, p, key[0], 2, 2)
	for len(rows) < 2 {
		more, _, _ := readUntilDrained(t, r)
		rows = append(rows, more...)
	}
	if want := []string{string(key[0]) + "=1", string(key[0]) + "=2"}; !slices.Equal(rows, want) {
		t.Errorf("%v, want %v", rows, want)
	}
}

func TestRecordsDroppedUnreadAreDetectedInAnyPartition(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 2, Layout: Records, MaxMessages: 10})
	p, key := publisherOf(t, nc, topic), keys(2)
	src := sourceOf(t, nc, SourceConfig{Topic: topic, CheckInterval: quick})
	readers := []connector.Reader{openSplit(t, src, 0, nil), openSplit(t, src, 1, nil)}
	for _, r := range readers {
		readUntilDrained(t, r)
	}
	// The server sends at most the requested number from each partition. By the time it can send more, the others are gone and
	// nothing follows them.
	numbered(t, p, key[0], 1, firstFeed+3)
	numbered(t, p, key[1], 1, firstFeed)
	ctx, cancel := context.WithCancelCause(within(t))
	defer cancel(nil)
	var got atomic.Int64
	var reading sync.WaitGroup
	for _, r := range readers {
		reading.Go(func() {
			for {
				f, err := r.Next(ctx)
				if err != nil {
					cancel(err)
					return
				}
				if f.Batch != nil {
					got.Add(int64(f.Batch.Len()))
					f.Batch.Release()
				}
			}
		})
	}
	reading.Wait()
	const published = 2*firstFeed + 3
	if n := got.Load(); n > 2*firstFeed {
		t.Errorf("%d records came", n)
	}
	// The first lost messages are reported by whichever check finds them first.
	var lost *connector.DataLost
	missing := int64(0)
	if !errors.As(context.Cause(ctx), &lost) || lost.From == 0 || lost.To > published {
		t.Fatal(context.Cause(ctx))
	}
	if _, err := fmt.Sscanf(lost.Reason, "%d messages in this range were removed", &missing); err != nil || missing == 0 || missing > published-got.Load() {
		t.Errorf("%d of %d records came: %v", got.Load(), published, lost)
	}
}

// TestALossInAnIdlePartitionIsReportedWhileOthersAreActive drops records of a partition that receives nothing afterward,
// in a stream that is never idle.
func TestALossInAnIdlePartitionIsReportedWhileOthersAreActive(t *testing.T) {
	for _, tasks := range []int{1, 3} {
		nc := serve(t)
		topic := create(t, nc, Topic{Name: "t", Partitions: 3, Layout: Records, MaxMessages: 100_000})
		p, key := publisherOf(t, nc, topic), keys(3)
		var readers []connector.Reader
		for i := range 3 {
			if i < tasks {
				src := sourceOf(t, nc, SourceConfig{Topic: topic})
				t.Cleanup(func() { _ = src.Close() })
				if err := src.Join("all"); err != nil {
					t.Fatal(err)
				}
				readers = append(readers, openSplit(t, src, i, nil))
				continue
			}
			readers = append(readers, openSplit(t, readers[0].(*reader).source, i, nil))
		}
		numbered(t, p, key[2], 1, 2*firstFeed)
		awaitSent(t, readers[2])
		purge(t, nc, topic, nats_js.WithPurgeSubject(topic.PartitionFilter(2)))
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		late := time.AfterFunc(2*time.Minute, func() { cancel(errors.New("nothing is said")) })
		defer late.Stop()
		var going sync.WaitGroup
		going.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if err := p.Publish(ctx, Record{Key: key[i%2], Value: []byte("more")}); err != nil {
					return
				}
				if i%20 == 0 {
					time.Sleep(time.Millisecond)
				}
			}
		})
		for _, r := range readers {
			going.Go(func() {
				for {
					f, err := r.Next(ctx)
					if err != nil {
						cancel(err)
						return
					}
					if f.Batch != nil {
						f.Batch.Release()
					}
				}
			})
		}
		going.Wait()
		var lost *connector.DataLost
		if !errors.As(context.Cause(ctx), &lost) || !strings.Contains(lost.Reason, fmt.Sprintf("%d messages in this range were removed", firstFeed)) {
			t.Errorf("%d tasks: %v", tasks, context.Cause(ctx))
		}
	}
}

func TestReceivingFewerMessagesThanWerePendingIsDataLoss(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 2, Layout: Records})
	p, key := publisherOf(t, nc, topic), keys(2)
	src := sourceOf(t, nc, SourceConfig{Topic: topic})
	begin := openSplit(t, src, 0, nil).Position()
	for i := 1; i <= 30; i++ { // the odd sequences belong to partition 0
		numbered(t, p, key[0], i, i)
		numbered(t, p, key[1], i, i)
	}
	r := openSplit(t, src, 0, begin)
	awaitSent(t, r)
	purge(t, nc, topic, nats_js.WithPurgeSequence(51)) // five remain after the first 16
	f, err := r.Next(within(t))
	if err != nil {
		t.Fatal(err)
	}
	f.Batch.Release()
	numbered(t, p, key[0], 31, 31)
	_, err = readOn(t, r)
	wantLost(t, err, 32, 50, "9 messages in this range were removed")
	// The last batch has this position too, so a restart from it must still miss the lost messages.
	const delivered = 16 + 5
	if at, err := parsePosition(r.Position()); err != nil || at.Count.Messages > delivered {
		t.Errorf("the position counts %d messages, but at most %d were delivered (%v)", at.Count.Messages, delivered, err)
	}
}

func TestCombinedPositionsShowThatEverythingWasRead(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 4, Layout: Records})
	p, key := publisherOf(t, nc, topic), keys(4)
	src := sourceOf(t, nc, SourceConfig{Topic: topic})
	readers := make([]connector.Reader, 4)
	for i := range readers {
		readers[i] = openSplit(t, src, i, nil)
		readUntilDrained(t, readers[i])
	}
	numbered(t, p, key[2], 1, 3)
	numbered(t, p, key[0], 1, 2)
	numbered(t, p, key[1], 1, 7)
	read := func(partition, want int) {
		for n := 0; n < want; {
			rows, _, _ := readUntilDrained(t, readers[partition])
			n += len(rows)
		}
	}
	at := func() map[string]connector.Position {
		out := map[string]connector.Position{}
		for i, r := range readers {
			out[strconv.Itoa(i)] = r.Position()
		}
		return out
	}
	read(2, 3)
	read(0, 2)
	before := at() // the seven are unread
	read(1, 7)
	after := at()
	purge(t, nc, topic)

	again := sourceOf(t, nc, SourceConfig{Topic: topic})
	for split, position := range again.Settle(t.Context(), after) {
		r, err := again.Open(t.Context(), connector.Split{ID: split}, position)
		if err != nil {
			t.Errorf("everything was read, and partition %s says %v", split, err)
			continue
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
	_, err := again.Open(t.Context(), connector.Split{ID: "1"}, again.Settle(t.Context(), before)["1"])
	wantLost(t, err, 6, 12, "starts at sequence 13") // the five before belong to the other partitions, which had read them
}

func TestHeartbeatsDoNotKeepAnIdleReaderFromCheckingItsStream(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 2, Layout: Records})
	src := sourceOf(t, nc, SourceConfig{Topic: topic, CheckInterval: pullHeartbeat + 200*time.Millisecond})
	r := openSplit(t, src, 0, nil)
	readUntilDrained(t, r)
	numbered(t, publisherOf(t, nc, topic), keys(2)[1], 1, 5)
	f, err := r.Next(within(t))
	if err != nil {
		t.Fatal(err)
	}
	if p, err := parsePosition(f.After); err != nil || p.reach() != 5 {
		t.Errorf("it stands at %s, want the end of the others' messages", f.After)
	}
}

func TestTasksThatSharePartitionsDetectLossesTogether(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 2, Layout: Records})
	p, key := publisherOf(t, nc, topic), keys(2)
	readers := make([]connector.Reader, 2)
	for i := range readers {
		src := sourceOf(t, nc, SourceConfig{Topic: topic, CheckInterval: quick})
		t.Cleanup(func() { _ = src.Close() })
		if err := src.Join("all"); err != nil {
			t.Fatal(err)
		}
		readers[i] = openSplit(t, src, i, nil)
	}
	numbered(t, p, key[0], 1, 5)
	numbered(t, p, key[1], 1, 2*firstFeed)
	awaitDelivered(t, readers[0], 5)
	awaitSent(t, readers[1])
	purge(t, nc, topic) // partition 1 receives nothing afterward
	numbered(t, p, key[0], 6, 6)

	ctx, cancel := context.WithCancelCause(within(t))
	defer cancel(nil)
	var reading sync.WaitGroup
	for _, r := range readers {
		reading.Go(func() {
			for {
				f, err := r.Next(ctx)
				if err != nil {
					cancel(err)
					return
				}
				if f.Batch != nil {
					f.Batch.Release()
				}
			}
		})
	}
	reading.Wait()
	var lost *connector.DataLost // after the range that was known to be complete
	if err := context.Cause(ctx); !errors.As(err, &lost) || lost.From > 6+firstFeed || lost.To > 6+2*firstFeed ||
		!strings.Contains(lost.Reason, fmt.Sprintf("%d messages in this range were removed", firstFeed)) {
		t.Error(err)
	}
}

func TestARestartRequiresOnlyMessagesAfterItsCheckpoint(t *testing.T) {
	for _, partitions := range []int{1, 3} {
		nc := serve(t)
		topic := create(t, nc, Topic{Name: "t", Partitions: partitions, Layout: Records})
		p, key := publisherOf(t, nc, topic), keys(partitions)
		src := sourceOf(t, nc, SourceConfig{Topic: topic})
		readers := make([]connector.Reader, partitions)
		for i := range readers {
			readers[i] = openSplit(t, src, i, nil)
			readUntilDrained(t, readers[i])
		}
		checkpoint := func() map[string]connector.Position {
			at := map[string]connector.Position{}
			for i, r := range readers {
				at[strconv.Itoa(i)] = r.Position()
			}
			return at
		}
		restart := func(at map[string]connector.Position) (err error) {
			again := sourceOf(t, nc, SourceConfig{Topic: topic})
			for split, position := range again.Settle(t.Context(), at) {
				r, failed := again.Open(t.Context(), connector.Split{ID: split}, position)
				if err = errors.Join(err, failed); failed == nil {
					_ = r.Close()
				}
			}
			return err
		}
		read := func(want int) {
			numbered(t, p, key[0], 1, want)
			for n := 0; n < want; {
				rows, _, _ := readUntilDrained(t, readers[0])
				n += len(rows)
			}
		}
		read(4)
		before := checkpoint()
		purge(t, nc, topic) // all that it has read ages out
		if err := restart(before); err != nil {
			t.Errorf("%d partitions, nothing read since: %v", partitions, err)
		}
		read(3)
		purge(t, nc, topic)
		var lost *connector.DataLost
		if err := restart(before); !errors.As(err, &lost) || lost.From != 5 || lost.To != 7 || !strings.Contains(lost.Reason, behindCheckpoint) {
			t.Errorf("%d partitions, three read since: %v", partitions, err)
		}
		if err := restart(checkpoint()); err != nil {
			t.Errorf("%d partitions, from the next checkpoint: %v", partitions, err)
		}
	}
}
