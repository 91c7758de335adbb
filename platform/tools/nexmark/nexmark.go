// Package nexmark runs the Nexmark benchmark. Each query runs as a pipeline, with checkpoints, on a
// temporary in-process server, and its output is discarded. The package uses only the public API.
package nexmark

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"connectrpc.com/connect"

	texts "github.com/weirstream/weir/examples/06-nexmark"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/nexmark"
	"github.com/weirstream/weir/platform/server"
)

// Options configures the benchmark.
type Options struct {
	Queries     []string // a subset of Names; empty selects all
	Events      uint64   // of all kinds
	State       string   // memory or disk
	Parallelism int
	// Profile is the path prefix of the CPU profiles, which are written to PROFILE.QUERY. Empty disables profiling.
	Profile string
	Tell    func(Result) // called after each query
}

// Result is the measurement of one query.
type Result struct {
	Query   string
	Events  uint64
	Elapsed time.Duration // until the last checkpoint
	CPU     time.Duration // of the whole process
	Making  time.Duration // the part of CPU that was used to generate events

	Checkpoints uint64 // including the final one
}

// Rate returns events per CPU second, excluding the cost of generating the events.
func (r *Result) Rate() float64 { return float64(r.Events) / (r.CPU - r.Making).Seconds() }

// Names returns the queries that require no files, in order.
func Names() []string {
	files, err := texts.Queries.ReadDir(".")
	if err != nil {
		panic(err) // they are built in
	}
	var out []string
	for _, f := range files {
		text, err := texts.Queries.ReadFile(f.Name())
		if err != nil {
			panic(err)
		}
		if !bytes.Contains(text, []byte("'filesystem'")) {
			out = append(out, strings.TrimSuffix(f.Name(), ".sql"))
		}
	}
	number := func(name string) int {
		n, _ := strconv.Atoi(name[1:])
		return n
	}
	slices.SortFunc(out, func(a, b string) int { return cmp.Compare(number(a), number(b)) })
	return out
}

// Run measures the queries sequentially.
func Run(ctx context.Context, o Options) error {
	all := o.Queries
	if len(all) == 0 {
		all = Names()
	}
	for _, name := range all {
		r, err := one(ctx, name, &o)
		if err != nil {
			return fmt.Errorf("measure %s: %w", name, err)
		}
		o.Tell(r)
	}
	return nil
}

// one measures a query on its own server, so that no query is affected by what an earlier one left behind.
func one(ctx context.Context, name string, o *Options) (r Result, err error) {
	file, err := pipeline(name, o)
	if err != nil {
		return r, err
	}
	dir, err := os.MkdirTemp("", "weir-nexmark-")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	debug.FreeOSMemory()
	s, err := server.Start(ctx, server.Options{DataDir: dir, Listen: "127.0.0.1:0", Log: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))})
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	stop, err := profile(o.Profile, name)
	if err != nil {
		return r, err
	}
	defer stop()
	client := weirv1connect.NewPipelineServiceClient(http.DefaultClient, s.URL())
	began, cpu, making := time.Now(), processTime(), nexmark.GeneratorCPU()
	if _, err := client.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file})); err != nil {
		return r, err
	}
	checkpoints, err := finished(ctx, client, name)
	if err != nil {
		return r, err
	}
	return Result{name, o.Events, time.Since(began), processTime() - cpu, nexmark.GeneratorCPU() - making, checkpoints}, nil
}

// lookEvery is the polling interval. It is frequent enough for users, and each poll costs the server a millisecond.
const lookEvery = 250 * time.Millisecond

// finished waits until a pipeline has handled all of its input, and returns the number of its last checkpoint.
func finished(ctx context.Context, client weirv1connect.PipelineServiceClient, name string) (uint64, error) {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for {
		got, err := client.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: name}))
		if err != nil {
			return 0, err
		}
		switch p := got.Msg.GetStatus().GetPipeline(); p.GetState() {
		case "finished":
			return got.Msg.GetStatus().GetLastCheckpoint().GetId(), nil
		case "failed":
			return 0, errors.New(p.GetError())
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// profile starts a CPU profile and returns a function that stops it.
func profile(path, query string) (stop func(), err error) {
	if path == "" {
		return func() {}, nil
	}
	f, err := os.Create(path + "." + query)
	if err != nil {
		return nil, err
	}
	runtime.GC() // keeps earlier garbage out of the profile
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() {
		pprof.StopCPUProfile()
		f.Close()
	}, nil
}

// processTime returns the CPU time of this process.
func processTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
