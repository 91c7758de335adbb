package deploy

import (
	"encoding/json"
	"strconv"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// afterRenames returns the definition with a baseline that reads materialized views under their new names, so that its sources
// continue. renames contains the new names by the old ones.
func (d definition) afterRenames(renames map[string]string) (*definition, error) {
	if d.old == nil || len(renames) == 0 {
		return &d, nil
	}
	reads, err := pipelines.ViewReadsOf(d.oldGraph)
	if err != nil {
		return nil, err
	}
	for _, r := range reads {
		if renames[r.View] == "" {
			continue
		}
		if !d.readsRenamed {
			if d.oldGraph, err = d.oldGraph.Clone(); err != nil {
				return nil, err
			}
		}
		d.readsRenamed = true
		if err := setView(d.oldGraph, r.Operator, renames[r.View]); err != nil {
			return nil, err
		}
	}
	return &d, nil
}

func setView(g *jobgraph.Graph, sourceID, view string) error {
	_, o, _ := g.Operator(sourceID)
	return physical.Edit(o, func(c *source.Config) error {
		return physical.EditOptions(&c.Options, func(options map[string]json.RawMessage) { options["view"] = json.RawMessage(strconv.Quote(view)) })
	})
}
