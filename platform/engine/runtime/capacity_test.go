package runtime_test

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// manyKeys makes every key distinct, so that the tasks have the same load.
const manyKeys = 1 << 62

// backlog is a source with eight splits that never end. keys is the number of distinct keys.
type backlog struct{ keys int64 }

func (backlog) Close() error { return nil }

func (backlog) Splits(context.Context) (all []connector.Split, err error) {
	for i := range 8 {
		all = append(all, connector.Split{ID: fmt.Sprint(i)})
	}
	return all, nil
}

func (s backlog) Open(_ context.Context, split connector.Split, _ connector.Position) (connector.Reader, error) {
	return &backlogReader{backlog: s, rows: batch.NewBuilder(schema.MustParse(runtimetest.Columns)), next: int64(split.ID[0]) << 32}, nil
}

type backlogReader struct {
	backlog
	rows *batch.Builder
	next int64
}

func (r *backlogReader) Position() connector.Position { return fmt.Append(nil, r.next) }

func (r *backlogReader) Next(ctx context.Context) (connector.Fetch, error) {
	for range fetchsize.From(ctx).Take(fetchsize.Full) {
		r.next++
		for column, v := range []int64{r.next % r.keys, r.next, 0} {
			r.rows.Column(column).AppendInt64(v)
		}
		r.rows.EndRow(r.next)
	}
	return connector.Fetch{Batch: r.rows.Finish("", 0), After: r.Position()}, nil
}

// slowJob has a source, shuffles, and an operator that takes virtual time.
type slowJob struct {
	parallelism, shuffles int
	keys                  int64
	perBatch, perRow      time.Duration
}

func (j slowJob) graph() *jobgraph.Graph {
	columns := []string{runtimetest.Columns}
	g := &jobgraph.Graph{Version: jobgraph.FormatVersion}
	for i := range j.shuffles + 1 {
		id := jobgraph.StageID(i)
		head := jobgraph.Operator{ID: fmt.Sprint("head", i), Kind: source.Kind, Config: json.RawMessage(`{}`), Outputs: columns}
		if i > 0 {
			head.Kind, head.Inputs, head.Upstream = runtimetest.Pass, columns, []jobgraph.Port{{Operator: -1}}
			key := []string{"key", "seq"}[(j.shuffles-i)%2]
			g.Edges = append(g.Edges, jobgraph.Edge{From: id - 1, To: id, Schema: runtimetest.Columns, Partitioning: jobgraph.Hash, Key: []string{key}})
		}
		g.Stages = append(g.Stages, jobgraph.Stage{ID: id, Name: head.ID, Parallelism: j.parallelism, Operators: []jobgraph.Operator{head}})
	}
	last := &g.Stages[j.shuffles]
	last.Operators = append(last.Operators, jobgraph.Operator{ID: "slow", Kind: runtimetest.Pass, Inputs: columns, Outputs: columns, Upstream: []jobgraph.Port{{}}})
	if j.perBatch > 0 { // a task that mostly waits for the slow one
		id, tail := last.ID+1, jobgraph.Operator{ID: "tail", Kind: runtimetest.Pass, Inputs: columns, Outputs: columns, Upstream: []jobgraph.Port{{Operator: -1}}}
		g.Edges = append(g.Edges, jobgraph.Edge{From: id - 1, Operator: 1, To: id, Schema: runtimetest.Columns, Partitioning: jobgraph.Hash, Key: []string{"seq"}})
		g.Stages = append(g.Stages, jobgraph.Stage{ID: id, Name: tail.ID, Parallelism: j.parallelism, Operators: []jobgraph.Operator{tail}})
	}
	return g
}

// run takes one checkpoint after another. It returns the longest time that one took, and the rows per second in the
// second half of the run.
func (j slowJob) run(t *testing.T, length time.Duration) (longest time.Duration, throughput float64) {
	return j.runOn(t, backlog{j.keys}, time.Time{}, length)
}

// runOn is like run, but the operator takes no time before slowFrom.
func (j slowJob) runOn(t *testing.T, input connector.Source, slowFrom time.Time, length time.Duration) (longest time.Duration, throughput float64) {
	var processed atomic.Int64
	world := &runtimetest.World{Before: func(id operator.Identity, rows int) error {
		if id.Operator == "slow" && !time.Now().Before(slowFrom) {
			time.Sleep(j.perBatch + time.Duration(rows)*j.perRow)
			processed.Add(int64(rows))
		}
		return nil
	}}
	r := workertest.New(t, j.graph(), memblob.New(memblob.Options{}), func(kind string) (operator.Operator, error) {
		if kind != source.Kind {
			return world.NewOperator(kind)
		}
		return source.New(source.Deps{Open: func(context.Context, string, json.RawMessage, *schema.Schema) (connector.Source, error) {
			return input, nil
		}}), nil
	})
	r.Start()
	defer r.Kill()
	synctest.Wait()
	var began time.Time
	for range 2 {
		began = time.Now()
		for processed.Store(0); time.Since(began) < length/2; time.Sleep(length / 40) {
			triggered := time.Now()
			for id := r.Trigger(); !r.Commit(id); time.Sleep(10 * time.Millisecond) {
				if failures := r.Heard().Failures; len(failures) > 0 || time.Since(triggered) > time.Minute {
					t.Fatalf("checkpoint %d did not complete; failures: %v", id, failures)
				}
			}
			longest = max(longest, time.Since(triggered))
			r.Notice()
		}
	}
	return longest, float64(processed.Load()) / time.Since(began).Seconds()
}

func TestTheWorkBeforeABarrierIsBoundedInTime(t *testing.T) {
	const slow = 20 * time.Millisecond
	for name, c := range map[string]struct {
		job     slowJob
		optimum float64 // rows per second
	}{
		"within a chain":        {slowJob{2, 0, manyKeys, 0, slow}, 2 * 50},
		"after a shuffle":       {slowJob{2, 1, manyKeys, 0, slow}, 2 * 50},
		"after a wide shuffle":  {slowJob{8, 1, manyKeys, 0, slow}, 8 * 50},
		"after three shuffles":  {slowJob{4, 3, manyKeys, 0, slow}, 4 * 50},
		"with a single hot key": {slowJob{8, 1, 1, 0, slow}, 50},
		"at 1 ms per row":       {slowJob{4, 2, manyKeys, 0, time.Millisecond}, 4 * 1000},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				longest, throughput := c.job.run(t, 20*time.Second)
				t.Logf("the longest checkpoint took %s, at %.0f rows/s", longest, throughput)
				if longest > 3*time.Second || throughput < 0.7*c.optimum {
					t.Errorf("want at most 3s, and about %.0f rows/s", c.optimum)
				}
			})
		})
	}
}

// pausing delivers cheap rows, pauses, and then has a backlog. Its readers wait within a fetch, as real ones do.
type pausing struct {
	backlog
	cheap  int64         // rows per split
	gap    time.Duration // before each fetch of cheap rows
	resume time.Time
}

func (s pausing) Open(ctx context.Context, split connector.Split, at connector.Position) (connector.Reader, error) {
	r, err := s.backlog.Open(ctx, split, at)
	return &pausingReader{r, s}, err
}

type pausingReader struct {
	connector.Reader
	pausing pausing
}

func (r *pausingReader) Next(ctx context.Context) (connector.Fetch, error) {
	s := &r.pausing
	wait := time.Until(s.resume)
	if s.cheap > 0 && s.gap < wait {
		wait = s.gap
		if s.gap > 0 { // a trickle
			one := &fetchsize.Limit{}
			one.Begin(1)
			ctx = fetchsize.With(ctx, one)
		}
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
		return connector.Fetch{}, ctx.Err()
	}
	f, err := r.Reader.Next(ctx)
	s.cheap -= int64(f.Batch.Len())
	return f, err
}

// Each shuffle queues some small batches before the windows shrink. Full batches would take minutes.
func TestExpensiveRowsAfterCheapOnesDoNotDelayABarrier(t *testing.T) {
	for name, before := range map[string]pausing{"a burst": {cheap: 20_000}, "a trickle": {cheap: 20_000, gap: 200 * time.Millisecond}} {
		for shuffles := range 3 {
			t.Run(fmt.Sprint(name, ", shuffles: ", shuffles), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					before.keys, before.resume = manyKeys, time.Now().Add(3*time.Second)
					if before.gap > 0 {
						before.resume = time.Now().Add(time.Minute)
					}
					job := slowJob{2, shuffles, manyKeys, 0, 20 * time.Millisecond}
					if longest, _ := job.runOn(t, before, before.resume, 2*time.Until(before.resume)+10*time.Second); longest > 5*time.Second {
						t.Errorf("the longest checkpoint took %s, want at most 5s", longest)
					}
				})
			})
		}
	}
}

// A lookup join has such a cost. Smaller batches would not shorten the wait of a barrier, but only reduce the throughput.
func TestACostPerBatchDoesNotShrinkBatches(t *testing.T) {
	for name, job := range map[string]slowJob{
		"within a chain":  {1, 0, manyKeys, 500 * time.Millisecond, 0},
		"after a shuffle": {8, 1, manyKeys, 100 * time.Millisecond, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				optimum := fetchsize.Full / job.perBatch.Seconds()
				_, throughput := job.run(t, 2*time.Minute)
				if t.Logf("%.0f rows/s", throughput); throughput < 0.7*optimum {
					t.Errorf("want about %.0f rows/s", optimum)
				}
			})
		})
	}
}

// countingBacklog counts the fetches and the rows of its first splits.
type countingBacklog struct {
	backlog
	splits        int
	fetches, rows atomic.Int64
}

func (s *countingBacklog) Splits(ctx context.Context) ([]connector.Split, error) {
	all, err := s.backlog.Splits(ctx)
	return all[:s.splits], err
}

func (s *countingBacklog) Open(ctx context.Context, split connector.Split, at connector.Position) (connector.Reader, error) {
	r, err := s.backlog.Open(ctx, split, at)
	return countingReader{r, s}, err
}

type countingReader struct {
	connector.Reader
	counts *countingBacklog
}

func (r countingReader) Next(ctx context.Context) (connector.Fetch, error) {
	f, err := r.Reader.Next(ctx)
	r.counts.fetches.Add(1)
	r.counts.rows.Add(int64(f.Batch.Len()))
	return f, err
}

// The ideal fetch is a split's share of 100 ms of work for all tasks. The start and uneven shares make the mean smaller.
func TestWideShufflesDoNotShrinkFetches(t *testing.T) {
	const parallelism, perRow = 32, 2 * time.Millisecond
	for _, splits := range []int{1, 8} {
		for shuffles := 1; shuffles <= 3; shuffles++ {
			t.Run(fmt.Sprint(splits, " splits, ", shuffles, " shuffles"), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					input := &countingBacklog{backlog: backlog{manyKeys}, splits: splits}
					longest, _ := slowJob{parallelism, shuffles, manyKeys, 0, perRow}.runOn(t, input, time.Time{}, 4*time.Second)
					mean, ideal := int(input.rows.Load()/input.fetches.Load()), parallelism*int(100*time.Millisecond/perRow)/splits
					t.Logf("a fetch had %d rows, and the longest checkpoint took %s", mean, longest)
					if mean < ideal/20 || longest > 5*time.Second {
						t.Errorf("want at least %d rows, and at most 5s", ideal/20)
					}
				})
			})
		}
	}
}
