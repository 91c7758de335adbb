package e2e

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

// applyLayers applies a stack of pipelines over the topic changes, and subscribes to its top. generated is the number of further
// rows in the lowest view, layer1.
func applyLayers(b *testing.B, w *world, layers, generated int) *capture {
	if _, err := w.client.CreateTopic(b.Context(), "changes", 1, 0); err != nil {
		b.Fatal(err)
	}
	script := fmt.Sprintf(`CREATE TABLE changes (k BIGINT, v BIGINT) WITH ('connector' = 'topic', 'topic' = 'changes', 'format' = 'json');
		CREATE TABLE generated (k BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '10000000', 'fields.k.kind' = 'sequence', 'fields.k.start' = '1', 'fields.k.end' = '%d');
		CREATE MATERIALIZED VIEW layer1 AS SELECT k, SUM(v) AS v FROM (SELECT * FROM changes UNION ALL SELECT k, 0 FROM generated) GROUP BY k;`, generated)
	for i := 1; i < layers; i++ {
		if _, err := w.client.Apply(b.Context(), fmt.Sprintf("SET 'pipeline.name' = 'layer%d'; %s", i, script)); err != nil {
			b.Fatal(err)
		}
		if script = ""; i+1 < layers {
			script = fmt.Sprintf("CREATE MATERIALIZED VIEW layer%d AS SELECT k, SUM(v) AS v FROM layer%d GROUP BY k;", i+1, i)
		}
	}
	c := subscribeToTotals(b, w, fmt.Sprintf("SET 'pipeline.name' = 'top'; %s CREATE MATERIALIZED VIEW totals AS SELECT COUNT(*) AS n, COALESCE(SUM(v), 0) AS total FROM layer%d;", script, max(layers-1, 1)))
	for r := range c.results {
		if r.rows == generated {
			break
		}
	}
	return c
}

// sendChanges publishes 1,000 changes per second while more returns true, and returns the times at which they were due.
func sendChanges(b *testing.B, w *world, more func() bool) (due []time.Time) {
	for at := time.Now(); more(); at = at.Add(time.Millisecond) {
		time.Sleep(time.Until(at))
		if err := w.nc.Publish("weir.t.default.changes.0.r", fmt.Appendf(nil, `{"k":%d,"v":1}`, 1+len(due)%1000)); err != nil {
			b.Fatal(err)
		}
		due = append(due, at)
	}
	return due
}

// BenchmarkViewLayers measures the time from a publication to a subscriber of the fifth view of a stack.
func BenchmarkViewLayers(b *testing.B) {
	w := benchWorld(b)
	c := applyLayers(b, w, 5, 1000)
	c.reportLatencies(b, sendChanges(b, w, b.Loop), 0)
}

// BenchmarkViewOnLargeView measures the time until a new view of a view with 10 million rows is complete, and the latency of
// the large view's pipeline in the meantime.
func BenchmarkViewOnLargeView(b *testing.B) {
	const rows = 10_000_000
	w := benchWorld(b)
	c := applyLayers(b, w, 1, rows)
	var complete atomic.Bool
	b.ResetTimer()
	go func() {
		defer complete.Store(true)
		_, err := w.client.Apply(b.Context(), "SET 'pipeline.name' = 'added'; CREATE MATERIALIZED VIEW added AS SELECT COUNT(*) AS n, SUM(v) AS total FROM layer1;")
		for got := ""; err == nil && got != fmt.Sprintf("[%d]", rows); time.Sleep(200 * time.Millisecond) {
			got, err = queryRows(b.Context(), w.client, "SELECT n FROM added")
		}
		if err != nil {
			b.Error(err)
		}
	}()
	c.reportLatencies(b, sendChanges(b, w, func() bool { return !complete.Load() }), 0)
}
