package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/server"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

const (
	loadSlots = 4
	loadLow   = 1_000 // records per second
	loadHigh  = 300_000
	loadOver  = 1.3                    // times the throughput of one task
	loadProbe = 100_000                // records used to measure that throughput
	loadEvery = 100 * time.Millisecond // polling interval
	loadLimit = 3 * time.Minute        // for the remaining backlog at the end
)

// loadPhase is an input rate and its duration.
type loadPhase struct {
	rate int
	last time.Duration
}

const loadPipeline = `
pipeline: %[1]s
parallelism: {min: 1, max: %[2]d}
sleep: {after: 5s}
sources:
  in: {topic: %[1]s-in, format: columns, columns: "%[3]s"}
operators:
  op: %[4]s
sinks:
  out: {topic: %[1]s, input: op, format: columns, key: key}
`

// loaded holds the observations of a pipeline while its load changes.
type loaded struct {
	mu      sync.Mutex // guards the fields below
	widths  []uint32   // in chronological order
	lag     uint64
	most    uint64
	behind  time.Time // since when the backlog exceeds one second of input; zero if it does not
	longest time.Duration
	asleep  bool
}

// runLoad raises and lowers the load of autoscaling pipelines, and checks their output against their input. One pipeline
// does little work per record, and the other does so much that a single task cannot keep up.
func runLoad(ctx context.Context, c *config) (err error) {
	r, err := newRigOf(ctx, server.Options{Slots: loadSlots})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.push(ctx, "bench", "bin/bench.wasm"); err != nil {
		return err
	}
	if c.operator == "" || c.operator == "native" {
		if err := follow(ctx, r, c, "native", operators[0].yaml, loadHigh, []loadPhase{{loadLow, 10 * time.Second}, {loadHigh, 40 * time.Second}, {loadLow, 10 * time.Second}}); err != nil {
			return err
		}
	}
	if c.operator == "" || c.operator == "costly" {
		const costly = "{module: bench, function: costly, input: in}"
		one, err := single(ctx, r, costly)
		if err != nil {
			return err
		}
		fmt.Printf("one task of the expensive function processes %.0f records/s\n", one)
		high := int(loadOver * one)
		return follow(ctx, r, c, "costly", costly, high, []loadPhase{{loadLow, 10 * time.Second}, {high, 60 * time.Second}, {loadLow, 10 * time.Second}, {0, 70 * time.Second}})
	}
	return nil
}

// single returns the throughput, in records per second, of one saturated task.
func single(ctx context.Context, r *rig, operator string) (rate float64, err error) {
	in, err := r.topic(ctx, "single-in", weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return 0, err
	}
	if _, err := r.topic(ctx, "single", weirv1.Layout_LAYOUT_FRAMES); err != nil {
		return 0, err
	}
	f, err := newFeed(ctx, r, in)
	if err != nil {
		return 0, err
	}
	if err := errors.Join(f.give(ctx, loadProbe), f.close(ctx)); err != nil {
		return 0, err
	}
	if err := r.apply(ctx, fmt.Sprintf(loadPipeline, "single", 1, flowSchema, operator)); err != nil {
		return 0, err
	}
	m, err := middle(ctx, r, "single", loadProbe, loadProbe/10)
	if err != nil {
		return 0, err
	}
	return m.rate, errors.Join(r.remove(ctx, "single"), r.removeTopic(ctx, "single-in"))
}

// follow varies the load, and checks that every record is counted once and in order.
func follow(ctx context.Context, r *rig, c *config, name, operator string, high int, phases []loadPhase) error {
	in, err := r.topic(ctx, name+"-in", weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return err
	}
	out, err := r.topic(ctx, name, weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return err
	}
	if err := r.apply(ctx, fmt.Sprintf(loadPipeline, name, loadSlots, flowSchema, operator)); err != nil {
		return err
	}
	f, err := newFeed(ctx, r, in)
	if err != nil {
		return err
	}
	profiled, err := c.profiled(name)
	if err != nil {
		return err
	}
	seen := &loaded{}
	watching, stop := context.WithCancel(ctx)
	var watch sync.WaitGroup
	watch.Go(func() { seen.watch(watching, r, name, uint64(high)) })
	defer watch.Wait()
	defer stop()
	for _, p := range phases {
		before, from := f.given, readOdometer()
		if err := f.giveAt(ctx, p.rate, p.last); err != nil {
			return err
		}
		seen.tell(p.rate, from.to(readOdometer(), uint64(max(f.given-before, 1))))
	}
	profiled()
	if err := f.close(ctx); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, loadLimit)
	defer cancel()
	if err := r.until(limited, name, func(s *weirv1.PipelineStatus) bool { return s.LagRecords == 0 && s.Pipeline.AsleepSince != nil }); err != nil {
		return fmt.Errorf("the pipeline did not go to sleep at the end: %w", err)
	}
	stop()
	watch.Wait()
	if err := countedOnce(ctx, r, out, f.given); err != nil {
		return err
	}
	fmt.Printf("%s: %d records, each counted once and in order; %d parallelism changes: %v; the backlog exceeded one second of input "+
		"for at most %.1f s and peaked at %d records\n",
		name, f.given, len(seen.widths)-1, seen.widths, seen.longest.Seconds(), seen.most)
	return r.remove(ctx, name)
}

// watch polls a pipeline's parallelism and lag.
func (l *loaded) watch(ctx context.Context, r *rig, name string, high uint64) {
	for ; ctx.Err() == nil; rest(ctx, loadEvery) {
		m, err := r.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: name}))
		if err != nil {
			continue
		}
		s := m.Msg.GetStatus()
		l.mu.Lock()
		if w := s.GetPipeline().GetParallelism(); len(l.widths) == 0 || l.widths[len(l.widths)-1] != w {
			l.widths = append(l.widths, w)
		}
		l.asleep = s.GetPipeline().GetAsleepSince() != nil
		l.lag = s.GetLagRecords()
		l.most = max(l.most, l.lag)
		switch {
		case l.lag < high:
			l.behind = time.Time{}
		case l.behind.IsZero():
			l.behind = time.Now()
		default:
			l.longest = max(l.longest, time.Since(l.behind))
		}
		l.mu.Unlock()
	}
}

// tell prints the status at the end of a phase.
func (l *loaded) tell(rate int, m measured) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Printf("%7d/s  %8.0f/s processed, %6.0f ns of CPU per record; backlog %d, parallelism so far %v, asleep %t\n", rate, m.rate, m.cpuNs, l.lag, l.widths, l.asleep)
}

// countedOnce reads all counts and sums. It checks that each key has the results of processing its records once and in
// order, and that there is one result per record.
func countedOnce(ctx context.Context, r *rig, out jetstream.Topic, want int) error {
	src, err := jetstream.NewSource(r.conn, jetstream.SourceConfig{Topic: out, Schema: schema.MustParse("key:int64,count:int64,sum:int64"), Bound: connector.UntilEnd})
	if err != nil {
		return err
	}
	splits, err := src.Splits(ctx)
	if err != nil {
		return err
	}
	counts, rows := make([]int64, flowKeys), 0
	for _, split := range splits {
		reader, err := src.Open(ctx, split, nil)
		if err != nil {
			return err
		}
		for {
			f, err := reader.Next(ctx)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				return errors.Join(err, reader.Close())
			}
			if f.Batch == nil {
				continue
			}
			keys, counted, sums := f.Batch.Columns[0].Int64s(), f.Batch.Columns[1].Int64s(), f.Batch.Columns[2].Int64s()
			for i := range f.Batch.Len() {
				row := f.Batch.Row(i)
				counts[keys[row]]++
				if n := counts[keys[row]]; counted[row] != n || sums[row] != n*(n-1)/2 {
					return fmt.Errorf("key %d: got count %d and sum %d, expected %d and %d", keys[row], counted[row], sums[row], n, n*(n-1)/2)
				}
			}
			rows += f.Batch.Len()
			f.Batch.Release()
		}
		if err := reader.Close(); err != nil {
			return err
		}
	}
	if rows != want {
		return fmt.Errorf("published %d records, but counted %d", want, rows)
	}
	return nil
}
