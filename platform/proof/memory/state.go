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
	"strconv"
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
	var read int64
	for i, phase := range []string{"load", "90% on 1% of the keys", "uniform"} {
		started, from, cpu := time.Now(), read, worker.cpuSeconds()
		if read, err = awaitRecords(ctx, server, worker, "source", w.keys+int64(i)*w.updates); err != nil {
			return err
		}
		records := float64(read - from)
		fmt.Printf("%-9s %-22s %8.0f records/s, %8.0f per CPU second of the worker\n", s.name, phase,
			records/time.Since(started).Seconds(), records/(worker.cpuSeconds()-cpu))
	}
	worker.kill()
	peak, killed := worker.peakMiB.Load(), time.Now()
	if worker, err = start(ctx, c, true, join...); err != nil {
		return err
	}
	defer worker.kill()
	if _, err := awaitRecords(ctx, server, worker, s.probe, 1); err != nil {
		return err
	}
	fmt.Printf("%-9s first records at the %s %.1f s after kill -9\n", s.name, s.probe, time.Since(killed).Seconds())
	last, err := server.await(ctx, "state", func(now status) bool { return now.ended() || !worker.alive() })
	switch {
	case err != nil:
		return err
	case !worker.alive():
		return errKilled
	case last.Pipeline.State == "failed":
		return errors.New(last.Pipeline.Error)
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

// awaitRecords waits until an operator of a kind has received a number of records on the worker, and returns its count.
// It reads the worker's metrics, which are more recent than the status and start at 0 in a new process.
func awaitRecords(ctx context.Context, server, worker *process, kind string, records int64) (int64, error) {
	id := ""
	for ; worker.alive(); time.Sleep(pollInterval) {
		now, err := server.status(ctx, "state")
		if err != nil {
			return 0, err
		}
		if now.ended() {
			return 0, fmt.Errorf("the pipeline has %s too early: %s", now.Pipeline.State, now.Pipeline.Error)
		}
		i := slices.IndexFunc(now.Operators, func(o operatorStatus) bool { return o.Kind == kind })
		if i >= 0 {
			id = now.Operators[i].Operator
		} // the status has no operators while the job restarts
		metrics, _ := worker.request(ctx, http.MethodGet, "/metrics", "") // a failure is retried
		counter := regexp.MustCompile(`(?m)^weir_operator_records_in_total\{.*operator="` + regexp.QuoteMeta(id) + `".*\} (.*)$`)
		if m := counter.FindSubmatch(metrics); m != nil {
			if count, _ := strconv.ParseFloat(string(m[1]), 64); int64(count) >= records {
				return int64(count), nil
			}
		}
	}
	return 0, errKilled
}
