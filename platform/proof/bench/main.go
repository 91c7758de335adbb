// Command bench measures what docs/internals/benchmarks.md reports, each figure with its
// baseline in the same run, through the product as it is: a server in this
// process, its API, topics in its embedded NATS. It must not know shortcuts.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"syscall"
	"time"
)

// scenario is one group of figures.
type scenario struct {
	name string
	what string
	run  func(context.Context, *config) error
}

var scenarios = []scenario{
	{"publish", "publishing throughput of Weir's client, with frames and with one record per message", runPublish},
	{"acknowledged", "clients that each wait for one record, compared with the servers of -postgres and -nats", runAcknowledged},
	{"flow", "topic to topic through one keyed operator: native, C and Go", runFlow},
	{"kafka", "Kafka to Kafka through one keyed operator in C, compared with Flink (requires Java 17 and Maven)", runKafka},
	{"meter", "metering overhead: the same flows with and without metering", runMeter},
	{"records", "exactly-once output to a topic with one record per message", runRecords},
	{"allocs", "allocations of a flow in steady state", runAllocs},
	{"exchange", "exchange with another process, compared with a local task and a plain TCP connection", runExchange},
	{"latency", "end-to-end latency at 20,000 records per second", runLatency},
	{"commits-topic", "latency of exactly-once output at 20,000 records/s through a keyed function", commitCase{run: chain(1, 0)}.scenario("topic")},
	{"commits-bucket", "the same with a million keys and a bucket with 100 ms of latency", commitCase{bucket: true, run: chain(1, bucketKeys)}.scenario("bucket")},
	{"commits-chain", "the same through three pipelines in sequence", commitCase{run: chain(3, 0)}.scenario("chain")},
	{"commits-call", "latency of committed function calls at 500/s", commitCase{run: committedCalls}.scenario("call")},
	{"commits-view", "latency from a record to a subscriber of a view at 500 records/s", commitCase{run: viewChanges}.scenario("view")},
	{"commits-busy", "latency of 100 pipelines that each read 20 records/s", commitCase{run: busy}.scenario("busy")},
	{"commits-saturation", "maximum throughput with on-demand checkpoints and with an interval of 1 s", runSaturation},
	{"restate", "latency of committed function calls, compared with Restate (requires Node.js)", runRestate},
	{"checkpoint", "checkpoints of a million keys, 10% of which change every second", runCheckpoint},
	{"disk", "state larger than memory: update throughput, memory use and restart time of each backend", runDisk},
	{"restart", "recovery of gigabytes of state: time from SIGKILL to the first new output, and memory use", runLarge},
	{"rescale", "output gap when rescaling from 2 to 5 to 3 tasks at 200,000 records per second", runRescale},
	{"swap", "output gap during a hot swap at 50,000 records per second", runSwap},
	{"workers", "the same tasks in one worker process and in two", runWorkers},
	{"wake", "latency of a record through a sleeping pipeline and through a running one", runWake},
	{"sleepers", "resource usage and wake-up latency of many sleeping pipelines on one node", runSleepers},
	{"load", "autoscaling as the load ramps from 1,000 to 300,000 records per second and back to zero", runLoad},
	{"pipelines", "controller load and checkpoint delay with a thousand small pipelines", runPipelines},
	{"failover", "recovery time after a worker or the leading controller is killed", runFailover},
	{"functions-messages", "message throughput between stateful functions", runFunctions},
	{"functions-calls", "latency of function calls through the API, with immediate and committed replies", runCalls},
	{"functions-timers", "memory use and delivery delay of a million delayed messages", runAlarms},
	{"functions-remote", "remote functions on a StateFun Go SDK server that shares the CPUs", runRemote},
	{"functions-neighbours", "call latency of one endpoint while another is healthy, failing or slow", runNeighbours},
	{"memory", "memory use for a million new keys: at the peak, after the burst and after a restart", runMemory},
	{"process", "startup time, idle memory and restart time of a real process", runProcess},
}

// config is what the flags say.
type config struct {
	records int
	rounds  int
	keys    int // of the scenario disk
	// gigabytes of state are of the scenario restart.
	gigabytes int
	// pipelines and interval, that of checkpoints, are of the scenario pipelines.
	pipelines int
	interval  time.Duration
	// operator is the one that flows run; empty: each.
	operator string
	profile  string
	duration time.Duration // of each run of the commits and acknowledged scenarios
	// postgres and nats are the URLs of the peers in the scenario acknowledged.
	postgres, nats string
}

func main() {
	var c config
	only := flag.String("only", "", "comma-separated scenarios to run (default: all)")
	flag.IntVar(&c.records, "records", 8_000_000, "number of records per flow")
	flag.IntVar(&c.rounds, "rounds", 3, "number of rounds; the median is reported")
	flag.IntVar(&c.keys, "keys", 10_000_000, "number of keys in the disk scenario")
	flag.IntVar(&c.gigabytes, "gigabytes", 5, "state size in the restart scenario; requires four times as much disk space")
	flag.IntVar(&c.pipelines, "pipelines", 1_000, "number of pipelines in the pipelines scenario")
	flag.DurationVar(&c.interval, "interval", time.Second, "checkpoint interval in the pipelines scenario")
	flag.DurationVar(&c.duration, "duration", 4*time.Second, "duration of each run of the commits and acknowledged scenarios")
	flag.StringVar(&c.postgres, "postgres", "", "URL of a scratch database for the acknowledged scenario; requires psql and pgbench")
	flag.StringVar(&c.nats, "nats", "", "URL of a scratch NATS server with sync_interval: always for the acknowledged scenario")
	flag.StringVar(&c.operator, "operator", "", "variant to run: native, c or go; disk or memory in the disk and restart scenarios; native or costly in the load scenario (default: all)")
	flag.StringVar(&c.profile, "profile", "", "write a CPU profile of the flows to this file")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage: bench [flags]\n\nscenarios:")
		for _, s := range scenarios {
			fmt.Fprintf(os.Stderr, "  %-12s %s\n", s.name, s.what)
		}
		flag.PrintDefaults()
	}
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	fmt.Printf("%s/%s, %d CPUs, %s\n", runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.Version())
	for _, s := range scenarios {
		if !wanted(*only, s.name) || *only == "" && (s.name == "kafka" || s.name == "restate") { // these require other systems
			continue
		}
		fmt.Printf("\n== %s: %s\n", s.name, s.what)
		if err := s.run(ctx, &c); err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", s.name, err)
			os.Exit(1)
		}
	}
}

// wanted says whether a list names a scenario, or the group that it belongs to:
// "functions" is for "functions-calls" too.
func wanted(only, name string) bool {
	return only == "" || slices.ContainsFunc(strings.Split(only, ","), func(part string) bool {
		return part == name || strings.HasPrefix(name, part+"-")
	})
}

// profiled writes a CPU profile until stop is called, if one is wanted.
func (c *config) profiled(part string) (stop func(), err error) {
	if c.profile == "" {
		return func() {}, nil
	}
	f, err := os.Create(c.profile + "." + part)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() {
		pprof.StopCPUProfile()
		_ = f.Close()
	}, nil
}
