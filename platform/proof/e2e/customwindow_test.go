package e2e

import (
	"context"
	"slices"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

const customWindowsFile = `
pipeline: chaos
module: windows
parallelism: 2
state: {backend: disk}
checkpoint: {interval: 200ms, min_pause: 20ms}
sources:
  steps: {topic: steps, format: columns, columns: "` + StepColumns + `"}
operators:
  growing: {function: span, input: steps, key: [key], window: {type: global, trigger: growing}}
  sliding: {function: span, input: steps, key: [key], window: {type: count, size: 5, slide: 3}}
  pairs: {function: span, input: numbered, key: [key], window: {type: count, size: 2}}
functions:
  ingress: [{input: steps, to: test/numberer, id: {field: key}}]
  egress: [{id: test/numbered, output: numbered, columns: "key:utf8,seq:int64"}]
sinks:
  pairs: {topic: pairs, input: pairs, format: columns, key: key}
  growing: {topic: growing, input: growing, format: columns, key: key}
  sliding: {topic: sliding, input: sliding, format: columns, key: key}
`

// The rows of the operator pairs pass through a stateful function first.
func TestCustomWindowsSurviveKillsAndRescalingOnDisk(t *testing.T) {
	testseed.SkipUnlessFull(t)
	w := alone(t)
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	module, err := buildModule(t.Context(), root, t.TempDir(), "windowguest")
	if err != nil {
		t.Fatal(err)
	}
	if err := w.client.PushModule(t.Context(), "windows", module); err != nil {
		t.Fatal(err)
	}
	streams := map[string]string{}
	for _, name := range []string{"steps", "growing", "sliding", "pairs"} {
		streams[name] = w.topic(t, name, 4)
	}
	w.apply(t, "%s", customWindowsFile)
	load := NewWorkload(31, 12_000, 100, 4)
	feed, err := StartFeed(t.Context(), w.nc, streams["steps"], "steps", load)
	if err != nil {
		t.Fatal(err)
	}
	const kill = 0
	events := []int{kill, 3, kill, 1}
	for i, parallelism := range events {
		last := w.state(t, "chaos", "running").LastCheckpoint.GetId()
		feed.Allow((float64(i) + 0.5) / float64(len(events)+1))
		w.waitFor(t, "chaos", "to take a checkpoint", func(s *weirv1.PipelineStatus) bool { return s.LastCheckpoint.GetId() > last })
		feed.Allow(float64(i+1) / float64(len(events)+1))
		if parallelism == kill {
			w.restartAt(t, Death{})
		} else if err := insist(t.Context(), patience, func(ctx context.Context) error { return w.client.Rescale(ctx, "chaos", parallelism) }); err != nil {
			t.Fatal(err)
		}
	}
	feed.Allow(1)
	if err := feed.Wait(); err != nil {
		t.Fatal(err)
	}

	// Each function returns the first and last sequence number of a key's n-th window.
	for topic, bounds := range map[string]func(n int64) (first, last int64){
		"growing": func(n int64) (int64, int64) { return n*(n-1)/2 + 1, n * (n + 1) / 2 },
		"sliding": func(n int64) (int64, int64) { return max(1, 3*n-4), 3 * n },
		"pairs":   func(n int64) (int64, int64) { return 2*n - 1, 2 * n },
	} {
		want, got, missing := map[string][][3]int64{}, map[string][][3]int64{}, 0
		for k, count := range load.counts {
			for n := int64(1); ; n++ {
				first, last := bounds(n)
				if last > int64(count) {
					break
				}
				want[KeyName(k)], missing = append(want[KeyName(k)], [3]int64{first, last, last - first + 1}), missing+1
			}
		}
		w.follow(t, streams[topic], func(m Message) error {
			c := m.Frame.Columns
			for r := range m.Frame.Rows {
				key := strings.Clone(c[0].StringAt(r))
				got[key], missing = append(got[key], [3]int64{c[1].IntAt(r), c[2].IntAt(r), c[3].IntAt(r)}), missing-1
			}
			return nil
		}, func() bool { return missing <= 0 })
		for key := range want {
			if !slices.Equal(got[key], want[key]) {
				t.Fatalf("%s of key %s: got %v, want %v", topic, key, got[key], want[key])
			}
		}
	}
}
