package sink

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/file"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

var rowSchema = schema.MustParse("key:utf8,n:int64")

var topic = jetstream.Topic{Name: "out", Partitions: 2, Incarnation: 1}.Normalize()

func serve(t *testing.T) *nats.Conn {
	t.Helper()
	s, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	nc, err := s.Connect(t.Name())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	if err := jetstream.Create(t.Context(), nc, topic); err != nil {
		t.Fatal(err)
	}
	return nc
}

// held lets a test hold Publish back, or make it fail, on its way to the real sink.
type held struct {
	connector.Sink
	gate func(connector.Transaction) error
}

func (h held) Publish(ctx context.Context, t connector.Transaction) error {
	if err := h.gate(t); err != nil {
		return err
	}
	return h.Sink.Publish(ctx, t)
}

type rig struct {
	t  *testing.T
	op *Operator
	nc *nats.Conn

	mu        sync.Mutex
	published []uint64
	failed    error
	changed   chan struct{}
}

type rigOptions struct {
	task         int
	config       string
	restored     []snapshot.Item
	restoredFrom uint64
	gate         func(connector.Transaction) error
	wrap         func(connector.Sink) connector.Sink
	onDisk       func() func(context.Context) (bool, error)
	bufferBytes  int
	store        operator.OutputStore
	control      *operator.CheckpointControl
}

func openRig(t *testing.T, nc *nats.Conn, o rigOptions) *rig {
	t.Helper()
	if o.config == "" {
		o.config = "{}"
	}
	r := &rig{t: t, nc: nc, changed: make(chan struct{}, 100)}
	r.op = New(Deps{OnDisk: o.onDisk, BufferBytes: o.bufferBytes, Open: func(_ context.Context, _ string, _ json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
		s, err := jetstream.NewSink(nc, jetstream.SinkConfig{Topic: topic, Schema: rows, Key: "key", Guarantee: plan.Guarantee})
		if err == nil && o.wrap != nil {
			return o.wrap(s), nil
		}
		if err != nil || o.gate == nil {
			return s, err
		}
		return held{s, o.gate}, nil
	}})
	err := r.op.Open(&operator.Context{
		Identity: operator.Identity{PipelineUID: "p1", Operator: "out", Task: o.task, Parallelism: 2},
		Config:   json.RawMessage(o.config), Inputs: []*schema.Schema{rowSchema}, Restored: o.restored, RestoredFrom: o.restoredFrom,
		Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{}, OutputStore: o.store, Checkpoints: o.control,
		Published: func(id uint64) {
			r.mu.Lock()
			r.published = append(r.published, id)
			r.mu.Unlock()
			r.changed <- struct{}{}
		},
		Fail: func(err error) {
			r.mu.Lock()
			r.failed = err
			r.mu.Unlock()
			r.changed <- struct{}{}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.close)
	if o.restoredFrom > 0 { // the other tasks are open
		r.op.Committed(operator.Commit{Checkpoint: o.restoredFrom})
	}
	return r
}

func (r *rig) close() {
	if err := r.op.Close(); err != nil {
		r.t.Error(err)
	}
}

func (r *rig) write(from, count int) {
	r.t.Helper()
	b := batch.NewBuilder(rowSchema)
	for i := from; i < from+count; i++ {
		b.Column(0).AppendString("k" + strconv.Itoa(i%5))
		b.Column(1).AppendInt64(int64(i))
		b.EndRow(int64(i))
	}
	if err := r.op.Process(0, b.Finish("", 0)); err != nil {
		r.t.Fatal(err)
	}
}

// barrier returns the snapshot without its marks, which markedJob covers.
func (r *rig) barrier(id uint64) operator.Snapshot {
	r.t.Helper()
	s, err := r.op.Barrier(element.Barrier{ID: id, Actions: element.Checkpoint})
	if err != nil {
		r.t.Fatal(err)
	}
	s.Items = slices.DeleteFunc(s.Items, func(it snapshot.Item) bool {
		return it.Kind == snapshot.KindMarks || it.Kind == snapshot.KindPendingMarks
	})
	return s
}

// await waits until Published was reported for all of these, in this order.
func (r *rig) await(ids ...uint64) {
	r.t.Helper()
	deadline := time.After(time.Minute)
	for {
		r.mu.Lock()
		ok := slices.Equal(r.published, ids)
		have := slices.Clone(r.published)
		r.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-r.changed:
		case <-deadline:
			r.t.Fatalf("published %v, want %v; failed %v", have, ids, r.failed)
		}
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// stored lists the numbers that the topic holds, sorted; order per key is checked.
func stored(t *testing.T, nc *nats.Conn) []int64 {
	t.Helper()
	src, err := jetstream.NewSource(nc, jetstream.SourceConfig{Topic: topic, Schema: rowSchema, Bound: connector.UntilEnd})
	if err != nil {
		t.Fatal(err)
	}
	var all []int64
	for p := range topic.Partitions {
		r, err := src.Open(t.Context(), connector.Split{ID: strconv.Itoa(p)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		last := map[string]int64{}
		for {
			f, err := r.Next(t.Context())
			if err != nil {
				break
			}
			if f.Batch == nil {
				continue
			}
			for i := range f.Batch.Len() {
				key, n := string(f.Batch.Columns[0].BytesAt(i)), f.Batch.Columns[1].IntAt(i)
				if was, ok := last[key]; ok && was >= n {
					t.Errorf("key %s: %d behind %d", key, n, was)
				}
				last[key] = n
				all = append(all, n)
			}
			f.Batch.Release()
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
	slices.Sort(all)
	return all
}

func check(t *testing.T, nc *nats.Conn, count int) {
	t.Helper()
	got := stored(t, nc)
	for i, n := range got {
		if n != int64(i) {
			t.Fatalf("%d numbers, want %d; at %d stands %d", len(got), count, i, n)
		}
	}
	if len(got) != count {
		t.Fatalf("%d numbers, want %d", len(got), count)
	}
}

func TestOutputIsPublishedWhenItsCheckpointIsCommittedAndTheNextWaitsForThat(t *testing.T) {
	nc := serve(t)
	release := make(chan struct{})
	r := openRig(t, nc, rigOptions{gate: func(connector.Transaction) error { <-release; return nil }})
	r.write(0, 100)
	if s := r.barrier(1); s.Ready != nil || len(s.Items) != 1 || s.Items[0].Kind != snapshot.KindTransaction {
		t.Fatalf("%+v", s)
	}
	check(t, nc, 0)
	r.op.Committed(operator.Commit{Checkpoint: 1})
	r.write(100, 50)
	second := r.barrier(2)
	if second.Ready == nil || closed(second.Ready) {
		t.Error("the snapshot of epoch 2 may be acknowledged before epoch 1 is published")
	}
	if txns, _, err := readItems(second.Items, 0, 1, nil); err != nil || len(txns) != 1 || txns[0].Checkpoint != 2 {
		t.Errorf("epoch 2 holds %v, %v", txns, err)
	}
	close(release)
	<-second.Ready
	check(t, nc, 100)
	r.await(1)
	r.op.Committed(operator.Commit{Checkpoint: 2})
	r.op.Committed(operator.Commit{Checkpoint: 2}) // as often as anyone likes
	r.await(1, 2)
	check(t, nc, 150)
}

func TestAnEpochWithoutOutputIsReportedAsPublishedToo(t *testing.T) {
	nc := serve(t)
	r := openRig(t, nc, rigOptions{})
	if s := r.barrier(1); len(s.Items) != 0 {
		t.Errorf("%+v", s)
	}
	r.op.Committed(operator.Commit{Checkpoint: 1})
	r.await(1)
}

func TestACheckpointThatWasGivenUpIsCarriedByTheNext(t *testing.T) {
	nc := serve(t)
	r := openRig(t, nc, rigOptions{})
	r.write(0, 10)
	r.barrier(1) // never committed
	r.write(10, 10)
	s := r.barrier(2)
	if s.Ready != nil {
		t.Error("epoch 2 waits for a checkpoint that was given up")
	}
	txns, _, err := readItems(s.Items, 0, 1, nil)
	if err != nil || len(txns) != 2 || txns[0].Checkpoint != 1 || txns[1].Checkpoint != 2 || len(s.Items) != 1 {
		t.Fatalf("%v %v", txns, err)
	}
	check(t, nc, 0)
	r.op.Committed(operator.Commit{Checkpoint: 2})
	r.await(2)
	check(t, nc, 20)
}

func TestRestoredTransactionsArePublishedByWhicheverTaskTheyFallTo(t *testing.T) {
	nc := serve(t)
	var items []snapshot.Item
	for task := range 2 {
		r := openRig(t, nc, rigOptions{task: task})
		r.write(task*10, 10)
		items = append(items, r.barrier(5).Items...)
		r.close() // before the commit is known here
	}
	// One task where there were two.
	r := openRig(t, nc, rigOptions{restored: items, restoredFrom: 5})
	r.write(20, 10)
	s := r.barrier(6)
	if s.Ready != nil {
		<-s.Ready
	}
	check(t, nc, 20)
	r.await(5)
	r.op.Committed(operator.Commit{Checkpoint: 6})
	r.await(5, 6)
	check(t, nc, 30)
	// And once more from the same checkpoint: a zombie.
	openRig(t, nc, rigOptions{restored: items, restoredFrom: 5}).await(5)
	check(t, nc, 30)
}

func TestPublishingIsTriedAgainUntilItSucceedsAndNothingIsDoubled(t *testing.T) {
	nc := serve(t)
	fails := 2
	r := openRig(t, nc, rigOptions{gate: func(connector.Transaction) error {
		if fails--; fails >= 0 {
			return errors.New("no route to host")
		}
		return nil
	}})
	r.write(0, 1000)
	r.barrier(1)
	r.op.Committed(operator.Commit{Checkpoint: 1})
	r.await(1)
	check(t, nc, 1000)
}

func TestDoubtAboutATransactionFailsTheTask(t *testing.T) {
	nc := serve(t)
	r := openRig(t, nc, rigOptions{gate: func(connector.Transaction) error { return connector.ErrInDoubt }})
	r.write(0, 1)
	r.barrier(1)
	r.op.Committed(operator.Commit{Checkpoint: 1})
	<-r.changed
	if !errors.Is(r.failed, connector.ErrInDoubt) || len(r.published) > 0 {
		t.Errorf("%v, published %v", r.failed, r.published)
	}
}

func TestACrashAtEveryPlaceOfACommitLeavesTheOutputOnce(t *testing.T) {
	for _, place := range []string{failpoint.SinkBeforePublish, failpoint.SinkChunkPublished, failpoint.SinkPublished} {
		nc := serve(t)
		next, from := uint64(1), uint64(0)
		var restored []snapshot.Item
		for round := range 6 {
			r := openRig(t, nc, rigOptions{restored: restored, restoredFrom: from})
			if from > 0 {
				r.await(from)
			}
			r.write(round*3000, 3000)
			restored, from = r.barrier(next).Items, next
			disarm := failpoint.Arm(place, 1+round%2, func() error {
				go r.op.stop() // the process is gone
				<-r.op.background.Done()
				return failpoint.ErrInjected
			})
			r.op.Committed(operator.Commit{Checkpoint: next})
			<-r.op.committer.doneOr(r.changed)
			r.close()
			disarm()
			next++
		}
		r := openRig(t, nc, rigOptions{restored: restored, restoredFrom: from})
		r.await(from)
		check(t, nc, 18000)
	}
}

// doneOr is closed when the committer has ended, or something was reported.
func (c *committer) doneOr(reported <-chan struct{}) <-chan struct{} {
	out := make(chan struct{})
	go func() {
		defer close(out)
		select {
		case <-c.done:
		case <-reported:
		}
	}()
	return out
}

func TestPublishedIsReportedWhenTheLogHasItOnItsDisk(t *testing.T) {
	nc := serve(t)
	r := openRig(t, nc, rigOptions{})
	r.close()
	reported := make(chan uint64, 1)
	ctx := &operator.Context{Published: func(id uint64) { reported <- id }, Meter: &operator.Meter{}, Log: slog.New(slog.DiscardHandler)}
	shown := make(chan uint64, 10)
	show := func(ctx context.Context, txn connector.Transaction) error {
		shown <- txn.Checkpoint
		return r.op.sink.Publish(ctx, txn)
	}
	disk := make(chan bool) // what it says: whether something may be lost
	onDisk := func() func(context.Context) (bool, error) {
		return func(context.Context) (bool, error) { return <-disk, nil }
	}
	c := newCommitter(show, ctx, onDisk, func() {}, nil)
	stop, cancel := context.WithCancel(t.Context())
	c.start(stop)
	c.add(newEpoch(1, []connector.Transaction{output(t, r, 1)}))
	c.committed(1)
	<-shown
	committed, _, _ := c.add(newEpoch(2, nil))
	ready := committed[0].published
	disk <- true // its machine was started anew
	<-shown      // so the output is published again, where it is not there
	select {
	case <-ready:
		t.Error("the next snapshot, which does not hold it, may be acknowledged before it is on the disk")
	case <-reported:
		t.Error("it is reported before it is on the disk")
	default:
	}
	disk <- false
	if id := <-reported; id != 1 {
		t.Errorf("checkpoint %d is reported", id)
	}
	<-ready
	cancel()
	c.wait()
}

func TestAnAtLeastOnceCheckpointWaitsUntilItsOutputIsOnTheDisk(t *testing.T) {
	nc := serve(t)
	disk := make(chan bool)
	r := openRig(t, nc, rigOptions{config: `{"guarantee":"at_least_once"}`, onDisk: func() func(context.Context) (bool, error) {
		return func(context.Context) (bool, error) { return <-disk, nil }
	}})
	r.write(0, 10)
	ready := r.barrier(1).Ready
	select {
	case <-ready:
		t.Fatal("it is ready before the output is on the disk")
	case disk <- false:
	}
	<-ready
	r.write(10, 10)
	r.barrier(2)
	disk <- true
	<-r.changed
	if r.failed == nil || !strings.Contains(r.failed.Error(), "may have lost output") {
		t.Errorf("after a loss the task goes on: %v", r.failed)
	}
}

func TestMemoryOfPublishedOutputIsFreeOnceNoSnapshotReadsIt(t *testing.T) {
	nc := serve(t)
	r := openRig(t, nc, rigOptions{})
	r.close()
	var c *committer
	freed := make(chan []uint64, 10)
	c = newCommitter(r.op.sink.Publish, &operator.Context{Published: func(uint64) {}, Meter: &operator.Meter{}}, onDisk, func() {
		var ids []uint64
		for _, txn := range c.takeWritten() {
			ids = append(ids, txn.Checkpoint)
		}
		freed <- ids
	}, nil)
	stop, cancel := context.WithCancel(t.Context())
	c.start(stop)
	for id := range uint64(2) {
		c.add(newEpoch(id+1, []connector.Transaction{output(t, r, id+1)}))
	}
	c.committed(1) // the snapshot of checkpoint 2 holds its output too, and is still being written
	if ids := <-freed; len(ids) > 0 {
		t.Errorf("the memory of %v is free while checkpoint 2 is written", ids)
	}
	c.committed(2)
	if ids := <-freed; !slices.Equal(ids, []uint64{1, 2}) {
		t.Errorf("behind checkpoint 2 the memory of %v is free, want that of 1 and 2", ids)
	}
	cancel()
	c.wait()
}

// output is a transaction of a few rows.
func output(t *testing.T, r *rig, checkpoint uint64) connector.Transaction {
	t.Helper()
	w, err := r.op.sink.Open(t.Context(), connector.WriterID{Pipeline: "p1", Sink: "out"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.Close() })
	b := batch.NewBuilder(rowSchema)
	b.Column(0).AppendString("k")
	b.Column(1).AppendInt64(int64(checkpoint))
	b.EndRow(0)
	rows := b.Finish("", 0)
	defer rows.Release()
	if err := w.Write(rows); err != nil {
		t.Fatal(err)
	}
	txn, err := w.Prepare(t.Context(), checkpoint)
	if err != nil {
		t.Fatal(err)
	}
	return txn
}

func TestAtLeastOnceOutputIsThereWithoutACheckpointWithinItsLinger(t *testing.T) {
	nc := serve(t)
	r := openRig(t, nc, rigOptions{config: `{"guarantee":"at_least_once","linger_ms":1}`})
	r.write(0, 100)
	for deadline := time.Now().Add(10 * time.Second); ; {
		if n := len(stored(t, nc)); n == 100 {
			break
		} else if time.Now().After(deadline) {
			t.Fatalf("%d numbers", n)
		}
	}
	r.write(100, 100)
	s := r.barrier(1)
	if len(s.Items) > 0 {
		t.Errorf("%+v", s)
	}
	<-s.Ready // the task goes on meanwhile; only the snapshot waits until all of it is there
	check(t, nc, 200)
	r.op.Committed(operator.Commit{Checkpoint: 1})
	r.await(1)
}

func TestOutputThatCouldNotBeSentIsInNoSnapshot(t *testing.T) {
	r := openRig(t, serve(t), rigOptions{config: `{"guarantee":"at_least_once"}`})
	lost := errors.New("the log refused it")
	r.op.mu.Lock()
	r.op.failed = lost // as lingered leaves it; the barrier comes before the task hears of it
	r.op.mu.Unlock()
	s := r.barrier(1)
	select {
	case <-s.Ready:
		t.Error("the snapshot counts as complete")
	case <-r.changed:
		if !errors.Is(r.failed, lost) {
			t.Errorf("the task failed by %v", r.failed)
		}
	}
}

func TestAPipelineThatStopsLeavesNoFileOpen(t *testing.T) {
	folder := t.TempDir() + "/"
	op := New(Deps{Open: func(_ context.Context, _ string, _ json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
		return file.NewSink(file.SinkConfig{Path: folder, Schema: rows, Guarantee: plan.Guarantee, Suffix: ".jsonl", RollAfter: time.Hour,
			NewEncoder: func() (format.Encoder, error) { return formats.NewEncoder("json", rows, format.Options{}) }})
	}})
	published := make(chan uint64, 10)
	err := op.Open(&operator.Context{
		Identity: operator.Identity{PipelineUID: "p1", Operator: "out", Parallelism: 1}, Config: json.RawMessage("{}"), Inputs: []*schema.Schema{rowSchema},
		Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{}, Published: func(id uint64) { published <- id }, Fail: func(err error) { t.Error(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := op.Close(); err != nil {
			t.Error(err)
		}
	}()
	r := &rig{t: t, op: op}
	files := func() int {
		names, err := filepath.Glob(folder + "*.jsonl")
		if err != nil {
			t.Fatal(err)
		}
		return len(names)
	}
	r.write(0, 10)
	r.barrier(1)
	op.Committed(operator.Commit{Checkpoint: 1})
	<-published
	if n := files(); n != 0 {
		t.Fatalf("%d files, though the first is neither full nor old", n)
	}
	if _, err := op.Barrier(element.Barrier{ID: 2, Actions: element.Checkpoint | element.Drain}); err != nil {
		t.Fatal(err)
	}
	op.Committed(operator.Commit{Checkpoint: 2})
	<-published
	if n := files(); n != 1 {
		t.Errorf("%d files after the last checkpoint, want 1", n)
	}
}

func TestDamagedTransactionItemsAreRefused(t *testing.T) {
	for _, data := range [][][]byte{nil, {[]byte("{")}, {[]byte(`[{"chunks":2}]`), {1}}, {[]byte(`[]`), {1}}, {[]byte(`[{"chunks":-1}]`)}} {
		if _, _, err := readItems([]snapshot.Item{{Kind: snapshot.KindTransaction, Key: "k", Data: data}}, 0, 1, nil); err == nil {
			t.Errorf("%q is accepted", data)
		}
	}
}

func TestAWritersStateFallsToOneTaskWhateverTheParallelism(t *testing.T) {
	var items []snapshot.Item
	for task := range 3 {
		some, err := makeItems(connector.WriterID{Pipeline: "p", Sink: "s", Task: task}, nil, []byte{byte(task)})
		if err != nil {
			t.Fatal(err)
		}
		items = append(items, some...)
	}
	for parallelism := 1; parallelism <= 5; parallelism++ {
		count := map[byte]int{}
		for task := range parallelism {
			_, states, err := readItems(items, task, parallelism, nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range states {
				count[s[0]]++
			}
		}
		if count[0] != 1 || count[1] != 1 || count[2] != 1 {
			t.Errorf("parallelism %d: %v", parallelism, count)
		}
	}
}

func FuzzTransactionItems(f *testing.F) {
	f.Add([]byte(`[{"writer":{"Pipeline":"p","Sink":"s","Task":1},"checkpoint":3,"meta":{},"chunks":1}]`), []byte("chunk"))
	f.Fuzz(func(t *testing.T, header, chunk []byte) {
		txns, err := readTransactions(snapshot.Item{Data: [][]byte{header, chunk}}, nil)
		if err != nil {
			return
		}
		n := 0
		for _, txn := range txns {
			n += len(txn.Chunks)
		}
		if n != 1 {
			t.Errorf("%d chunks of one", n)
		}
	})
}

// start runs a committer without an operator.
func (c *committer) start(ctx context.Context) {
	c.done = make(chan struct{})
	go c.run(ctx, c.publishOldest)
}
