package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

const (
	restartKeys = 1000
	// The store is quiet once it transfers less than quietBytes in quietFor.
	quietBytes = 1 << 20
	quietFor   = 3 * time.Second
	// downloadBytes is more than a restore reads.
	downloadBytes = 256 << 20
)

// restarts measures how long the first updates of a GROUP BY take to commit after each kind of restart.
type restarts struct {
	*cluster
	worker  *process
	random  *rand.Rand
	keys    int64
	updates map[int64]int64 // by key
	squares int64           // the sum of the squared counts
}

type step func(context.Context) error

func runRestarts(ctx context.Context, k *cluster, w workload) error {
	r := &restarts{cluster: k, random: rand.New(rand.NewPCG(1, 0)), keys: w.keys, updates: map[int64]int64{}, squares: w.keys}
	if err := runSteps(ctx, r.start, r.load, r.awaitTotals, r.awaitQuiet, r.measurePageReads); err != nil {
		return err
	}
	fmt.Printf("%-12s %d MiB in the store\n", "restart", sizeMiB(filepath.Join(k.dir, "minio")))
	for _, c := range []struct {
		name          string
		before, timed []step
	}{
		{"running", []step{r.update}, nil},
		{"kill -9, warm cache", []step{r.update}, []step{r.kill, r.start}},
		{"wake, warm cache", []step{r.awaitSleep}, nil},
		{"rescale, warm cache", []step{r.update}, []step{r.rescale(2)}},
		{"kill -9, empty cache", []step{r.update, r.kill, r.emptyCache}, []step{r.start}},
		{"while the cache fills", []step{r.update, r.kill, r.emptyCache, r.start, r.awaitDownload}, nil},
		{"wake, empty cache", []step{r.awaitSleep, r.kill, r.emptyCache, r.start}, nil},
		{"rescale, a new worker", []step{r.awaitQuiet, r.update, r.addWorker}, []step{r.rescale(4)}},
	} {
		if err := runSteps(ctx, c.before...); err != nil {
			return fmt.Errorf("prepare %s: %w", c.name, err)
		}
		started, reads, bytes := time.Now(), k.store.reads.Load(), k.store.readBytes.Load()
		minio := &process{cmd: k.store.cmd}
		cpu := minio.cpuSeconds()
		if err := runSteps(ctx, append(c.timed, r.update)...); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		fmt.Printf("%-12s %-22s %d random keys committed after %4.1f s; %5d reads of the store with %4d MiB and %.1f CPU seconds; peak %d MiB; %s\n", "restart", c.name,
			restartKeys, time.Since(started).Seconds(), k.store.reads.Load()-reads, (k.store.readBytes.Load()-bytes)>>20,
			minio.cpuSeconds()-cpu, r.worker.peakMiB.Load(), r.describeSegments(ctx))
	}
	return nil
}

func (r *restarts) describeSegments(ctx context.Context) string {
	m := r.worker.metrics(ctx)
	return fmt.Sprintf("%.0f segments, %.0f MiB to compact", m.highest("weir_operator_live_segments", ""), m.highest("weir_operator_compaction_debt_bytes", "")/(1<<20))
}

func runSteps(ctx context.Context, steps ...step) error {
	for _, s := range steps {
		if err := s(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *restarts) start(ctx context.Context) (err error) {
	r.worker, err = r.startWorker(ctx, "worker", "--slots", "2")
	return err
}

func (r *restarts) addWorker(ctx context.Context) error {
	_, err := r.startWorker(ctx, "second", "--slots", "2")
	return err
}

func (r *restarts) kill(context.Context) error {
	r.worker.kill()
	return nil
}

func (r *restarts) emptyCache(context.Context) error {
	return os.RemoveAll(filepath.Join(r.dir, "worker", "cache"))
}

func (r *restarts) load(ctx context.Context) error {
	if err := r.controller.cli(ctx, nil, "topic", "create", "updates", "--partitions", "1"); err != nil {
		return err
	}
	return r.controller.apply(ctx, "state", streaming+sequence("numbers", 0, r.keys-1, 0)+`
CREATE TABLE updates (k BIGINT) WITH ('connector' = 'topic', 'topic' = 'updates', 'format' = 'json');
CREATE TEMPORARY VIEW t AS SELECT `+padded("k", r.keyBytes)+` AS padded FROM (SELECT n AS k FROM numbers UNION ALL SELECT k FROM updates);
CREATE MATERIALIZED VIEW totals AS `+totals+"t GROUP BY padded);")
}

// rescale returns a step that ends when the previous tasks have stopped.
func (r *restarts) rescale(parallelism int) step {
	return func(ctx context.Context) error {
		return r.controller.cli(ctx, nil, "pipeline", "rescale", "state", "--parallelism", strconv.Itoa(parallelism))
	}
}

// update publishes random existing keys, and waits until the view contains them.
func (r *restarts) update(ctx context.Context) error {
	var records []byte
	for range restartKeys {
		key := r.random.Int64N(r.keys)
		r.updates[key]++
		r.squares += 2*r.updates[key] + 1
		records = fmt.Appendf(records, "{\"k\":%d}\n", key)
	}
	file := filepath.Join(r.dir, "updates.jsonl")
	if err := os.WriteFile(file, records, 0o600); err != nil {
		return err
	}
	if err := r.controller.cli(ctx, nil, "topic", "publish", "updates", "--file", file); err != nil {
		return err
	}
	return r.awaitTotals(ctx)
}

// awaitTotals waits until the view equals the model.
func (r *restarts) awaitTotals(ctx context.Context) error {
	const precision = 50 // polls become less frequent, so that they do not slow the load
	want := [2]int64{r.keys, r.squares}
	for started := time.Now(); r.worker.alive(); time.Sleep(min(pollInterval/4+time.Since(started)/precision, time.Second)) {
		var result struct{ Rows [][2]int64 }
		body, err := request(ctx, http.MethodPost, r.controller.url+"/v1/sql", `{"sql":"SELECT a, b FROM totals"}`)
		if err == nil {
			err = json.Unmarshal(body, &result)
		}
		switch {
		case err != nil:
			return err
		case len(result.Rows) == 0:
		case result.Rows[0] == want:
			return nil
		case result.Rows[0][0] > r.keys || result.Rows[0][1] > r.squares:
			return fmt.Errorf("the result is %v, expected %v", result.Rows[0], want)
		}
		now, err := r.controller.status(ctx, "state")
		if err != nil {
			return err
		}
		if now.ended() {
			return fmt.Errorf("the pipeline has %s: %s", now.Pipeline.State, now.Pipeline.Error)
		}
	}
	return errKilled
}

func (r *restarts) awaitSleep(ctx context.Context) error {
	_, err := r.controller.await(ctx, "state", func(now status) bool { return now.Pipeline.AsleepSince != "" || now.ended() || !r.worker.alive() })
	return err
}

// awaitDownload waits until the worker is filling its cache in the background.
func (r *restarts) awaitDownload(ctx context.Context) error {
	before := r.store.readBytes.Load()
	for started := time.Now(); r.store.readBytes.Load()-before < downloadBytes && time.Since(started) < quietFor; {
		time.Sleep(pollInterval)
	}
	return ctx.Err()
}

// awaitQuiet waits for the end of compactions and downloads.
func (r *restarts) awaitQuiet(ctx context.Context) error {
	transferred := func() int64 { return r.store.readBytes.Load() + r.store.writtenBytes.Load() }
	for before := int64(-quietBytes); ctx.Err() == nil && transferred()-before >= quietBytes; time.Sleep(quietFor) {
		before = transferred()
	}
	return ctx.Err()
}
