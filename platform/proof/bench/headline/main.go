// Command headline measures the headline figures on one commit, and writes their tables to the README and the benchmarks
// page. Run it with go tool task bench:headline. It requires Linux.
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// maxBusyShare is the share of all CPUs that other programs can use on a quiet machine.
const maxBusyShare = 0.05

func main() {
	var r report
	flag.IntVar(&r.Rounds, "rounds", 5, "rounds of each end-to-end case and Nexmark query")
	flag.IntVar(&r.Records, "records", 6_000_000, "records of each end-to-end case")
	flag.IntVar(&r.FlinkSeconds, "seconds", 20, "CPU seconds of Flink's warm-up, and of its measurement, for each Nexmark query")
	flag.Parse()
	if err := run(context.Background(), &r); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, r *report) (err error) {
	if r.Commit, err = output(ctx, "git", "describe", "--always", "--dirty", "--exclude=*", "--abbrev=8"); err != nil {
		return err
	}
	if strings.HasSuffix(r.Commit, "-dirty") {
		return errors.New("the working tree has changes; commit them, so that the figures belong to a commit")
	}
	if err := checkQuiet(); err != nil {
		return err
	}
	r.Machine = describeMachine()
	endToEnd, err := output(ctx, "bin/endtoend/venv/bin/python", "platform/proof/bench/endtoend/compare.py", "--cases", strings.Join(endToEndCases, ","),
		"--rounds", strconv.Itoa(r.Rounds), "--records", strconv.Itoa(r.Records))
	if err != nil {
		return err
	}
	if r.EndToEnd, err = parseEndToEnd(endToEnd); err != nil {
		return err
	}
	seconds := strconv.Itoa(r.FlinkSeconds)
	var nexmark strings.Builder
	for range r.Rounds {
		round, err := output(ctx, "env", "WEIR=", "STATE=", "QUERIES=", "CHECKPOINT=", "WARMUP_CPU_S="+seconds, "SPAN_CPU_S="+seconds, "sh", "examples/06-nexmark/flink/compare.sh")
		if err == nil {
			_, err = parseNexmark(round) // each round must be complete
		}
		if err != nil {
			return err
		}
		nexmark.WriteString(round + "\n")
	}
	if r.Nexmark, err = parseNexmark(nexmark.String()); err != nil {
		return err
	}
	return errors.Join(r.update("README.md"), r.update("docs/internals/benchmarks.md"))
}

// output runs a command, and returns its output, which it also shows.
func output(ctx context.Context, name string, args ...string) (string, error) {
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdout, cmd.Stderr = io.MultiWriter(&out, os.Stdout), os.Stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("run %s: %w", cmd, err)
	}
	return strings.TrimSpace(out.String()), nil
}

// checkQuiet samples the CPU time of the machine. The load average would still include the build.
func checkQuiet() error {
	var busy, idle [2]float64
	for i := range busy {
		time.Sleep(3 * time.Second)
		stat, err := os.ReadFile("/proc/stat")
		if err != nil {
			return err
		}
		var user, nice, system float64
		if _, err := fmt.Sscanf(string(stat), "cpu %f %f %f %f", &user, &nice, &system, &idle[i]); err != nil {
			return fmt.Errorf("parse /proc/stat: %w", err)
		}
		busy[i] = user + nice + system
	}
	used := busy[1] - busy[0]
	if share := used / (used + idle[1] - idle[0]); share > maxBusyShare {
		return fmt.Errorf("other programs use %.0f%% of the CPUs, but the limit is %.0f%%; stop them", 100*share, 100*maxBusyShare)
	}
	return nil
}

func describeMachine() string {
	model := runtime.GOARCH
	info, _ := os.ReadFile("/proc/cpuinfo") // the model is optional
	if m := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); m != nil {
		model = strings.ReplaceAll(string(m[1]), "(R)", "")
	}
	return fmt.Sprintf("%d idle CPUs (%s)", runtime.NumCPU(), model)
}
