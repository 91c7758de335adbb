package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/frame"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/server"
)

const (
	sleepersSlots   = 64                     // far fewer than pipelines: they take turns
	sleepersTopic   = 10                     // pipelines that read one topic, each of which writes to a topic of its own
	sleepersClients = 16                     // concurrent clients that create them
	sleepersWatched = 30 * time.Second       // long enough for the bell to check each stream once
	sleepersWake    = time.Minute            // in which each topic gets a record
	sleepersBusy    = 500 * time.Millisecond // between the records of the topic that stays busy
	sleepersPatient = 10 * time.Minute
)

// sleeperPipeline reads one of many topics and writes to one of ten.
const sleeperPipeline = `
pipeline: sleeper-%[1]d-%[2]d
sleep: {after: 1s}
sources:
  in: {topic: in-%[1]d, format: json, columns: "key:int64,at:int64", event_time: {idle: 100ms}}
operators:
  op: {kind: aggregate, input: in, key: [key], config: {aggregates: [{fn: max, column: at, as: at}]}}
sinks:
  out: {topic: out-%[2]d, input: op, format: columns, guarantee: at_least_once}
`

// sleepers are many pipelines on one node.
type sleepers struct {
	*config
	*rig
	topics int
	pid    int // 0: the server runs in this process, for profiling
}

// runSleepers creates many sleeping pipelines in one server process, wakes them within a minute, and restarts the process.
// It measures the process after each step.
func runSleepers(ctx context.Context, c *config) (err error) {
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s := &sleepers{config: c, topics: max(c.pipelines/sleepersTopic, 1)}
	end, err := s.open(ctx, c, dir)
	if err != nil {
		return err
	}
	defer func() {
		if end != nil {
			err = errors.Join(err, end())
		}
	}()
	s.watch(ctx, "nothing")
	stop, err := c.profiled("create")
	if err == nil {
		err = s.create(ctx)
		stop()
	}
	if err != nil {
		return err
	}
	s.watch(ctx, "first starts") // the leader starts each pipeline once; see ADR 61
	if stop, err = c.profiled("wake"); err == nil {
		err = s.wake(ctx)
		stop()
	}
	if err != nil {
		return err
	}
	s.watch(ctx, "asleep")
	if err := s.watchBusy(ctx); err != nil {
		return err
	}
	if s.pid == 0 {
		return nil
	}
	s.conn.Close()
	if err := end(); err != nil {
		return err
	}
	begin := time.Now()
	if end, err = s.open(ctx, c, dir); err != nil {
		return err
	}
	fmt.Printf("restarted      ready %.1f s after SIGKILL%s\n", time.Since(begin).Seconds(), s.used(0))
	s.watch(ctx, "asleep again")
	return nil
}

// open starts the server and returns a function that stops it.
func (s *sleepers) open(ctx context.Context, c *config, dir string) (end func() error, err error) {
	if c.profile != "" {
		s.rig, err = newRigOf(ctx, server.Options{Slots: sleepersSlots})
		return func() error { return s.close() }, err
	}
	p, _, err := startProcess(ctx, dir, "--slots", strconv.Itoa(sleepersSlots))
	if err != nil {
		return nil, err
	}
	s.pid = p.Process.Pid
	s.rig = &rig{
		topics:    weirv1connect.NewTopicServiceClient(http.DefaultClient, "http://"+httpAddress),
		pipelines: weirv1connect.NewPipelineServiceClient(http.DefaultClient, "http://"+httpAddress),
	}
	s.conn, err = nats.Connect("nats://" + natsAddress)
	return func() error {
		if err := errors.Join(p.Process.Kill(), p.Wait()); err != nil && !killed(err) {
			return err
		}
		return nil
	}, err
}

// watch prints the resource usage of the process.
func (s *sleepers) watch(ctx context.Context, what string) {
	rest(ctx, 10*time.Second)
	if s.pid == 0 {
		if stop, err := s.profiled(strings.ReplaceAll(what, " ", "-")); err == nil {
			rest(ctx, sleepersWatched)
			stop()
		}
		return
	}
	begin, used := time.Now(), processorTime(s.pid)
	rest(ctx, sleepersWatched)
	fmt.Printf("%-14s %.1f %% of a core, %d MiB resident\n", what, 100*(processorTime(s.pid)-used).Seconds()/time.Since(begin).Seconds(), resident(s.pid)>>20)
}

// watchBusy is like watch, but keeps the pipelines of one topic awake, whose checkpoints change the catalog continuously.
func (s *sleepers) watchBusy(ctx context.Context) error {
	feeding, stop := context.WithCancel(ctx)
	failed := make(chan error)
	go func() {
		var err error
		for ; err == nil && feeding.Err() == nil; rest(feeding, sleepersBusy) {
			err = s.conn.Publish("in-0.key", fmt.Appendf(nil, `{"key":0,"at":%d}`, time.Now().UnixMicro()))
		}
		failed <- err
	}()
	s.watch(ctx, "ten awake")
	stop()
	return <-failed
}

// used describes the CPU time that the process has used since an earlier reading.
func (s *sleepers) used(before time.Duration) string {
	if s.pid == 0 {
		return ""
	}
	return fmt.Sprintf(", using %.1f s of CPU time", (processorTime(s.pid) - before).Seconds())
}

// processorTime returns the CPU time that a process has used.
func processorTime(pid int) time.Duration {
	const ticks = 100 // per second, on every Linux system
	b, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(b), ") ")
	fields := strings.Fields(rest)
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	return time.Duration(user+system) * time.Second / ticks
}

// create creates the topics and the pipelines, and waits until all pipelines sleep.
func (s *sleepers) create(ctx context.Context) error {
	topic := func(name string) error {
		_, err := s.rig.topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 1, Layout: weirv1.Layout_LAYOUT_FRAMES}))
		return err
	}
	begin := time.Now()
	err := errors.Join(
		beside(sleepersTopic, func(i int) error { return topic(fmt.Sprintf("out-%d", i)) }),
		beside(s.topics, func(i int) error { return topic(fmt.Sprintf("in-%d", i)) }))
	if err != nil {
		return err
	}
	topics, before := time.Since(begin), processorTime(s.pid)
	begin = time.Now()
	if err := beside(s.topics*sleepersTopic, func(i int) error {
		return s.rig.apply(ctx, fmt.Sprintf(sleeperPipeline, i/sleepersTopic, i%sleepersTopic))
	}); err != nil {
		return err
	}
	applied, used := time.Since(begin), s.used(before)
	for {
		list, err := s.rig.pipelines.ListPipelines(ctx, connect.NewRequest(&weirv1.ListPipelinesRequest{}))
		if err != nil {
			return err
		}
		awake := slices.DeleteFunc(list.Msg.GetPipelines(), func(p *weirv1.Pipeline) bool { return p.GetAsleepSince() != nil })
		const firstStarts = 4 // the leader starts one new pipeline per second, which sleeps again after 1 s
		if len(awake) <= firstStarts {
			break
		}
		rest(ctx, time.Second)
	}
	fmt.Printf("created        %d topics in %.1f s, %d pipelines in %.1f s%s; settled after %.1f s, on %d slots\n",
		s.topics+sleepersTopic, topics.Seconds(), s.topics*sleepersTopic, applied.Seconds(), used, time.Since(begin).Seconds(), sleepersSlots)
	return nil
}

// beside calls do for each number, from several concurrent clients.
func beside(count int, do func(i int) error) error {
	numbers, errs := make(chan int), make([]error, sleepersClients)
	var clients sync.WaitGroup
	for c := range sleepersClients {
		clients.Go(func() {
			for i := range numbers {
				if errs[c] == nil {
					errs[c] = do(i)
				}
			}
		})
	}
	for i := range count {
		numbers <- i
	}
	close(numbers)
	clients.Wait()
	return errors.Join(errs...)
}

// wake publishes one record to each topic within a minute, and checks the output.
func (s *sleepers) wake(ctx context.Context) error {
	var mu sync.Mutex // guards the fields below
	sent, took := make([]time.Time, s.topics), make([]float64, 0, s.topics*sleepersTopic)
	times := map[string]int{} // how often a result arrived, by topic and key
	more := make(chan struct{}, s.topics*sleepersTopic)
	shown, err := s.conn.Subscribe("weir.t.default.*.>", func(m *nats.Msg) {
		topic := strings.Split(m.Subject, ".")[3]
		f, _, err := frame.DecodeStored(m.Data, nil)
		if err != nil || !strings.HasPrefix(topic, "out-") {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		for row := range f.Rows {
			key := f.Columns[0].IntAt(row)
			times[fmt.Sprintf("%s %d", topic, key)]++
			took = append(took, time.Since(sent[key]).Seconds())
			more <- struct{}{}
		}
	})
	if err != nil {
		return err
	}
	defer func() { _ = shown.Unsubscribe() }()
	begin, before := time.Now(), processorTime(s.pid)
	for n, i := range rand.Perm(s.topics) {
		time.Sleep(time.Until(begin.Add(sleepersWake * time.Duration(n) / time.Duration(s.topics))))
		mu.Lock()
		sent[i] = time.Now()
		mu.Unlock()
		if err := s.conn.Publish(fmt.Sprintf("in-%d.key", i), fmt.Appendf(nil, `{"key":%d,"at":1}`, i)); err != nil {
			return err
		}
	}
	limit := time.After(sleepersPatient)
	for came := 0; came < cap(more); came++ {
		select {
		case <-more:
		case <-limit:
			return fmt.Errorf("received only %d of %d results", came, cap(more))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	rest(ctx, 2*time.Second) // any further result is a duplicate
	mu.Lock()
	defer mu.Unlock()
	if len(took) != cap(more) || len(times) != cap(more) {
		return fmt.Errorf("received %d results from %d pipelines, expected %d", len(took), len(times), cap(more))
	}
	slices.Sort(took)
	fmt.Printf("woken          %d records within %s, each emitted once by %d pipelines; latency p50 %.2f s, p99 %.2f s, max %.2f s%s\n",
		s.topics, sleepersWake, sleepersTopic, quantile(took, 0.5), quantile(took, 0.99), quantile(took, 1), s.used(before))
	return nil
}
