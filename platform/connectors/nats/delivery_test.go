package nats

import (
	"errors"
	"slices"
	"testing"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

func TestASinkIsExactlyOnceIfAStreamAllowsIt(t *testing.T) {
	t.Parallel()
	denied := &natsserver.Permissions{Publish: &natsserver.SubjectPermission{Deny: []string{"$JS.API.STREAM.MSG.GET.>"}}}
	s := natstest.Listening(t, &natsserver.Options{NoAuthUser: "all", Users: []*natsserver.User{{Username: "all"}, {Username: "few", Password: "p", Permissions: denied}}})
	nc := natstest.Connect(t, s)
	createStream(t, nc, jetstream.StreamConfig{Name: "LOG", Subjects: []string{"log", "all.*", "some.1"}})
	createStream(t, nc, jetstream.StreamConfig{Name: "QUEUE", Subjects: []string{"queue"}, Retention: jetstream.WorkQueuePolicy})
	for options, want := range map[string]bool{
		`"log"`: true, `"all","route_by":"n"`: true, `"some","route_by":"n"`: false, `"queue"`: false, `"none"`: false,
		`"log","delivery":"at-least-once"`: false, `"log","wait_for_ack":false`: false, `"log","username":"few","password":"p"`: false,
	} {
		v := valuesOf(t, directSink.Spec, `"url":"`+s.ClientURL()+`","subject":`+options)
		traits, err := aboutSink(v, databasetest.Schema)
		if err != nil {
			t.Fatal(err)
		}
		sink, err := openStreamSink(t.Context(), envOf(nil), v, databasetest.Schema, connector.SinkPlan{Guarantee: traits.Guarantees[0]})
		if err != nil {
			t.Fatal(err)
		}
		w, err := sink.Open(t.Context(), connector.WriterID{})
		if err != nil {
			t.Fatal(err)
		}
		if direct := connector.WriterHooksOf(w).Guarantee == connector.AtLeastOnce; direct == want {
			t.Errorf("%s: exactly-once is %t, want %t", options, !direct, want)
		}
		w.Close()
	}
}

func TestRowsThatNobodyReceivesAreNotDiscarded(t *testing.T) {
	t.Parallel()
	s := natstest.Listening(t, &natsserver.Options{})
	nc := natstest.Connect(t, s)
	createStream(t, nc, jetstream.StreamConfig{Name: "ONE", Subjects: []string{"rows.1"}})
	if _, err := nc.SubscribeSync("rows.2"); errors.Join(err, nc.Flush()) != nil {
		t.Fatal(err)
	}
	b := databasetest.Rows(0, 4)
	defer b.Release()
	send := func(options string) error {
		sink, err := openStreamSink(t.Context(), envOf(nil), valuesOf(t, directSink.Spec, `"url":"`+s.ClientURL()+`","subject":`+options), b.Schema, connector.SinkPlan{})
		if err != nil {
			t.Fatal(err)
		}
		w, err := sink.Open(t.Context(), connector.WriterID{})
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		return errors.Join(w.Write(b), w.Flush(t.Context()))
	}
	for options, stops := range map[string]bool{`"rows.1","mandatory":true`: false, `"rows.2","mandatory":true`: false, `"typo","mandatory":true`: true, `"typo"`: false} {
		if err := send(options); (err != nil) != stops || errors.Is(err, connector.ErrPermanent) != stops {
			t.Errorf("%s: got %v", options, err)
		}
	}
	var rows []int
	if refused, ok := errors.AsType[*connector.Refused](send(`"rows","route_by":"n","mandatory":true`)); ok {
		for _, r := range refused.Rows {
			rows = append(rows, r.Row)
		}
	}
	if !slices.Equal(rows, []int{0, 3}) {
		t.Errorf("got dead letters for the rows %v, want 0 and 3", rows)
	}
}
