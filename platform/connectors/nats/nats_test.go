package nats

import (
	"errors"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

// outside starts an external NATS server.
func outside(t *testing.T, dir, listen string) (*embednats.Server, *nats.Conn) {
	t.Helper()
	s, err := embednats.Start(t.Context(), embednats.Options{DataDir: dir, Listen: listen})
	if err != nil {
		t.Fatal(err)
	}
	nc, err := s.Connect(t.Name())
	if err != nil {
		t.Fatal(err)
	}
	return s, nc
}

func sourceOf(t *testing.T, options string) (connector.Source, error) {
	t.Helper()
	return openSource(t.Context(), envOf(nil), valuesOf(t, sourceSpec, options), databasetest.Schema)
}

func writerOf(t *testing.T, options string) connector.Writer {
	t.Helper()
	s, err := messagetest.Sink(t, sinkSpec, nil, options, 0)
	if err != nil {
		t.Fatal(err)
	}
	w, err := s.Open(t.Context(), connector.WriterID{})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func TestAStreamIsReadOnceThroughRestarts(t *testing.T) {
	dir := t.TempDir()
	s, nc := outside(t, dir, "127.0.0.1:0")
	defer func() { s.Close() }()
	js, err := jetstream.New(nc)
	if err == nil {
		_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ROWS", Subjects: []string{"rows.>"}})
	}
	if err != nil {
		t.Fatal(err)
	}
	url := s.URL()
	w := writerOf(t, `"url":"`+url+`","subject":"rows","wait_for_ack":true`)
	write := func(from, n int) {
		t.Helper()
		b := databasetest.Rows(from, n)
		defer b.Release()
		if err := errors.Join(w.Write(b), w.Flush(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	write(0, 2)
	source, err := sourceOf(t, `"url":"`+url+`","stream":"ROWS"`)
	if err != nil {
		t.Fatal(err)
	}
	f := databasetest.Follow(t, source, nil)
	databasetest.Same(t, f.Take(2), []string{`+{"n":0,"s":"text 0"}`, `+{"n":1,"s":"text 1"}`})
	at := f.Position()
	s.Close()
	s, _ = outside(t, dir, strings.TrimPrefix(url, "nats://"))
	write(2, 1)
	databasetest.Same(t, f.Take(1), []string{`+{"n":2,"s":"text 2"}`})
	databasetest.Same(t, databasetest.Follow(t, source, at).Take(1), []string{`+{"n":2,"s":"text 2"}`})
	one, err := sourceOf(t, `"url":"`+url+`","stream":"ROWS","subject":"rows.1"`)
	if err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, databasetest.Follow(t, one, nil).Take(1), []string{`+{"n":1,"s":"text 1"}`})
	if err := w.Close(); err != nil {
		t.Error(err)
	}
	again, err := s.Connect("again")
	if err != nil {
		t.Fatal(err)
	}
	if js, err = jetstream.New(again); err == nil {
		// After the last stream is deleted, the server removes the account's directory concurrently with the next request.
		_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "OTHER"})
	}
	if err == nil {
		err = js.DeleteStream(t.Context(), "ROWS")
	}
	if err == nil {
		_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ROWS", Subjects: []string{"rows.>"}})
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := source.Open(t.Context(), connector.Split{ID: "messages"}, at); !errors.As(err, new(*connector.DataLost)) || !errors.Is(err, connector.ErrPermanent) {
		t.Errorf("another stream of the same name: %v", err)
	}
}

func TestASubjectDeliversOnlyWhileSubscribed(t *testing.T) {
	s, nc := outside(t, t.TempDir(), "127.0.0.1:0")
	defer s.Close()
	source, err := sourceOf(t, `"url":"`+s.URL()+`","subject":"rows.*"`)
	if err != nil {
		t.Fatal(err)
	}
	if err := nc.Publish("rows.1", []byte(`{"n":0}`)); err != nil {
		t.Fatal(err)
	}
	if err := nc.Flush(); err != nil {
		t.Fatal(err)
	}
	f := databasetest.Follow(t, source, nil)
	w := writerOf(t, `"url":"`+s.URL()+`","subject":"rows"`)
	b := databasetest.Rows(7, 2)
	defer b.Release()
	if err := errors.Join(w.Write(b), w.Flush(t.Context()), w.Close()); err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, f.Take(2), []string{`+{"n":7,"s":"text 7"}`, `+{"n":8,"s":"text 8"}`})
}

func TestConfigurationErrorsAreReported(t *testing.T) {
	s, _ := outside(t, t.TempDir(), "127.0.0.1:0")
	defer s.Close()
	for _, c := range []struct{ options, want string }{
		{`"url":"localhost:4222","subject":"a"`, "invalid server URL"},
		{`"url":"nats://u:secret@h","subject":"a"`, "must not contain a password"},
		{`"url":"` + s.URL() + `"`, "'stream' or 'subject'"},
		{`"url":"` + s.URL() + `","stream":"NONE"`, "stream not found"},
	} {
		source, err := sourceOf(t, c.options)
		if err == nil {
			_, err = source.Open(t.Context(), connector.Split{ID: "messages"}, nil)
			if !errors.Is(err, connector.ErrPermanent) {
				t.Errorf("%s: %v is tried again", c.options, err)
			}
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.options, err, c.want)
		}
	}
	nobody := `"url":"` + s.URL() + `","subject":"nobody","wait_for_ack":true`
	sink, err := messagetest.Sink(t, sinkSpec, nil, nobody, 0)
	if err == nil { // a connection test publishes nothing that could reveal the error
		_, err = sink.Open(connector.For(t.Context(), connector.Caller{Once: true}), connector.WriterID{})
	}
	if err == nil || !strings.Contains(err.Error(), "no stream at") {
		t.Error(err)
	}
	w := writerOf(t, nobody)
	b := databasetest.Rows(0, 1)
	defer b.Release()
	if err := errors.Join(w.Write(b), w.Flush(t.Context())); err == nil || !strings.Contains(err.Error(), "no stream at") {
		t.Errorf("%v", err)
	}
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}

func TestAStreamBehindALeafNodeIsReadAndWrittenByDomain(t *testing.T) {
	hub, leaf := natstest.HubAndLeaf(t)
	for subject, nc := range map[string]*nats.Conn{"rows.>": natstest.Connect(t, hub), "other.>": natstest.Connect(t, leaf)} {
		js, err := jetstream.New(nc)
		if err == nil {
			_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ROWS", Subjects: []string{subject}})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	options := `"url":"` + leaf.ClientURL() + `","domain":"hub"`
	source, err := sourceOf(t, options+`,"stream":"ROWS"`)
	if err != nil {
		t.Fatal(err)
	}
	rows := databasetest.Follow(t, source, nil)
	w, b := writerOf(t, options+`,"subject":"rows","wait_for_ack":true`), databasetest.Rows(0, 2)
	defer b.Release()
	if err := errors.Join(w.Write(b), w.Flush(t.Context()), w.Close()); err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, rows.Take(2), []string{`+{"n":0,"s":"text 0"}`, `+{"n":1,"s":"text 1"}`})
	if _, err := sourceOf(t, `"url":"`+leaf.ClientURL()+`","domain":"$JS.hub.API","stream":"ROWS"`); err == nil || !strings.Contains(err.Error(), "invalid JetStream domain") {
		t.Errorf("a prefix instead of a domain: %v", err)
	}
}
