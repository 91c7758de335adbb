package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// The flow of a million keys. Its state is there, and the checkpoint that holds all
// of it written, before anything is measured.
const (
	checkpointKeys   = 1_000_000
	checkpointRate   = 2_500_000 // records a second that the flow is expected to take
	checkpointBegin  = checkpointKeys + 2*checkpointRate
	checkpointLength = 3 // times the records of other flows

	// Keys are drawn from a window that moves by its own width every second, so that
	// twice as many are changed in a second: a tenth of all.
	checkpointWindow = checkpointKeys / 20
)

// runCheckpoint compares a flow over a million keys with a checkpoint every
// second to the same with one a minute. The sink is at-least-once: an
// exactly-once one would publish in the first flow, and in the second not before
// the measurement is over.
func runCheckpoint(ctx context.Context, c *config) error {
	for _, dirty := range []struct {
		what string
		key  func(*rand.Rand, int) int64
	}{
		{"10% changed per second", func(rng *rand.Rand, i int) int64 {
			return (int64(i)*checkpointWindow/checkpointRate + rng.Int64N(checkpointWindow)) % checkpointKeys
		}},
		{"uniform", func(rng *rand.Rand, _ int) int64 { return rng.Int64N(checkpointKeys) }},
	} {
		if err := checkpointFlows(ctx, c, dirty.what, dirty.key); err != nil {
			return err
		}
	}
	return nil
}

func checkpointFlows(ctx context.Context, c *config, what string, key func(*rand.Rand, int) int64) error {
	r, err := newRig(ctx)
	if err != nil {
		return err
	}
	defer r.close()
	if err := r.push(ctx, "count_sum", "sdk/c/bench/count_sum.wasm"); err != nil {
		return err
	}
	in, err := r.topic(ctx, "in", weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return err
	}
	longer := *c
	longer.records *= checkpointLength
	if err := fill(ctx, r, in, longer.records, func(rng *rand.Rand, i int) int64 {
		if i < checkpointKeys { // every key once, so that the state is there
			return int64(i)
		}
		return key(rng, i)
	}); err != nil {
		return err
	}
	rates, cpus := map[string][]float64{}, map[string][]float64{}
	var freezes []float64
	for round := range c.rounds {
		for _, interval := range []string{"60s", "1s"} {
			watching, stop := context.WithCancel(ctx)
			freeze := make(chan []float64, 1)
			go func() { freeze <- watchFreeze(watching, r.server.URL()) }()
			m, err := flow(ctx, r, &longer, plan{name: fmt.Sprintf("cp-%s-%d", interval, round), operator: cOperator, interval: interval, guarantee: "at_least_once", from: checkpointBegin})
			stop()
			if f := <-freeze; interval == "1s" {
				freezes = append(freezes, f...)
			}
			if err != nil {
				return err
			}
			rates[interval] = append(rates[interval], m.rate)
			cpus[interval] = append(cpus[interval], m.cpuNs)
		}
	}
	if len(freezes) == 0 {
		freezes = []float64{0}
	}
	slices.Sort(freezes)
	slow, fast := median(rates["1s"]), median(rates["60s"])
	more := median(cpus["1s"]) - median(cpus["60s"])
	fmt.Printf("%-24s CPU per record: %.0f ns with a checkpoint every second, %.0f ns with one every minute; checkpoints take %.1f%%, %.0f ms each\n",
		what, median(cpus["1s"]), median(cpus["60s"]), 100*more/median(cpus["1s"]), more*slow/1e6)
	fmt.Printf("%-24s %8.0f records/s with a checkpoint every second, %8.0f with one every minute (%.1f%% lower); longest synchronous "+
		"snapshot: median %.2f ms, max %.2f ms (%d samples)\n", what, slow, fast, 100*(1-slow/fast), quantile(freezes, 0.5)*1000, freezes[len(freezes)-1]*1000, len(freezes))
	return nil
}

// watchFreeze follows the metric of the longest freeze until ctx ends, and gives
// the value of each checkpoint that it saw.
func watchFreeze(ctx context.Context, url string) []float64 {
	var values []float64
	last := 0.0
	for {
		select {
		case <-ctx.Done():
			return values
		case <-time.After(200 * time.Millisecond):
		}
		resp, err := http.Get(url + "/metrics")
		if err != nil {
			continue
		}
		for line := range linesOf(resp.Body) {
			if !strings.HasPrefix(line, "weir_checkpoint_freeze_seconds{") {
				continue
			}
			v, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
			if err == nil && v > 0 && v != last {
				last = v
				values = append(values, v)
			}
		}
		resp.Body.Close()
	}
}

// linesOf yields the lines of an answer.
func linesOf(body io.Reader) iter.Seq[string] {
	return func(yield func(string) bool) {
		for lines := bufio.NewScanner(body); lines.Scan() && yield(lines.Text()); {
		}
	}
}
