package nats

import (
	"errors"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector/messaging"
)

func createStream(t *testing.T, nc *nats.Conn, cfg jetstream.StreamConfig) (jetstream.JetStream, jetstream.Stream) {
	t.Helper()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := js.CreateStream(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	return js, stream
}

func TestASinkWaitsForTheStreamsThatStoreItsSubjects(t *testing.T) {
	s, nc := outside(t, t.TempDir(), "127.0.0.1:0")
	defer s.Close()
	createStream(t, nc, jetstream.StreamConfig{Name: "SILENT", Subjects: []string{"rows.1"}, NoAck: true})
	createStream(t, nc, jetstream.StreamConfig{Name: "SMALL", Subjects: []string{"rows.2"}, MaxMsgSize: 1})
	b := databasetest.Rows(0, 4)
	defer b.Release()
	for option, waits := range map[string]bool{"": true, `,"wait_for_ack":false`: false} {
		w := writerOf(t, `"url":"`+s.URL()+`","subject":"rows","route_by":"n"`+option)
		err := errors.Join(w.Write(b), w.Flush(t.Context()))
		var refused *connector.Refused
		if (err != nil) != waits || waits && (!errors.As(err, &refused) || len(refused.Rows) != 1 || refused.Rows[0].Row != 2) {
			t.Errorf("option %q: got %v", option, err)
		}
		w.Close()
	}
}

func TestAFilteredSourceDetectsAPurgeOfItsBacklog(t *testing.T) {
	s, nc := outside(t, t.TempDir(), "127.0.0.1:0")
	defer s.Close()
	js, stream := createStream(t, nc, jetstream.StreamConfig{Name: "ROWS", Subjects: []string{"a", "b"}, Storage: jetstream.MemoryStorage})
	const backlog = 2 * jetstream.DefaultMaxMessages
	for _, purged := range []string{"a", "b"} {
		var last *jetstream.PubAck
		err := stream.Purge(t.Context())
		for i := 0; i <= backlog && err == nil; i++ {
			subject := purged
			if i == 0 {
				subject = "a"
			}
			last, err = js.Publish(t.Context(), subject, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		in, err := (&server{url: s.URL()}).follow(t.Context(), "ROWS", "a", earliest, messaging.StartPosition{}, connector.FailOnLoss)
		if err != nil {
			t.Fatal(err)
		}
		m, err := in.Receive(t.Context())
		if err = errors.Join(err, stream.Purge(t.Context())); err == nil {
			last, err = js.Publish(t.Context(), "a", nil)
		}
		for err == nil && m.Sequence < last.Sequence {
			m, err = in.Receive(t.Context())
		}
		if in.Close(); errors.As(err, new(*connector.DataLost)) != (purged == "a") {
			t.Errorf("after a purge of subject %s: got %v", purged, err)
		}
	}
}
