// Command fleet measures the latency and the cost of many small exactly-once pipelines with default settings. It requires Linux.
//
// Each pipeline reads JSON from its own topic, and writes a running count per key to another topic. The arguments are Weir
// binaries, or "minimal" for a program that does only the unavoidable work. Each prints one row of a Markdown table.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

// The phases before the measurement.
const (
	floorDuration  = 5 * time.Second // without pipelines
	warmUpDuration = 4 * time.Second
)

type config struct {
	pipelines, rate int
	historyKiB      int
	duration        time.Duration
	serverFlags     []string
}

func main() {
	var c config
	flag.IntVar(&c.pipelines, "pipelines", 100, "number of pipelines")
	flag.IntVar(&c.rate, "rate", 10, "records per second and pipeline")
	flag.IntVar(&c.historyKiB, "history", 0, "fill the topics first, with sizes spread evenly up to this many KiB; NATS's blocks have up to 8000")
	flag.DurationVar(&c.duration, "duration", 2*time.Minute, "duration of the measurement")
	serverFlags := flag.String("server-flags", "", "additional flags for weir server")
	flag.Parse()
	c.serverFlags = strings.Fields(*serverFlags)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, c, flag.Args())
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, c config, args []string) error {
	if len(args) == 3 && args[0] == serveMinimalCommand {
		return serveMinimal(ctx, args[1], args[2])
	}
	fmt.Println("| Pipelines | Records/s each | Program | p50, p99 in ms | CPUs (floor) | Bytes written per record (floor) | Peak memory |")
	fmt.Println("|---|---|---|---|---|---|---|")
	for _, program := range args {
		if err := measure(ctx, c, program); err != nil {
			return fmt.Errorf("measure %s: %w", program, err)
		}
	}
	return nil
}

func measure(ctx context.Context, c config, program string) error {
	s, err := startServer(ctx, program, c.serverFlags)
	if err != nil {
		return err
	}
	defer s.stop()
	if err := createAll(ctx, c.pipelines, s.createTopics); err != nil {
		return err
	}
	if c.historyKiB > 0 {
		if err := s.addHistory(ctx, c); err != nil {
			return err
		}
	}
	l, err := newLoad(s, c)
	if err != nil {
		return err
	}
	floor, err := l.send(ctx, floorDuration)
	if err != nil {
		return err
	}
	if err := createAll(ctx, c.pipelines, s.createPipeline); err != nil {
		return err
	}
	if _, _, err := l.run(ctx, warmUpDuration); err != nil {
		return err
	}
	if c.historyKiB > 0 {
		if err := l.settle(ctx); err != nil {
			return err
		}
	}
	fmt.Fprintf(os.Stderr, "measuring process %d at %s\n", s.process.Process.Pid, s.url)
	used, delays, err := l.run(ctx, c.duration)
	if err != nil {
		return err
	}
	percentile := func(p int) float64 { return delays[len(delays)*p/100].Seconds() * 1000 }
	fmt.Printf("| %d | %d | %s | %.0f, %.0f | %.3f (%.3f) | %.0f (%.0f) | %d MiB |\n", c.pipelines, c.rate, program,
		percentile(50), percentile(99), used.cpus, floor.cpus, used.bytesPerRecord, floor.bytesPerRecord, used.peakBytes>>20)
	return nil
}
