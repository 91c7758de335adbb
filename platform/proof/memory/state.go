package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// workload is the input of the benchmark. Its records have four phases: one record for each key, updates of which 90%
// go to 1% of the keys, uniform updates, and up to uncachedRecords uniform updates during which the
// worker's files are evicted from the page cache. The worker is killed after these, and up to finalRecords more follow.
type workload struct{ keys, updates, uniform, bytes int64 }

const (
	uncachedRecords = 150_000
	finalRecords    = 100_000

	stateCheckpointInterval = "5s"
)

var phases = [...]string{"load", "90% on 1% of the keys", "uniform", "uniform, no page cache"}

// phaseEnds returns the number of records up to the end of each phase.
func (w workload) phaseEnds() [len(phases)]int64 {
	uniform := w.keys + w.updates + w.uniform
	return [...]int64{w.keys, w.keys + w.updates, uniform, uniform + min(uncachedRecords, w.updates*3/20)}
}

func (w workload) records() int64 {
	return w.phaseEnds()[len(phases)-1] + min(finalRecords, w.updates/10)
}

// key returns the key of a record. It matches the SQL of views.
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
	return streaming + "SET 'execution.checkpointing.interval' = '" + stateCheckpointInterval + "';" + sequence("numbers", 0, w.records()-1, 0) + w.views()
}

// views derives the view t from the table numbers.
func (w workload) views() string {
	return fmt.Sprintf(`CREATE TEMPORARY VIEW keyed AS SELECT n, ts, CASE WHEN n < %[1]d THEN n
  WHEN n < %[2]d AND MOD(n, 10) < 9 THEN MOD(MOD(n * 2654435761, 4294967291), %[3]d) * 100
  ELSE MOD(MOD(n * 2654435761, 4294967291), %[1]d) END AS k FROM numbers;
CREATE TEMPORARY VIEW t AS SELECT n, ts, k, %[4]s AS padded FROM keyed;
`, w.keys, w.keys+w.updates, w.keys/100, padded("k", w.bytes))
}

// model returns the expected results of the aggregations and of the join, and the highest count of a key.
func (w workload) model() (counted, joined string, highest int64) {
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
	return fmt.Sprint(w.keys, "/", squares), fmt.Sprint(w.records()-w.keys, "/", keySum), int64(slices.Max(counts))
}

const totals = "SELECT COUNT(*) AS a, SUM(c * c) AS b FROM (SELECT COUNT(*) AS c FROM "

type stateCase struct {
	name, query, want string
	probe             string // the kind of operator whose first input after the kill is timed
	flinkQuery        string // the rows that query counts and sums, or empty if the case has no peer
}

func runState(ctx context.Context, c config) error {
	w := workload{keys: c.stateMiB << 20 / c.keyBytes, updates: c.updates, uniform: cmp.Or(c.uniform, c.updates/4), bytes: c.keyBytes}
	counted, joined, highest := w.model()
	reads, err := randomReadRate(c.dir)
	if err != nil {
		return fmt.Errorf("measure the disk: %w", err)
	}
	fmt.Printf("%d keys of %d bytes (%d MiB) in a worker limited to %d MiB; the disk delivers %.0f random reads/s\n", w.keys, w.bytes, c.stateMiB, c.limitMiB, reads)
	const (
		squares = "SELECT c * c FROM (SELECT COUNT(*) AS c FROM "
		groups  = "t GROUP BY padded)"
		windows = "TABLE(TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '90' DAY)) GROUP BY window_start, window_end, padded)"
	)
	join := fmt.Sprintf(" FROM (SELECT k, padded FROM t WHERE n < %[1]d) l JOIN (SELECT k, n FROM t WHERE n >= %[1]d) r ON l.k = r.k", w.keys)
	for _, s := range []stateCase{
		{"group-by", totals + groups, counted, "view", squares + groups},
		{"join", "SELECT COUNT(*) AS a, SUM(r.k + CHAR_LENGTH(l.padded)) AS b" + join, joined, "view", "SELECT r.k + CHAR_LENGTH(l.padded)" + join},
		{"window", totals + windows, counted, "window", squares + windows},
		// In the remaining cases, one key holds all the state.
		{"hot-join", fmt.Sprintf(`SELECT COUNT(*) AS a, SUM(CHAR_LENGTH(l.padded)) AS b FROM (SELECT k / %[1]d AS one, padded FROM t WHERE n < %[1]d) l
JOIN (SELECT k / %[1]d AS one FROM t WHERE n = %[2]d) r ON l.one = r.one`, w.keys, w.records()-1), fmt.Sprint(w.keys, "/", w.keys*w.bytes), "source", ""},
		{"hot-top-n", `SELECT COUNT(*) AS a, SUM(c + CHAR_LENGTH(padded)) AS b FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY c DESC, k) AS place
FROM (SELECT k, padded, COUNT(*) AS c FROM t GROUP BY k, padded)) WHERE place <= 1`, fmt.Sprint("1/", highest+w.bytes), "rank", ""},
		{"hot-distinct", `SELECT COUNT(DISTINCT padded) AS a, COUNT(*) AS b
FROM TABLE(TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '90' DAY)) GROUP BY window_start, window_end`, fmt.Sprint(w.keys, "/", w.records()), "source", ""},
	} {
		if !c.only.MatchString(s.name) {
			continue
		}
		for name := range strings.SplitSeq(c.engines, ",") {
			if name == "weir" {
				err = withCluster(ctx, c, func(k *cluster) error { return s.run(ctx, k, w) })
			} else if s.flinkQuery != "" {
				err = s.runOnFlink(ctx, c, name, w)
			}
			if err != nil {
				return fmt.Errorf("%s on %s: %w", s.name, name, err)
			}
		}
	}
	if !c.only.MatchString("restart") {
		return nil
	}
	return withCluster(ctx, c, func(k *cluster) error { return runRestarts(ctx, k, w) })
}

func (s stateCase) run(ctx context.Context, k *cluster, w workload) error {
	server := k.controller
	worker, err := k.startWorker(ctx, "worker")
	if err != nil {
		return err
	}
	if err := server.apply(ctx, "state", w.table()+"CREATE MATERIALIZED VIEW totals AS "+s.query+";"); err != nil {
		return err
	}
	if err := s.measurePhases(ctx, k, worker, w); err != nil {
		return err
	}
	before, err := server.status(ctx, "state")
	if err != nil {
		return err
	}
	worker.kill()
	peak, killed := worker.peakMiB.Load(), time.Now()
	if worker, err = k.startWorker(ctx, "worker"); err != nil {
		return err
	}
	if _, err := awaitRecords(ctx, k, worker, s.probe, 1); err != nil {
		return err
	}
	fmt.Printf("%-12s first records at the %s %.1f s after kill -9\n", s.name, s.probe, time.Since(killed).Seconds())
	_, err = server.await(ctx, "state", func(now status) bool {
		return now.LastCheckpoint.Attempt > before.LastCheckpoint.Attempt || now.ended() || !worker.alive()
	})
	if err != nil {
		return err
	}
	fmt.Printf("%-12s first checkpoint %.1f s after kill -9\n", s.name, time.Since(killed).Seconds())
	if _, err := server.awaitFinished(ctx, "state", worker); err != nil {
		return err
	}
	if err := server.expect(ctx, "", "SELECT a, b FROM totals", s.want); err != nil {
		return err
	}
	fmt.Printf("%-12s the result equals the model %.0f s and %.0f CPU seconds after kill -9; peak %d MiB; at most %d parts per object\n",
		s.name, time.Since(killed).Seconds(), worker.cpuSeconds(), max(peak, worker.peakMiB.Load()), k.store.highestPart.Load())
	return nil
}

func (s stateCase) measurePhases(ctx context.Context, k *cluster, worker *process, w workload) error {
	var reads int64
	return engine{
		process: worker, name: s.name, stateDir: filepath.Join(k.dir, "worker"),
		awaitRecords: func(count int64) (int64, error) { return awaitRecords(ctx, k, worker, "source", count) },
		describeStore: func(records float64) string {
			before := reads
			reads = k.store.reads.Load()
			return fmt.Sprintf("%d MiB in the store, %.2f reads of it per record", sizeMiB(filepath.Join(k.dir, "minio")), float64(reads-before)/records)
		},
	}.measurePhases(ctx, w)
}

// awaitRecords waits until an operator of a kind has received a number of records on the worker, and returns its count.
// It reads the worker's metrics, which are more recent than the status and start at 0 in a new process.
func awaitRecords(ctx context.Context, k *cluster, worker *process, kind string, records int64) (int64, error) {
	id, interval := "", pollInterval
	if records > 1 {
		interval *= 5 // polling must not add to the worker's CPU time
	}
	for ; worker.alive(); time.Sleep(interval) {
		now, err := k.controller.status(ctx, "state")
		if err != nil {
			return 0, err
		}
		if now.ended() {
			return 0, fmt.Errorf("the pipeline has %s too early: %s", now.Pipeline.State, now.Pipeline.Error)
		}
		if now.Pipeline.Restarts > 0 && len(k.workers) == 1 {
			return 0, errors.New("the pipeline restarted before the worker was killed")
		}
		i := slices.IndexFunc(now.Operators, func(o operatorStatus) bool { return o.Kind == kind })
		if i >= 0 {
			id = now.Operators[i].Operator
		} // the status has no operators while the job restarts
		if count := int64(worker.metrics(ctx).highest("weir_operator_records_in_total", `operator="`+id+`"`)); count >= records {
			return count, nil
		}
	}
	return 0, errKilled
}
