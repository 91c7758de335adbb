package metamorphic

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/auto"
	"github.com/weirstream/weir/platform/store/state/disk"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const (
	names scenario.Names = ""
	// stallTimeout is how long a run waits for a checkpoint or the end of the input.
	stallTimeout = 30 * time.Second
)

// workerRun is a case on one worker, for which it acts as the leader.
type workerRun struct {
	*workertest.Run
	t        *testing.T
	c        *scenario.Case
	graph    *jobgraph.Graph
	edges    edgeChecker
	warnings string // of the plan
	frozen   bool   // the plan warns that it does not maintain a condition on the current time

	parallelism int
	spelling    uint64
	contents    []model.Contents
	topics      map[string]*memoryTopic
	bad         map[string]int // invalid records by topic
	unmatched   int            // deletes
	sequence    uint64         // of the last record
	deletions   []model.Event  // that follow the steps
	stored      []storedEvent
	compared    map[string]int // the changes of each sink at the last published checkpoint
	unpublished bool           // a checkpoint was committed since then
	ended       bool           // the job had ended before the last checkpoint
	reached     func(feature string)

	mu           sync.Mutex
	destinations map[string]*memoryDestination // by topic
}

// runOnWorker runs a case, and adds the kinds of its operators to reached.
func runOnWorker(t *testing.T, c *scenario.Case, reached func(name string)) (f *failure) {
	guest() // it must not be created in virtual time
	c.Endpoint = memoryEndpoint
	run := func(t *testing.T) {
		r := &workerRun{
			t: t, c: c, parallelism: c.Options.Parallelism, spelling: c.Options.Spelling, reached: reached, compared: map[string]int{},
			topics: map[string]*memoryTopic{}, bad: map[string]int{}, destinations: map[string]*memoryDestination{},
		}
		if f = r.run(); r.graph != nil {
			for _, o := range r.graph.Operators() {
				reached(o.Kind)
			}
		}
		time.Sleep(maxLatency) // for the requests of the last attempt
	}
	defer time.AfterFunc(*hangTime, func() { reportHang(c) }).Stop()
	synctest.Test(t, run)
	return f
}

func (r *workerRun) run() *failure {
	r.createTopics()
	if f := r.replan(); f != nil {
		return f
	}
	closeState := func() {}
	r.Run = workertest.New(r.t, r.graph, memblob.New(memblob.Options{}), r.newOperator, func(o *worker.Options) {
		if !r.c.Options.LazyRestore {
			o.EagerBytes = 1 << 30
		}
		if o.NewObserver = r.edges.newObserver; r.c.Options.Memory != "" {
			closeState = r.limitMemory(o)
		}
	})
	defer closeState()
	defer r.Worker.Close()
	r.WireEncoding, r.Ephemeral = r.c.Options.Wire, r.c.Options.Mode == scenario.AdHoc
	r.Start()
	for i, step := range r.c.Steps {
		if i == r.c.Options.LoadSteps {
			r.closeTopics(false)
		}
		if f := r.step(step); f != nil {
			return f
		}
	}
	return r.finish()
}

// limitMemory puts state on disk, and returns the function that deletes it.
func (r *workerRun) limitMemory(o *worker.Options) func() {
	o.SpillDir = r.t.TempDir()
	store, err := disk.OpenStore(disk.StoreOptions{Dir: r.t.TempDir(), TierBytes: []int64{0, 1, 4 << 10}[r.c.Seed%3], Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		r.t.Fatal(err)
	}
	o.NewState = func(_ jobgraph.Backend, so state.Options) (state.Backend, error) {
		return auto.Open(so, auto.Options{Store: func() (*disk.Store, error) { return store, nil }, OnDisk: r.c.Options.Memory == "disk", MinSpillBytes: 1, PartitionBytes: 1 << 10})
	}
	if r.c.Options.Memory == "tiny" {
		const limit = 256 << 20
		o.OpenAccount = func(name string) *memory.Account {
			// Operators that can spill must do so immediately, but the others still get their buffers.
			account := memory.NewRoot(limit).Child(memory.Pipeline, name, limit)
			account.Charge(account.SpillableLimit())
			return account
		}
	}
	return func() { store.Close() }
}

func (r *workerRun) createTopics() {
	for i := range r.c.Tables {
		table, name := &r.c.Tables[i], names.Input(i)
		r.contents = append(r.contents, model.Contents{Table: table})
		r.topics[name] = &memoryTopic{name: name, fetchRows: r.c.Options.FetchRows, partitions: make([][]storedRecord, table.Partitions), changed: make(chan struct{})}
		for _, row := range table.Rows {
			r.publish([]model.Event{{Table: i, Row: row}})
		}
	}
}

// closeTopics ends the bounded table, or all tables.
func (r *workerRun) closeTopics(all bool) {
	for i, table := range r.c.Tables {
		if topic := r.topics[names.Input(i)]; all || table.Form == model.Static {
			topic.update(func() { topic.closed = true })
		}
	}
}

func (r *workerRun) publish(events []model.Event) {
	for _, e := range events {
		topic, id := r.topics[names.Input(e.Table)], int(e.Row[model.ID].(int64))
		at := split{topic.name, max(id, -id) % len(topic.partitions)}
		isKeyless := r.c.OmitsKeys(e.Table) && id >= 0
		if isKeyless {
			at.partition = len(r.stored) % len(topic.partitions)
		}
		partition, records := &topic.partitions[at.partition], []storedRecord{}
		for _, record := range r.contents[e.Table].Apply(e) {
			if r.sequence++; isKeyless && record.Value != nil {
				record.Key = nil
			}
			records = append(records, storedRecord{record, r.sequence})
		}
		r.stored = append(r.stored, storedEvent{e, at, len(*partition), len(*partition) + len(records)})
		topic.update(func() { *partition = append(*partition, records...) })
		if e.Bad {
			r.bad[topic.name]++
		} else if e.Unmatched {
			r.unmatched++
		}
	}
}

func (r *workerRun) newOperator(kind string) (operator.Operator, error) {
	var deps registry.Deps
	deps.Functions.Modules, deps.Functions.Endpoints, deps.Sink.BufferBytes = guest().store, memoryEndpoints, r.c.Options.SinkRows
	deps.Source.Open = func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
		if kind == connectors.Topic {
			return openMemorySource(r.topics, options, rows)
		}
		return connectors.OpenSource(ctx, connectors.Environment{}, kind, options, rows)
	}
	deps.Sink.Open = func(_ context.Context, _ string, options json.RawMessage, _ *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
		var o struct{ Topic string }
		json.Unmarshal(options, &o)
		if topic := path.Base(o.Topic); !r.Ephemeral || topic == planner.DeadLetterTopic(names.Pipeline()) {
			return r.destination(topic), nil
		}
		return r.destination(names.Output(0)), nil
	}
	deps.Lookup.Open = func(_ context.Context, _ string, options json.RawMessage, key []string, rows *schema.Schema) (connector.Lookup, error) {
		var o struct{ Table string }
		lookup, err := &memoryLookup{key: key, rows: rows}, json.Unmarshal(options, &o)
		for _, records := range r.topics[o.Table].partitions {
			lookup.records = append(lookup.records, records...)
		}
		return lookup, err
	}
	return registry.New(kind, deps)
}

func (r *workerRun) destination(topic string) *memoryDestination {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.destinations[topic] == nil {
		r.destinations[topic] = &memoryDestination{published: map[string]bool{}, ephemeral: r.Ephemeral}
	}
	return r.destinations[topic]
}

func (r *workerRun) step(step scenario.Step) *failure {
	switch step.Action {
	case scenario.Publish:
		r.publish(step.Events)
		return nil
	case scenario.Pause:
		time.Sleep(time.Duration(step.N) * time.Millisecond)
		return nil
	case scenario.Kill:
		time.Sleep(time.Millisecond)
	case scenario.Age:
		if f := r.drain(); f != nil {
			return f
		}
	default:
		// Some rescales come between the commit and the publication.
		if f := r.checkpoint(step.Action != scenario.Rescale || step.N%2 == 0); f != nil || step.Action == scenario.Checkpoint {
			return f
		}
	}
	if f := r.failed(); f != nil {
		return f
	}
	r.Kill()
	var f *failure
	switch step.Action {
	case scenario.Rescale:
		r.parallelism = step.N
		f = r.replan()
	case scenario.Respell:
		r.spelling = uint64(step.N)
		f = r.replan()
	case scenario.Sleep:
		time.Sleep(time.Duration(step.N) * time.Millisecond)
	case scenario.Age:
		time.Sleep(time.Duration(step.N) * time.Hour)
	case scenario.Forget:
		r.dropState()
	}
	if f != nil {
		return f
	}
	r.Regions = make([]uint64, len(r.graph.Regions()))
	if err := r.Restart(model.Sequence(len(r.Regions))...); err != nil {
		return failf("cannot restart", "%v", err)
	}
	return nil
}

func (r *workerRun) failed() *failure {
	if failures := r.Heard().Failures; len(failures) > 0 {
		return failf("job failed: "+generatedNames.ReplaceAllString(fmt.Sprintf("%.60v", failures[0].Err), "#"), "%v", failures[0].Err)
	}
	return nil
}

func (r *workerRun) await(what string, done func(workertest.Heard) bool) *failure {
	for wait, start := time.Millisecond, time.Now(); !done(r.Heard()); wait = min(wait+wait/4, 100*time.Millisecond) {
		if f := r.failed(); f != nil {
			return f
		}
		if time.Since(start) > stallTimeout {
			return failf("stalled", "timed out waiting for %s", what)
		}
		time.Sleep(wait)
	}
	return nil
}

func (r *workerRun) checkpoint(publish bool) *failure {
	if f := r.await("the tasks to start", func(h workertest.Heard) bool { return h.Running }); f != nil {
		return f
	}
	r.ended = r.Heard().Ended
	id := r.Trigger()
	if f := r.await("a checkpoint", func(workertest.Heard) bool { return r.Commit(id) }); f != nil {
		return f
	}
	if publish {
		r.Notice()
		if f := r.await("the output", func(h workertest.Heard) bool { return len(h.Published) > 0 && h.Published[len(h.Published)-1] == id }); f != nil {
			return f
		}
		r.LastSeen = true
	}
	if f := r.compareCheckpoint(publish); f != nil {
		return f
	}
	r.unpublished = !publish
	return r.edges.commit(id, r.c.Options.TTL == scenario.ShortTTL || r.c.Options.TTL == scenario.LongTTL)
}

// drain takes checkpoints until one has no output, because a sink with a full buffer pauses the sources until the next one.
// Requests to endpoints can also wait for a checkpoint.
func (r *workerRun) drain() *failure {
	for before, start := -1, time.Now(); time.Since(start) < stallTimeout; {
		time.Sleep(10 * time.Millisecond)
		waiting := r.hasWaitingRows()
		if f := r.checkpoint(true); f != nil {
			return f
		}
		written := len(r.destination(planner.DeadLetterTopic(names.Pipeline())).written())
		for i := range r.c.Queries {
			written += len(r.destination(names.Output(i)).written())
		}
		if !waiting && (written == before || r.c.Options.SinkRows == 0) {
			return nil
		}
		before = written
	}
	return failf("stalled", "timed out draining the job")
}

func (r *workerRun) hasWaitingRows() bool {
	if job := r.Worker.Job(workertest.UID); job != nil {
		for _, task := range job.Tasks() {
			for i, meter := range task.Meters() {
				if registry.Awaits(&task.Stage().Operators[i]) && meter.MessagesWaiting.Load() > 0 {
					return true
				}
			}
		}
	}
	return false
}
