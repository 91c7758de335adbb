package nats

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats"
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

// laggingConn delays each read by the current latency.
type laggingConn struct {
	net.Conn
	latency *atomic.Int64
}

func (c laggingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(time.Duration(c.latency.Load()))
	return n, err
}

// awaitDelivery waits until the stream's only consumer has sent n messages. It cannot report messages that it has never seen.
func (f *fixture) awaitDelivery(n uint64) {
	for f.t.Context().Err() == nil {
		for info := range f.stream.ListConsumers(f.t.Context()).Info() {
			if info.Delivered.Consumer >= n {
				return
			}
		}
	}
}

func TestAFilteredSourceDetectsOnlyAPurgeOfItsBacklog(t *testing.T) {
	t.Parallel()
	for _, lag := range []time.Duration{0, 200 * time.Millisecond} {
		for _, purged := range []string{"rows.a", "rows.b"} {
			f := newFixture(t, jetstream.StreamConfig{})
			f.put("rows.a", 1)
			var latency atomic.Int64
			s, err := openSource(t.Context(), envOf(func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				return laggingConn{conn, &latency}, err
			}), f.values(filterA), databasetest.Schema)
			f.must(err)
			r := databasetest.Follow(t, s, nil)
			r.Take(1)
			f.put(purged, pullMessages+1)
			latency.Store(int64(lag)) // the end of the second request is still in transit when the reader sends the third
			f.put(purged, pullMessages-2)
			if purged == "rows.a" {
				f.awaitDelivery(2 * pullMessages)
			}
			f.put(purged, pullMessages)
			f.must(f.stream.Purge(t.Context()))
			f.put("rows.a", 1)
			if _, err := f.readAll(r); errors.As(err, new(*connector.DataLost)) != (purged == "rows.a") {
				t.Errorf("after a purge of subject %s, with a latency of %v: got %v", purged, lag, err)
			}
		}
	}
}

func TestOtherSubjectsAdvanceThePosition(t *testing.T) {
	t.Parallel()
	f := newFixture(t, jetstream.StreamConfig{MaxMsgs: 10})
	f.put("rows.a", 1)
	s := f.source(filterA)
	r := databasetest.Follow(t, s, nil)
	r.Take(1)
	stale := r.Position()
	for f.put("rows.b", 30); !r.Last.Advanced || f.last(r) < 31; {
		r.Changes()
	}
	f.put("rows.a", 1)
	databasetest.Same(t, databasetest.Follow(t, s, r.Position()).Take(1), []string{`+{"n":32,"s":null}`})
	if _, err := s.Open(t.Context(), connector.Split{ID: onlySplit}, stale); !errors.As(err, new(*connector.DataLost)) {
		t.Errorf("from a position before the first message: %v", err)
	}
}

func TestOnlyTheDeletionOfUnreadMessagesIsALoss(t *testing.T) {
	t.Parallel()
	for _, filter := range []string{"", filterA} {
		for deleted, lost := range map[uint64]bool{2: false, 5: true, 6: true} {
			f := newFixture(t, jetstream.StreamConfig{})
			f.put("rows.a", 3)
			at := f.caughtUp(filter)
			f.put("rows.a", 3)
			f.must(f.stream.DeleteMsg(t.Context(), deleted))
			r, err := f.source(filter).Open(t.Context(), connector.Split{ID: onlySplit}, at)
			if err == nil {
				_, err = f.readAll(r)
				r.Close()
			}
			if (err != nil) != lost || errors.As(err, new(*connector.DataLost)) != lost {
				t.Errorf("filter %q, message %d deleted: got %v", filter, deleted, err)
			}
			if got, err := f.readAll(databasetest.Follow(t, f.source(filter+`,"on_data_lost":"skip"`), at)); err != nil || lost && len(got) != 2 {
				t.Errorf("filter %q, skipping message %d: got %v, %v", filter, deleted, got, err)
			}
		}
	}
}

func TestTheGapsOfAFilteredMirrorAreNoLoss(t *testing.T) {
	t.Parallel()
	f := newFixture(t, jetstream.StreamConfig{})
	_, err := f.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "A", Mirror: &jetstream.StreamSource{Name: "ROWS", FilterSubject: "rows.a"}})
	f.must(err)
	s := f.source("")
	s.stream = "A"
	live := databasetest.Follow(t, s, nil)
	empty := live.Position()
	for _, subject := range "bbaba" {
		f.put("rows."+string(subject), 1)
	}
	want := []string{`+{"n":3,"s":null}`, `+{"n":5,"s":null}`}
	databasetest.Same(t, live.Take(2), want)
	restarted := databasetest.Follow(t, s, empty)
	if databasetest.Same(t, restarted.Take(2), want); live.Warning+restarted.Warning != "" {
		t.Errorf("got the warnings %q and %q", live.Warning, restarted.Warning)
	}
}

func TestALaterCreationTimeAloneIsNoLossBeforeNATS215(t *testing.T) {
	at := position{Last: 3, started: true, Anchor: 3, AnchorTime: 20, Created: 10}
	for _, c := range []struct {
		version     string
		first, last uint64
		want        bool
	}{{"2.14.5", 4, 3, false}, {"", 4, 3, false}, {"2.14.5", 1, 0, true}, {"2.14.5", 6, 5, true}, {"2.15.2", 4, 3, true}} {
		info := jetstream.StreamInfo{Created: time.Unix(0, 30), State: jetstream.StreamState{FirstSeq: c.first, LastSeq: c.last}}
		if info.Config.Metadata = map[string]string{"_nats.ver": c.version}; at.diverged(&info) != c.want {
			t.Errorf("%+v: got %t", c, !c.want)
		}
	}
}

func TestARolledBackStreamIsDataLoss(t *testing.T) {
	t.Parallel()
	for _, regrown := range []string{"a", "aaaa", "abba", "bbba"} {
		dir, backup := t.TempDir(), t.TempDir()
		f := &fixture{t: t}
		start := func(dir string) *embednats.Server {
			s, nc := outside(t, dir, "127.0.0.1:0")
			f.url = s.URL()
			f.js, f.stream = createStream(t, nc, jetstream.StreamConfig{Name: "ROWS", Subjects: []string{"rows.>"}})
			return s
		}
		s := start(dir)
		f.put("rows.a", 1)
		s.Close()
		f.must(os.CopyFS(backup, os.DirFS(dir)))
		s = start(dir)
		f.put("rows.a", 2)
		at := f.caughtUp(filterA)
		s.Close()
		s, f.count = start(backup), 1
		for _, subject := range regrown {
			f.put("rows."+string(subject), 1)
		}
		r, err := f.source(filterA).Open(t.Context(), connector.Split{ID: onlySplit}, at)
		if err == nil {
			_, err = f.readAll(r)
			r.Close()
		}
		if !errors.As(err, new(*connector.DataLost)) {
			t.Errorf("%s: got %v", regrown, err)
		}
		skipping := databasetest.Follow(t, f.source(filterA+`,"on_data_lost":"skip"`), at)
		if got, err := f.readAll(skipping); err != nil || len(got) != strings.Count(regrown, "a") {
			t.Errorf("%s, skipping the loss: got %v, %v", regrown, got, err)
		}
		skipping.Close()
		s.Close()
	}
}

func TestASinkDetectsARollbackButNotAPurge(t *testing.T) {
	t.Parallel()
	dir, backup := t.TempDir(), t.TempDir()
	f := &fixture{t: t}
	start := func(dir string) (*embednats.Server, connector.Sink) {
		s, nc := outside(t, dir, "127.0.0.1:0")
		f.url = s.URL()
		f.js, f.stream = createStream(t, nc, jetstream.StreamConfig{Name: "ROWS", Subjects: []string{"rows.>"}})
		return s, f.sink(nil, `,"delivery":"exactly-once"`)
	}
	publish := func(sink connector.Sink, checkpoint uint64, previous []connector.Mark) ([]connector.Mark, error) {
		txn, _ := f.prepare(sink, checkpoint, f.rows(2))
		txn.Previous = previous
		return txn.Marks, sink.Publish(t.Context(), txn)
	}
	s, sink := start(dir)
	marks, err := publish(sink, 1, nil)
	s.Close()
	f.must(errors.Join(err, os.CopyFS(backup, os.DirFS(dir))))
	s, sink = start(dir)
	marks, err = publish(sink, 2, marks)
	f.must(errors.Join(err, f.stream.Purge(t.Context()), connector.SinkHooksOf(sink).Rollbacks.CheckMarks(t.Context(), marks)))
	s.Close()
	s, sink = start(backup)
	defer s.Close()
	for _, regrown := range []int{0, 5} {
		f.put("rows.other", regrown)
		_, published := publish(sink, 3, marks)
		for _, err := range []error{published, connector.SinkHooksOf(sink).Rollbacks.CheckMarks(t.Context(), marks)} {
			if lost, ok := errors.AsType[*connector.OutputLost](err); !ok || lost.Found != 1 {
				t.Errorf("after %d other messages: got %v, want the loss of checkpoint 2", regrown, err)
			}
		}
	}
}
