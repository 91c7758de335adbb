package metamorphic

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// replan plans the queries as the next revision. Their meaning is unchanged, so all state must be kept.
func (r *workerRun) replan() *failure {
	before := r.graph
	p, f := plan(r.c.Script(names, r.c.Queries, r.spelling), r.c.Options.Mode, r.parallelism, before)
	if f != nil && r.c.MayFreezeClock() && (strings.Contains(f.details, "current time") || strings.Contains(f.details, "CURRENT_TIMESTAMP")) {
		return unsupported
	}
	if f != nil {
		return f
	}
	if warnings := fmt.Sprint(p.Warnings); strings.Contains(warnings, "evaluated only when a row arrives") {
		if r.frozen = true; !r.c.MayFreezeClock() {
			return failf("frozen clock", "%s", warnings)
		}
	}
	next := p.Graph
	if before != nil {
		for _, o := range before.Operators() {
			if _, _, kept := next.Operator(o.ID); len(o.State) > 0 && !kept && !isMerged(o, before, next) {
				return failf("state dropped", "%s is missing after a change to\n%s", o.ID, r.c.Script(names, r.c.Queries, r.spelling))
			}
		}
		r.SetGraph(next)
	}
	r.graph, r.warnings = next, fmt.Sprint(p.Warnings)
	r.edges.follow(next)
	return cmp.Or(r.checkViewKeys(), r.checkRanksAreLimited())
}

// variantSuffix distinguishes the IDs of operators that have the same state.
var variantSuffix = regexp.MustCompile(`\.[0-9a-f]{5}$`)

// isMerged reports whether the next graph keeps a duplicate of an operator. Two equal queries share their operators only in
// some spellings.
func isMerged(o *jobgraph.Operator, before, next *jobgraph.Graph) bool {
	for _, other := range before.Operators() {
		if _, _, kept := next.Operator(other.ID); kept && variantSuffix.ReplaceAllString(other.ID, "") == variantSuffix.ReplaceAllString(o.ID, "") {
			return true
		}
	}
	return false
}
