package wakeup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
)

// patience is a timeout that allows for a machine that is ten times slower.
const patience = 2 * time.Minute

type rig struct {
	t     *testing.T
	log   *embednats.Server
	nc    *nats.Conn
	blobs blob.Store
	bell  *Watcher
}

func newRig(t *testing.T) *rig {
	server, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	r := &rig{t: t, log: server, blobs: memblob.New(memblob.Options{})}
	if r.nc, err = server.Connect(t.Name()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.nc.Close)
	r.bell = New(Options{Conn: r.nc, Blobs: r.blobs, Log: slog.New(slog.DiscardHandler), Topic: func(_ context.Context, namespace, name string) (jetstream.Topic, error) {
		if name == "gone" {
			return jetstream.Topic{}, fmt.Errorf("no topic %s: %w", name, connector.ErrPermanent)
		}
		return r.topic(namespace, name), nil
	}})
	return r
}

func (r *rig) run() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { r.bell.Run(ctx) })
	r.t.Cleanup(func() { cancel(); running.Wait() })
}

func (r *rig) topic(namespace, name string) jetstream.Topic {
	t := jetstream.Topic{Namespace: namespace, Name: name, Partitions: 2, Incarnation: 1}
	if name == "sharded" {
		t.Streams = 2
	}
	return t.Normalize()
}

func (r *rig) create(name string) {
	r.t.Helper()
	if err := jetstream.Create(r.t.Context(), r.nc, r.topic("default", name)); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) publish(name string) {
	r.t.Helper()
	js, err := nats_js.New(r.nc)
	if err == nil {
		_, err = js.Publish(r.t.Context(), name+".key", []byte("{}"))
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

// sleeps creates the graph and the checkpoint of a pipeline that has read its topics up to the given offset.
func (r *rig) sleeps(uid string, read uint64, topics ...string) scheduler.Listen {
	r.t.Helper()
	g := &jobgraph.Graph{Version: 1}
	var ops []snapshot.OperatorSnapshot
	for i, topic := range topics {
		id := fmt.Sprint("in", i)
		config, err := json.Marshal(map[string]any{"connector": "topic", "options": map[string]any{"topic": "default/" + topic}})
		if far, ok := strings.CutPrefix(topic, "far-"); ok {
			config, err = json.Marshal(map[string]any{"connector": "far", "options": map[string]any{"place": far}})
		}
		if err != nil {
			r.t.Fatal(err)
		}
		g.Stages = append(g.Stages, jobgraph.Stage{ID: jobgraph.StageID(i), Name: id, Parallelism: 1, Operators: []jobgraph.Operator{{ID: id, Kind: source.Kind, Config: config, Outputs: []string{"a:int64"}}}})
		var items []snapshot.Item
		for p := range 2 {
			items = append(items, snapshot.Item{Kind: snapshot.KindSplit, Key: fmt.Sprint(p), Data: [][]byte{
				fmt.Appendf(nil, `{"position":{"incarnation":1,"sequence":%d},"watermark":0,"idle":true}`, read)}})
		}
		ops = append(ops, snapshot.OperatorSnapshot{Operator: id, Items: items})
	}
	part, err := snapshot.WritePart(r.t.Context(), r.blobs, snapshot.PartID{Pipeline: uid, Checkpoint: 7, Attempt: 1, Worker: "w"}, ops)
	if err != nil {
		r.t.Fatal(err)
	}
	m, err := snapshot.BuildManifest(nil, snapshot.Meta{Pipeline: uid, Checkpoint: 7, Attempt: 1, Revision: 1, Kind: snapshot.Checkpoint}, []*snapshot.Part{part})
	if err != nil {
		r.t.Fatal(err)
	}
	_, digest, err := snapshot.WriteManifest(r.t.Context(), r.blobs, m)
	if err != nil {
		r.t.Fatal(err)
	}
	text, err := json.Marshal(g)
	if err != nil {
		r.t.Fatal(err)
	}
	graph := catalog.Digest(sha256.Sum256(text))
	_, _ = r.blobs.Put(r.t.Context(), objects.Graph(graph), bytes.NewReader(text)) // it may already exist
	return scheduler.Listen{UID: uid, Attempt: 1, Graph: graph, Checkpoint: catalog.Checkpoint{ID: 7, Attempt: 1, Manifest: catalog.Digest(digest), Revision: 1}}
}

// listen subscribes and returns a channel that receives the callbacks.
func (r *rig) listen(l scheduler.Listen) chan bool {
	calls := make(chan bool, 100)
	r.bell.Listen(l, func(news, _ bool) { calls <- news })
	return calls
}

func (r *rig) want(calls chan bool, want bool) {
	r.t.Helper()
	select {
	case news := <-calls:
		if news != want {
			r.t.Fatalf("called with news %v, want %v", news, want)
		}
	case <-time.After(patience):
		r.t.Fatalf("not called; want news %v", want)
	}
}

func (r *rig) quiet(calls chan bool) {
	r.t.Helper()
	select {
	case news := <-calls:
		r.t.Fatalf("called with news %v", news)
	default:
	}
}

func TestARecordWakesAllPipelinesThatReadItsTopic(t *testing.T) {
	r := newRig(t)
	r.run()
	r.create("a")
	r.create("b")
	r.publish("a")
	r.want(r.listen(r.sleeps("behind", 0, "a")), true)
	one, two, other := r.listen(r.sleeps("one", 1, "a")), r.listen(r.sleeps("two", 1, "a")), r.listen(r.sleeps("other", 0, "b"))
	both := r.listen(r.sleeps("both", 1, "b", "a"))
	for _, calls := range []chan bool{one, two, other, both} {
		r.want(calls, false)
	}
	r.publish("a")
	for _, calls := range []chan bool{one, two, both} {
		r.want(calls, true)
	}
	r.quiet(other)
	r.publish("b")
	r.want(other, true)
	r.quiet(both)
	if n := len(r.bell.topics) + len(r.bell.subjects) + len(r.bell.sleepers); n != 0 {
		t.Errorf("%d things are left of those who were woken", n)
	}
}

func TestARecordInAnyStreamOfATopicWakesItsPipelines(t *testing.T) {
	r := newRig(t)
	r.run()
	r.create("sharded")
	publish := func(partition int) {
		if _, err := r.nc.Request(fmt.Sprintf("weir.t.default.sharded.%d.r", partition), nil, patience); err != nil {
			t.Fatal(err)
		}
	}
	for read := range uint64(2) {
		first := int(read) // each stream is first once
		calls := r.listen(r.sleeps(fmt.Sprint("asleep", read), read, "sharded"))
		r.want(calls, false)
		publish(first)
		r.want(calls, true)
		r.want(r.listen(r.sleeps(fmt.Sprint("behind", read), read, "sharded")), true)
		r.bell.Hush(fmt.Sprint("behind", read)) // or the next record can ring after the next sleeper has joined the topic
		publish(1 - first)
	}
}

func TestPollingCompensatesForALostNotification(t *testing.T) {
	for _, here := range []bool{false, true} {
		t.Run(fmt.Sprintf("log in this process %t", here), func(t *testing.T) { lose(t, here) })
	}
}

func lose(t *testing.T, here bool) {
	r := newRig(t)
	if here {
		r.bell.options.Streams = r.log.Streams
	}
	r.create("a")
	calls := r.listen(r.sleeps("p", 0, "a"))
	r.want(calls, false)
	// The subscriptions end, as they would if the connection broke at this moment.
	r.bell.mu.Lock()
	for sub := range r.bell.subjects {
		if err := sub.Unsubscribe(); err != nil {
			t.Error(err)
		}
	}
	r.bell.mu.Unlock()
	r.publish("a")
	r.quiet(calls)
	r.run()
	r.want(calls, true)
}

func TestACanceledSubscriptionIsNotNotified(t *testing.T) {
	r := newRig(t)
	r.run()
	r.create("a")
	calls, other := r.listen(r.sleeps("p", 0, "a")), r.listen(r.sleeps("q", 0, "a"))
	r.want(calls, false)
	r.want(other, false)
	r.bell.Hush("p")
	r.publish("a")
	r.want(other, true)
	r.quiet(calls)
}

func TestAnErrorThatOnlyTasksCanReportWakesThePipeline(t *testing.T) {
	r := newRig(t)
	r.create("a")
	r.want(r.listen(r.sleeps("p", 0, "gone")), true)
	r.want(r.listen(r.sleeps("q", 0, "streamless")), true)
}

// A pipeline that has never run starts with the existing records.
func TestTheFirstRecordWakesAPipelineThatHasNeverRun(t *testing.T) {
	r := newRig(t)
	r.run()
	r.create("a")
	r.create("b")
	unborn := func(uid string, topics ...string) scheduler.Listen {
		return scheduler.Listen{UID: uid, Graph: r.sleeps(uid, 0, topics...).Graph}
	}
	one, other := r.listen(unborn("p", "a")), r.listen(unborn("q", "b"))
	r.want(one, false)
	r.want(other, false)
	r.publish("a")
	r.want(one, true)
	r.want(r.listen(unborn("late", "b", "a")), true)
	r.quiet(other)
}

// Whenever a record arrives, either the poll or the subscription detects it.
func TestNoRecordIsMissedBetweenSubscribingAndPolling(t *testing.T) {
	r := newRig(t)
	r.run()
	r.create("a")
	seed := testseed.Next(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	for read := range uint64(200) {
		l := r.sleeps("p", read, "a")
		wait := time.Duration(rng.IntN(2000)) * time.Microsecond
		published := make(chan struct{})
		go func() {
			defer close(published)
			time.Sleep(wait)
			r.publish("a")
		}()
		calls := r.listen(l)
		for news := false; !news; {
			select {
			case news = <-calls:
			case <-time.After(patience):
				t.Fatalf("record %d was neither seen nor heard", read+1)
			}
		}
		<-published
	}
}
