package e2e

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// The short form of platform/proof/chaos.
func TestNothingIsLostDoubledOrReorderedWhenTheServerIsKilledAgainAndAgain(t *testing.T) {
	seed := testseed.Next(t)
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
	testseed.SkipUnlessFull(t)
	o := ChaosOptions{
		Seed: testseed.Next(t), Records: 20_000, Keys: 500, Partitions: 4, Parallelism: 2, Kills: 6, Interval: 200 * time.Millisecond, Sleeps: true,
		Dir: t.TempDir(), Binary: built.binary, Module: built.guest, Out: t.Output(),
	}
	r, err := RunChaos(t.Context(), o)
	t.Logf("%+v", r)
	if err != nil {
		(&world{setup: Setup{Dir: o.Dir}}).showLog(t)
		t.Fatal(err)
	}
}

func TestFunctionsCarryOutEveryCommandOnceWhenTheServerIsKilledAgainAndAgain(t *testing.T) {
	testseed.SkipUnlessFull(t)
	o := ChaosOptions{
		Seed: testseed.Next(t), Partitions: 4, Parallelism: 2, Widths: []int{3, 1, 2}, Kills: 3, Interval: 200 * time.Millisecond,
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
