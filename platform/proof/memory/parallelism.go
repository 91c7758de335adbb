package main

import (
	"context"
	"fmt"
	"time"
)

const (
	wideParallelism = 256
	wideWorkers     = 4
	wideKeys        = 10_000
)

// runParallelism runs an aggregation at the maximum parallelism, which keeps all CPUs busy. A worker that loses its lease
// would restart the pipeline.
func runParallelism(ctx context.Context, c config) error {
	return withCluster(ctx, c, func(k *cluster) error {
		for i := range wideWorkers {
			if _, err := k.startWorker(ctx, fmt.Sprint("worker-", i), "--slots", fmt.Sprint(wideParallelism/wideWorkers)); err != nil {
				return err
			}
		}
		started, perKey := time.Now(), c.updates/wideKeys
		err := k.controller.apply(ctx, "wide", streaming+fmt.Sprintf("SET 'parallelism.default' = '%d';", wideParallelism)+sequence("t", 1, perKey*wideKeys, 0)+
			fmt.Sprintf("CREATE MATERIALIZED VIEW counts AS SELECT MOD(n, %[1]d) AS k, COUNT(*) AS c FROM t GROUP BY MOD(n, %[1]d);", wideKeys))
		if err != nil {
			return err
		}
		last, err := k.controller.awaitFinished(ctx, "wide", k.workers...)
		var peak int64
		var cpu float64
		for _, w := range k.workers {
			peak, cpu = max(peak, w.peakMiB.Load()), cpu+w.cpuSeconds()
		}
		fmt.Printf("parallelism %d on %d workers: %d records in %.0f s and %.0f CPU seconds; %d restarts; peak resident memory %d MiB\n",
			wideParallelism, wideWorkers, perKey*wideKeys, time.Since(started).Seconds(), cpu, last.Pipeline.Restarts, peak)
		switch {
		case err != nil:
			return err
		case last.Pipeline.Restarts > 0:
			return fmt.Errorf("the pipeline restarted %d times", last.Pipeline.Restarts)
		}
		return k.controller.expect(ctx, "", "SELECT COUNT(*) AS a, SUM(c * c) AS b FROM counts", fmt.Sprint(wideKeys, "/", wideKeys*perKey*perKey))
	})
}
