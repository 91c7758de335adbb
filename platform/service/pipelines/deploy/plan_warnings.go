package deploy

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/service/pipelines"
)

// topicLoops returns the Kafka sources whose topic pattern matches a topic to which their rows are written.
func topicLoops(results []*result) (found warnings) {
	for _, r := range results {
		to := lineage.ConnectorOf(r.Operator)
		topic, _ := to.Options["topic"].(string)
		for _, u := range r.upstream {
			from := lineage.ConnectorOf(u)
			pattern, _ := from.Options["topic_pattern"].(string)
			if pattern == "" || from.Kind != to.Kind || from.Address() != to.Address() {
				continue
			}
			if matches, _ := regexp.MatchString("^(?:"+pattern+")$", topic); matches { // the planner has validated the pattern
				found.add("narrow the pattern, list the topics, or write to another topic",
					"%s writes to topic %s, which matches the source's topic pattern %q, so the pipeline reads its own output", r.name, topic, pattern)
			}
		}
	}
	return found
}

// sharedKeys returns the pairs of keyed sinks with one destination, whose changes of a key are not ordered.
func sharedKeys(results []*result) (found warnings) {
	keyed := slices.DeleteFunc(slices.Clone(results), func(r *result) bool { return !r.maintained || r.key == "" })
	for i, r := range keyed {
		if j := slices.IndexFunc(keyed[:i], r.sharesDestination); j >= 0 {
			found.add("insert both queries into one declared table, without OPTIONS hints; if their keys never overlap, set '"+pipelinespec.InexactOption+"' to 'true'",
				"%s and %s write to the same destination independently, so a row can be lost if its key moves from one query to the other", keyed[j].name, r.name)
		}
	}
	return found
}

// rejectNew rejects the problems that find reports for the plan's results, unless the pipeline already has as many. It returns
// them as warnings otherwise.
func (p *plan) rejectNew(results []*result, find func([]*result) warnings) (warnings, error) {
	found := find(results)
	if before := cmp.Or(p.oldGraph, p.replaced); len(found) > 0 && (before == nil || len(found) > len(find(resultsOf(before)))) {
		return nil, &pipelines.ProblemsError{Pipeline: p.name(), Problems: found}
	}
	return found, nil
}

// checkSharedKeys rejects new pairs of sharedKeys, unless the user accepts them.
func (p *plan) checkSharedKeys(results []*result) (warnings, error) {
	if p.File.Inexact {
		return sharedKeys(results), nil
	}
	return p.rejectNew(results, sharedKeys)
}
