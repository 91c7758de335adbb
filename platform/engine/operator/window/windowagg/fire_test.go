package windowagg

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/auto"
	"github.com/weirstream/weir/platform/store/state/disk"
)

func TestSpilledWindowsMatchTheModel(t *testing.T) {
	store, err := disk.OpenStore(disk.StoreOptions{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	crowded := memory.NewRoot(1000<<20).Child(memory.Pipeline, "p", 0)
	crowded.Charge(810 << 20) // above the share of spillable memory
	spills := 0
	where := auto.Options{MinSpillBytes: 1, PartitionBytes: 200, Store: func() (*disk.Store, error) {
		spills++
		return store, nil
	}}
	for _, c := range []*Config{
		{Window: "tumble", Size: 10 * second},
		{Window: "hop", Size: 10 * second, Slide: 4 * second},
	} {
		t.Run(c.Window, func(t *testing.T) {
			c.Calls = config(c).Calls[:2] // additive, so windows in memory are derived from the previous one
			s := spec(t, c, clicks, "user")
			s.NewState = func(o state.Options) (state.Backend, error) {
				o.Memory = crowded
				return auto.Open(o, where)
			}
			operatortest.Histories(t, s, operatortest.WhatHolds, visits, naive(c, time.UTC))
		})
	}
	if spills == 0 {
		t.Error("nothing was spilled")
	}
}
