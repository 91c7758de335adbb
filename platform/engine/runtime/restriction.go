package runtime

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/runtime/audience"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// maxCachedCuts bounds restrictor.cuts.
const maxCachedCuts = 256

// restrictor routes the batches that only some queries receive.
type restrictor struct {
	graph *jobgraph.Graph
	flow  *audience.Graph           // nil until the first such batch
	cuts  map[string]audience.Links // by source and restriction
}

func (r *restrictor) cutsOf(source string, restriction *batch.Restriction) (cuts audience.Links, err error) {
	if r.graph == nil {
		return nil, errors.New("the task has no job graph")
	}
	if r.flow == nil || len(r.cuts) >= maxCachedCuts {
		r.flow, r.cuts = audience.New(r.graph), map[string]audience.Links{}
	}
	key := fmt.Sprintf("%q%q", source, *restriction)
	if r.cuts[key] == nil {
		r.cuts[key], err = r.flow.Cuts(source, restriction)
	}
	return r.cuts[key], err
}

// emitRestricted disconnects some routes of the chain while a source emits a batch, so other batches pay nothing per route.
func (n *node) emitRestricted(output int, b *batch.Batch) error {
	cuts, err := n.chain.restrictor.cutsOf(n.spec.ID, b.Restriction)
	if err != nil { // the pipeline was edited after the replay
		return n.rejectAll(b, fmt.Errorf("cannot replay the record, which requires a backfill: %w", err))
	}
	defer n.disconnect(cuts[n.spec.ID])()
	for _, from := range n.chain.nodes {
		if ids := cuts[from.spec.ID]; ids != nil && from != n {
			defer from.disconnect(ids)()
		}
	}
	return n.Emit(output, b.View())
}

// disconnect removes the routes to some operators until restore is called.
func (n *node) disconnect(ids []string) (restore func()) {
	all, isCut := n.routes, func(id string) bool { return slices.Contains(ids, id) }
	n.routes = make([][]route, len(all))
	for output, routes := range all {
		n.routes[output] = slices.DeleteFunc(slices.Clone(routes), func(r route) bool {
			if r.edge != nil {
				return slices.ContainsFunc(n.chain.restrictor.flow.Receivers(r.edge.spec), isCut)
			}
			return isCut(r.node.spec.ID)
		})
	}
	return func() { n.routes = all }
}

func (n *node) rejectAll(b *batch.Batch, cause error) error {
	defer b.Release()
	if n.refused == nil { // a source of a Direct
		return cause
	}
	for i := range b.Len() {
		if err := n.refused.refuse(cause.Error(), b, b.Row(i)); err != nil {
			return err
		}
	}
	return nil
}
