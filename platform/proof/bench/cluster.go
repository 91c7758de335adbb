package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/proof/e2e"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// clusterOf starts a log, controllers and workers as processes, and a rig that speaks to them.
func clusterOf(ctx context.Context, controllers, workers, slots int, workerArgs ...string) (*rig, *e2e.Cluster, error) {
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return nil, nil, err
	}
	c, err := e2e.NewCluster(e2e.ClusterSetup{Binary: weirBinary, Dir: dir, Controllers: controllers, Workers: workers, Slots: slots, BlobURL: "file://" + filepath.Join(dir, "blobs"), WorkerArgs: workerArgs})
	if err != nil {
		return nil, nil, err
	}
	r := &rig{dir: dir, topics: weirv1connect.NewTopicServiceClient(http.DefaultClient, c.URLs[0]),
		modules:   weirv1connect.NewModuleServiceClient(http.DefaultClient, c.URLs[0]),
		pipelines: weirv1connect.NewPipelineServiceClient(http.DefaultClient, c.URLs[0])}
	r.halt = func() error { c.Kill(); return nil }
	if err := c.Start(ctx); err != nil {
		return nil, nil, errors.Join(err, r.close())
	}
	if r.conn, err = nats.Connect(c.NATSURL); err != nil {
		return nil, nil, errors.Join(err, r.close())
	}
	return r, c, nil
}

// runWorkers runs the same four tasks in one worker and in two, in turns.
func runWorkers(ctx context.Context, c *config) error {
	rates := map[int][]float64{}
	for round := range c.rounds {
		for _, workers := range []int{1, 2} {
			rate, err := flowOver(ctx, c, workers)
			if err != nil {
				return err
			}
			fmt.Printf("  round %d  %d workers  %8.0f records/s\n", round+1, workers, rate)
			rates[workers] = append(rates[workers], rate)
		}
	}
	one, two := median(rates[1]), median(rates[2])
	fmt.Printf("4 tasks per stage, C guest: %.0f records/s on one worker, %.0f on two (%.0f%% lower; medians of %d)\n", one, two, 100*(1-two/one), c.rounds)
	return nil
}

func flowOver(ctx context.Context, c *config, workers int) (rate float64, err error) {
	r, _, err := clusterOf(ctx, 1, workers, 4/workers)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	in, err := r.topic(ctx, "in", weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return 0, err
	}
	if err := r.push(ctx, "count_sum", "sdk/c/bench/count_sum.wasm"); err != nil {
		return 0, err
	}
	records := min(c.records, 4_000_000)
	if err := fill(ctx, r, in, records, uniformly); err != nil {
		return 0, err
	}
	if _, err := r.topic(ctx, "out", weirv1.Layout_LAYOUT_FRAMES); err != nil {
		return 0, err
	}
	file := strings.Replace(plan{name: "out", operator: cOperator}.file(), "parallelism: 2", "parallelism: 4", 1)
	if err := r.apply(ctx, file); err != nil {
		return 0, err
	}
	total := uint64(records)
	var from, to time.Time
	var first, last uint64
	err = r.until(ctx, "out", func(s *weirv1.PipelineStatus) bool {
		n := taken(s, "sink.out")
		switch {
		case from.IsZero() && n >= total/10:
			from, first = time.Now(), n
		case !from.IsZero() && to.IsZero() && n >= total*9/10:
			to, last = time.Now(), n
		}
		return n >= total
	})
	if err != nil || last <= first {
		return 0, errors.Join(err, errors.New("the flow was too short to be measured"))
	}
	return float64(last-first) / to.Sub(from).Seconds(), nil
}

// failoverKills is how often a worker is killed, and then the leader.
const failoverKills = 12

// runFailover kills workers, and leading controllers, under a steady 20,000 records a second.
func runFailover(ctx context.Context, _ *config) error {
	r, c, err := clusterOf(ctx, 3, 3, 2)
	if err != nil {
		return err
	}
	defer r.close()
	in, err := r.topic(ctx, "in", weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return err
	}
	out, err := r.topic(ctx, "out", weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return err
	}
	if err := r.push(ctx, "count_sum", "sdk/c/bench/count_sum.wasm"); err != nil {
		return err
	}
	if err := r.apply(ctx, strings.Replace(plan{name: "out", operator: cOperator}.file(), "parallelism: 2", "parallelism: 4", 1)); err != nil {
		return err
	}
	feeding, stop := context.WithCancel(ctx)
	defer stop()
	go steadily(feeding, r, in)
	seen, err := watchOutput(feeding, r, out)
	if err != nil {
		return err
	}
	if err := r.until(ctx, "out", func(s *weirv1.PipelineStatus) bool { return taken(s, "sink.out") > 0 }); err != nil {
		return err
	}
	var running, worker, leader []float64
	for i := range failoverKills {
		m := c.Workers[i%len(c.Workers)]
		back, err := seen.after(ctx, r, "out", func() { m.Kill() })
		if err != nil {
			return err
		}
		fmt.Printf("  worker killed: the next attempt starts after %.2f s, and its first output arrives after %.2f s\n", back.running.Seconds(), back.output.Seconds())
		running, worker = append(running, back.running.Seconds()), append(worker, back.output.Seconds())
		if err := m.Start(ctx); err != nil {
			return err
		}
		rest(ctx, 3*time.Second+time.Duration(i)*time.Second/failoverKills) // at any time between two checkpoints
	}
	for range failoverKills / 2 {
		m := leading(ctx, c)
		before := m
		begin := time.Now()
		m.Kill()
		for before == m || before == nil { // nobody knows for a while
			rest(ctx, 20*time.Millisecond)
			before = leading(ctx, c)
		}
		elected := time.Since(begin)
		gap := seen.longest(ctx, begin, 4*time.Second)
		fmt.Printf("  leader killed: a new leader responds after %.2f s; longest output gap %.2f s\n", elected.Seconds(), gap.Seconds())
		leader = append(leader, elected.Seconds())
		if err := m.Start(ctx); err != nil {
			return err
		}
		rest(ctx, 2*time.Second)
	}
	slices.Sort(worker)
	slices.Sort(leader)
	fmt.Printf("time from killing a worker to the first new output, with a checkpoint every second: median %.2f s, max %.2f s (%d "+
		"samples); the new attempt starts after %.2f s (median)\n", median(worker), worker[len(worker)-1], len(worker), median(running))
	fmt.Printf("time from killing the leader until a new leader responds: median %.2f s, max %.2f s (%d samples)\n", median(leader), leader[len(leader)-1], len(leader))
	return nil
}

func rest(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// steadily publishes 20,000 records a second until ctx ends.
func steadily(ctx context.Context, r *rig, topic jetstream.Topic) {
	for ctx.Err() == nil {
		begin := time.Now()
		if err := fill(ctx, r, topic, 2_000, uniformly); err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "feed:", err)
		}
		rest(ctx, 100*time.Millisecond-time.Since(begin))
	}
}

// outputs notes when messages of an output came, and of which checkpoint.
type outputs struct{ events chan arrival }

type arrival struct {
	at         time.Time
	checkpoint uint64
}

func watchOutput(ctx context.Context, r *rig, topic jetstream.Topic) (*outputs, error) {
	js, err := natsjs.New(r.conn)
	if err != nil {
		return nil, err
	}
	consumer, err := js.OrderedConsumer(ctx, topic.Stream, natsjs.OrderedConsumerConfig{DeliverPolicy: natsjs.DeliverNewPolicy})
	if err != nil {
		return nil, err
	}
	a := &outputs{events: make(chan arrival, 1<<16)}
	_, err = consumer.Consume(func(m natsjs.Msg) {
		text, _, _ := strings.Cut(m.Headers().Get("Weir-Txn"), ";")
		id, _ := strconv.ParseUint(text, 10, 64) // 0 is below all
		select {
		case a.events <- arrival{time.Now(), id}:
		default:
		}
	})
	return a, err
}

// comeback is how long after a loss the next attempt ran, and its first output came.
type comeback struct{ running, output time.Duration }

// after does something that ends the attempt, and waits for output of the next one:
// what came of checkpoints before is made visible again, which is nothing new.
func (a *outputs) after(ctx context.Context, r *rig, name string, do func()) (comeback, error) {
	var back comeback
	var before, first uint64 // attempt; checkpoint
	if err := r.until(ctx, name, func(s *weirv1.PipelineStatus) bool {
		before = s.Pipeline.Attempt
		return s.Pipeline.State == "running" && s.LastCheckpoint.GetAttempt() == before
	}); err != nil {
		return back, err
	}
	begin := time.Now()
	do()
	came := map[uint64]time.Duration{} // by checkpoint
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case e := <-a.events:
			if _, again := came[e.checkpoint]; !again {
				came[e.checkpoint] = e.at.Sub(begin)
			}
		case <-look.C:
			m, err := r.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: name}))
			if err != nil {
				return back, err
			}
			s := m.Msg.Status
			if back.running == 0 && s.Pipeline.Attempt > before && s.Pipeline.State == "running" {
				back.running = time.Since(begin)
			}
			if first == 0 && s.LastCheckpoint.GetAttempt() > before {
				first = s.LastCheckpoint.Id
			}
		case <-ctx.Done():
			return back, ctx.Err()
		}
		if at, ok := came[first]; ok && first > 0 {
			back.output = at
			return back, nil
		}
	}
}

// longest is the longest pause of the output since begin, within a while.
func (a *outputs) longest(ctx context.Context, begin time.Time, within time.Duration) time.Duration {
	end := time.After(within - time.Since(begin))
	last, longest := begin, time.Duration(0)
	for {
		select {
		case e := <-a.events:
			if e.at.After(begin) {
				longest = max(longest, e.at.Sub(last))
				last = e.at
			}
		case <-end:
			return longest
		case <-ctx.Done():
			return longest
		}
	}
}

// leading is the controller that leads, as any of those that answer says; nil if none does.
func leading(ctx context.Context, c *e2e.Cluster) *e2e.Member {
	for i, url := range c.URLs {
		if !c.Controllers[i].Up() {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, time.Second)
		r, err := weirv1connect.NewWorkerServiceClient(http.DefaultClient, url).ListControllers(limited, connect.NewRequest(&weirv1.ListControllersRequest{}))
		cancel()
		if err != nil {
			continue
		}
		for _, m := range r.Msg.GetControllers() {
			for k, u := range c.URLs {
				if m.GetLeader() && m.GetUrl() == u && c.Controllers[k].Up() {
					return c.Controllers[k]
				}
			}
		}
	}
	return nil
}
