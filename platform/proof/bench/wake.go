package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/server"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

const (
	wakes    = 25        // measured for each guarantee
	wakeKeys = 3_000_000 // their state, about 100 MB, is created in advance
	wakeAll  = "wake"    // the pipeline that sleeps, and its output
)

// runWake measures the latency of a record through a pipeline, both asleep and awake, and of a call to a sleeping function.
func runWake(ctx context.Context, c *config) (err error) {
	r, err := newRigOf(ctx, server.Options{EagerBytes: 1 << 20})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.push(ctx, "count_sum", "sdk/c/bench/count_sum.wasm"); err != nil {
		return err
	}
	in, err := r.topic(ctx, "wake-in", weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return err
	}
	if err := fill(ctx, r, in, wakeKeys, func(_ *rand.Rand, i int) int64 { return int64(i) }); err != nil {
		return err
	}
	for _, guarantee := range []string{"at_least_once", "exactly_once"} {
		if err := wake(ctx, c, r, in, guarantee); err != nil {
			return fmt.Errorf("%s: %w", guarantee, err)
		}
	}
	return wakeFunction(ctx, r)
}

func wake(ctx context.Context, c *config, r *rig, in jetstream.Topic, guarantee string) error {
	out, err := r.topic(ctx, wakeAll, weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return err
	}
	if err := r.apply(ctx, fmt.Sprintf(`
pipeline: %s
sleep: {after: 1s}
sources:
  in: {topic: wake-in, format: columns, columns: "%s", event_time: {idle: 100ms}}
operators:
  op: {module: count_sum, function: count_sum, input: in}
sinks:
  out: {topic: wake, input: op, format: columns, key: key, guarantee: %s}
`, wakeAll, flowSchema, guarantee)); err != nil {
		return err
	}
	if err := r.until(ctx, wakeAll, func(s *weirv1.PipelineStatus) bool { return taken(s, "op") >= wakeKeys }); err != nil {
		return err
	}
	if err := r.asleep(ctx, wakeAll); err != nil { // all of its earlier output has been published
		return err
	}
	shown, err := r.conn.SubscribeSync(out.Subjects()[1])
	if err != nil {
		return err
	}
	defer func() { _ = shown.Unsubscribe() }()
	through := func() (float64, error) {
		begin := time.Now()
		if err := fill(ctx, r, in, 1, func(rng *rand.Rand, _ int) int64 { return rng.Int64N(wakeKeys) }); err != nil {
			return 0, err
		}
		if _, err := shown.NextMsgWithContext(ctx); err != nil {
			return 0, err
		}
		return float64(time.Since(begin).Microseconds()) / 1000, nil
	}
	stop, err := c.profiled("wake-" + guarantee)
	if err != nil {
		return err
	}
	defer stop()
	var woken, awake []float64
	for range wakes {
		if err := r.asleep(ctx, wakeAll); err != nil {
			return err
		}
		for _, times := range []*[]float64{&woken, &awake} {
			took, err := through()
			if err != nil {
				return err
			}
			*times = append(*times, took)
		}
	}
	reportWakes(guarantee, woken, awake)
	return r.remove(ctx, wakeAll)
}

// wakeFunction calls a function whose pipeline sleeps, and once more while it is awake.
func wakeFunction(ctx context.Context, r *rig) error {
	if err := r.push(ctx, "answer", "bin/bench.wasm"); err != nil {
		return err
	}
	if err := r.apply(ctx, fmt.Sprintf("pipeline: answer\nmodule: answer\nsleep: {after: 1s}\nfunctions: {types: [%s]}\n", answerType)); err != nil {
		return err
	}
	client := weirv1connect.NewFunctionServiceClient(http.DefaultClient, r.server.URL())
	var woken, awake []float64
	for i := range wakes {
		if err := r.asleep(ctx, "answer"); err != nil {
			return err
		}
		for _, times := range []*[]float64{&woken, &awake} {
			begin := time.Now()
			if _, err := client.Call(ctx, connect.NewRequest(&weirv1.CallRequest{Message: &weirv1.FunctionMessage{
				Type: answerType, Id: fmt.Sprint(i), Typename: "io.weir/bytes", Value: make([]byte, bounceBytes),
			}})); err != nil {
				return err
			}
			*times = append(*times, float64(time.Since(begin).Microseconds())/1000)
		}
	}
	reportWakes("a call", woken, awake)
	return nil
}

// asleep waits until a pipeline sleeps.
func (r *rig) asleep(ctx context.Context, name string) error {
	return r.until(ctx, name, func(s *weirv1.PipelineStatus) bool { return s.Pipeline.AsleepSince != nil })
}

func reportWakes(what string, woken, awake []float64) {
	slices.Sort(woken)
	slices.Sort(awake)
	fmt.Printf("%-14s asleep p50 %6.1f ms  p99 %6.1f ms   awake p50 %6.1f ms  p99 %6.1f ms   of %d\n",
		what, quantile(woken, 0.5), quantile(woken, 0.99), quantile(awake, 0.5), quantile(awake, 0.99), len(woken))
}
