package deadletters

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/runtime/audience"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxCachedRoutes bounds router.routes.
const maxCachedRoutes = 1024

// router finds the operators that have already processed a rejected record.
type router struct {
	service   *Service
	pipeline  *catalog.Pipeline
	revisions []*catalog.Revision // newest first
	flows     map[catalog.Digest]*audience.Graph
	keyed     map[string][]*keyedTable // by topic
	routes    map[string]route
	targets   map[string]target
}

// route describes where the copy of a record goes.
type route struct {
	skip     []string
	delivers bool // some query receives it
}

func newRouter(s *Service, p *catalog.Pipeline) *router {
	r := &router{service: s, pipeline: p, flows: map[catalog.Digest]*audience.Graph{}, keyed: map[string][]*keyedTable{}, routes: map[string]route{}, targets: map[string]target{}}
	for past := range s.Catalog().PastRevisions(p.UID) {
		r.revisions = append(r.revisions, &past.Revision)
	}
	r.revisions = append(r.revisions, &p.Current)
	slices.Reverse(r.revisions)
	return r
}

func (r *router) name() string { return catalog.Key(r.pipeline.Namespace, r.pipeline.Name) }

func (r *router) flow(ctx context.Context, of *catalog.Revision) (*audience.Graph, error) {
	if r.flows[of.Graph] == nil {
		g, err := r.service.StoredGraph(ctx, of.Graph)
		if err != nil {
			return nil, err
		}
		r.flows[of.Graph] = audience.New(g)
	}
	return r.flows[of.Graph], nil
}

// flowOf returns the revision that is closest to the time of a dead letter and contains its operator, or nil.
func (r *router) flowOf(ctx context.Context, l *letter) (found *audience.Graph, _ error) {
	for _, revision := range r.revisions {
		if created := r.pipeline.Created; revision.Applied < created && created <= l.time {
			break // a backfill inherits the revisions of the pipeline that it replaces
		}
		g, err := r.flow(ctx, revision)
		if err != nil {
			return nil, err
		}
		if g.Operators[l.operator] != nil {
			if found = g; revision.Applied <= l.time {
				break
			}
		}
	}
	return found, nil
}

// sourcePrefix and the ID of a source replace the name of a topic in a direct replay.
const sourcePrefix = "source "

func (r *router) sources(g *audience.Graph, name string) (ids []string) {
	for id, o := range g.Operators {
		if name == sourcePrefix+id || o.Kind == source.Kind && pipelines.OwnTopic(o) == catalog.Key(r.pipeline.Namespace, name) {
			ids = append(ids, id)
		}
	}
	return ids
}

// route returns the route of a record, given its dead letters, oldest first, and further operators that must not receive it.
func (r *router) route(ctx context.Context, name string, letters []*letter, excluded []string) (found route, err error) {
	then, err := r.flowOf(ctx, letters[len(letters)-1])
	if err != nil {
		return found, err
	}
	key := fmt.Sprintf("%p%q%q", then, name, excluded)
	for _, l := range letters {
		key += fmt.Sprintf("%q%q", l.operator, l.missing)
	}
	if known, ok := r.routes[key]; ok {
		return known, nil
	}
	now := r.flows[r.pipeline.Current.Graph]
	sources := r.sources(now, name)
	switch {
	case then != nil:
		found.skip, err = acceptors(then, now, r.sources(then, name), rejectors(then, letters))
		found.skip = append(found.skip, addedResults(then, now, sources)...)
	case branches(now, sources):
		err = undeliverable("the revision that rejected the record is no longer stored, so the queries that have accepted it are unknown")
	}
	if err != nil {
		return found, err
	}
	if needed := now.Needed(found.skip); !slices.ContainsFunc(sources, func(id string) bool { return needed[id] }) {
		return found, undeliverable("no query that rejected the record still reads " + name)
	}
	found.skip = slices.Compact(slices.Sorted(slices.Values(append(found.skip, excluded...))))
	needed := now.Needed(found.skip)
	for id := range now.Consumers.Closure(sources...) {
		if needed[id] && registry.FactsOf(now.Operators[id]).DecodesChanges {
			return found, undeliverable("FROM_CHANGELOG would apply the record after the later changes of its row")
		}
	}
	for _, id := range sources {
		if !needed[id] {
			continue
		}
		if _, err := now.Cuts(id, &batch.Restriction{Skip: found.skip}); err != nil {
			return found, undeliverable(err.Error())
		}
		found.delivers = true
	}
	if len(r.routes) < maxCachedRoutes {
		r.routes[key] = found
	}
	return found, nil
}

// branches reports whether the records of some sources take more than one path.
func branches(g *audience.Graph, sources []string) bool {
	for id := range g.Consumers.Closure(sources...) {
		if len(g.Consumers[id]) > 1 {
			return true
		}
	}
	return len(sources) > 1
}

// rejectors returns the operators at which a record has left the stream.
func rejectors(g *audience.Graph, letters []*letter) audience.Set {
	found := audience.Set{}
	for _, l := range letters {
		switch o := g.Operators[l.operator]; {
		case o == nil:
		case l.missing != nil:
			for _, id := range g.Readers(o.ID, l.missing) {
				found[id] = true
			}
		case registry.Of(o.Kind).StatefulFunctions: // a message has only one receiver among them
			for id, other := range g.Operators {
				if registry.Of(other.Kind).StatefulFunctions {
					found[id] = true
				}
			}
		default:
			found[o.ID] = true
		}
	}
	return found
}

// acceptors returns the operators that a copy must skip. It prefers those whose IDs survive edits: sources, sinks and
// operators with state.
func acceptors(then, now *audience.Graph, sources []string, rejecting audience.Set) (skip []string, _ error) {
	ids := slices.Collect(maps.Keys(rejecting))
	reached, before, after := then.Consumers.ClosureWithout(rejecting, sources...), then.Producers.Closure(ids...), then.Consumers.Closure(ids...)
	twice := func(id string) error {
		return undeliverable(fmt.Sprintf("operator %s could process the record twice", physical.Title(then.Operators[id])))
	}
	for _, id := range slices.Sorted(maps.Keys(then.Operators)) {
		o := then.Operators[id]
		paths := slices.DeleteFunc(slices.Clone(then.Producers[id]), func(from string) bool { return !reached[from] })
		switch {
		case before[id]:
			if len(paths) > 1 || reached[id] && len(o.State) > 0 && registry.Of(o.Kind).UserState {
				return nil, twice(id)
			}
		case after[id]: // a union or a join must not receive the record again on its other inputs
			for _, from := range slices.DeleteFunc(paths, func(from string) bool { return after[from] }) {
				if before[from] || now.Operators[from] == nil {
					return nil, twice(id)
				}
				skip = append(skip, from)
			}
		case reached[id] && (len(o.State) > 0 || len(then.Consumers[id]) == 0 || o.Kind == source.Kind):
			skip = append(skip, id)
		}
	}
	return append(skip, renamedSinks(then, now, skip)...), nil
}
