package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// cluster is MinIO, a controller without a memory limit, and workers with one.
type cluster struct {
	config
	store      *objectStore
	controller *process
	workers    []*process
}

// withCluster calls run with a cluster that has no workers yet, and removes the cluster afterward.
func withCluster(ctx context.Context, c config, run func(*cluster) error) (err error) {
	if c.dir, err = os.MkdirTemp(c.dir, "cluster-"); err != nil {
		return err
	}
	defer os.RemoveAll(c.dir)
	k := &cluster{config: c}
	if k.store, err = startObjectStore(ctx, c, filepath.Join(c.dir, "minio")); err != nil {
		return err
	}
	defer k.store.stop()
	k.controller, err = start(ctx, c, false, "server", "--role", "controller,gateway", "--data-dir", filepath.Join(c.dir, "controller"), "--blob", k.store.url())
	if err != nil {
		return err
	}
	defer func() {
		for _, p := range append([]*process{k.controller}, k.workers...) { // first, so that it does not report lost workers
			p.kill()
		}
	}()
	return run(k)
}

// startWorker starts a worker. One with the ID of a killed worker takes over its data directory.
func (k *cluster) startWorker(ctx context.Context, id string, flags ...string) (*process, error) {
	args := []string{"worker", "--join", k.controller.url, "--id", id, "--data-dir", filepath.Join(k.dir, id)}
	if k.cacheMiB > 0 {
		args = append(args, "--blob-cache", fmt.Sprint(k.cacheMiB), "--blob-cache-percent", "0")
	}
	worker, err := start(ctx, k.config, true, append(args, flags...)...)
	if err == nil {
		k.workers = append(k.workers, worker)
	}
	return worker, err
}

// awaitFinished waits until a pipeline has finished. It fails if the pipeline fails or a watched process exits.
func (p *process) awaitFinished(ctx context.Context, name string, watched ...*process) (status, error) {
	exited := func() bool { return slices.ContainsFunc(watched, func(p *process) bool { return !p.alive() }) }
	last, err := p.await(ctx, name, func(now status) bool { return now.ended() || exited() })
	switch {
	case exited():
		return last, errKilled
	case err == nil && last.Pipeline.State == "failed":
		return last, errors.New(last.Pipeline.Error)
	}
	return last, err
}

// expect runs a script whose query returns one row with the integer columns a and b, and compares it with want, "a/b".
func (p *process) expect(ctx context.Context, declarations, query, want string) error {
	var result strings.Builder
	if err := p.cli(ctx, &result, "sql", "-o", "json", "-e", declarations+"SELECT CAST(a AS STRING) || '/' || CAST(b AS STRING) FROM ("+query+")"); err != nil {
		return err
	}
	if !strings.Contains(result.String(), `"`+want+`"`) {
		return fmt.Errorf("the result is %s, expected %s", result.String(), want)
	}
	return nil
}

// sequence declares a table whose column n counts from first to last, at a rate per second. A rate of 0 is unlimited.
func sequence(name string, first, last, rate int64) string {
	return fmt.Sprintf(`CREATE TABLE %s (n BIGINT, ts AS TO_TIMESTAMP_LTZ(n, 3)%s) WITH ('connector' = 'datagen',
  'rows-per-second' = '%d', 'fields.n.kind' = 'sequence', 'fields.n.start' = '%d', 'fields.n.end' = '%d');
`, name, watermark, rate, first, last)
}

// padded returns an expression for a string of a given size that is unique for each value of an integer expression.
// About a quarter of the string is incompressible.
func padded(integer string, size int64) string {
	parts := []string{"CAST(" + integer + " AS STRING)", "'-'"}
	for i := range size / 80 {
		parts = append(parts, fmt.Sprintf("CAST(%s * %d AS STRING)", integer, 9_007_199_254+(i+1)*2_654_435_761%7_919_000_003))
	}
	return fmt.Sprintf("RPAD(CONCAT(%s), %d, '-')", strings.Join(parts, ", "), size)
}

const (
	streaming = "SET 'execution.runtime-mode' = 'streaming';\n"
	watermark = ", WATERMARK FOR ts AS ts"
)
