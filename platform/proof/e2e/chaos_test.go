package e2e

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// The short form of platform/proof/chaos. WEIR_CHAOS_SEED replays a failure.
func TestNothingIsLostDoubledOrReorderedWhenTheServerIsKilledAgainAndAgain(t *testing.T) {
	seed := chaosSeed(t)
	o := ChaosOptions{
		Seed: seed, Records: 120_000, Keys: 2_000, Partitions: 8, Parallelism: 2, Widths: []int{5, 3, 2}, Kills: 8, Interval: 200 * time.Millisecond,
		State: []string{pipelinespec.Memory, pipelinespec.Disk}[seed%2],
		Dir:   t.TempDir(), Binary: built.binary, Module: built.guest, Out: t.Output(),
	}
	r, err := RunChaos(t.Context(), o)
	t.Logf("%+v", r)
	if err != nil {
		(&world{setup: Setup{Dir: o.Dir}}).showLog(t)
		t.Fatal(err)
	}
	if r.Rescales == 0 {
		t.Errorf("nothing was rescaled: %+v", r)
	}
	if r.Reached == 0 || r.Random == 0 || r.Plain == 0 {
		t.Errorf("a run without deaths of both kinds or without a neighbour proves little: %+v", r)
	}
}

func TestAPipelineThatSleepsBetweenBurstsLosesNothingWhenTheServerIsKilled(t *testing.T) {
	o := ChaosOptions{
		Seed: chaosSeed(t), Records: 20_000, Keys: 500, Partitions: 4, Parallelism: 2, Kills: 6, Interval: 200 * time.Millisecond, Sleeps: true,
		Dir: t.TempDir(), Binary: built.binary, Module: built.guest, Out: t.Output(),
	}
	r, err := RunChaos(t.Context(), o)
	t.Logf("%+v", r)
	if err != nil {
		(&world{setup: Setup{Dir: o.Dir}}).showLog(t)
		t.Fatal(err)
	}
}

// chaosSeed is a random seed, or the one of a failure.
func chaosSeed(t *testing.T) uint64 {
	t.Helper()
	seed := uint64(time.Now().UnixNano() % 1e9)
	if text := os.Getenv("WEIR_CHAOS_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("seed %d: replay it by WEIR_CHAOS_SEED=%d", seed, seed)
	return seed
}

func TestFunctionsCarryOutEveryCommandOnceWhenTheServerIsKilledAgainAndAgain(t *testing.T) {
	o := ChaosOptions{
		Seed: chaosSeed(t), Partitions: 4, Parallelism: 2, Widths: []int{3, 1, 2}, Kills: 3, Interval: 200 * time.Millisecond,
		Dir: t.TempDir(), Binary: built.binary, Out: t.Output(),
		Functions: &FunctionLoad{Types: 12, IDs: 200, Commands: 10_000, Module: built.commands},
	}
	r, err := RunChaos(t.Context(), o)
	t.Logf("%+v", r)
	if err != nil {
		(&world{setup: Setup{Dir: o.Dir}}).showLog(t)
		t.Fatal(err)
	}
}
