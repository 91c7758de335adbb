// Package demo runs example pipelines on a temporary server in this process and prints their
// results. It uses the server only through its public API.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strings"
)

// Options select a demo and its output.
type Options struct {
	Name   string // one of Names; defaults to fraud if Go is installed, otherwise to sql
	Listen string // the server's address; if empty, the default address is used if it is free
	Out    io.Writer
	Log    io.Writer // receives the server's errors
}

// demo is an example that runs after the SQL pipeline that all demos share.
type demo struct {
	example string // the directory of the Go source that it compiles, if any
	run     func(context.Context, *stage) error
}

var demos = map[string]demo{
	"sql":     {run: func(ctx context.Context, s *stage) error { return s.stay(ctx, nil, nil, "\n") }},
	"fraud":   {example: fraudFolder, run: fraud},
	"flights": {example: flightsFolder, run: flights},
}

// Names returns the names of the demos.
func Names() []string { return slices.Sorted(maps.Keys(demos)) }

// Run runs a demo and then keeps its server running until ctx is done.
func Run(ctx context.Context, o Options) (err error) {
	d, err := choose(o)
	if err != nil {
		return err
	}
	s, err := open(ctx, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.orders(ctx); err != nil {
		return err
	}
	return d.run(ctx, s)
}

// choose returns the demo to run, after checking that this machine can run it.
func choose(o Options) (demo, error) {
	_, noGo := exec.LookPath("go")
	name := o.Name
	switch {
	case name == "" && noGo != nil:
		fmt.Fprintln(o.Out, "Go is not installed, so this demo shows SQL only. With Go, it also runs WebAssembly functions.")
		name = "sql"
	case name == "":
		name = "fraud"
	}
	d, ok := demos[name]
	switch {
	case !ok:
		return d, fmt.Errorf("unknown demo %q; available demos: %s", name, strings.Join(Names(), ", "))
	case d.example == "":
	case noGo != nil:
		return d, fmt.Errorf("demo %s requires Go to compile its functions; install Go, or run weir demo sql: %w", name, noGo)
	case d.example != fraudFolder && !inClone(d.example):
		return d, fmt.Errorf("demo %s requires %s; run the demo from a clone of the Weir repository", name, d.example)
	}
	return d, nil
}
