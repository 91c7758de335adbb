package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

func (a *app) benchCommand() *cobra.Command {
	return group("bench", "Run benchmarks on this machine", "Run benchmarks on this machine. The benchmarks run in this process and do not connect\nto a server.", a.nexmarkCommand())
}

func (a *app) nexmarkCommand() *cobra.Command {
	var (
		o      NexmarkOptions
		format outputFormat
	)
	cmd := &cobra.Command{
		Use: "nexmark", Short: "Run the Nexmark benchmark",
		Long: `Run the Nexmark queries, which process the bids, auctions and users of an auction
site. The queries run one at a time, each as a pipeline on a temporary server in this
process. Checkpoints are taken every second, and the output is discarded.

The last column is the main result: events per CPU second of the whole process,
excluding the CPU time of the event generator. For reliable results, keep the machine
otherwise idle.`,
		Example: "  weir bench nexmark\n  weir bench nexmark --queries q0,q5 --events 1000000 -o json",
		Args:    names(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.env.Local.RunNexmark == nil {
				return errNotBuiltIn(cmd)
			}
			known := a.env.Local.Nexmark
			for _, q := range o.Queries {
				if !slices.Contains(known, q) {
					return fail(ExitNotFound, fmt.Errorf("unknown query %s", quote(q)), "available queries: %s", strings.Join(known, ", "))
				}
			}
			switch {
			case o.State != "memory" && o.State != "disk":
				return usageError(fmt.Errorf("invalid value %q for --state", o.State), "use 'memory' or 'disk'")
			case o.Events == 0 || o.Parallelism < 1:
				return usageError(fmt.Errorf("--events (%d) or --parallelism (%d) is out of range", o.Events, o.Parallelism), "both values must be at least 1")
			}
			return a.nexmark(cmd, &o, format)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.Queries, "queries", nil, "queries to run, such as q0,q5 (default: all)")
	f.Uint64Var(&o.Events, "events", 10_000_000, "total number of events to generate")
	f.StringVar(&o.State, "state", "memory", "state backend: memory or disk")
	f.IntVar(&o.Parallelism, "parallelism", 1, "number of tasks per stage")
	f.StringVar(&o.Profile, "cpu-profile", "", "write a CPU profile of each query to FILE.QUERY, for go tool pprof")
	outputFlag(cmd, &format, formatTable, formatJSON)
	return cmd
}

// nexmarkJSON is the result of one query in -o json.
type nexmarkJSON struct {
	Query      string  `json:"query"`
	Events     uint64  `json:"events"`
	Seconds    float64 `json:"seconds"`
	CPU        float64 `json:"cpu_seconds"`
	Making     float64 `json:"generator_cpu_seconds"`
	PerSecond  float64 `json:"events_per_second"`
	PerCPU     float64 `json:"events_per_cpu_second"`
	Nanosecond float64 `json:"cpu_nanoseconds_per_event"`

	Checkpoints uint64 `json:"checkpoints"`
}

// nexmark prints one line per query as soon as the query has finished.
func (a *app) nexmark(cmd *cobra.Command, o *NexmarkOptions, format outputFormat) error {
	const line = "%-6s %14s %9s %9s %11s %16s\n"
	w := a.env.Stdout
	if format == formatTable {
		fmt.Fprintf(w, line, "query", "events", "seconds", "cpu s", "generator s", "events per cpu s")
	}
	all := []nexmarkJSON{}
	var failed error
	o.Tell = func(r NexmarkResult) {
		own := max(r.CPU-r.Making, time.Microsecond).Seconds() // the CPU clock may be too coarse for a short run
		rate := float64(r.Events) / own
		if format == formatJSON {
			all = append(all, nexmarkJSON{r.Query, r.Events, r.Elapsed.Seconds(), r.CPU.Seconds(), r.Making.Seconds(), float64(r.Events) / r.Elapsed.Seconds(), rate, 1e9 / rate, r.Checkpoints})
			return
		}
		if _, err := fmt.Fprintf(w, line, r.Query, count(r.Events), seconds(r.Elapsed), seconds(r.CPU), seconds(r.Making), count(uint64(rate))); err != nil {
			failed = err
		}
	}
	if err := a.env.Local.RunNexmark(cmd.Context(), *o); err != nil {
		return err
	}
	if format == formatJSON {
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		return enc.Encode(all)
	}
	return failed
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f", d.Seconds()) }
