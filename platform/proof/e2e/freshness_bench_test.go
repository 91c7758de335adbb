package e2e

import (
	"fmt"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// BenchmarkFreshness runs 1,000 materialized tables with a freshness of five minutes, each over its own topic with a record
// every ten seconds. It reports the share of a CPU with and without the tables, and the longest time between two refreshes.
func BenchmarkFreshness(b *testing.B) {
	const tables, freshness, every = 1000, 5 * time.Minute, 10 * time.Second
	w := benchWorld(b)
	for i := range tables {
		if _, err := w.client.CreateTopic(b.Context(), fmt.Sprint("t", i), 1, 0); err != nil {
			b.Fatal(err)
		}
	}
	start := time.Now()
	go func() {
		for i := 0; pause(b.Context(), time.Until(start.Add(time.Duration(i)*every/tables))) == nil; i++ {
			_ = w.nc.Publish(fmt.Sprintf("weir.t.default.t%d.0.r", i%tables), fmt.Appendf(nil, `{"k":1,"ms":%d}`, time.Since(start).Milliseconds()))
		}
	}()
	percent := func(d time.Duration) float64 {
		before := cpuTime(b, w.process.PID())
		time.Sleep(d)
		return 100 * (cpuTime(b, w.process.PID()) - before).Seconds() / d.Seconds()
	}
	time.Sleep(every)
	b.ReportMetric(percent(time.Minute), "input-cpu-%")
	for i := range tables {
		if _, err := w.client.Apply(b.Context(), fmt.Sprintf(`SET 'pipeline.name' = 'v%d';
			CREATE TABLE t (k INT, ms BIGINT) WITH ('connector' = 'topic', 'topic' = 't%[1]d', 'format' = 'json');
			CREATE MATERIALIZED TABLE v%[1]d FRESHNESS = INTERVAL '5' MINUTE AS SELECT k, COUNT(*) AS n, MAX(ms) AS ms FROM t GROUP BY k;`, i)); err != nil {
			b.Fatal(err)
		}
	}
	time.Sleep(2 * every)
	b.ReportMetric(percent(freshness*88/100), "total-cpu-%") // the mean time between two refreshes
	var longest time.Duration
	for i := range tables {
		longest = max(longest, longestGap(b, w, fmt.Sprint("v", i)))
	}
	b.ReportMetric(longest.Seconds(), "longest-gap-s")
}

// longestGap returns the longest time without a commit among the retained checkpoints of a pipeline, until now.
func longestGap(b *testing.B, w *world, name string) (longest time.Duration) {
	list, err := w.client.Pipelines.ListCheckpoints(b.Context(), connect.NewRequest(&weirv1.ListCheckpointsRequest{Namespace: Namespace, Name: name}))
	if err != nil || len(list.Msg.GetCheckpoints()) < 2 {
		b.Fatalf("table %s has not been refreshed: %v", name, err)
	}
	next := time.Now()
	for _, c := range list.Msg.GetCheckpoints() { // newest first
		longest, next = max(longest, next.Sub(c.GetCommitted().AsTime())), c.GetCommitted().AsTime()
	}
	return longest
}
