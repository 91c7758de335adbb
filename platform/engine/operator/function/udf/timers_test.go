package udf

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/store/state"
)

func timersOf(names ...string) (out []manifest.Timer) {
	for _, name := range names {
		kind := manifest.EventTime
		if name[0] == '!' {
			name, kind = name[1:], manifest.ProcessingTime
		}
		out = append(out, manifest.Timer{Name: name, Kind: kind})
	}
	return out
}

// Across versions of a function, each timer keeps the number assigned to its name, and no number is reused.
func TestTimersKeepTheirStoredNumbersAcrossVersions(t *testing.T) {
	for _, versions := range [][]struct {
		timers       []manifest.Timer
		stored, lost []string
	}{
		{
			{timersOf("a", "b"), nil, nil},
			{timersOf("b", "a"), []string{"a", "b"}, nil},
			{timersOf("b", "c"), []string{"", "b", "c"}, []string{"a"}},
			{timersOf("c", "a", "b"), []string{"", "b", "c", "a"}, nil},
			{timersOf("c", "a", "!b"), []string{"", "", "c", "a", "b"}, []string{"b"}},
			{nil, []string{"", "", "", "", ""}, []string{"c", "a", "b"}},
		},
		{{timersOf("a"), nil, nil}, {timersOf("a", "b"), nil, nil}, {timersOf("b"), []string{"", "b"}, []string{"a"}}},
		{{timersOf("a", "b"), nil, nil}, {timersOf("a"), []string{"a", ""}, []string{"b"}}, {timersOf("a", "c"), []string{"a", "", "c"}, nil}},
		{{timersOf("a", "b"), nil, nil}, {timersOf("b", "a"), []string{"a", "b"}, nil}, {timersOf("a", "b"), nil, nil}},
	} {
		var before Config
		f := &manifest.Function{}
		for i, v := range versions {
			c := Config{}
			var lost []manifest.Timer
			if i > 0 {
				c.Timers, lost = AdoptTimers(before.StoredTimers(f), v.timers)
			}
			var names []string
			for _, l := range lost {
				names = append(names, l.Name)
			}
			if !slices.Equal(c.Timers, v.stored) || !slices.Equal(names, v.lost) {
				t.Errorf("version %d with %v: %q, lost %q; want %q and %q", i, v.timers, c.Timers, names, v.stored, v.lost)
			}
			before, f = c, &manifest.Function{Timers: v.timers}
			var signatures []frame.TimerSignature
			for _, timer := range v.timers {
				kind := uint8(abi.TimerEvent)
				if timer.Kind == manifest.ProcessingTime {
					kind = abi.TimerProcessing
				}
				signatures = append(signatures, frame.TimerSignature{Name: timer.Name, Kind: kind})
			}
			var n timerNumbers
			if err := n.open(signatures, c.Timers); err != nil {
				t.Fatal(err)
			}
			for own, timer := range v.timers {
				kind := state.EventTime
				if timer.Kind == manifest.ProcessingTime {
					kind = state.ProcessingTime
				}
				is := state.Timer{Kind: kind, Name: n.toStored(uint16(own))}
				if !n.toOwn(&is) || int(is.Name) != own {
					t.Errorf("version %d: timer %s becomes %d, want %d", i, timer.Name, is.Name, own)
				}
			}
			if unknown := (state.Timer{Kind: state.EventTime, Name: 99}); n.toOwn(&unknown) {
				t.Errorf("version %d has a timer 99", i)
			}
		}
	}
}
