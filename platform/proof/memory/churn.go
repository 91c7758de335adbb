package main

import (
	"context"
	"fmt"
	"math"
	"time"
)

const (
	churnRate = 5000 // updates per second
	// maxLiveSegments is the number of segments per key group at which the sources pause.
	maxLiveSegments = 40
	// flatFactor is how much more the controller may use for ten times the state.
	flatFactor = 2
)

// controllerCost is what the controller uses per second.
type controllerCost struct{ cpuSeconds, bytes float64 }

// runChurn updates state of two sizes at the same rate, with a checkpoint every second.
func runChurn(ctx context.Context, c config) error {
	var costs [2]controllerCost
	for i, mib := range []int64{c.stateMiB / 10, c.stateMiB} {
		err := withCluster(ctx, c, func(k *cluster) (err error) {
			costs[i], err = churn(ctx, k, mib)
			return err
		})
		if err != nil {
			return fmt.Errorf("%d MiB: %w", mib, err)
		}
	}
	if small, large := costs[0], costs[1]; large.cpuSeconds > flatFactor*small.cpuSeconds || large.bytes > flatFactor*small.bytes {
		return fmt.Errorf("the controller's cost per second grew from %+v to %+v", small, large)
	}
	return nil
}

func churn(ctx context.Context, k *cluster, stateMiB int64) (cost controllerCost, err error) {
	worker, err := k.startWorker(ctx, "worker")
	if err != nil {
		return cost, err
	}
	keys := stateMiB << 20 / k.keyBytes
	err = k.controller.apply(ctx, "state", streaming+"SET 'execution.checkpointing.interval' = '1s';"+
		sequence("initial", 0, keys-1, 0)+sequence("updates", 0, math.MaxInt32, churnRate)+
		fmt.Sprintf(`CREATE TABLE o WITH ('connector' = 'blackhole') AS SELECT COUNT(*) AS c
FROM (SELECT n AS k FROM initial UNION ALL SELECT MOD(n * 2654435761, %d) FROM updates) GROUP BY %s;`, keys, padded("k", k.keyBytes)))
	if err != nil {
		return cost, err
	}
	var segments float64
	observe := func(done func(metrics) bool) error {
		for ; worker.alive() && ctx.Err() == nil; time.Sleep(5 * pollInterval) {
			m := worker.metrics(ctx)
			if segments = max(segments, m.highest("weir_operator_live_segments", "")); done(m) {
				return nil
			}
		}
		return errKilled
	}
	if err := observe(func(m metrics) bool { return int64(m.highest("weir_operator_state_keys", "")) >= keys }); err != nil {
		return cost, err
	}
	started, cpu, bytes := time.Now(), k.controller.cpuSeconds(), k.controller.ioBytes()
	if err := observe(func(metrics) bool { return time.Since(started) >= k.duration }); err != nil {
		return cost, err
	}
	seconds := time.Since(started).Seconds()
	cost = controllerCost{(k.controller.cpuSeconds() - cpu) / seconds, (k.controller.ioBytes() - bytes) / seconds}
	fmt.Printf("%6d MiB for %.0f s: the controller uses %.1f ms of CPU time and %.0f kB of I/O per second; at most %.0f live segments and %d parts per object\n",
		stateMiB, seconds, cost.cpuSeconds*1000, cost.bytes/1000, segments, k.store.highestPart.Load())
	last, err := k.controller.status(ctx, "state")
	switch {
	case err != nil:
		return cost, err
	case last.ended() || last.Pipeline.Restarts > 0:
		return cost, fmt.Errorf("the pipeline is %s after %d restarts: %s", last.Pipeline.State, last.Pipeline.Restarts, last.Pipeline.Error)
	case segments >= maxLiveSegments:
		return cost, fmt.Errorf("compaction fell behind: %.0f live segments", segments)
	}
	return cost, nil
}
