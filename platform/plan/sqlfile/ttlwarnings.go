package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// warnAboutExpiringGroups warns about an aggregation of an updating table if its state or that of a join before it can
// expire. The table's rows do not expire, so a later update retracts a row that is no longer in that state.
func (r *reader) warnAboutExpiringGroups(plan *query.Relation, at syntax.Node) {
	g, ok := plan.Op.(*query.Group)
	if ok && g.Close == "" && !r.options.once && r.expiresUpdates(plan) {
		r.warnOnce(at, "the aggregation of "+tableNames(g.In)+" or one of its inputs has a state TTL, but rows can be updated at any time; after the state of a row has expired, an update of that row makes the result wrong",
			"remove the TTL, or disable it for the aggregation and each join with STATE_TTL hints of '0', unless rows never change after the TTL")
	}
}

// expiresUpdates reports whether an aggregation or a join in a plan stores the rows of an updating table with a TTL.
func (r *reader) expiresUpdates(plan *query.Relation) bool {
	var hints []int64 // by input
	switch op := plan.Op.(type) {
	case *query.Group:
		if op.Close == "" {
			hints = []int64{op.TTL}
		}
	case *query.Join:
		if op.Regular() {
			hints = op.TTL[:]
		}
	}
	for i, in := range plan.Op.Inputs() {
		if i < len(hints) && effectiveTTL(hints[i], r.options.ttl, in) > 0 && in.Changes && readsUpdatingTable(in) || r.expiresUpdates(in) {
			return true
		}
	}
	return false
}

func readsUpdatingTable(r *query.Relation) bool {
	switch r.Op.(type) {
	case *query.Scan, *query.TemporalFilter: // neither expires its rows with the TTL
		return r.Changes
	}
	return slices.ContainsFunc(r.Op.Inputs(), readsUpdatingTable)
}
