package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// checkExpiringGroups rejects an aggregation of an updating table if its state or that of a join before it can
// expire. The table's rows do not expire, so a later update retracts a row that is no longer in that state.
func (r *reader) checkExpiringGroups(plan *query.Relation, at syntax.Node) {
	g, ok := plan.Op.(*query.Group)
	if ok && g.Close == "" && !r.options.once && r.expiresUpdates(plan) {
		r.rejectInexact(at, "the aggregation of "+tableNames(g.In)+" or one of its inputs has a state TTL, but rows can be updated at any time; after the state of a row has expired, an update of that row makes the result wrong",
			"remove the TTL, or disable it for the aggregation and each join with STATE_TTL hints of '0'")
	}
}

// checkExpiryNearTemporalFilters rejects state whose expiry can keep a row in the result that should be retracted.
func (r *reader) checkExpiryNearTemporalFilters(plan *query.Relation, at syntax.Node) {
	const hint = "remove the TTL, disable it with STATE_TTL hints of '0', or filter each input table with a condition such as ts > NOW() - INTERVAL '1' DAY"
	switch op := plan.Op.(type) {
	case *query.TemporalFilter:
		if r.forgetsResults(op.In) {
			r.rejectInexact(at, "the input of a temporal filter has a state TTL; after the state of a row has expired, an update no longer replaces that row, so the result can contain outdated and duplicate rows", hint)
		}
	case *query.Join:
		for side, ttl := range r.inputTTLs(plan) {
			if ttl > 0 && query.HasTemporalFilter(op.Inputs()[1-side]) {
				r.rejectInexact(at, joinTitle(op)+" has a state TTL; if a row expires before the temporal filter retracts its match, the joined row stays in the result", hint)
			}
		}
	}
}

// inputTTLs returns the TTL with which an operation stores each of its inputs, or nil if its state cannot have one.
func (r *reader) inputTTLs(plan *query.Relation) (ttls []int64) {
	switch op := plan.Op.(type) {
	case *query.Group:
		if op.Close == "" {
			ttls = []int64{op.TTL}
		}
	case *query.Join:
		if op.Regular() {
			ttls = []int64{joinTTLHint(op, 0), joinTTLHint(op, 1)}
		}
	case *query.Rank:
		if plan.Changes && !op.Lasting {
			ttls = []int64{0}
		}
	case *query.Over:
		if plan.Changes {
			ttls = []int64{0}
		}
	}
	for i, hint := range ttls {
		ttls[i] = effectiveTTL(hint, r.options.ttl, plan.Op.Inputs()[i])
	}
	return ttls
}

// forgetsResults reports whether a TTL can keep a plan from retracting a row that it has emitted.
func (r *reader) forgetsResults(plan *query.Relation) bool {
	return plan.Changes && (slices.ContainsFunc(r.inputTTLs(plan), func(ttl int64) bool { return ttl > 0 }) || slices.ContainsFunc(plan.Op.Inputs(), r.forgetsResults))
}

// expiresUpdates reports whether an operation in a plan stores the rows of an updating table with a TTL.
func (r *reader) expiresUpdates(plan *query.Relation) bool {
	ttls := r.inputTTLs(plan)
	for i, in := range plan.Op.Inputs() {
		if i < len(ttls) && ttls[i] > 0 && in.Changes && readsUpdatingTable(in) || r.expiresUpdates(in) {
			return true
		}
	}
	return false
}

func readsUpdatingTable(r *query.Relation) bool {
	switch r.Op.(type) {
	case *query.Scan, *query.FromChangelog, *query.TemporalFilter: // none expires its rows with the TTL
		return r.Changes
	}
	return slices.ContainsFunc(r.Op.Inputs(), readsUpdatingTable)
}
