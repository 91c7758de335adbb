package nats

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestMetadataColumns(t *testing.T) {
	f := newFixture(t, jetstream.StreamConfig{})
	_, err := f.js.PublishMsg(t.Context(), &nats.Msg{Subject: "rows.7.temp", Data: []byte(`{"n":1}`), Header: nats.Header{"Unit": {"C"}}})
	f.must(err)
	stored, err := f.stream.GetMsg(t.Context(), 1)
	f.must(err)
	s, err := openSource(t.Context(), envOf(nil), f.values(`,"metadata":{"s":"subject","id":"subject.2","none":"subject.4","seq":"sequence","h":"headers","at":"timestamp"}`),
		schema.MustParse("n:int64,s:utf8,id:utf8,none:utf8?,seq:int64,h:map<utf8,binary>,at:timestamp"))
	f.must(err)
	got, at, _ := strings.Cut(databasetest.Follow(t, s, nil).Take(1)[0], `,"at":"`)
	databasetest.Same(t, []string{got}, []string{`+{"n":1,"s":"rows.7.temp","id":"7","none":null,"seq":1,"h":{"Unit":"Qw=="}`})
	if parsed, err := time.Parse(time.RFC3339+`"}`, at); err != nil || parsed.UnixMicro() != stored.Time.UnixMicro() {
		t.Errorf("got the time %s, want %s", at, stored.Time)
	}
}

func TestReleasedPositionsAreRead(t *testing.T) {
	f := newFixture(t, jetstream.StreamConfig{})
	f.put("rows.a", 3)
	second, err := f.stream.GetMsg(t.Context(), 2)
	f.must(err)
	for at, want := range map[string]int{`{"run":1,"n":0}`: 3, `{"place":"0","run":1,"n":0}`: 3, `{"place":"1","run":1,"n":1}`: 2, fmt.Sprintf(`{"place":"2","wait_for_ack":%d,"run":1,"n":2}`, second.Time.UnixNano()): 1} {
		if got, err := f.readAll(databasetest.Follow(t, f.source(filterA), connector.Position(at))); err != nil || len(got) != want {
			t.Errorf("after %s: got %v, %v", at, got, err)
		}
	}
}

// Splits are killed and restored at random, while everything before their checkpoints is purged.
func TestSplitsDeliverEachSubjectOnceAndInOrder(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testseed.Next(t), 0))
	f := newFixture(t, jetstream.StreamConfig{})
	s := f.source(fmt.Sprintf(`,"subject":"rows.*.temp","splits":%d,"metadata.s":"subject"`, 2+random.IntN(3)))
	type task struct {
		connector.Reader
		lines      []string
		committed  int
		checkpoint connector.Position
	}
	tasks, lasts, want := make([]task, s.splits), make([]uint64, s.splits), map[string][]string{}
	restore := func(i int) {
		r, err := s.Open(t.Context(), s.splitList()[i], tasks[i].checkpoint)
		f.must(err)
		tasks[i].Reader, tasks[i].lines = r, tasks[i].lines[:tasks[i].committed]
	}
	for i := range tasks {
		restore(i)
	}
	for range 100 {
		for range 1 + random.IntN(15) {
			f.put("rows.1.other", random.IntN(2))
			subject := fmt.Sprintf("rows.%d.temp", random.IntN(30))
			if random.IntN(10) == 0 {
				_, err := f.js.PublishMsg(t.Context(), &nats.Msg{Subject: subject, Header: nats.Header{markerHeader: {"MaxAge"}}})
				f.must(err)
				f.count++
			}
			f.put(subject, 1)
			want[subject] = append(want[subject], fmt.Sprintf(`{"n":%d,"s":%q}`, f.count, subject))
		}
		i := random.IntN(len(tasks))
		k := &tasks[i]
		fetch, err := k.Next(t.Context())
		f.must(err)
		switch k.lines = append(k.lines, databasetest.Lines(fetch.Batch)...); random.IntN(3) {
		case 0:
			if k.checkpoint, k.committed, lasts[i] = fetch.After, len(k.lines), f.last(k); slices.Min(lasts) > 0 {
				f.must(f.stream.Purge(t.Context(), jetstream.WithPurgeSequence(slices.Min(lasts)+1)))
			}
		case 1:
			k.Close()
			restore(i)
		}
	}
	got := map[string][]string{}
	for _, k := range tasks {
		rest, err := f.readAll(k)
		f.must(errors.Join(err, k.Close()))
		if len(k.lines)+len(rest) == 0 {
			t.Error("a split has no rows")
		}
		for _, line := range append(k.lines, rest...) {
			subject := strings.Split(line, `"`)[5]
			got[subject] = append(got[subject], line)
		}
	}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %v\nwant %v", got, want)
	}
}

func TestAReplayStopsAtItsHoldAndRequiresTheHistory(t *testing.T) {
	f := newFixture(t, jetstream.StreamConfig{})
	f.put("rows.b", 2)
	f.put("rows.a", 2)
	read := map[string]connector.Position{onlySplit: f.caughtUp(filterA)}
	f.put("rows.a", 1)
	s := f.source(filterA)
	f.must(errors.Join(f.stream.Purge(t.Context(), jetstream.WithPurgeSequence(3)), s.CheckHistory(t.Context(), read, nil), s.HoldAt(read)))
	var got []string
	for r := databasetest.Follow(t, s, nil); r.Last.Hold != connector.AtHold; {
		got = append(got, r.Changes()...)
	}
	databasetest.Same(t, got, []string{`+{"n":3,"s":null}`, `+{"n":4,"s":null}`})
	f.must(f.stream.Purge(t.Context(), jetstream.WithPurgeSequence(4)))
	if err := s.CheckHistory(t.Context(), read, nil); !errors.As(err, new(*connector.HistoryError)) {
		t.Errorf("got %v", err)
	}
}

func TestAQueryDoesNotConsumeAStream(t *testing.T) {
	for _, retention := range []jetstream.RetentionPolicy{jetstream.WorkQueuePolicy, jetstream.InterestPolicy} {
		f := newFixture(t, jetstream.StreamConfig{Retention: retention})
		s, err := openSource(connector.For(t.Context(), connector.Caller{AdHoc: true}), envOf(nil), f.values(`,"bounded":true`), databasetest.Schema)
		f.must(err)
		if _, err := s.Open(t.Context(), connector.Split{ID: onlySplit}, nil); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "limits retention") {
			t.Errorf("%s: got %v", retention, err)
		}
		if retention == jetstream.InterestPolicy { // a pipeline can still read it
			s := f.source(filterA)
			r := databasetest.Follow(t, s, nil)
			f.put("rows.b", 1)
			f.put("rows.a", 1)
			if databasetest.Same(t, r.Take(1), []string{`+{"n":2,"s":null}`}); s.Watched() {
				t.Error("the pipeline can sleep")
			}
		}
	}
}

func (f *fixture) hasNews(idle *connector.IdleSource) bool {
	f.t.Helper()
	p, err := Connector.Source.Poller.Open(f.t.Context(), envOf(nil), idle.Options)
	f.must(err)
	defer p.Close()
	news, err := p.News(f.t.Context(), []*connector.IdleSource{idle})
	f.must(err)
	return news[0]
}

func TestThePollerIgnoresOtherSubjectsUntilThePositionIsAtRisk(t *testing.T) {
	for _, last := range []struct {
		subject string
		count   int
	}{{"rows.a", 1}, {"rows.b", 5}} {
		f := newFixture(t, jetstream.StreamConfig{MaxMsgs: 20})
		f.put("rows.a", 1)
		idle := &connector.IdleSource{Options: f.values(filterA), At: map[string]connector.Position{onlySplit: f.caughtUp(filterA)}}
		unchanged := f.hasNews(idle)
		f.put("rows.b", 5)
		others := f.hasNews(idle)
		if f.put(last.subject, last.count); unchanged || others || !f.hasNews(idle) {
			t.Errorf("%+v: got %t, %t, %t", last, unchanged, others, f.hasNews(idle))
		}
	}
}

func FuzzStoredData(f *testing.F) {
	f.Add([]byte(`{"place":"2","wait_for_ack":5,"end":3}`))
	f.Add(entry{[]byte("a.b"), []byte("value"), true}.append(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		if at, err := parsePosition(data); err == nil {
			if again, err := parsePosition(at.encode()); err != nil || !bytes.Equal(again.encode(), at.encode()) {
				t.Errorf("got %s, %v, want %s", again.encode(), err, at.encode())
			}
		}
		var again []byte
		entries, err := parseEntries([][]byte{data})
		for _, e := range entries {
			again = e.append(again)
		}
		if err == nil && !bytes.Equal(again, data) {
			t.Errorf("got %q", again)
		}
	})
}

func TestBoundedReadIncludesSubjectsThatAreReplacedMeanwhile(t *testing.T) {
	const subjects = 10_000 // more than the consumer prefetches
	f, random := newFixture(t, jetstream.StreamConfig{MaxMsgsPerSubject: 1}), rand.New(rand.NewPCG(testseed.Next(t), 0))
	for i := range subjects {
		f.put(fmt.Sprint("rows.", i), 1)
	}
	s, seen := f.source(`,"bounded":true,"metadata.s":"subject"`), map[string]bool{}
	r, err := s.Open(t.Context(), s.splitList()[0], nil)
	f.must(err)
	defer r.Close()
	for err == nil {
		var fetch connector.Fetch
		fetch, err = r.Next(t.Context())
		for _, line := range databasetest.Lines(fetch.Batch) {
			seen[strings.Split(line, `"`)[5]] = true
		}
		for i := 0; i < 20 && len(seen) < subjects/2; i++ {
			f.put(fmt.Sprint("rows.", subjects-1-random.IntN(100)), 1)
		}
	}
	if !errors.Is(err, io.EOF) || len(seen) != subjects {
		t.Errorf("read %d subjects: %v", len(seen), err)
	}
}

func TestChangingTheNumberOfSplitsRepeatsAndSkipsNothing(t *testing.T) {
	t.Parallel()
	f := newFixture(t, jetstream.StreamConfig{})
	var got, want []string
	var at map[string]connector.Position
	for round, splits := range []int{3, 2, 1, 4, 1} {
		s := f.source(fmt.Sprintf(`,"splits":%d`, splits))
		settled := s.Settle(t.Context(), at)
		at = map[string]connector.Position{}
		for i, split := range s.splitList() {
			for subject := range 10 {
				f.put(fmt.Sprint("rows.", subject), 1)
				want = append(want, fmt.Sprintf(`{"n":%d,"s":null}`, f.count))
			}
			r, err := s.Open(t.Context(), split, settled[split.ID])
			f.must(err)
			if round != 1 || i > 0 { // one split stays behind the positions of the first round
				lines, err := f.readAll(r)
				f.must(err)
				got = append(got, lines...)
			}
			at[split.ID] = r.Position()
			f.must(r.Close())
		}
	}
	databasetest.Same(t, slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
}
