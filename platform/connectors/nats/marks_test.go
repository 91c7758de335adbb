package nats

import (
	"errors"
	"testing"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

func TestAMarkIsFoundBeforeTheMessagesOfOtherPublishers(t *testing.T) {
	testMarkSearch(t, newFixture(t, jetstream.StreamConfig{}), once, 1, firstSearchRange, firstSearchRange+1, 3*searchBatch)
}

func TestAMarkIsFoundWithoutAConsumer(t *testing.T) {
	t.Parallel()
	denied := &natsserver.Permissions{Publish: &natsserver.SubjectPermission{Deny: []string{"$JS.API.CONSUMER.>"}}}
	server := natstest.Listening(t, &natsserver.Options{NoAuthUser: "all", Users: []*natsserver.User{{Username: "all"}, {Username: "few", Password: "p", Permissions: denied}}})
	testMarkSearch(t, fixtureAt(t, server, jetstream.StreamConfig{}), once+`,"username":"few","password":"p"`, firstSearchRange+1)

	full := newFixture(t, jetstream.StreamConfig{MaxConsumers: 1})
	_, err := full.stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "other"})
	full.must(err)
	testMarkSearch(t, full, once, 1, firstSearchRange+1)
}

// testMarkSearch publishes transactions, each followed by a number of other messages.
func testMarkSearch(t *testing.T, f *fixture, options string, counts ...int) {
	t.Helper()
	s := f.sink(nil, options)
	check := func(pipeline string, want uint64) {
		t.Helper()
		marks, err := connector.SinkHooksOf(s).Rollbacks.ReadMarks(t.Context(), connector.WriterID{Pipeline: pipeline})
		if f.must(err); len(marks) != int(min(want, 1)) || want > 0 && marks[0].Checkpoint != want {
			t.Errorf("got %+v, want checkpoint %d", marks, want)
		}
	}
	f.put("rows.out", 1)
	check("p", 0)
	for i, others := range counts {
		checkpoint := uint64(i + 1)
		txn, _ := f.prepare(s, checkpoint, f.rows(2))
		f.must(s.Publish(t.Context(), txn))
		f.put("rows.out", others)
		f.put("rows.a", 3)
		check("p", checkpoint)
	}
	check("another", 0)
}

// A transaction that was never published leaves the stream as a rollback does.
func TestLostOutputIsDetectedAfterOtherPublishersHaveWritten(t *testing.T) {
	for _, subject := range []string{"rows.out", "rows.a"} {
		for _, fate := range []string{"stored", "purged", "lost"} {
			f := newFixture(t, jetstream.StreamConfig{})
			s := f.sink(nil, once)
			f.put("rows.a", 1)
			txn, _ := f.prepare(s, 1, f.rows(2))
			f.put(subject, 2)
			if fate != "lost" {
				f.must(s.Publish(t.Context(), txn))
			}
			if fate == "purged" {
				f.must(f.stream.Purge(t.Context(), jetstream.WithPurgeSubject("rows.out")))
			}
			f.put(subject, 2)
			err := connector.SinkHooksOf(s).Rollbacks.CheckMarks(t.Context(), txn.Marks)
			if lost := errors.As(err, new(*connector.OutputLost)); lost != (fate == "lost") || !lost && err != nil {
				t.Errorf("%s, %s: got %v", subject, fate, err)
			}
		}
	}
}
