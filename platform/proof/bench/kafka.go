package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
)

const (
	flinkFolder     = "platform/proof/bench/flink"
	kafkaPartitions = 8
	kafkaKey        = "%08d" // 100 bytes together with the rest of the value
	kafkaRest       = 92
	// Flink's JIT compiler needs time to warm up. The values are seconds of CPU time.
	flinkWarmup, flinkSpan = "15", "15"
)

const kafkaFlow = `
pipeline: %[1]s
parallelism: 2
checkpoint: {interval: 1s}
sleep: never
sources:
  in: {connector: kafka, format: raw, columns: "key:binary,value:binary", options: {brokers: "%[2]s", topic: in}}
operators:
  op: {module: count_bytes, function: count_bytes, input: in}
sinks:
  out: {connector: kafka, format: raw, input: op, options: {brokers: "%[2]s", topic: %[1]s}}
`

// runKafka counts records by key from one Kafka topic to another, alternately on Weir and on Flink. It measures the CPU
// time of the job's process, excluding the broker.
func runKafka(ctx context.Context, c *config) (err error) {
	broker, err := kafkatest.Run()
	if err != nil {
		return err
	}
	defer broker.End()
	rng := rand.New(rand.NewPCG(1, 2))
	rest := make([]byte, kafkaRest)
	for i := range rest {
		rest[i] = 'a' + byte(rng.IntN(26))
	}
	if err := broker.Fill(ctx, "in", kafkaPartitions, c.records, func() (key, value []byte) {
		return fmt.Appendf(nil, kafkaKey, rng.IntN(flowKeys)), rest
	}); err != nil {
		return err
	}
	r, err := newRig(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.push(ctx, "count_bytes", "sdk/c/bench/count_bytes.wasm"); err != nil {
		return err
	}
	var ours, theirs, times []float64
	for round := range c.rounds {
		flink := 0.0
		if c.operator != "c" {
			if flink, err = onFlink(ctx, broker, fmt.Sprint("flink-", round), c.records); err != nil {
				return err
			}
			theirs = append(theirs, flink)
		}
		m, err := kafkaToKafka(ctx, r, c, broker, fmt.Sprint("kafka-", round))
		if err != nil {
			return err
		}
		rate := 1e9 / m.cpuNs
		ours = append(ours, rate)
		fmt.Printf("  round %d  Weir %8.0f records per CPU second, %.0f per second, %.3f allocations per record; Flink %8.0f\n", round+1, rate, m.rate, m.objects, flink)
		if flink > 0 {
			times = append(times, rate/flink)
		}
	}
	fmt.Printf("records per CPU second: Weir %.0f, Flink %.0f, ratio %.2f (medians of %d)\n", median(ours), median(theirs), median(times), c.rounds)
	return nil
}

// kafkaToKafka measures the middle part of the run, as flow does.
func kafkaToKafka(ctx context.Context, r *rig, c *config, broker *kafkatest.Broker, name string) (m measured, err error) {
	if err := broker.Make(ctx, name, kafkaPartitions); err != nil {
		return m, err
	}
	stop, err := c.profiled(name)
	if err != nil {
		return m, err
	}
	defer stop()
	if err := r.apply(ctx, fmt.Sprintf(kafkaFlow, name, broker.Address)); err != nil {
		return m, err
	}
	if m, err = middle(ctx, r, name, uint64(c.records), uint64(c.records)/10); err != nil {
		return m, err
	}
	return m, r.removePipeline(ctx, name)
}

// onFlink returns the number of records that Flink processes per CPU second.
func onFlink(ctx context.Context, broker *kafkatest.Broker, name string, records int) (float64, error) {
	if _, err := os.Stat(filepath.Join(flinkFolder, "lib")); err != nil {
		build := exec.CommandContext(ctx, "mvn", "-B", "-q", "-f", filepath.Join(flinkFolder, "pom.xml"), "package")
		if out, err := build.CombinedOutput(); err != nil {
			return 0, fmt.Errorf("build the Flink job, which requires Java 17 and Maven: %w\n%s", err, out)
		}
	}
	if err := broker.Make(ctx, name, kafkaPartitions); err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp("", "weir-bench-flink-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	job := exec.CommandContext(ctx, "java", "-Xmx4g", "-Djava.io.tmpdir="+dir, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"--add-opens=java.base/java.util=ALL-UNNAMED", "--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.base/java.time=ALL-UNNAMED",
		"-cp", filepath.Join(flinkFolder, "target", "classes")+":"+filepath.Join(flinkFolder, "lib", "*"),
		"topics.Main", broker.Address, "in", name, fmt.Sprint(records), "2", dir, flinkWarmup, flinkSpan)
	job.Stderr = os.Stderr
	out, err := job.Output()
	if err != nil {
		return 0, fmt.Errorf("run the job on Flink: %w", err)
	}
	var n, seconds float64
	if _, err := fmt.Sscan(string(out), &n, &seconds); err != nil || seconds == 0 {
		return 0, fmt.Errorf("unexpected output from the Flink job: %q", out)
	}
	return n / seconds, nil
}
