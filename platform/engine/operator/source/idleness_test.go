package source

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

const (
	second   = int64(1_000_000)
	stepSize = second / 10
)

// simulation runs the tasks of one or more sources on several workers in virtual time. All tasks
// feed one operator, which counts the rows that arrive behind its watermark.
type simulation struct {
	t       *testing.T
	rng     *rand.Rand
	now     int64
	config  string
	logs    [][][]logRecord // by source and partition
	read    [][]int         // records delivered, by source and partition
	stored  bool            // the connector reports when records were stored
	latency int64           // the longest time a record takes to reach its reader

	tasks    []*simulatedTask
	trackers []*operator.WatermarkTracker // by worker
	items    [][]snapshot.Item            // of the last checkpoint, by source
	merger   *element.Merger

	pollInterval time.Duration

	watermark  int64
	rows, late int
	overdue    int // late rows that the source has reported
}

type logRecord struct{ event, stored, visible int64 }

type simulatedTask struct {
	*simulation
	source, channel int
	op              *Operator
	reported        map[string]bool // splits whose reader has reported its state
}

func newSimulation(t *testing.T, seed uint64, sources, partitions int) *simulation {
	s := &simulation{
		t: t, rng: rand.New(rand.NewPCG(seed, 1)), now: 1000 * second, config: `{"event_time":"at"}`, stored: true,
		latency: second, watermark: element.MinTime, items: make([][]snapshot.Item, sources),
	}
	for range sources {
		s.logs, s.read = append(s.logs, make([][]logRecord, partitions)), append(s.read, make([]int, partitions))
	}
	t.Cleanup(s.close)
	return s
}

func (k *simulatedTask) Emit(_ int, b *batch.Batch) error {
	defer b.Release()
	for i := range b.Len() {
		k.rows++
		if b.Times[b.Row(i)] <= k.watermark {
			k.late++
			if latest, ok := k.op.ctx.Watermarks.Overdue(); ok && b.Times[b.Row(i)] <= latest {
				k.overdue++
			}
		}
	}
	return nil
}

func (k *simulatedTask) Watermark(w element.Watermark) error {
	merged, _ := k.merger.Update(k.channel, w)
	k.watermark = max(k.watermark, merged.Time)
	return nil
}

// start restores the job from the last checkpoint.
func (s *simulation) start(parallelism, workers int) {
	g := &jobgraph.Graph{Stages: []jobgraph.Stage{{Operators: []jobgraph.Operator{{Kind: "window"}}}}}
	for source := range s.logs {
		g.Stages[0].Operators = append(g.Stages[0].Operators, jobgraph.Operator{ID: fmt.Sprint(source), Kind: Kind, Config: json.RawMessage(s.config)})
	}
	for range workers {
		s.trackers = append(s.trackers, NewTracker(g, g.Regions()[0], workers-1, TimeUse{Native: true}))
	}
	s.merger = element.NewMerger(len(s.logs) * parallelism)
	for source, partitions := range s.logs {
		for task := range parallelism {
			k := &simulatedTask{simulation: s, source: source, channel: len(s.tasks), reported: map[string]bool{}}
			k.op = New(Deps{Open: func(context.Context, string, json.RawMessage, *schema.Schema) (connector.Source, error) {
				return watchedScript{newScript(len(partitions)), s.pollInterval}, nil
			}})
			s.check(k.op.Open(&operator.Context{
				Identity: operator.Identity{Operator: fmt.Sprint(source), Task: task, Parallelism: parallelism},
				Config:   json.RawMessage(s.config), Outputs: []*schema.Schema{rowSchema}, Restored: s.items[source], Output: k,
				Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{}, Clock: func() int64 { return s.now }, Wake: func() {},
				Watermarks: s.trackers[task%workers],
			}))
			s.tasks = append(s.tasks, k)
		}
	}
}

type watchedScript struct {
	*script
	pollInterval time.Duration
}

func (s watchedScript) PollInterval() time.Duration { return s.pollInterval }

func (watchedScript) Watched() bool { return true }

func (s *simulation) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// stop takes a checkpoint and closes the tasks. It returns when the job asked to be woken.
func (s *simulation) stop() (wakeAt int64) {
	clear(s.items)
	for _, k := range s.tasks {
		snap, err := k.op.Barrier(element.Barrier{ID: 1})
		s.check(err)
		s.items[k.source] = append(s.items[k.source], snap.Items...)
		wakeAt = max(wakeAt, snap.WakeAt)
	}
	s.close()
	return wakeAt
}

func (s *simulation) close() {
	for _, k := range s.tasks {
		s.check(k.op.Close())
	}
	s.tasks, s.trackers = nil, nil
}

func (s *simulation) publish(source, partition int, event int64) {
	log := &s.logs[source][partition]
	*log = append(*log, logRecord{event: event, stored: s.now, visible: s.now + s.rng.Int64N(s.latency+1)})
}

// run lets time pass, during which the tasks take turns in random order.
func (s *simulation) run(duration int64) {
	for end := s.now + duration; s.now < end; s.now += stepSize {
		for _, i := range s.rng.Perm(len(s.tasks)) {
			s.tasks[i].step()
		}
		s.exchange()
	}
}

func (s *simulation) exchange() {
	for _, to := range s.trackers {
		for id, tracker := range to.Sources {
			others := operator.SourceProgress{Watermark: element.MinTime}
			for _, from := range s.trackers {
				if from != to {
					others = others.Merge(from.Sources[id].Local())
				}
			}
			tracker.SetRemote(others, s.now)
		}
	}
}

// step delivers at most one record per split, in place of the split's reader.
func (k *simulatedTask) step() {
	for i, sp := range k.op.splits {
		partition := k.op.ctx.Task + i*k.op.ctx.Parallelism
		log, next := k.logs[k.source][partition], &k.read[k.source][partition]
		f := connector.Fetch{Drained: true}
		switch {
		case *next < len(log) && log[*next].visible <= k.now:
			f = rows(log[*next].event, 0)
			if k.stored {
				f.Stored = log[*next].stored
			}
			*next++
			f.Drained = *next == len(log) || log[*next].visible > k.now
		case k.reported[sp.id]:
			continue
		}
		k.reported[sp.id], f.After = true, connector.Position("0")
		sp.queue <- fetched{Fetch: f}
	}
	for more := true; more; {
		var err error
		more, err = k.op.Poll()
		k.check(err)
	}
	k.check(k.op.Timers(k.now))
}

func (s *simulation) resting() bool {
	return !slices.ContainsFunc(s.tasks, func(k *simulatedTask) bool { return !k.op.CanSleep() })
}

func (s *simulation) expectWatermark(when string, want int64) {
	s.t.Helper()
	if s.watermark != want {
		s.t.Fatalf("%s: watermark %d, want %d", when, s.watermark, want)
	}
}

func TestOrderedRowsAreNeverLate(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			const partitions = 6
			sources := 1 + int(seed%2)
			s := newSimulation(t, seed, sources, partitions)
			s.stored = seed%4 < 2
			start := func() {
				parallelism := 1 + s.rng.IntN(partitions)
				s.start(parallelism, 1+s.rng.IntN(min(parallelism, 3)))
			}
			published, event := 0, int64(0)
			burst := func() {
				from := event
				for source := range sources {
					event = from
					for range 12 {
						event += 1 + s.rng.Int64N(second)
						s.publish(source, s.rng.IntN(partitions-1), event) // the last partition stays empty
						published++
					}
					s.run(s.rng.Int64N(5 * second)) // the next source receives the same period later
				}
				event = from + 12*second
			}
			start()
			for range 12 {
				burst()
				switch s.rng.IntN(5) {
				case 0: // sleep, then wake with a different parallelism
					s.run(15 * second)
					s.stop()
					s.now += 3600 * second
					start()
				case 1: // stop, then catch up
					s.stop()
					burst()
					burst()
					s.now += 20 * second
					start()
				case 2: // all sources become idle
					s.run(70 * second)
				default:
					s.run(s.rng.Int64N(20 * second))
				}
			}
			event += second
			s.publish(0, 0, event)
			s.run(90 * second)
			if s.late != 0 || s.rows != published+1 {
				t.Errorf("%d of %d rows arrived, %d of them late", s.rows, published+1, s.late)
			}
			s.expectWatermark("after the last row", event-1)
			if !s.resting() {
				t.Error("the job cannot sleep")
			}
		})
	}
}

func TestQuietPartitionsAdoptTheWatermarkOfOtherWorkers(t *testing.T) {
	s := newSimulation(t, 1, 1, 3)
	s.latency = 0
	s.start(3, 3)
	s.publish(0, 0, 100)
	s.run(2*second - stepSize)
	s.expectWatermark("before the delay of empty partitions", element.MinTime)
	s.run(second / 2)
	s.expectWatermark("after the delay of empty partitions", 99)

	s.publish(0, 1, 200)
	s.run(10*second - stepSize)
	s.expectWatermark("before the delay of a partition that had rows", 99)
	if s.resting() {
		t.Error("the job may sleep before its watermark is complete")
	}
	s.run(second / 2)
	s.expectWatermark("after the delay of a partition that had rows", 199)
	if !s.resting() {
		t.Error("the job cannot sleep")
	}
}

func TestAPartitionThatKeepsReceivingRowsKeepsItsOwnWatermark(t *testing.T) {
	s := newSimulation(t, 1, 1, 2)
	s.latency = 0
	s.start(2, 2)
	for i := range int64(20) {
		s.publish(0, 0, 3600*second+i)
		s.publish(0, 1, 1+i) // an hour behind
		s.run(8 * second)
	}
	if s.late != 0 {
		t.Errorf("%d rows are late", s.late)
	}
}

func TestOldRecordsAreAdoptedWithoutTheFullDelay(t *testing.T) {
	s := newSimulation(t, 1, 1, 2)
	s.publish(0, 0, 100)
	s.publish(0, 1, 200)
	s.now += 3600 * second
	s.start(2, 2)
	s.run(3 * second)
	s.expectWatermark("after catching up", 199)
}

// The partitions of a hybrid source report that they are fully read until its files have ended.
func TestABacklogThatAppearsInOnePartitionFirstIsNotLate(t *testing.T) {
	s := newSimulation(t, 1, 1, 2)
	s.publish(0, 0, 100)
	s.publish(0, 1, 200)
	s.now += 3600 * second
	s.logs[0][0][0].visible, s.logs[0][1][0].visible = s.now+31*second, s.now+30*second
	s.start(2, 2)
	s.run(45 * second)
	if s.rows != 2 || s.late != 0 {
		t.Errorf("%d rows arrived, %d of them late", s.rows, s.late)
	}
}

func TestNothingIsAdoptedWhileTheSourceIsUnreachable(t *testing.T) {
	s := newSimulation(t, 1, 1, 2)
	s.latency = 0
	s.start(2, 1)
	s.publish(0, 0, 100)
	s.publish(0, 1, 100)
	s.run(second)
	meter := s.tasks[1].op.ctx.Meter
	meter.Hear("connection refused")
	s.publish(0, 0, 200)
	s.run(120 * second)
	meter.Hear("")
	s.run(9 * second)
	s.expectWatermark("shortly after the outage", 99)
	s.run(2 * second)
	s.expectWatermark("after the outage", 199)
}

func TestASilentSourceBecomesIdleAfterOneMinuteEvenIfThePipelineSleeps(t *testing.T) {
	s := newSimulation(t, 1, 2, 2)
	s.latency = 0
	s.start(2, 2)
	s.publish(0, 0, 100)
	s.run(20 * second)
	silent := func() *operator.Splits { return s.tasks[2].op.ctx.Meter.Splits.Load() }
	if !s.resting() || !silent().Blocking || silent().Idle {
		t.Fatalf("resting: %t; the silent source reports %+v", s.resting(), silent())
	}
	if wakeAt := s.stop(); wakeAt != s.now+60*second {
		t.Fatalf("the job is woken after %d µs, want one minute", wakeAt-s.now)
	}
	s.now += 60 * second
	s.start(1, 1)
	s.run(second)
	s.expectWatermark("before the readers have confirmed the silence", element.MinTime)
	if s.resting() {
		t.Error("the job may sleep again before the source is idle")
	}
	s.run(2 * second)
	s.expectWatermark("after the sleep", 99)
	if got := s.tasks[1].op.ctx.Meter.Splits.Load(); !got.Idle || got.Blocking {
		t.Errorf("the silent source reports %+v", got)
	}
	if got := s.tasks[0].op.ctx.Meter.Splits.Load(); got.Idle {
		t.Errorf("the leading source reports %+v", got)
	}
	if resting, wakeAt := s.resting(), s.stop(); !resting || wakeAt != 0 {
		t.Errorf("resting: %t, woken at %d", resting, wakeAt)
	}
}

func TestAnExplicitIdleTimeoutReplacesTheDefaultPolicy(t *testing.T) {
	for _, c := range []struct{ idleMs, after, want int64 }{{500, second, 199}, {30_000, 25 * second, 99}, {NeverIdle, 120 * second, 99}} {
		s := newSimulation(t, 1, 1, 2)
		s.config, s.latency = fmt.Sprintf(`{"event_time":"at","idle_ms":%d}`, c.idleMs), 0
		s.start(2, 2)
		s.publish(0, 0, 100)
		s.publish(0, 1, 200)
		s.run(c.after)
		s.expectWatermark(s.config, c.want)
		if want := c.idleMs != 30_000; s.resting() != want {
			t.Errorf("%s: resting is %t, want %t", s.config, !want, want)
		}
	}
}
