package kafka

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

var restoreBroker = flag.Bool("restore-broker", false, "run the test that restarts the broker with older data")

func TestARestoredBrokerIsDetected(t *testing.T) {
	if !*restoreBroker {
		t.Skip("restarts the broker twice; use -restore-broker")
	}
	name, next := topic(t, 2), 0
	available := func() {
		eventually(t, func() error {
			ends, err := kadm.NewClient(tool(t)).ListEndOffsets(t.Context(), name)
			return errors.Join(err, ends.Error())
		})
	}
	connectortest.SinkRollback(t, connectortest.RollbackCase{
		SinkCase: connectortest.SinkCase{
			Open: func(t *testing.T) connector.Sink {
				return sinkOf(t, SinkConfig{Topic: name, Prefix: name, NewKey: byText})
			},
			Rows: func(n int) *batch.Batch {
				next += n
				return rows(next-n, n)
			},
			Visible: func(t *testing.T) (out []string) {
				for _, n := range visible(t, name, 2) {
					out = append(out, fmt.Sprint(n))
				}
				return out
			},
		},
		Snapshot: func(t *testing.T) func() {
			restore := kafkatest.Shared(t).Snapshot(t)
			available()
			return func() {
				restore()
				available()
			}
		},
		IgnoresMissingMarks: true,
	})
}

// Each case edits the writer's consumer group so that it relates to the partition as it would after the event. The
// partition contains a record of another client at offset 0, then the transaction's record and its commit marker.
func TestMarksAreComparedWithTheGroupAndThePartition(t *testing.T) {
	name := topic(t, 1)
	produce(t, tool(t), name, 1, 0, 1)
	open := func() *Sink { return sinkOf(t, SinkConfig{Topic: name, Prefix: name}) }
	s, id := open(), connector.WriterID{Pipeline: "p", Sink: "s"}
	w, err := s.Open(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	write(t, w, 1, 1)
	txn, err := w.Prepare(t.Context(), 7)
	if err := errors.Join(err, s.Publish(t.Context(), txn)); err != nil {
		t.Fatal(err)
	}
	write(t, w, 2, 1)
	next, err := w.Prepare(t.Context(), 8)
	next.Previous = txn.Marks
	awaitMarkers(t, name)
	admin, group, producer := kadm.NewClient(tool(t)), s.publisher.name(id), s.publisher.producer.id
	offsets, fetched := s.client.groupOffsets(t.Context(), group)
	if o, _ := offsets.Lookup(name, 0); errors.Join(err, fetched) != nil || o.Metadata != (receipt{1, producer}).String() {
		t.Fatalf("the group's offset is %+v: %v", o, errors.Join(err, fetched))
	}
	for _, c := range []struct {
		event      string
		checkpoint int64
		metadata   string
		trim       int64
		lost       bool
	}{
		{"nothing", 7, receipt{1, producer}.String(), 0, false},
		{"an earlier release published the transaction", 7, "the last published checkpoint", 0, false},
		{"the group was rolled back", 5, receipt{1, producer}.String(), 0, true},
		{"the partition was truncated", 7, receipt{3, producer}.String(), 0, true},
		{"another client reused the offset", 7, receipt{0, producer}.String(), 0, true},
		{"retention removed the record", 7, receipt{1, producer}.String(), 3, false},
	} {
		var edited kadm.Offsets
		edited.Add(kadm.Offset{Topic: name, At: c.checkpoint, LeaderEpoch: -1, Metadata: c.metadata})
		var trimmed kadm.Offsets
		trimmed.AddOffset(name, 0, c.trim, -1)
		_, err := admin.DeleteRecords(t.Context(), trimmed)
		if err := errors.Join(err, admin.CommitAllOffsets(t.Context(), group, edited)); err != nil {
			t.Fatal(err)
		}
		errs := []error{open().CheckMarks(t.Context(), txn.Marks)}
		if c.lost {
			errs = append(errs, open().Publish(t.Context(), next))
		}
		for _, err := range errs {
			if lost := errors.As(err, new(*connector.OutputLost)); lost != c.lost || !lost && err != nil {
				t.Errorf("%s: %v", c.event, err)
			}
		}
	}
	if _, err := admin.DeleteGroup(t.Context(), group); errors.Join(err, open().CheckMarks(t.Context(), txn.Marks)) != nil {
		t.Errorf("a deleted group was reported as a rollback (%v)", err)
	}
}

// A crash can leave a transaction open after any step. Only the next publication ends it, and that waits for the check.
func TestMarksAreCheckedWhileATransactionIsOpen(t *testing.T) {
	name, id := topic(t, 2), connector.WriterID{Pipeline: "p", Sink: "s"}
	open := func() *Sink {
		return sinkOf(t, SinkConfig{Topic: name, Prefix: name, NewKey: byText, TransactionTimeout: 10 * time.Minute})
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var marks []connector.Mark
	for done := range 4 {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("with a crash after %d steps: %v", done, err)
			}
		}
		crashed, restarted := open(), open()
		w, err := crashed.Open(ctx, id)
		check(err)
		write(t, w, done*20, 20)
		txn, err := w.Prepare(ctx, uint64(done+1))
		check(err)
		pr, err := crashed.publisher.begin(ctx, crashed.publisher.name(id), nil, marks)
		check(err)
		queues, err := pr.queues(ctx, txn)
		check(err)
		mark := func(ctx context.Context, q []queue) error { return pr.leaveMark(ctx, q, txn.Checkpoint) }
		for _, step := range []func(context.Context, []queue) error{pr.join, pr.send, mark}[:done] {
			check(step(ctx, queues))
		}
		check(restarted.CheckMarks(ctx, marks))
		check(restarted.Publish(ctx, txn))
		marks = txn.Marks
	}
	same(t, "visible", visible(t, name, 2), upTo(0, 80, 1))
}
