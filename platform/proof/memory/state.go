package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// workload is the input of the benchmark. Its records have three phases: one record for each key, then updates of which
// 90% go to 1% of the keys, and then uniform updates. The worker is killed after these, and a tenth as many follow.
type workload struct{ keys, updates, bytes int64 }

func (w workload) records() int64 { return w.keys + 2*w.updates + w.updates/10 + 100_000 }

// key returns the key of a record. It matches the view that table defines.
func (w workload) key(n int64) int64 {
	hash := n * 2654435761 % 4294967291
	switch {
	case n < w.keys:
		return n
	case n < w.keys+w.updates && n%10 < 9:
		return hash % (w.keys / 100) * 100
	}
	return hash % w.keys
}

func (w workload) table() string {
	return fmt.Sprintf(`SET 'execution.runtime-mode' = 'streaming'; SET 'execution.checkpointing.interval' = '5s';
CREATE TABLE numbers (n BIGINT, ts AS TO_TIMESTAMP_LTZ(n, 3), WATERMARK FOR ts AS ts) WITH ('connector' = 'datagen',
  'rows-per-second' = '0', 'fields.n.kind' = 'sequence', 'fields.n.start' = '0', 'fields.n.end' = '%[1]d');
CREATE TEMPORARY VIEW keyed AS SELECT n, ts, CASE WHEN n < %[2]d THEN n
  WHEN n < %[3]d AND MOD(n, 10) < 9 THEN MOD(MOD(n * 2654435761, 4294967291), %[4]d) * 100
  ELSE MOD(MOD(n * 2654435761, 4294967291), %[2]d) END AS k FROM numbers;
CREATE TEMPORARY VIEW t AS SELECT n, ts, k, RPAD(CAST(k AS STRING), %[5]d, '-') AS padded FROM keyed;
`, w.records()-1, w.keys, w.keys+w.updates, w.keys/100, w.bytes)
}

// model returns the expected results of the aggregations and of the join.
func (w workload) model() (counted, joined string) {
	counts := make([]int32, w.keys)
	var squares, keySum int64
	for n := range w.records() {
		k := w.key(n)
		squares += 2*int64(counts[k]) + 1
		counts[k]++
		if n >= w.keys {
			keySum += k + w.bytes
		}
	}
	return fmt.Sprint(w.keys, "/", squares), fmt.Sprint(w.records()-w.keys, "/", keySum)
}

type stateCase struct {
	name, query, want string
	probe             string // the kind of operator whose first input after the kill is timed
}

func runState(ctx context.Context, c config) error {
	w := workload{keys: c.stateMiB << 20 / c.keyBytes, updates: c.updates, bytes: c.keyBytes}
	counted, joined := w.model()
	const totals = "SELECT COUNT(*) AS a, SUM(c * c) AS b FROM (SELECT COUNT(*) AS c FROM "
	fmt.Printf("%d keys of %d bytes (%d MiB) in a worker limited to %d MiB\n", w.keys, w.bytes, c.stateMiB, c.limitMiB)
	for _, s := range []stateCase{
		{"group-by", totals + "t GROUP BY padded)", counted, "view"},
		{"join", fmt.Sprintf(`SELECT COUNT(*) AS a, SUM(r.k + CHAR_LENGTH(l.padded)) AS b
FROM (SELECT k, padded FROM t WHERE n < %[1]d) l JOIN (SELECT k, n FROM t WHERE n >= %[1]d) r ON l.k = r.k`, w.keys), joined, "view"},
		{"window", totals + "TABLE(TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '90' DAY)) GROUP BY window_start, window_end, padded)", counted, "window"},
	} {
		if !c.only.MatchString(s.name) {
			continue
		}
		if err := s.run(ctx, c, w); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

func (s stateCase) run(ctx context.Context, c config, w workload) error {
	dir := filepath.Join(c.dir, s.name)
	defer os.RemoveAll(dir)
	server, err := start(ctx, c, false, "server", "--role", "controller,gateway", "--data-dir", filepath.Join(dir, "server"))
	if err != nil {
		return err
	}
	defer server.kill()
	join := []string{"worker", "--join", server.url, "--id", "w", "--data-dir", filepath.Join(dir, "worker")}
	worker, err := start(ctx, c, true, join...)
	if err != nil {
		return err
	}
	defer func(first *process) { first.kill() }(worker)
	if err := server.apply(ctx, "state", w.table()+"CREATE MATERIALIZED VIEW totals AS "+s.query+";"); err != nil {
		return err
	}
	// reach waits until the pipeline has read a number of records, or has finished.
	reach := func(records int64) (status, error) {
		now, err := server.await(ctx, "state", func(now status) bool { return now.RecordsIn >= records || now.ended() || !worker.alive() })
		switch {
		case !worker.alive():
			err = errKilled
		case now.Pipeline.State == "failed":
			err = errors.New(now.Pipeline.Error)
		}
		return now, err
	}
	var last status
	for i, phase := range []string{"load", "90% on 1% of the keys", "uniform"} {
		started, from, cpu := time.Now(), last.RecordsIn, worker.cpuSeconds()
		if last, err = reach(w.keys + int64(i)*w.updates); err != nil {
			return err
		}
		records := float64(last.RecordsIn - from)
		fmt.Printf("%-9s %-22s %8.0f records/s, %8.0f per CPU second of the worker\n", s.name, phase,
			records/time.Since(started).Seconds(), records/(worker.cpuSeconds()-cpu))
	}
	worker.kill()
	peak, killed := worker.peakMiB.Load(), time.Now()
	if worker, err = start(ctx, c, true, join...); err != nil {
		return err
	}
	defer worker.kill()
	if err := s.awaitInput(ctx, worker, last); err != nil {
		return err
	}
	fmt.Printf("%-9s first records at the %s %.1f s after kill -9\n", s.name, s.probe, time.Since(killed).Seconds())
	if _, err := reach(1 << 62); err != nil {
		return err
	}
	var result bytes.Buffer
	if err := server.cli(ctx, &result, "sql", "-o", "json", "-e", "SELECT CAST(a AS STRING) || '/' || CAST(b AS STRING) FROM totals"); err != nil {
		return err
	}
	if !strings.Contains(result.String(), `"`+s.want+`"`) {
		return fmt.Errorf("the result is %s, expected %s", result.String(), s.want)
	}
	fmt.Printf("%-9s the result equals the model; peak resident memory %d MiB\n", s.name, max(peak, worker.peakMiB.Load()))
	return nil
}

// awaitInput waits until the metrics of a new worker show that the probed operator has received a record.
func (s stateCase) awaitInput(ctx context.Context, worker *process, before status) error {
	i := slices.IndexFunc(before.Operators, func(o operatorStatus) bool { return o.Kind == s.probe })
	if i < 0 {
		return fmt.Errorf("the pipeline has no operator of kind %s", s.probe)
	}
	received := regexp.MustCompile(`(?m)^weir_operator_records_in_total\{.*operator="` + regexp.QuoteMeta(before.Operators[i].Operator) + `".*\} [1-9]`)
	for {
		metrics, err := worker.request(ctx, http.MethodGet, "/metrics", "")
		if err != nil || received.Match(metrics) {
			return err
		}
		time.Sleep(pollInterval)
	}
}
