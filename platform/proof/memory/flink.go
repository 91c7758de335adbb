package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

const flinkProject = "platform/proof/memory/flink"

// flinkCommand returns the command that runs a query with a state backend. A quarter of the memory limit goes to the
// Java heap and half to the backend, which leaves a quarter for the JVM's code and buffers.
func flinkCommand(ctx context.Context, c config, backend, query string, w workload) *exec.Cmd {
	backend, async := strings.CutSuffix(backend, "-async")
	cmd := exec.CommandContext(ctx, "java", fmt.Sprintf("-Xmx%dm", c.limitMiB/4), "-XX:+UseSerialGC",
		"-Djava.io.tmpdir="+c.dir, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"-cp", flinkProject+"/target/classes:"+flinkProject+"/lib/*", "state.Main", fmt.Sprint(w.records()), w.views()+query,
		"parallelism.default=1", "pipeline.object-reuse=true", "restart-strategy.type=none", "rest.bind-address=127.0.0.1",
		"table.local-time-zone=UTC", "table.optimizer.agg-phase-strategy=ONE_PHASE", fmt.Sprint("table.exec.async-state.enabled=", async),
		"execution.checkpointing.interval="+stateCheckpointInterval, "execution.checkpointing.incremental=true",
		"execution.checkpointing.timeout=1h", "execution.checkpointing.dir=file://"+filepath.Join(c.dir, "checkpoints"),
		fmt.Sprintf("taskmanager.memory.managed.size=%dm", c.limitMiB/2),
		"taskmanager.memory.network.min=8m", "taskmanager.memory.network.max=8m",
		"state.backend.type="+backend, "state.backend."+backend+".use-bloom-filter=true",
		"state.backend."+backend+".memory.partitioned-index-filters=true")
	cmd.Env, cmd.Stderr = append(os.Environ(), "MALLOC_ARENA_MAX=2"), os.Stderr
	return cmd
}

// runOnFlink measures the case on Flink, and compares its result with the model. Flink cannot enforce a limit on its
// native memory, so its peak is reported, but does not end the run.
func (s stateCase) runOnFlink(ctx context.Context, c config, backend string, w workload) (err error) {
	if c.dir, err = os.MkdirTemp(c.dir, "flink-"); err != nil {
		return err
	}
	defer os.RemoveAll(c.dir)
	flink := &process{config: c, cmd: flinkCommand(ctx, c, backend, s.flinkQuery, w), exited: make(chan struct{})}
	out, err := flink.cmd.StdoutPipe()
	if err == nil {
		err = flink.cmd.Start()
	}
	if err != nil {
		return err
	}
	defer flink.kill()
	var read atomic.Int64
	var lastLine string
	go func() {
		defer close(flink.exited)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var count int64
			lastLine = lines.Text()
			if _, err := fmt.Sscanf(lastLine, "read %d", &count); err == nil {
				read.Store(count)
			}
		}
		_ = flink.cmd.Wait() // after a failure, the result is missing
	}()
	go flink.watch(false)
	subject := engine{name: s.name + " on " + backend, process: flink, stateDir: c.dir, awaitRecords: func(count int64) (int64, error) {
		for ; read.Load() < count; time.Sleep(watchInterval) {
			if !flink.alive() {
				return 0, errKilled
			}
		}
		return read.Load(), nil
	}}
	if err := subject.measurePhases(ctx, w); err != nil {
		return err
	}
	if <-flink.exited; lastLine != "result "+s.want {
		return fmt.Errorf("the output ends with %q, expected the result %s", lastLine, s.want)
	}
	fmt.Printf("%s: the result equals the model; peak %d MiB\n", subject.name, flink.peakMiB.Load())
	return nil
}
