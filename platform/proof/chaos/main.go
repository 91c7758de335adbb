// Command chaos kills a weir server again and again while a stateful pipeline
// runs, and holds output, state and files against a model: the long form of the
// test in platform/proof/e2e. It must not know how a server is built.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/proof/e2e"
)

// minCheckedKills is the number of targeted kills from which a run fails if most of them miss.
const minCheckedKills = 10

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "FAILED:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	o := e2e.ChaosOptions{Partitions: 8, Out: os.Stdout}
	flag.Uint64Var(&o.Seed, "seed", 0, "seed for the input and the kills (0: a random seed, which is printed)")
	flag.IntVar(&o.Records, "records", 1_000_000, "number of records to publish")
	flag.IntVar(&o.Keys, "keys", 0, "number of distinct keys (0: 10,000, or 80,000 with state on disk, which exceeds its cache)")
	flag.IntVar(&o.Kills, "kills", 20, "number of times to kill the server; every second kill occurs during a checkpoint, commit or publish")
	flag.IntVar(&o.Parallelism, "parallelism", 2, "number of tasks per stage")
	flag.DurationVar(&o.Interval, "interval", 0, "checkpoint interval (0: on demand)")
	flag.StringVar(&o.Bucket, "bucket", "", "URL of a bucket for the state of a single server, which then uses the checkpoint log (default: the data directory)")
	flag.StringVar(&o.Dir, "dir", "", "directory for data and logs (default: a temporary directory, which is kept after a failure)")
	flag.StringVar(&o.Binary, "weir", "", "weir binary to test (default: built from this repository)")
	rescale := flag.Bool("rescale", true, "rescale from 2 to 5 to 3 tasks while records flow and processes are killed")
	cluster := flag.Bool("cluster", false, "run a cluster of three controllers and several workers, which are killed and suspended, instead of one server")
	c := clusterFlags()
	commands := flag.Int("functions", 0, "send about this many commands to embedded and remote stateful functions, instead of publishing records")
	types := flag.Int("types", 100, "number of function types")
	ids := flag.Int("ids", 10_000, "number of IDs per function type")
	flag.BoolVar(&o.Sleeps, "sleeps", false, "publish records in bursts, so that the pipeline sleeps in between")
	interval := flag.Bool("interval", false, "acknowledge records before they are synced to disk")
	flag.StringVar(&o.State, "state", pipelinespec.Memory, "state backend: memory, or disk with a small cache")
	flag.Parse()
	if o.Keys == 0 {
		o.Keys = map[string]int{pipelinespec.Memory: 10_000, pipelinespec.Disk: 80_000}[o.State]
	}
	if *rescale {
		o.Widths = []int{5, 3, 2}
	}
	if *interval {
		o.ServerArgs = append(o.ServerArgs, "--durability", "interval")
	}
	if o.Seed == 0 {
		o.Seed = rand.Uint64N(1 << 32)
	}
	temporary := o.Dir == ""
	if temporary {
		var err error
		if o.Dir, err = os.MkdirTemp("", "weir-chaos-"); err != nil {
			return err
		}
	}
	what := fmt.Sprintf("%d records, %d keys", o.Records, o.Keys)
	if *commands > 0 {
		what = fmt.Sprintf("%d commands, %d types, %d ids", *commands, *types, *ids)
	}
	fmt.Printf("seed %d: %s, %d kills; %d CPUs; directory %s\n", o.Seed, what, o.Kills, runtime.NumCPU(), o.Dir)
	root, err := e2e.Root()
	if err != nil {
		return err
	}
	if o.Binary == "" {
		if o.Binary, err = e2e.BuildServer(ctx, root, o.Dir); err != nil {
			return err
		}
	}
	if o.Module, err = e2e.BuildGuest(ctx, root, o.Dir); err != nil {
		return err
	}
	if *commands > 0 {
		o.Functions = &e2e.FunctionLoad{Types: *types, IDs: *ids, Commands: *commands}
		if o.Functions.Module, err = e2e.BuildCommands(ctx, root, o.Dir); err != nil {
			return err
		}
	}
	var r e2e.ChaosReport
	if *cluster {
		r, err = runCluster(ctx, o, c)
	} else {
		r, err = e2e.RunChaos(ctx, o)
	}
	fmt.Printf("seed %d: %d random kills, %d targeted kills (%d hit their target), %d records from a plain client, checkpoint %d, %d files, %s\n",
		o.Seed, r.Random, r.Aimed, r.Reached, r.Plain, r.Checkpoint, r.Files, r.Took.Round(time.Second))
	if err != nil {
		return fmt.Errorf("seed %d: %w; logs and data are in %s", o.Seed, err, o.Dir)
	}
	if r.Aimed >= minCheckedKills && 2*r.Reached < r.Aimed {
		return fmt.Errorf("seed %d: only %d of %d targeted kills hit their target, expected at least half; logs and data are in %s", o.Seed, r.Reached, r.Aimed, o.Dir)
	}
	fmt.Println("all checks passed")
	if temporary {
		return os.RemoveAll(o.Dir)
	}
	return nil
}
