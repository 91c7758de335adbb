package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

func newPlainEncoder() format.Encoder { return plainEncoder{} }

// recordSink returns a sink that writes one message per record, with an open writer.
func recordSink(t testing.TB, nc *nats.Conn, topic Topic) (*Sink, connector.Writer) {
	t.Helper()
	sink := sinkOf(t, nc, SinkConfig{Topic: topic, Key: "key", NewEncoder: newPlainEncoder})
	return sink, writerOf(t, sink, 0)
}

// recordTransaction prepares a transaction of the rows 0 to count-1.
func recordTransaction(t testing.TB, w connector.Writer, count int) connector.Transaction {
	t.Helper()
	writeRows(t, w, makeRows(0, count, 5))
	return prepare(t, w, 1)
}

// storedInBatch reports whether a message was published as part of an atomic batch.
func storedInBatch(t *testing.T, nc *nats.Conn, topic Topic, sequence uint64) bool {
	t.Helper()
	m, ok, err := topic.message(t.Context(), nc, messageQuery{Sequence: sequence})
	if err != nil || !ok {
		t.Fatalf("message %d: found %v, error %v", sequence, ok, err)
	}
	return m.headers().Get(headerBatchID) != ""
}

func TestBatchesAreStoredOnceWhereverThePublisherFails(t *testing.T) {
	nc := serve(t)
	for i, place := range []string{failpoint.SinkChunkPublished, failpoint.SinkAckLost} {
		for n := 1; n <= 3; n++ {
			topic := create(t, nc, Topic{Name: fmt.Sprintf("t%d-%d", i, n), Partitions: 1, Layout: Records})
			sink, w := recordSink(t, nc, topic)
			txn := recordTransaction(t, w, 2010) // two batches and ten single messages
			ctx, cancel := context.WithCancel(t.Context())
			disarm := failpoint.Arm(place, n, func() error { cancel(); return failpoint.ErrInjected })
			err := sink.Publish(ctx, txn)
			disarm()
			cancel()
			if !errors.Is(err, failpoint.ErrInjected) {
				t.Fatalf("%s %d: got error %v, want the injected one", place, n, err)
			}
			successor, _ := recordSink(t, nc, topic)
			publish(t, successor, txn)
			checkNumbers(t, numbers(t, nc, topic, false), modelRows(0, 2010, 5))
			if !storedInBatch(t, nc, topic, 2000) || storedInBatch(t, nc, topic, 2001) {
				t.Errorf("%s %d: the first 2000 messages, and only those, should be in batches", place, n)
			}
		}
	}
}

// The zombie is paused after its first batch. It resumes when its successor, which uses other batch boundaries, has
// published either a part or all of the remainder.
func TestAZombieCannotContinueAfterItsSuccessor(t *testing.T) {
	nc := serve(t)
	for _, more := range []int{300, 1500} {
		topic := create(t, nc, Topic{Name: fmt.Sprint("t", more), Partitions: 1, Layout: Records})
		_, w := recordSink(t, nc, topic)
		txn := recordTransaction(t, w, 2500)
		start := func(chunks int) *run {
			sink, _ := recordSink(t, nc, topic)
			runs, err := sink.pubs[0].runs(txn)
			if err == nil {
				err = errors.Join(runs[0].begin(t.Context()), runs[0].do(t.Context(), chunks))
			}
			if err != nil {
				t.Fatal(err)
			}
			return runs[0]
		}
		zombie := start(1000)
		start(more)
		if _, err := zombie.send(t.Context(), 1000); !wrongSequence(err) {
			t.Fatalf("the zombie's batch returned %v, want a wrong sequence", err)
		}
		if end, err := End(t.Context(), nc, topic); err != nil || end != uint64(1000+more) {
			t.Fatalf("the stream ends at %d (%v), want %d", end, err, 1000+more)
		}
		if err := zombie.do(t.Context(), 2500); err != nil {
			t.Fatal(err)
		}
		checkNumbers(t, numbers(t, nc, topic, false), modelRows(0, 2500, 5))
	}
}

func TestConcurrentBatchesOnAReplicatedStreamAreStoredOnce(t *testing.T) {
	nc := natstest.Cluster(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 2, Layout: Records, Replicas: 3})
	last, w := recordSink(t, nc, topic)
	txn := recordTransaction(t, w, 2000)
	var wg sync.WaitGroup
	for _, size := range []int64{70, 110, 1000} {
		sink, _ := recordSink(t, nc, topic)
		sink.pubs[0].batches.most.Store(size)
		wg.Go(func() { _ = sink.Publish(t.Context(), txn) }) // a publisher that loses five races gives up
	}
	wg.Wait()
	publish(t, last, txn)
	checkNumbers(t, numbers(t, nc, topic, false), modelRows(0, 2000, 5))
}

func TestBatchingPausesWhileItIsSlowerThanSingleMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l batchLimits
		l.observe(state{atomic: true, replicas: 1})
		chunks := slices.Repeat([][]byte{{chunkRecord}}, 1500)
		want := func(size int) {
			t.Helper()
			if got := l.size(chunks); got != size {
				t.Errorf("batch size %d, want %d", got, size)
			}
		}
		l.timed(1, 100*time.Microsecond)
		l.timed(1000, 50*time.Millisecond)
		want(1000)
		l.timed(1000, 300*time.Millisecond)
		want(1)
		time.Sleep(atomicPause)
		want(1000)
		l.timed(1000, 300*time.Millisecond)
		want(1)
		l.timed(1, 900*time.Microsecond) // under the same load; the average is now 200 µs
		want(1000)
	})
}

func TestSinkFallsBackToSingleMessages(t *testing.T) {
	disable := func(t *testing.T, nc *nats.Conn, topic Topic) {
		t.Helper()
		if err := topic.edit(t.Context(), nc, func(c map[string]any) bool { c["allow_atomic"] = false; return true }); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name          string
		limits        server.JSLimitOpts
		before, after bool // batches are disabled before or after the transaction is prepared
		occupied      bool // another client has a batch in flight
		lastInBatch   bool
	}{
		{name: "stream without batches", before: true},
		{name: "batches disabled meanwhile", after: true},
		{name: "smaller limit", limits: server.JSLimitOpts{MaxBatchSize: 600}, lastInBatch: true},
		{name: "too many batches in flight", limits: server.JSLimitOpts{MaxBatchInflightPerStream: 1, MaxBatchTimeout: ledgersKept}, occupied: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			nc := natstest.Connect(t, natstest.Server(t, &server.Options{JetStreamLimits: c.limits}))
			topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Records})
			if c.before {
				disable(t, nc, topic)
			}
			sink, w := recordSink(t, nc, topic)
			txn := recordTransaction(t, w, 1400)
			if c.after {
				disable(t, nc, topic)
			}
			if c.occupied {
				open := &nats.Msg{Subject: topic.PublicSubject("k"), Header: nats.Header{}}
				newBatchHeaders(2).set(open.Header, 0)
				if _, err := nc.RequestMsgWithContext(within(t), open); err != nil {
					t.Fatal(err)
				}
			}
			publish(t, sink, txn)
			checkNumbers(t, numbers(t, nc, topic, false), modelRows(0, 1400, 5))
			if got := storedInBatch(t, nc, topic, 1400); got != c.lastInBatch {
				t.Errorf("the last message is in a batch: %v, want %v", got, c.lastInBatch)
			}
		})
	}
}
