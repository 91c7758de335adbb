package sink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// post is a fake log with a record topic that rejects long keys, and a dead-letter topic.
type post struct {
	nc     *nats.Conn
	topics map[string]jetstream.Topic
	gate   func(connector.Transaction) error // called before output, but not dead letters, is published; can be nil
}

func newPost(t *testing.T) *post {
	t.Helper()
	p := &post{nc: serve(t), topics: map[string]jetstream.Topic{}}
	for _, topic := range []jetstream.Topic{{Name: "plain", Layout: jetstream.Records}, {Name: "letters"}} {
		topic.Partitions, topic.Incarnation = 1, 1
		if err := jetstream.Create(t.Context(), p.nc, topic); err != nil {
			t.Fatal(err)
		}
		p.topics[topic.Name] = topic
	}
	return p
}

func (p *post) open(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	env := connectors.Environment{NATS: p.nc, Topic: func(_ context.Context, _, name string) (jetstream.Topic, error) { return p.topics[name], nil }}
	s, err := connectors.OpenSink(ctx, env, kind, options, rows, plan)
	if err == nil && p.gate != nil && !rows.Equal(deadletter.Schema) {
		s = held{s, p.gate}
	}
	return s, err
}

// lettersConfig is the planner's configuration of the dead-letter sink.
const lettersConfig = `{"connector":"topic","options":{"topic":"default/letters","format":"columns"}}`

type mailOptions struct {
	config   string // of the sink; empty means a plain exactly-once sink
	inputs   *schema.Schema
	letters  string
	restored []snapshot.Item
	from     uint64
	doubt    connector.Doubt
}

func (p *post) operator(t *testing.T, o mailOptions) (*Operator, <-chan uint64, <-chan error) {
	t.Helper()
	if o.config == "" {
		o.config = `{"connector":"topic","options":{"topic":"plain","key":"key"}}`
	}
	if o.inputs == nil {
		o.inputs = rowSchema
	}
	published, failed := make(chan uint64, 10), make(chan error, 10)
	op := New(Deps{Open: p.open})
	ctx := &operator.Context{
		Identity: operator.Identity{Pipeline: "p", PipelineUID: "p1", Operator: "sink.out", Parallelism: 1}, Config: json.RawMessage(o.config),
		Inputs: []*schema.Schema{o.inputs}, Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{},
		Restored: o.restored, RestoredFrom: o.from, Doubt: o.doubt,
		Published: func(id uint64) { published <- id }, Fail: func(err error) { failed <- err },
	}
	if o.letters != "" {
		ctx.DeadLetters = json.RawMessage(o.letters)
	}
	if err := op.Open(ctx); err != nil {
		t.Fatal(err)
	}
	op.Committed(operator.Commit{Checkpoint: ctx.RestoredFrom}) // the other tasks are open
	return op, published, failed
}

// keys returns a batch as if read from a topic, with one row per key.
func keys(keys ...string) *batch.Batch {
	b := batch.NewBuilder(rowSchema)
	for i, key := range keys {
		b.Column(0).AppendString(key)
		b.Column(1).AppendInt64(int64(i))
		b.EndRead(int64(i), uint64(40+i), 0)
	}
	return b.Finish("in", 3)
}

// holds lists the values of a topic, as JSON where they have columns.
func (p *post) holds(t *testing.T, topic string) (values []string) {
	t.Helper()
	err := jetstream.Read(t.Context(), p.nc, p.topics[topic], jetstream.ReadOptions{Bound: connector.UntilEnd}, func(f jetstream.Found) error {
		values = append(values, string(f.Value))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return values
}

type shown struct {
	Operator, Reason, Topic string
	Sequence                int64
	Value                   []byte
	Decoded                 bool
}

func (p *post) letters(t *testing.T) (out []shown) {
	t.Helper()
	for _, text := range p.holds(t, "letters") {
		var l shown
		if err := json.Unmarshal([]byte(text), &l); err != nil {
			t.Fatal(err)
		}
		out = append(out, l)
	}
	return out
}

var long = strings.Repeat("k", 70_000)

func TestARowThatTheTopicRejectsIsADeadLetterOfTheSameEpoch(t *testing.T) {
	p := newPost(t)
	op, published, _ := p.operator(t, mailOptions{letters: lettersConfig})
	if err := op.Process(0, keys("first", long, "last")); err != nil {
		t.Fatal(err)
	}
	s, err := op.Barrier(element.Barrier{ID: 1, Actions: element.Checkpoint})
	if err != nil {
		t.Fatal(err)
	}
	if n := len(p.holds(t, "plain")) + len(p.holds(t, "letters")); n != 0 {
		t.Errorf("%d records are visible before the commit", n)
	}
	op.Committed(operator.Commit{Checkpoint: 1})
	<-published
	if err := op.Close(); err != nil {
		t.Error(err)
	}
	// If a process fails after the commit, the next one publishes its output exactly once.
	again, published, _ := p.operator(t, mailOptions{letters: lettersConfig, restored: s.Items, from: 1})
	<-published
	if err := again.Close(); err != nil {
		t.Error(err)
	}
	if got, want := p.holds(t, "plain"), []string{`{"key":"first","n":0}`, `{"key":"last","n":2}`}; !slices.Equal(got, want) {
		t.Errorf("the topic holds %.80q, want %q", got, want)
	}
	got := p.letters(t)
	if len(got) != 1 || got[0].Operator != "sink.out" || got[0].Topic != "in" || got[0].Sequence != 41 || string(got[0].Value) != `{"key":"`+long+`","n":1}` ||
		!strings.Contains(got[0].Reason, "topic plain") || !strings.Contains(got[0].Reason, "65535") {
		t.Errorf("letters %.300v", got)
	}
	if n := op.ctx.Meter.DeadLetters.Load(); n != 1 {
		t.Errorf("%d letters are counted", n)
	}
}

func TestReleasedWorkersDoNotMistakeDeadLettersForOutput(t *testing.T) {
	txn := func(sink string) connector.Transaction {
		return connector.Transaction{Writer: connector.WriterID{Pipeline: "p", Sink: sink, Task: 2}, Checkpoint: 7, Chunks: [][]byte{[]byte(sink)}}
	}
	txns := []connector.Transaction{txn("out"), txn("out" + lettersSuffix)}
	items, err := makeItems(txns[0].Writer, encodeAll(txns), nil)
	if err != nil || len(items) != 2 {
		t.Fatalf("%d items, %v", len(items), err)
	}
	var released []struct{ Writer connector.WriterID } // what that version reads
	if err := json.Unmarshal(items[0].Data[0], &released); err != nil || released[0].Writer != txns[0].Writer {
		t.Errorf("it reads the output as %v, %v", released, err)
	}
	if err := json.Unmarshal(items[1].Data[0], &released); err == nil {
		t.Errorf("it reads the letters as %v", released)
	}
	got, _, err := readItems(items, 0, 1, nil)
	if err != nil || len(got) != 2 || got[0].Writer != txns[0].Writer || got[1].Writer != txns[1].Writer || string(got[1].Chunks[0]) != "out"+lettersSuffix {
		t.Errorf("this version reads %v, %v", got, err)
	}
}

func TestAnAtLeastOnceSinkPublishesDeadLettersImmediately(t *testing.T) {
	p := newPost(t)
	op, _, _ := p.operator(t, mailOptions{letters: lettersConfig, config: `{"connector":"topic","options":{"topic":"plain","key":"key"},"guarantee":"at_least_once"}`})
	if err := op.Process(0, keys(long)); err != nil {
		t.Fatal(err)
	}
	if n := len(p.letters(t)); n != 1 {
		t.Errorf("%d letters", n)
	}
	if err := op.Close(); err != nil {
		t.Error(err)
	}
}

func TestARowRejectedAtPublishTimeDoesNotAffectOthers(t *testing.T) {
	p := newPost(t)
	late := keys("late")
	defer late.Release()
	p.gate = func(t connector.Transaction) error {
		if t.Doubt == connector.AssumePublished {
			return nil
		}
		return &connector.Refused{Rows: []connector.RefusedRow{{Of: late, Why: errors.New("no room")}}}
	}
	op, published, _ := p.operator(t, mailOptions{letters: lettersConfig})
	if err := op.Process(0, keys("first")); err != nil {
		t.Fatal(err)
	}
	if _, err := op.Barrier(element.Barrier{ID: 1, Actions: element.Checkpoint}); err != nil {
		t.Fatal(err)
	}
	op.Committed(operator.Commit{Checkpoint: 1})
	<-published
	if err := op.Close(); err != nil {
		t.Error(err)
	}
	if got := p.letters(t); len(got) != 1 || got[0].Reason != "no room" || string(got[0].Value) != `{"key":"late","n":0}` {
		t.Errorf("letters %v", got)
	}
	if got := p.holds(t, "plain"); len(got) != 1 {
		t.Errorf("the topic holds %q", got)
	}
}

func TestWithoutDeadLettersARejectedRowFailsTheJob(t *testing.T) {
	p := newPost(t)
	op, _, _ := p.operator(t, mailOptions{})
	if err := op.Process(0, keys("first", long)); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "shorten the key") {
		t.Errorf("%v", err)
	}
	if err := op.Close(); err != nil {
		t.Error(err)
	}
}

func TestDeadLettersWithoutADestinationAreDroppedOnRequest(t *testing.T) {
	p := newPost(t)
	op, _, _ := p.operator(t, mailOptions{letters: lettersConfig})
	if err := op.Process(0, keys("first", long)); err != nil {
		t.Fatal(err)
	}
	s, err := op.Barrier(element.Barrier{ID: 1, Actions: element.Checkpoint})
	if err = errors.Join(err, op.Close()); err != nil {
		t.Fatal(err)
	}
	op, _, failed := p.operator(t, mailOptions{restored: s.Items, from: 1})
	if err := <-failed; !errors.Is(err, connector.ErrUnpublishable) {
		t.Errorf("%v", err)
	}
	if err := op.Close(); err != nil {
		t.Error(err)
	}
	op, published, _ := p.operator(t, mailOptions{restored: s.Items, from: 1, doubt: connector.AssumePublished})
	<-published
	if err := op.Close(); err != nil {
		t.Error(err)
	}
	if got := p.holds(t, "plain"); len(got) != 1 {
		t.Errorf("the topic holds %q", got)
	}
}

func TestAnOversizedDeadLetterOmitsItsRecord(t *testing.T) {
	p := newPost(t)
	op, published, _ := p.operator(t, mailOptions{config: lettersConfig, inputs: deadletter.Schema})
	w := deadletter.NewWriter(operator.Identity{Pipeline: "p", Operator: "in"}, 0, letterbox{op.writer})
	for _, size := range []int{10, 9 << 20, 20} {
		if err := w.Raw("no JSON", deadletter.Record{Topic: "in", Sequence: uint64(size), Value: make([]byte, size)}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := op.Barrier(element.Barrier{ID: 1, Actions: element.Checkpoint}); err != nil {
		t.Fatal(err)
	}
	op.Committed(operator.Commit{Checkpoint: 1})
	<-published
	if err := op.Close(); err != nil {
		t.Error(err)
	}
	var got []string
	for _, l := range p.letters(t) {
		got = append(got, fmt.Sprintf("%s %d %d bytes, decoded %t", l.Topic, l.Sequence, len(l.Value), l.Decoded))
	}
	slices.Sort(got)
	if want := []string{"in 10 10 bytes, decoded false", "in 20 20 bytes, decoded false", "in 9437184 0 bytes, decoded true"}; !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestAStoppingJobDoesNotRetryPublishingIndefinitely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		away, failed := errors.New("no route to host"), make(chan error, 1)
		ctx := &operator.Context{Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{}, Fail: func(err error) { failed <- err }}
		c := newCommitter(func(context.Context, connector.Transaction) error { return away }, ctx, onDisk, func() {}, nil)
		c.start(t.Context())
		c.add(newEpoch(1, []connector.Transaction{{Checkpoint: 1, Chunks: [][]byte{{1}}}}))
		c.committed(1)
		select {
		case err := <-failed:
			t.Fatalf("a job that goes on gave up: %v", err)
		case <-time.After(time.Hour):
		}
		begun := time.Now()
		c.end()
		if err := <-failed; !errors.Is(err, away) || errors.Is(err, connector.ErrPermanent) {
			t.Errorf("%v", err)
		}
		if took := time.Since(begun); took < lastTries || took > lastTries+longestWait {
			t.Errorf("it gave up after %s", took)
		}
		c.wait()
	})
}

func TestTheDeadLetterSinkIsFoundInAGraph(t *testing.T) {
	g := &jobgraph.Graph{Stages: []jobgraph.Stage{
		{Operators: []jobgraph.Operator{{ID: "dead_letters", Kind: "source", Config: json.RawMessage("1")}, {ID: "sink.dead_letters", Kind: Kind, Config: json.RawMessage("2")}}},
		{Operators: []jobgraph.Operator{{ID: "dead_letters.b", Kind: Kind, Config: json.RawMessage("3")}}},
	}}
	if got := DeadLetterConfig(g); string(got) != "3" {
		t.Errorf("found %s", got)
	}
	if got := DeadLetterConfig(&jobgraph.Graph{}); got != nil {
		t.Errorf("found %s where there is none", got)
	}
}

// The server's response arrives long after the rows were written.
func TestARowThatAServerRejectsIsADeadLetter(t *testing.T) {
	var taken atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.Contains(string(body), "bad") {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		taken.Add(int64(strings.Count(string(body), `"key"`)))
	}))
	defer server.Close()
	p := newPost(t)
	op, _, _ := p.operator(t, mailOptions{letters: lettersConfig, config: `{"connector":"http","options":{"url":"` + server.URL + `"},"guarantee":"at_least_once"}`})
	if err := op.Process(0, keys("a", "bad", "b", "c")); err != nil {
		t.Fatal(err)
	}
	s, err := op.Barrier(element.Barrier{ID: 1, Actions: element.Checkpoint})
	if err != nil {
		t.Fatal(err)
	}
	<-s.Ready
	got := p.letters(t)
	if len(got) != 1 || string(got[0].Value) != `{"key":"bad","n":1}` || got[0].Sequence != 41 || !strings.HasSuffix(got[0].Reason, "responded with 400") || taken.Load() != 3 {
		t.Errorf("letters %v, %d rows taken", got, taken.Load())
	}
	if err := op.Close(); err != nil {
		t.Error(err)
	}
}
