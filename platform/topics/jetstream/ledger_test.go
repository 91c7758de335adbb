package jetstream

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// A topic with the records layout numbers all rows that were ever stored, so its last sequence shows whether any was lost
// or duplicated, whatever its limits have removed.
func forgetful(t *testing.T, nc *nats.Conn, keeps int64) (Topic, func() *Sink) {
	topic := create(t, nc, Topic{Name: "t", Partitions: 3, Layout: Records, MaxMessages: keeps})
	return topic, func() *Sink {
		return sinkOf(t, nc, SinkConfig{Topic: topic, Key: "key", NewEncoder: func() format.Encoder { return plainEncoder{} }})
	}
}

func wantStored(t *testing.T, nc *nats.Conn, topic Topic, want int) {
	t.Helper()
	s, err := topic.streamInfo(t.Context(), nc)
	if err != nil {
		t.Fatal(err)
	}
	if s.last != uint64(want) {
		t.Errorf("%d rows were stored in all, want %d", s.last, want)
	}
}

// uneven assigns most rows to one key, so that the other partitions finish early.
func uneven(count int) *batch.Batch {
	b := batch.NewBuilder(rowSchema)
	for i := range count {
		key := 0
		if i%20 == 0 {
			key = i / 20
		}
		b.Column(0).AppendString(fmt.Sprint("k", key))
		b.Column(1).AppendInt64(int64(i))
		b.EndRow(int64(i))
	}
	return b.Finish("", 0)
}

// turnOver has a plain client evict all messages of a topic.
func turnOver(t *testing.T, nc *nats.Conn, topic Topic) int {
	t.Helper()
	const more = 60
	for range more {
		if _, err := natsJS(t, nc).Publish(t.Context(), topic.PublicSubject("x"), nil); err != nil {
			t.Fatal(err)
		}
	}
	return more
}

func TestOutputBeyondRetentionIsStoredOnceWhereverThePublisherFails(t *testing.T) {
	nc := serve(t)
	topic, open := forgetful(t, nc, 50)
	w := writerOf(t, open(), 0)
	const rows = 400
	stored := 0
	for i, place := range []string{failpoint.SinkChunkPublished, failpoint.SinkAckLost} {
		for n := 1; n < rows; n += 57 {
			writeRows(t, w, uneven(rows))
			txn := prepare(t, w, uint64(i*1000+n))
			ctx, cancel := context.WithCancel(t.Context())
			disarm := failpoint.Arm(place, n, func() error { cancel(); return failpoint.ErrInjected })
			err := open().Publish(ctx, txn)
			disarm()
			if err == nil {
				t.Fatalf("%s %d: no failure", place, n)
			}
			publish(t, open(), txn)
			w.Recycle(txn)
			stored += rows
			wantStored(t, nc, topic, stored)
		}
	}
}

func TestPublicationIsKnownAfterAllOutputHasExpired(t *testing.T) {
	nc := serve(t)
	topic, open := forgetful(t, nc, 50)
	w := writerOf(t, open(), 0)
	const rows = 40
	stored := 0
	for cp := uint64(1); cp < 4; cp++ {
		writeRows(t, w, makeRows(0, rows, 20))
		txn := prepare(t, w, 2*cp)
		stored += turnOver(t, nc, topic) // while it waits for its commit, or its pipeline does not run
		publish(t, open(), txn)
		stored += rows
		wantStored(t, nc, topic, stored)
		stored += turnOver(t, nc, topic) // before the catalog has recorded it as published
		publish(t, open(), txn)
		wantStored(t, nc, topic, stored)
	}
}

// TestProgressOfAllTasksIsRecordedBeforeOneContinues lets the output of one task evict the messages that showed the other's progress.
func TestProgressOfAllTasksIsRecordedBeforeOneContinues(t *testing.T) {
	nc := serve(t)
	topic, open := forgetful(t, nc, 50)
	const rows = 400
	var all []connector.Transaction
	for task := range 2 {
		w := writerOf(t, open(), task)
		writeRows(t, w, uneven(rows))
		all = append(all, prepare(t, w, 1))
	}
	for _, txn := range all { // both crash halfway
		ctx, cancel := context.WithCancel(t.Context())
		disarm := failpoint.Arm(failpoint.SinkChunkPublished, 15, func() error { cancel(); return failpoint.ErrInjected })
		err := open().Publish(ctx, txn)
		disarm()
		if err == nil {
			t.Fatal("no failure")
		}
	}
	again := []*Sink{open(), open()}
	for i, s := range again {
		if err := s.Secure(t.Context(), all[i:i+1]); err != nil {
			t.Fatal(err)
		}
	}
	for i, s := range again {
		publish(t, s, all[i])
	}
	wantStored(t, nc, topic, 2*rows)
}

func TestRecoveryToleratesALateEntryOfThePredecessor(t *testing.T) {
	nc := serve(t)
	topic, open := forgetful(t, nc, 50)
	successor := open()
	w := writerOf(t, open(), 0)
	writeRows(t, w, uneven(200))
	txn := prepare(t, w, 1)
	for _, s := range []*Sink{successor, open(), successor} { // the second entry outdates what the successor has read
		if err := s.Secure(t.Context(), []connector.Transaction{txn}); err != nil {
			t.Fatal(err)
		}
	}
	publish(t, successor, txn)
	wantStored(t, nc, topic, 200)
}

func TestAnInFlightTransactionIsInDoubtAfterEverythingExpires(t *testing.T) {
	nc := serve(t)
	topic, open := forgetful(t, nc, 50)
	w := writerOf(t, open(), 0)
	writeRows(t, w, uneven(200))
	txn := prepare(t, w, 1)
	ctx, cancel := context.WithCancel(t.Context())
	disarm := failpoint.Arm(failpoint.SinkChunkPublished, 30, func() error { cancel(); return failpoint.ErrInjected })
	err := open().Publish(ctx, txn)
	disarm()
	if err == nil {
		t.Fatal("no failure")
	}
	turnOver(t, nc, topic)
	if err := open().Publish(t.Context(), txn); !errors.Is(err, connector.ErrInDoubt) {
		t.Errorf("%v", err)
	}
	// Without the writer's ledger, nothing is assumed.
	if err := natsJS(t, nc).DeleteStream(t.Context(), "WEIR+ledgers-1"); err != nil {
		t.Fatal(err)
	}
	if err := open().Publish(t.Context(), txn); !errors.Is(err, connector.ErrInDoubt) {
		t.Errorf("without a ledger: %v", err)
	}
	// The pipeline continues normally once the user has decided.
	txn.Doubt = connector.AssumePublished
	publish(t, open(), txn)
	writeRows(t, w, makeRows(0, 10, 2))
	publish(t, open(), prepare(t, w, 2))
}

func TestTheLedgerFencesARunningPredecessor(t *testing.T) {
	nc := serve(t)
	topic, open := forgetful(t, nc, 50)
	before := open()
	w := writerOf(t, before, 0)
	writeRows(t, w, makeRows(0, 40, 20))
	publish(t, before, prepare(t, w, 1))
	writeRows(t, w, makeRows(0, 40, 20))
	txn := prepare(t, w, 2)
	publish(t, open(), txn) // by the successor, while the predecessor is paused
	stored := 80 + turnOver(t, nc, topic)
	if err := before.Publish(t.Context(), txn); !errors.Is(err, ErrOvertaken) {
		t.Errorf("%v", err)
	}
	publish(t, before, txn) // it has detected the successor
	wantStored(t, nc, topic, stored)
}
