package migrate

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// convertNarrowSums widens the sums within each accumulator.
func convertNarrowSums(o *jobgraph.Operator) (converter, error) {
	var calls []aggfunc.Call
	changes := false
	if c := physical.As[groupagg.Config](o); c != nil {
		calls, changes = c.Calls, c.Changes
	} else if c := physical.As[windowagg.Config](o); c != nil {
		calls = c.Calls
	}
	in, err := argumentsOf(o)
	if err != nil {
		return converter{}, err
	}
	former := slices.DeleteFunc(slices.Clone(calls), func(c aggfunc.Call) bool { return c.Added })
	for i := range former {
		former[i].Precise = false
	}
	narrow, err := aggfunc.New(former, in, changes)
	if err != nil {
		return converter{}, err
	}
	wide, err := aggfunc.New(calls, in, changes)
	return converter{convert: func(e *state.Entry) (bool, error) {
		if name, _ := state.OfPanes(e.State); name != o.State[0].Name {
			return true, nil
		}
		if len(e.Value) != narrow.Width() {
			return false, errEntry
		}
		acc := make([]byte, wide.Width())
		copy(acc, e.Value[:wordBytes])
		for i := range former {
			from, to := narrow.Part(e.Value, i), wide.Part(acc, i)
			if copy(to, from); len(to) > len(from) && len(from) == 2*wordBytes { // a count, and a sum that becomes 128 bits wide
				putWord(to[2*wordBytes:], word(from[wordBytes:])>>63)
			}
		}
		e.Value = acc
		return true, nil
	}}, err
}
