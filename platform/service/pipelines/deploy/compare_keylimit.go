package deploy

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Plan versions 1 and 2 reject a row with a long key, and later its retraction. If a replan kept the state, version 3 would
// apply that retraction to a state that lacks the row. See ADR 141.

const oversizedReason = "may lack rows that exceeded the 4 KiB key limit of the previous plan version"

// mayRetractOversized reports whether the state of a result can receive such a retraction. The causes of removed dead letters
// are unknown.
func (f failures) mayRetractOversized(from, to *jobgraph.Graph, previous *result) bool {
	return (f.Oversized || f.Removed) && liftsKeyLimit(from, to, previous, true)
}

// liftsKeyLimit reports whether a replan lifts the limit for a keyed operator of a result whose rows have no fixed size. If
// updating is set, only the operators that read a changelog count.
func liftsKeyLimit(from, to *jobgraph.Graph, previous *result, updating bool) bool {
	if !from.NarrowKeys() || to.NarrowKeys() {
		return false
	}
	plan := physical.LoadPlan(from)
	for _, u := range previous.upstream {
		for _, in := range plan.Node(u.ID).Inputs {
			if len(u.Key) > 0 && (in.Changelog || !updating) && slices.ContainsFunc(in.Schema.Fields, hasVariableSize) {
				return true
			}
		}
	}
	return false
}

func hasVariableSize(f schema.Field) bool {
	return f.Type.Kind == schema.Utf8 || f.Type.Kind == schema.Binary || f.Type.Kind.Nested()
}
