// Command memory runs bin/weir under a watchdog that kills it when its resident memory exceeds a limit, as a container
// would. It requires Linux.
//
//	memory expensive   runs queries and pipelines that require far more memory than the limit, next to a neighbor
//	memory state       benchmarks a GROUP BY, a join and a window whose state is far larger than the limit
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
)

type config struct {
	binary, dir       string
	limitMiB          int64
	only              *regexp.Regexp
	stateMiB, updates int64
	keyBytes          int64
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
	flag.Int64Var(&c.stateMiB, "state", 3072, "state: size of the state in MiB")
	flag.Int64Var(&c.keyBytes, "bytes", 200, "state: bytes per key")
	flag.Int64Var(&c.updates, "updates", 2_000_000, "state: records per access pattern")
	flag.Parse()
	if c.only, err = regexp.Compile(*only); err != nil {
		return err
	}
	suite := map[string]func(context.Context, config) error{"expensive": runExpensive, "state": runState}[flag.Arg(0)]
	if suite == nil {
		return fmt.Errorf("invalid suite %q: expected expensive or state", flag.Arg(0))
	}
	if c.dir, err = os.MkdirTemp("", "weir-memory-"); err != nil {
		return err
	}
	defer os.RemoveAll(c.dir)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	return suite(ctx, c)
}
