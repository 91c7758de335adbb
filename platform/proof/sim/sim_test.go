package sim_test

import (
	"flag"
	"log/slog"
	"os"
	"runtime/debug"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/proof/sim"
)

var (
	seed  = flag.Uint64("seed", 0, "the seed to run, or the first of -seeds")
	seeds = flag.Int("seeds", 0, "how many seeds to run, one after the other")
	loud  = flag.Bool("log", false, "print every process's log")
)

// inCI is the number of seeds in the full suite.
const inCI = 200

func TestNothingIsLostDoubledOrReorderedWhateverGoesWrong(t *testing.T) {
	first, count := *seed, *seeds
	switch {
	case count == 0 && first != 0:
		count = 1
	case count == 0:
		first, count = 1, testseed.Size(10, inCI)
	}
	debug.SetGCPercent(800) // a run lives for a second and a few megabytes
	var coverage sim.Coverage
	for s := first; s < first+uint64(count) && !t.Failed(); s++ {
		one(t, s, &coverage)
		if count > inCI && (s-first+1)%inCI == 0 {
			t.Logf("%d seeds held", s-first+1)
		}
	}
	logged, folded := coverage.Logged.Load(), coverage.Folded.Load()
	t.Logf("observed %d logged and %d folded checkpoints", logged, folded)
	if (count >= inCI || *seed == 0 && *seeds == 0) && !t.Failed() && min(logged, folded, coverage.InWAL.Load()) == 0 {
		t.Error("the seeds do not exercise the checkpoint log and the write-ahead log")
	}
}

func one(t *testing.T, seed uint64, coverage *sim.Coverage) {
	// The controllers' logs are synced all the time, which is most of a run on a disk.
	dir, err := os.MkdirTemp("/dev/shm", "weir-sim-")
	if err != nil {
		dir, err = os.MkdirTemp("", "weir-sim-")
	}
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	synctest.Test(t, func(t *testing.T) {
		o := sim.Defaults(seed, dir)
		o.Coverage = coverage
		if *loud {
			o.Log = slog.New(slog.NewTextHandler(os.Stderr, nil))
		}
		if err := sim.Run(t.Context(), o); err != nil {
			t.Errorf("%v\nreplay: go test ./platform/proof/sim -args -seed %d -log", err, seed)
		}
	})
}
