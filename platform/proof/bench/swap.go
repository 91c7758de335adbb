package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const (
	swapRate    = 50_000 // records per second
	swapKeys    = 1_000_000
	swapChanges = 7 // for each guarantee
	swapSettle  = 2 * time.Second
)

const swapPipeline = `
pipeline: %[1]s
parallelism: 2
checkpoint: {interval: 100ms, min_pause: 20ms}
sources:
  in: {topic: in, format: columns, columns: "%[2]s"}
operators:
  op: {module: swapped, function: count_sum, input: in}
sinks:
  out: {topic: %[1]s, input: op, format: columns, key: key, guarantee: %[3]s}
`

// runSwap measures the gap in the output when a function's module is hot swapped, and compares it with the longest gap without a swap.
func runSwap(ctx context.Context, _ *config) (err error) {
	r, err := newRig(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	in, err := r.topic(ctx, "in", weirv1.Layout_LAYOUT_FRAMES)
	if err != nil {
		return err
	}
	if err := fill(ctx, r, in, swapKeys, func(_ *rand.Rand, i int) int64 { return int64(i) }); err != nil {
		return err
	}
	feeding, stop := context.WithCancel(ctx)
	fed := make(chan error, 1)
	go func() { fed <- pour(feeding, r, in, swapKeys, swapRate) }()
	for i, guarantee := range []string{"at_least_once", "exactly_once"} {
		if err = swaps(ctx, r, fmt.Sprintf("swap-%d", i), guarantee); err != nil {
			break
		}
	}
	stop()
	<-fed //nolint:errcheck // stopping ends the feed
	return err
}

func swaps(ctx context.Context, r *rig, name, guarantee string) error {
	if _, err := r.topic(ctx, name, weirv1.Layout_LAYOUT_FRAMES); err != nil {
		return err
	}
	silences, err := r.silences(name)
	if err != nil {
		return err
	}
	var pauses, usual, took []float64
	for i := range swapChanges + 1 {
		if err := r.pushVersion(ctx, fmt.Sprint(name, i)); err != nil {
			return err
		}
		if i > 0 {
			usual = append(usual, 1000*longest(ctx, silences, swapSettle))
		}
		begin := time.Now()
		m, err := r.pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: fmt.Sprintf(swapPipeline, name, flowSchema, guarantee)}))
		if err != nil {
			return err
		}
		revision := m.Msg.Pipeline.Revision
		if err := r.until(ctx, name, func(s *weirv1.PipelineStatus) bool {
			return s.Pipeline.RunningRevision == revision && s.Pipeline.State == "running" && (i > 0 || s.LagRecords < swapRate/5 && s.RecordsOut >= swapKeys)
		}); err != nil {
			return err
		}
		if i > 0 {
			took = append(took, time.Since(begin).Seconds())
			pauses = append(pauses, 1000*longest(ctx, silences, swapSettle))
		} else {
			longest(ctx, silences, swapSettle) // discard the gaps during startup
		}
	}
	slices.Sort(pauses)
	slices.Sort(usual)
	slices.Sort(took)
	fmt.Printf("%-14s %d records/s: output gap p50 %.0f ms, max %.0f ms (%d swaps); longest gap without a swap p50 %.0f ms; the new "+
		"code runs after p50 %.2f s\n",
		guarantee, swapRate, quantile(pauses, 0.5), pauses[len(pauses)-1], len(pauses), quantile(usual, 0.5), quantile(took, 0.5))
	return r.remove(ctx, name)
}

// pushVersion pushes a version of the module with a different digest and the same behavior.
func (r *rig) pushVersion(ctx context.Context, version string) error {
	wasm, err := os.ReadFile(filepath.Join("sdk", "c", "bench", "count_sum.wasm"))
	if err != nil {
		return err
	}
	_, err = r.modules.PushModule(ctx, connect.NewRequest(&weirv1.PushModuleRequest{Name: "swapped", Wasm: wasm, Assets: []*weirv1.Asset{{Name: "version", Data: []byte(version)}}}))
	return err
}
