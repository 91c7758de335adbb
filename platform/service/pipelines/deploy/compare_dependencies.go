package deploy

import (
	"maps"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A result is repeatable if computing it again from the same records produces the same rows, however the partitions and
// sources are interleaved. Anything else that it depends on is a dependency.

// dependenciesOf names the dependencies of one operator.
func dependenciesOf(o *jobgraph.Operator) []string {
	switch facts := registry.FactsOf(o); {
	case o.Kind == source.Kind:
		return sourceDependencies(o)
	case !facts.Declared:
		return append(facts.Nondeterminism, planner.Title(o))
	default:
		return facts.Nondeterminism
	}
}

func sourceDependencies(o *jobgraph.Operator) (found []string) {
	c := lineage.ConnectorOf(o)
	readsToCurrentEnd := c.Kind != connectors.Topic && len(c.Settings().With(connector.RoleEnd)) > 0 && sourcebound.IsBounded(o) // a topic is held at its earlier end
	if sourcebound.IsScan(o) || readsToCurrentEnd {
		found = append(found, "the current contents of source "+o.ID)
	}
	if source.UsesProcessingTime(o.Config) {
		found = append(found, registry.ProcessingTime)
	}
	for option := range c.Options {
		if strings.HasPrefix(option, "metadata.") && sourcebound.IsCDC(o) { // a snapshot has other positions and times
			found = append(found, "the metadata columns of source "+o.ID)
		}
	}
	return found
}

func containsAll(set, items []string) bool { return len(without(items, set...)) == 0 }

func without(set []string, items ...string) []string {
	return slices.DeleteFunc(slices.Clone(set), func(item string) bool { return slices.Contains(items, item) })
}

// dependenciesIn returns the dependencies of some operators as a sorted set.
func dependenciesIn(operators []*jobgraph.Operator) []string {
	found := map[string]bool{}
	for _, o := range operators {
		for _, name := range dependenciesOf(o) {
			found[name] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// dependencies names the reasons why a backfill can change a result. Rounding counts only for a changelog, whose
// retractions must equal the rows that were written. An append-only sink is affected only through its state.
func (r *result) dependencies() (found []string) {
	if r.maintained {
		found = dependenciesIn(r.upstream)
	} else {
		found = r.stateDependencies()
	}
	for _, id := range r.versionedSnapshots() {
		found = append(found, "earlier versions of the rows of source "+id)
	}
	if !r.encoding.retracts {
		found = without(found, registry.Rounding)
	}
	return found
}

// stateDependencies returns the dependencies of the state from which a result is computed.
func (r *result) stateDependencies() (found []string) {
	for _, o := range r.upstream {
		if len(o.State) == 0 {
			continue
		}
		own := dependenciesOf(o)
		if registry.FactsOf(o).StoresOpenWindows {
			own = without(own, registry.LateRows)
		}
		found = slices.Concat(found, own, dependenciesIn(r.tracer.Upstream(o.ID)[1:]))
	}
	slices.Sort(found)
	return slices.Compact(found)
}
