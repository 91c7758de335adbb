package deploy

import (
	"cmp"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// outcome is what a new revision does to one of its results.
type outcome struct {
	*result
	fate     fate
	previous *result // the result that it continues or replaces; nil if it is added
	// startsEmpty: state that it is computed from starts empty.
	startsEmpty bool
	// stale: it is a maintained result, and would not equal its query.
	stale bool
	// leftovers: it is a maintained result whose destination contains the rows of a sink that an earlier update removed.
	leftovers bool
	// incomplete is set if the graph must record that it does not equal its query, because a later backfill changes it.
	incomplete bool
	// fromNow is set for an added view that omits the earlier input on request.
	fromNow bool
	// cause explains the fate if the query itself is unchanged.
	cause string
	// removedWriters names the removed sinks that wrote to the same destination, other than previous.
	removedWriters []string
}

func (o outcome) String() string {
	switch {
	case o.cause != "":
		return o.name + " " + o.cause
	case o.fate == added:
		return o.name + " is new and starts empty, without the input that the pipeline has already read"
	case o.fate == restarted:
		return o.name + " is computed from state that starts empty, without the input that the pipeline has already read"
	case o.Kind == view.Kind && o.ID != o.previous.ID:
		return o.name + " has a changed query and starts empty, without the input that the pipeline has already read"
	}
	return o.name + " has a changed query, and rows computed by the previous query are not corrected"
}

// matchResults pairs each result with the closest one that it continues or replaces. An earlier sink has at most one
// successor. If byName is set, a sink also continues the sink of the same name at another destination.
func matchResults(before, after []*result, byName bool) []outcome {
	type candidate struct {
		next               int // index in after
		previous           *result
		fate               fate
		elsewhere, renamed int // 0 or 1
	}
	all := make([]outcome, len(after))
	penalty := map[bool]int{true: 1}
	var candidates []candidate
	for i, r := range after {
		all[i] = outcome{result: r, fate: added}
		for _, old := range before {
			if old.destination == r.destination || byName && old.name == r.name || r.Kind == view.Kind && old.ID == r.ID {
				candidates = append(candidates, candidate{i, old, r.fateAfter(old), penalty[!r.sharesDestination(old)], penalty[old.name != r.name]})
			}
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int {
		return cmp.Or(a.elsewhere-b.elsewhere, cmp.Compare(a.fate, b.fate), a.renamed-b.renamed)
	})
	continuedSinks := map[*result]bool{}
	for _, c := range candidates {
		if o := &all[c.next]; o.previous == nil && !continuedSinks[c.previous] {
			o.fate, o.previous, continuedSinks[c.previous] = c.fate, c.previous, o.Kind == sink.Kind
		}
	}
	for i := range all {
		for _, old := range before {
			if !continuedSinks[old] && all[i].sharesDestination(old) {
				all[i].removedWriters = append(all[i].removedWriters, old.name)
			}
		}
	}
	return all
}

// outcomes compares the results of two revisions, given the changes to their state.
func outcomes(from, to *jobgraph.Graph, changes []*weirv1.StateChange, failed failures, byName bool) (all []outcome) {
	empty := map[string]bool{}
	for _, c := range changes {
		if c.GetState() != positions && (c.GetKind() == weirv1.StateChange_KIND_NEW || c.GetKind() == weirv1.StateChange_KIND_INCOMPATIBLE) {
			empty[c.GetOperator()] = true
		}
	}
	wasRead := func(source string) bool {
		_, _, ok := from.Operator(source)
		return ok
	}
	for _, o := range matchResults(resultsOf(from), resultsOf(to), byName) {
		r := o.result
		o.startsEmpty = slices.ContainsFunc(r.upstream, func(u *jobgraph.Operator) bool { return empty[u.ID] })
		switch reading := readingChanges(from, to, r.input.Sources...); {
		case o.fate == added:
		case reading != "":
			o.fate, o.cause = changed, "has a source whose records are now selected or decoded differently ("+reading+" has changed), and the records already read are not corrected"
		case o.fate != changed && changedLookup(o.previous, r) != "":
			o.fate, o.cause = changed, "has a lookup join that now finds other rows ("+changedLookup(o.previous, r)+" has changed), and the rows already joined are not corrected"
		case r.rekeys(o.previous) && r.input.Rows() == o.previous.input.Rows():
			o.cause = "has a changed key or format, and the rows already written are not rewritten"
		case r.reencodes(o.previous) && r.input.Rows() == o.previous.input.Rows():
			o.cause = "has changed columns or format options, and its new records cannot be read together with those already written"
		case o.fate != changed && failed.mayNowSucceed(from, to, o):
			o.fate, o.cause = changed, "lacks rows that became dead letters and that the new query may accept"
			if failed.Expired {
				o.cause += " (some dead letters have expired)"
			}
		case o.fate == continued && slices.ContainsFunc(r.upstream, func(u *jobgraph.Operator) bool {
			return empty[u.ID] && planner.Label(u) != "" && !registry.Of(u.Kind).UserState
		}):
			o.fate = restarted // a function that gains a state, or an operator that a user has renamed, is not reported
		case o.fate == continued && slices.ContainsFunc(r.upstream, func(u *jobgraph.Operator) bool { return sqlTTLChanges(from, u) }):
			o.fate, o.cause = restarted, "has a changed state TTL, which does not apply to the existing state"
		}
		// A result that reads only new sources is complete, unless it contains rows already.
		hasRows := r.Kind == sink.Kind && o.previous != nil && o.previous.destination == r.destination && o.previous.name == r.name
		o.stale = r.maintained && o.fate != continued && (hasRows || slices.ContainsFunc(r.input.Sources, wasRead))
		o.stale = o.stale || hasRows && o.previous.encoding.retracts && !r.maintained // plain rows would follow a changelog
		if !o.stale && o.movesUnchecked() {
			o.stale, o.cause = true, "has another address, and Weir cannot check whether that server has the rows already written"
		}
		if o.leftovers = r.maintained && slices.ContainsFunc(from.FormerDestinations, r.isStoredAs); o.leftovers {
			o.stale, o.cause = true, "writes to a destination that may still contain the rows of a sink that was removed earlier"
		}
		all = append(all, o)
	}
	slices.SortFunc(all, func(a, b outcome) int { return strings.Compare(a.name, b.name) })
	return all
}

// ttlChanges reports whether any state that an operator keeps from an earlier revision has another TTL. An entry gets its
// expiry time when it is written, so that TTL does not affect existing entries.
func ttlChanges(from *jobgraph.Graph, o *jobgraph.Operator) bool {
	_, old, ok := from.Operator(o.ID)
	return ok && slices.ContainsFunc(o.State, func(now jobgraph.State) bool {
		return slices.ContainsFunc(old.State, func(was jobgraph.State) bool { return was.Name == now.Name && was.TTLMs != now.TTLMs })
	})
}

// sqlTTLChanges is like ttlChanges for SQL operators, whose state a backfill can rebuild.
func sqlTTLChanges(from *jobgraph.Graph, o *jobgraph.Operator) bool {
	return planner.Label(o) != "" && !registry.Of(o.Kind).UserState && ttlChanges(from, o)
}
