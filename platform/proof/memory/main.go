// Command memory runs bin/weir under a watchdog that kills it when its resident memory exceeds a limit, as a container
// would. It requires Linux.
//
//	memory expensive     runs queries and pipelines that require far more memory than the limit, next to a neighbor
//	memory state         benchmarks a GROUP BY, a join, a window and restarts with state far larger than the limit
//	memory churn         measures the controller and the live segments while state of two sizes is updated
//	memory backlog       copies a large topic to another topic, to Kafka and to a database
//	memory parallelism   runs a pipeline with parallelism 256 on four workers
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"syscall"
	"time"
)

type config struct {
	binary, dir            string
	limitMiB               int64
	only                   *regexp.Regexp
	stateMiB, updates      int64
	uniform                int64
	keyBytes, rate         int64
	duration, caseCPU      time.Duration
	cacheMiB               int64
	latency                time.Duration
	minio, kafka, database string
	engines                string
	uncached               bool
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	var c config
	flag.StringVar(&c.binary, "weir", "bin/weir", "the program to run")
	flag.Int64Var(&c.limitMiB, "limit", 1024, "memory limit in MiB")
	only := flag.String("only", "", "regular expression that selects the cases")
	flag.StringVar(&c.minio, "minio", "bin/minio-server/bin/minio", "the MinIO server to run")
	flag.Int64Var(&c.stateMiB, "state", 3072, "state, churn, backlog: size of the state or backlog in MiB")
	flag.Int64Var(&c.keyBytes, "bytes", 200, "state, churn: bytes per key")
	flag.Int64Var(&c.updates, "updates", 2_000_000, "state: skewed updates; parallelism: records")
	flag.Int64Var(&c.uniform, "uniform", 0, "state: uniform updates, which follow the skewed ones; 0 selects a quarter of -updates")
	flag.StringVar(&c.engines, "engines", "weir", "state: a comma-separated list of weir and the Flink backends rocksdb, forst and forst-async")
	flag.BoolVar(&c.uncached, "uncached", false, "state: evict the state from the page cache during all updates")
	flag.Int64Var(&c.cacheMiB, "cache", 0, "state, churn: fixed size of a worker's disk cache in MiB; 0 lets it grow")
	flag.DurationVar(&c.latency, "latency", 0, "state, churn: delay of each request to the object store")
	flag.DurationVar(&c.caseCPU, "cpu", 10*time.Second, "expensive: CPU time after which a case that has kept within the limit is stopped")
	flag.DurationVar(&c.duration, "duration", 30*time.Minute, "churn: how long each size of state is updated")
	flag.Int64Var(&c.rate, "rate", 5000, "churn: updates per second")
	flag.StringVar(&c.kafka, "kafka", "", "backlog: address of a Kafka broker with an empty topic named backlog")
	flag.StringVar(&c.database, "database", "", "backlog: URL of a database with an empty table backlog (id BIGINT, body TEXT)")
	flag.Parse()
	if c.only, err = regexp.Compile(*only); err != nil {
		return err
	}
	suite := map[string]func(context.Context, config) error{
		"expensive": runExpensive, "state": runState, "churn": runChurn, "backlog": runBacklog, "parallelism": runParallelism,
	}[flag.Arg(0)]
	if suite == nil {
		return fmt.Errorf("invalid suite %q: expected expensive, state, churn, backlog or parallelism", flag.Arg(0))
	}
	if c.dir, err = os.MkdirTemp("", "weir-memory-"); err != nil {
		return err
	}
	defer os.RemoveAll(c.dir)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return suite(ctx, c)
}
