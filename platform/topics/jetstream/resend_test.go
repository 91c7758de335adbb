package jetstream

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

// fakeLeader stores messages like a stream. fault decides the fate of the n-th message that arrives.
type fakeLeader struct {
	mu     sync.Mutex
	seen   int
	ids    map[string]bool
	stored []string
}

type fault int

const (
	noFault fault = iota
	noResponders
	lostAck
)

func newFakeLeader(t *testing.T, nc *nats.Conn, faults ...fault) *fakeLeader {
	t.Helper()
	l := &fakeLeader{ids: map[string]bool{}}
	_, err := nc.Subscribe("fake", func(m *nats.Msg) {
		l.mu.Lock()
		defer l.mu.Unlock()
		f := noFault
		if l.seen < len(faults) {
			f = faults[l.seen]
		}
		l.seen++
		if f == noResponders {
			_ = m.RespondMsg(&nats.Msg{Header: nats.Header{"Status": {"503"}}})
			return
		}
		if id := m.Header.Get(nats_js.MsgIDHeader); id == "" || !l.ids[id] {
			l.ids[id], l.stored = true, append(l.stored, string(m.Data))
		}
		if f != lostAck {
			_ = m.Respond([]byte(`{"stream":"fake","seq":1}`))
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestMessagesAreResentOnlyWithoutDuplicatesOrReordering(t *testing.T) {
	for name, c := range map[string]struct {
		frames  bool
		faults  []fault
		stored  []string
		failure string
	}{
		"rejected records":      {false, []fault{noFault, noResponders, noResponders, noResponders}, []string{"1", "2", "3"}, ""},
		"lost acknowledgements": {true, []fault{noFault, lostAck, noResponders}, []string{"1", "2", "3"}, ""},
		"overtaken":             {true, []fault{noFault, noResponders}, []string{"1", "3"}, "later messages have already been stored"},
	} {
		t.Run(name, func(t *testing.T) {
			nc := serve(t)
			leader := newFakeLeader(t, nc, c.faults...)
			f, err := newFlight(nc)
			if err != nil {
				t.Fatal(err)
			}
			f.resender = &resender{window: DuplicateWindow, stored: map[string]uint64{}}
			leader.mu.Lock() // no reply before all three are sent
			for i := range 3 {
				h := nats.Header{}
				if c.frames {
					h = frameHeader()
				}
				if err := f.send(t.Context(), "fake", h, []byte(strconv.Itoa(i+1))); err != nil {
					t.Error(err)
				}
			}
			leader.mu.Unlock()
			for deadline := time.Now().Add(time.Minute); !f.replied(2); time.Sleep(time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatal("the last message got no reply")
				}
			}
			err = f.flush(t.Context())
			if (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
				t.Errorf("error %v, want %q", err, c.failure)
			}
			leader.mu.Lock()
			defer leader.mu.Unlock()
			if !slices.Equal(leader.stored, c.stored) {
				t.Errorf("stored %v, want %v", leader.stored, c.stored)
			}
		})
	}
}

func (f *flight) replied(number uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.at(number).acked || f.at(number).rejected
}

func TestPublishingContinuesThroughALeaderElection(t *testing.T) {
	nc := natstest.Cluster(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Frames, Replicas: 3})
	p := publisherOf(t, nc, topic)
	var want []string
	for i := range 60 {
		if i%20 == 10 {
			if err := nc.Publish("$JS.API.STREAM.LEADER.STEPDOWN."+topic.Stream, nil); err != nil {
				t.Fatal(err)
			}
		}
		numbered(t, p, nil, i, i)
		want = append(want, "-="+strconv.Itoa(i))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r := openSplit(t, sourceOf(t, nc, SourceConfig{Topic: topic, OnDataLost: connector.FailOnLoss}), 0, nil)
	var got []string
	for len(got) < len(want) {
		f, err := r.Next(ctx)
		if err != nil {
			t.Fatalf("after %d records: %v", len(got), err)
		}
		if f.Batch != nil {
			got = append(got, texts(f.Batch)...)
			f.Batch.Release()
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("read %v, want %v", got, want)
	}
}

func TestAMessageThatMayBeStoredIsNotResentAfterTheDuplicateWindow(t *testing.T) {
	for name, c := range map[string]struct {
		faults []fault // of the attempts within the window
		resent bool
	}{
		"lost acknowledgement":                {[]fault{lostAck}, false},
		"lost acknowledgement, then rejected": {[]fault{lostAck, noResponders}, false},
		"always rejected":                     {[]fault{noResponders, noResponders}, true},
	} {
		t.Run(name, func(t *testing.T) {
			nc := serve(t)
			attempts, err := nc.SubscribeSync("fake")
			if err != nil {
				t.Fatal(err)
			}
			f, err := newFlight(nc)
			if err != nil {
				t.Fatal(err)
			}
			f.resender = &resender{window: time.Hour, stored: map[string]uint64{}}
			if err := f.send(t.Context(), "fake", frameHeader(), []byte("1")); err != nil {
				t.Fatal(err)
			}
			for i, fault := range c.faults {
				if fault == noResponders {
					f.acknowledged(&nats.Msg{Subject: f.reply + "0", Header: nats.Header{"Status": {"503"}}})
				}
				f.mu.Lock()
				if i == len(c.faults)-1 {
					f.at(0).sent = f.at(0).sent.Add(-time.Hour)
				}
				f.resendOldest()
				f.mu.Unlock()
			}
			if err := nc.Flush(); err != nil {
				t.Fatal(err)
			}
			if sent, _, _ := attempts.Pending(); sent > len(c.faults) != c.resent {
				t.Errorf("%d attempts, of which %d were within the window", sent, len(c.faults))
			}
		})
	}
}

// losesFirstAck stores the first message, and reports a timeout for it after a delay.
type losesFirstAck struct {
	nats_js.JetStream
	delay time.Duration
	lost  bool
}

func (l *losesFirstAck) PublishMsg(ctx context.Context, m *nats.Msg, opts ...nats_js.PublishOpt) (*nats_js.PubAck, error) {
	if l.lost {
		return l.JetStream.PublishMsg(ctx, m, opts...)
	}
	l.lost = true
	if _, err := l.JetStream.PublishMsg(context.WithoutCancel(ctx), m, opts...); err != nil {
		return nil, err
	}
	time.Sleep(l.delay)
	return nil, context.DeadlineExceeded
}

func TestARequestWithAnIDIsRetriedOnlyWithinTheDuplicateWindow(t *testing.T) {
	for limit, failure := range map[string]string{"60s": "", "100ms": "duplicate window of 100ms is too short"} {
		nc := serveWithLimits(t, `duplicate_window: "`+limit+`"`, "")
		topic := create(t, nc, Topic{Name: "t", Partitions: 1})
		topic.Replicas = 3 // enables retries
		m := &nats.Msg{Subject: topic.recordSubject(0), Header: nats.Header{nats_js.MsgIDHeader: {"a"}}}
		_, err := topic.publishWithRetry(t.Context(), &losesFirstAck{JetStream: natsJS(t, nc), delay: 200 * time.Millisecond}, m, true)
		if (err == nil) != (failure == "") || err != nil && !strings.Contains(err.Error(), failure) {
			t.Errorf("window %s: error %v, want %q", limit, err, failure)
		}
		if standing, err := Check(t.Context(), nc, topic); err != nil || standing.Messages != 1 {
			t.Errorf("window %s: %d messages, %v", limit, standing.Messages, err)
		}
	}
}

func TestAShortMaximumAgeDoesNotPreventARetry(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 1, MaxAge: 200 * time.Millisecond})
	topic.Replicas = 3 // enables retries
	m := &nats.Msg{Subject: topic.recordSubject(0), Header: nats.Header{nats_js.MsgIDHeader: {"a"}}}
	if _, err := topic.publishWithRetry(t.Context(), &losesFirstAck{JetStream: natsJS(t, nc), delay: 200 * time.Millisecond}, m, true); err != nil {
		t.Errorf("a request is not retried: %v", err)
	}
	if p := publisherOf(t, nc, topic); !withinWindow(time.Now().Add(-time.Hour), p.flight.resender.window) {
		t.Errorf("a publisher resends only within %s", p.flight.resender.window)
	}
}

func TestARecordIsResentAfterALateRejection(t *testing.T) {
	nc := serve(t)
	leader := newFakeLeader(t, nc, noResponders)
	f, err := newFlight(nc)
	if err != nil {
		t.Fatal(err)
	}
	f.resender = &resender{window: DuplicateWindow, stored: map[string]uint64{}}
	leader.mu.Lock()
	err = f.send(t.Context(), "fake", nats.Header{}, []byte("1"))
	f.mu.Lock()
	f.resendOldest() // the resend is due before the rejection arrives
	f.mu.Unlock()
	leader.mu.Unlock()
	if err := errors.Join(err, f.flush(t.Context())); err != nil {
		t.Fatal(err)
	}
	leader.mu.Lock()
	defer leader.mu.Unlock()
	if !slices.Equal(leader.stored, []string{"1"}) {
		t.Errorf("stored %v", leader.stored)
	}
}
