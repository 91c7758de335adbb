package deadletters

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/runtime/audience"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/pipelines"
)

// renamedSinks returns the sinks that continue the destination of a skipped sink under another ID.
func renamedSinks(then, now *audience.Graph, skip []string) (ids []string) {
	for _, id := range skip {
		ids = append(ids, pipelines.RenamedSink(then.Job, now.Job, id)...)
	}
	return ids
}

// addedResults returns the views and sinks that have started after a rejection. It returns none if one of them may replace
// a removed result, and omits any result that shares state with an older query, whose changes it must receive.
func addedResults(then, now *audience.Graph, sources []string) (ids []string) {
	var renamed []string
	for id := range then.Operators {
		if len(then.Consumers[id]) > 0 || len(then.Producers[id]) == 0 || now.Operators[id] != nil {
			continue
		}
		successors := pipelines.RenamedSink(then.Job, now.Job, id)
		if len(successors) == 0 {
			return nil
		}
		renamed = append(renamed, successors...)
	}
	for id := range now.Consumers.Closure(sources...) {
		shares := func(source string) bool {
			_, err := now.Cuts(source, &batch.Restriction{Skip: []string{id}})
			return err != nil
		}
		if len(now.Consumers[id]) == 0 && then.Operators[id] == nil && !slices.Contains(renamed, id) && !slices.ContainsFunc(sources, shares) {
			ids = append(ids, id)
		}
	}
	return ids
}
