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
	{"publish", "publishing through our client, in frames and one record a message", runPublish},
	{"flow", "topic to topic through one keyed operator: native, C and Go", runFlow},
	{"kafka", "from a topic of Kafka to another through one keyed operator in C, beside Flink (needs Java 17 and Maven)", runKafka},
	{"meter", "the same flows with and without the meter in the modules", runMeter},
	{"records", "exactly once into a topic of one record a message", runRecords},
	{"allocs", "who allocates in a flow's steady state", runAllocs},
	{"frame", "guests against the same function compiled natively, behind the same calls", runFrame},
	{"exchange", "records to another process, against a task of this one and a bare connection", runExchange},
	{"latency", "20,000 records a second, from publishing to reading", runLatency},
	{"commits-topic", "latency of exactly-once output at 20,000 records/s through a keyed function", commitCase{run: chain(1, 0)}.scenario("topic")},
	{"commits-bucket", "the same with a million keys, in a bucket that answers in 100 ms", commitCase{bucket: true, run: chain(1, bucketKeys)}.scenario("bucket")},
	{"commits-chain", "the same through three pipelines in sequence", commitCase{run: chain(3, 0)}.scenario("chain")},
	{"commits-call", "latency of committed function calls at 500/s", commitCase{run: committedCalls}.scenario("call")},
	{"commits-view", "latency from a record to a subscriber of a view at 500 records/s", commitCase{run: viewChanges}.scenario("view")},
	{"commits-busy", "latency of 100 pipelines that each read 20 records/s", commitCase{run: busy}.scenario("busy")},
	{"checkpoint", "a million keys, a tenth of them dirty every second", runCheckpoint},
	{"disk", "state that outgrows memory: updates, memory, restart, on disk and in memory", runDisk},
	{"restart", "gigabytes of state: from SIGKILL of the worker to the first new output, and its memory", runLarge},
	{"rescale", "2 to 5 to 3 tasks at 200,000 records a second: how long nothing comes out", runRescale},
	{"swap", "new code for a function at 50,000 records a second: how long nothing comes out", runSwap},
	{"workers", "the same tasks in one worker process and in two", runWorkers},
	{"wake", "a record through a pipeline that sleeps, and through the same one awake", runWake},
	{"sleepers", "what many pipelines that sleep take on one node, and how soon they wake", runSleepers},
	{"load", "1,000 to 300,000 records a second and back to nothing: width, lag, and each record once", runLoad},
	{"pipelines", "a thousand small pipelines: the controller, and how late checkpoints are", runPipelines},
	{"failover", "workers and leading controllers that are killed", runFailover},
	{"functions-messages", "messages of stateful functions, from address to address", runFunctions},
	{"functions-calls", "request and reply by the API, answers at once and committed ones", runCalls},
	{"functions-timers", "a million delayed messages: memory, and how late those are that become due", runAlarms},
	{"functions-remote", "functions at a server with StateFun's Go SDK, on the same processors", runRemote},
	{"functions-neighbours", "calls to one endpoint beside another that works, fails or is slow", runNeighbours},
	{"memory", "what a process takes for a million new keys: at most, after the burst, after a restart", runMemory},
	{"process", "start, idle and restart of a real process", runProcess},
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
	duration time.Duration // of each run of the commits scenarios
}

func main() {
	var c config
	only := flag.String("only", "", "comma-separated scenarios; empty: all")
	flag.IntVar(&c.records, "records", 8_000_000, "records of a flow")
	flag.IntVar(&c.rounds, "rounds", 3, "rounds, of which the median counts")
	flag.IntVar(&c.keys, "keys", 10_000_000, "keys of the scenario disk")
	flag.IntVar(&c.gigabytes, "gigabytes", 5, "state of the scenario restart; the disk needs four times that")
	flag.IntVar(&c.pipelines, "pipelines", 1_000, "how many the scenario pipelines runs")
	flag.DurationVar(&c.interval, "interval", time.Second, "checkpoint interval of the scenario pipelines")
	flag.DurationVar(&c.duration, "duration", 4*time.Second, "duration of each run of the commits scenarios")
	flag.StringVar(&c.operator, "operator", "", "native, c or go, in the scenarios disk and restart disk or memory, in load native or costly; empty: each")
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
		if !wanted(*only, s.name) || *only == "" && s.name == "kafka" { // which takes as long as all others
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
