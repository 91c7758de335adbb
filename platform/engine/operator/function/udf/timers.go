package udf

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/store/state"
)

// A timer is stored under the number that the first version of the function assigned. A later version that declares its
// timers in another order finds them by name.

// StoredTimers contains a function's timers by their stored number. A removed timer has the zero
// value.
func (c *Config) StoredTimers(f *manifest.Function) []manifest.Timer {
	if c.Timers == nil {
		return f.Timers
	}
	out := make([]manifest.Timer, len(c.Timers))
	for i, name := range c.Timers {
		if at := slices.IndexFunc(f.Timers, func(t manifest.Timer) bool { return t.Name == name }); at >= 0 {
			out[i] = f.Timers[at]
		}
	}
	return out
}

// AdoptTimers maps the timers of a new function to their stored numbers, in the form of
// Config.Timers. Timers that the function no longer has, or that changed their time domain, are
// lost.
func AdoptTimers(stored, now []manifest.Timer) (names []string, lost []manifest.Timer) {
	names = make([]string, len(stored), len(stored)+len(now))
	for i, t := range stored {
		switch {
		case slices.Contains(now, t):
			names[i] = t.Name
		case t != manifest.Timer{}:
			lost = append(lost, t)
		}
	}
	for _, t := range now {
		if !slices.Contains(names, t.Name) {
			names = append(names, t.Name)
		}
	}
	if slices.EqualFunc(names, now, func(name string, t manifest.Timer) bool { return name == t.Name }) {
		return nil, lost
	}
	return names, lost
}

// timerNumbers translates the timers of a function whose own numbers differ from the stored ones.
type timerNumbers struct {
	timers []frame.TimerSignature
	stored []uint16 // indexed by the function's own number; nil if the numbers are equal
	own    []int    // by the stored number; -1 if it has no such timer
}

func (n *timerNumbers) open(timers []frame.TimerSignature, names []string) error {
	n.timers = timers
	if names == nil {
		return nil
	}
	n.stored, n.own = make([]uint16, len(timers)), make([]int, len(names))
	for i, name := range names {
		n.own[i] = slices.IndexFunc(timers, func(t frame.TimerSignature) bool { return t.Name == name })
	}
	for i, t := range timers {
		at := slices.Index(names, t.Name)
		if at < 0 {
			return fmt.Errorf("timer %s was not found in the stored state; the stored timers are %q", t.Name, names)
		}
		n.stored[i] = uint16(at)
	}
	return nil
}

// toStored returns the stored number of one of the function's timers.
func (n *timerNumbers) toStored(own uint16) uint16 {
	if n.stored == nil {
		return own
	}
	return n.stored[own]
}

// toOwn sets a due timer's number to the function's own. It returns false if the function no longer has a timer with that
// name and time domain, so there is no handler to call.
func (n *timerNumbers) toOwn(t *state.Timer) bool {
	number := int(t.Name)
	switch {
	case n.own == nil:
	case number < len(n.own):
		number = n.own[number]
	default:
		return false
	}
	if number < 0 || number >= len(n.timers) || (n.timers[number].Kind == abi.TimerProcessing) != (t.Kind == state.ProcessingTime) {
		return false
	}
	t.Name = uint16(number)
	return true
}
