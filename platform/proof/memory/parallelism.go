package main

import (
	"context"
	"fmt"
	"strings"
	"time"
)

const (
	wideParallelism = 256
	wideWorkers     = 4
	wideKeys        = 10_000
)

// runParallelism runs an aggregation at the maximum parallelism, which keeps all CPUs busy. A worker that loses its lease
// would restart the pipeline. With event time, each task also sends its watermarks to all tasks of the next stage.
func runParallelism(ctx context.Context, c config) error {
	rows := c.updates - c.updates%wideKeys
	timed := sequence("t", 1, rows, 0)
	for _, input := range [][2]string{{"plain", strings.Replace(timed, watermark, "", 1)}, {"event-time", timed}} {
		if !c.only.MatchString(input[0]) {
			continue
		}
		if err := withCluster(ctx, c, func(k *cluster) error { return runWide(ctx, k, input[0], input[1], rows) }); err != nil {
			return fmt.Errorf("%s: %w", input[0], err)
		}
	}
	return nil
}

func runWide(ctx context.Context, k *cluster, name, table string, rows int64) error {
	for i := range wideWorkers {
		if _, err := k.startWorker(ctx, fmt.Sprint("worker-", i), "--slots", fmt.Sprint(wideParallelism/wideWorkers)); err != nil {
			return err
		}
	}
	started := time.Now()
	err := k.controller.apply(ctx, name, streaming+fmt.Sprintf("SET 'parallelism.default' = '%d';", wideParallelism)+table+
		fmt.Sprintf("CREATE MATERIALIZED VIEW counts AS SELECT MOD(n, %[1]d) AS k, COUNT(*) AS c FROM t GROUP BY MOD(n, %[1]d);", wideKeys))
	if err != nil {
		return err
	}
	last, err := k.controller.await(ctx, name, func(now status) bool { return now.ended() || now.Pipeline.Restarts > 0 })
	var peak int64
	var cpu float64
	for _, w := range k.workers {
		peak, cpu = max(peak, w.peakMiB.Load()), cpu+w.cpuSeconds()
	}
	fmt.Printf("%-10s %d records: %.0f s and %.0f CPU seconds; peak %d MiB\n", name, rows, time.Since(started).Seconds(), cpu, peak)
	if err != nil {
		return err
	}
	if p := last.Pipeline; p.State != "finished" || p.Restarts > 0 {
		return fmt.Errorf("the pipeline is %s after %d restarts: %s", p.State, p.Restarts, p.Error)
	}
	return k.controller.expect(ctx, "", "SELECT COUNT(*) AS a, SUM(c * c) AS b FROM counts", fmt.Sprint(wideKeys, "/", rows/wideKeys*rows))
}
