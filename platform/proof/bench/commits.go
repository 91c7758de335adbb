package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/server"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

const (
	bucketDelay = 100 * time.Millisecond
	// bucketBaselineAfter is the duration from which the bucket's request rate is also measured at its former default
	// interval. Shorter runs contain too few such checkpoints.
	bucketBaselineAfter = 30 * time.Second
)

// commitCase measures the latency of committed output. It returns milliseconds.
type commitCase struct {
	bucket bool
	run    func(ctx context.Context, t *trial) ([]float64, error)
}

// trial is one run of a commitCase on a new server.
type trial struct {
	*rig
	interval string // of checkpoints; empty: on demand
	duration time.Duration
	bucket   *s3test.Server
	profile  func() (stop func(), err error)

	elapsed, cpu          time.Duration
	checkpoints, requests int
}

// scenario runs the case with on-demand checkpoints and with fixed intervals.
func (k commitCase) scenario(name string) func(context.Context, *config) error {
	return func(ctx context.Context, c *config) error {
		intervals := []string{"", "1s"}
		if k.bucket && c.duration >= bucketBaselineAfter {
			intervals = append(intervals, "10s")
		}
		for _, interval := range intervals {
			t := &trial{interval: interval, duration: c.duration}
			t.profile = func() (func(), error) { return c.profiled(name + interval) }
			if err := k.try(ctx, t); err != nil {
				return err
			}
		}
		return nil
	}
}

func (k commitCase) try(ctx context.Context, t *trial) (err error) {
	o := server.Options{Slots: busyPipelines}
	if k.bucket {
		if t.bucket, err = slowBucket(); err != nil {
			return err
		}
		defer t.bucket.Close()
		o.BlobURL = t.bucket.URL(s3test.Bucket, "bench")
	}
	if t.rig, err = newRigOf(ctx, o); err != nil {
		return err
	}
	defer func() { _ = t.close() }() // the figures are valid regardless
	if err := t.push(ctx, "count_sum", "sdk/c/bench/count_sum.wasm"); err != nil {
		return err
	}
	times, err := k.run(ctx, t)
	if err != nil {
		return err
	}
	if len(times) == 0 {
		return fmt.Errorf("no output within %s", t.duration)
	}
	t.print(times)
	return nil
}

func slowBucket() (*s3test.Server, error) {
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"} {
		if err := os.Setenv(name, value); err != nil {
			return nil, err
		}
	}
	bucket, err := s3test.Start("127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	bucket.Inject(func(s3test.Request) s3test.Fault { return s3test.Slow(bucketDelay) })
	return bucket, nil
}

func (t *trial) print(times []float64) {
	label := "on demand"
	if t.interval != "" {
		label = "every " + t.interval
	}
	slices.Sort(times)
	seconds := t.elapsed.Seconds()
	fmt.Printf("%-10s p50 %7.1f ms  p99 %7.1f ms  max %7.1f ms  of %6d;  %.2f CPUs, %5.1f checkpoints/s", label,
		quantile(times, 0.5), quantile(times, 0.99), quantile(times, 1), len(times), t.cpu.Seconds()/seconds, float64(t.checkpoints)/seconds)
	if t.bucket != nil {
		fmt.Printf(", %.0f bucket requests/min", 60*float64(t.requests)/seconds)
	}
	fmt.Println()
}

// settings returns the line of a pipeline file that sets the checkpoint interval.
func (t *trial) settings() string {
	if t.interval == "" {
		return ""
	}
	return "checkpoint: {interval: " + t.interval + "}"
}

// start applies a pipeline and waits for its first checkpoint.
func (t *trial) start(ctx context.Context, name, file string) error {
	if err := t.apply(ctx, file); err != nil {
		return err
	}
	return t.until(ctx, name, func(s *weirv1.PipelineStatus) bool { return s.LastCheckpoint.GetPublished() })
}

// measure records the resources that the process uses while load runs.
func (t *trial) measure(ctx context.Context, pipelines []string, load func() error) error {
	count := func(sign int) error {
		for _, name := range pipelines {
			m, err := t.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: name}))
			if err != nil {
				return err
			}
			t.checkpoints += sign * int(m.Msg.Status.LastCheckpoint.GetId())
		}
		if t.bucket != nil {
			t.requests += sign * len(t.bucket.Requests())
		}
		return nil
	}
	if err := count(-1); err != nil {
		return err
	}
	stop, err := t.profile()
	if err != nil {
		return err
	}
	begin, used := time.Now(), cpu()
	err = load()
	t.elapsed, t.cpu = time.Since(begin), cpu()-used
	stop()
	if err != nil {
		return err
	}
	return count(1)
}
