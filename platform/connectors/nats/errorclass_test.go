package nats

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// serveStream starts a server with one stream.
func serveStream(t *testing.T, cfg jetstream.StreamConfig) (url string, js jetstream.JetStream, stream jetstream.Stream) {
	t.Helper()
	s, nc := outside(t, t.TempDir(), "127.0.0.1:0")
	t.Cleanup(func() { s.Close() })
	js, err := jetstream.New(nc)
	if err == nil {
		stream, err = js.CreateStream(t.Context(), cfg)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s.URL(), js, stream
}

func TestErrorClasses(t *testing.T) {
	const maxSize = 1000
	url, _, stream := serveStream(t, jetstream.StreamConfig{Name: "ROWS", Subjects: []string{"rows.*"}, MaxMsgSize: maxSize})
	c := messagetest.ErrorCase(t, sinkSpec, `"url":"`+url+`","subject":"rows","route_by":"s","wait_for_ack":true`, messagetest.Keyed(
		"New York", "line\nbreak", "a..b", "dot.", "*", ">", strings.Repeat("x", 5000), // invalid subjects
		"two.tokens", // outside the stream's subjects
		strings.Repeat("x", maxSize),
	)...)
	c.Visible = func(t *testing.T) (all []string) {
		t.Helper()
		info, err := stream.Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for i := range info.State.LastSeq {
			m, err := stream.GetMsg(t.Context(), i+1)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, string(m.Data))
		}
		return all
	}
	connectortest.ErrorClasses(t, c)
}

func publishNumbers(t *testing.T, js jetstream.JetStream, from, to int) {
	t.Helper()
	for n := from; n <= to; n++ {
		if _, err := js.Publish(t.Context(), "rows", fmt.Appendf(nil, `{"n":%d}`, n)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLatestIsFixedWhenTheSourceOpens(t *testing.T) {
	url, js, _ := serveStream(t, jetstream.StreamConfig{Name: "ROWS", Subjects: []string{"rows"}})
	source, err := sourceOf(t, `"url":"`+url+`","stream":"ROWS","start":"latest"`)
	if err != nil {
		t.Fatal(err)
	}
	publishNumbers(t, js, 1, 1)
	f := databasetest.Follow(t, source, nil)
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	publishNumbers(t, js, 2, 2)
	databasetest.Same(t, databasetest.Follow(t, source, f.Position()).Take(1), []string{`+{"n":2,"s":null}`})
}

func TestRetentionOvertakingARunningReaderIsDataLoss(t *testing.T) {
	url, js, _ := serveStream(t, jetstream.StreamConfig{Name: "ROWS", Subjects: []string{"rows"}, MaxMsgs: 10})
	source, err := sourceOf(t, `"url":"`+url+`","stream":"ROWS"`)
	if err != nil {
		t.Fatal(err)
	}
	publishNumbers(t, js, 1, 1)
	f := databasetest.Follow(t, source, nil)
	f.Take(1)
	const total = 1000 // more than the client prefetches
	publishNumbers(t, js, 2, total)
	for read := 1; read < total; {
		fetch, err := f.Next(f.Ctx)
		if errors.As(err, new(*connector.DataLost)) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, row := range databasetest.Lines(fetch.Batch) {
			if read++; row != fmt.Sprintf(`{"n":%d,"s":null}`, read) {
				t.Fatalf("message %d was skipped silently: got %s", read, row)
			}
		}
	}
	t.Error("the reader was not overtaken")
}

func TestARecreatedStreamIsDataLossEvenIfItIsLonger(t *testing.T) {
	for _, c := range []struct {
		subject string
		stopped bool
	}{{"", true}, {"rows", true}, {"", false}} {
		config := jetstream.StreamConfig{Name: "ROWS", Subjects: []string{"rows"}}
		url, js, _ := serveStream(t, config)
		source, err := sourceOf(t, `"url":"`+url+`","stream":"ROWS","subject":"`+c.subject+`"`)
		if err != nil {
			t.Fatal(err)
		}
		publishNumbers(t, js, 1, 3)
		f := databasetest.Follow(t, source, nil)
		if f.Take(3); c.stopped {
			_ = f.Close()
		}
		// NATS removes the directory of an account without streams in the background, which would race with the new stream.
		if _, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "OTHER"}); err == nil {
			err = js.DeleteStream(t.Context(), "ROWS")
		}
		if err == nil {
			_, err = js.CreateStream(t.Context(), config)
		}
		if err != nil {
			t.Fatal(err)
		}
		publishNumbers(t, js, 4, 7)
		r := f.Reader
		if c.stopped {
			r, err = source.Open(t.Context(), connector.Split{ID: "messages"}, f.Position())
		}
		for err == nil {
			var fetch connector.Fetch
			if fetch, err = r.Next(f.Ctx); fetch.Batch != nil {
				t.Fatalf("%+v: got %v", c, databasetest.Lines(fetch.Batch))
			}
		}
		if !errors.Is(err, connector.ErrPermanent) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
