package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// checkExactness rejects the operations of a plan that can leave outdated rows in its result. maintained is false if the
// retractions of its inputs only become ordinary rows.
func (r *reader) checkExactness(plan *query.Relation, at syntax.Node, maintained bool) {
	r.checkExpiringGroups(plan, at)
	r.checkExpiryNearTemporalFilters(plan, at)
	r.checkKeylessChangelog(plan, at, maintained)
}

// rejectInexact rejects a query whose result is right only if the data meets a condition that Weir cannot check, unless the user
// vouches for that with pipelinespec.InexactOption.
func (r *reader) rejectInexact(at syntax.Node, message, hint string) {
	if r.options.inexact {
		r.warnOnce(at, message, hint)
		return
	}
	e := refuse(at, hint+"; if your data rules this out, set '"+pipelinespec.InexactOption+"' to 'true'", "%s", message)
	if !slices.ContainsFunc(r.problems, func(p pipelinespec.Problem) bool { return p.Message == e.Message && p.Pos == r.pos(e.Span) }) {
		r.problem(e)
	}
}
