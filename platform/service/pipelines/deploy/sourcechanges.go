package deploy

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// hasOrderedNames reports whether a source watches a directory and records only the name of the last file.
func hasOrderedNames(o *jobgraph.Operator) bool {
	c := lineage.ConnectorOf(o)
	return c.Kind == connectors.File && c.Settings().Has("in_order")
}

// rereadSource returns the ID of a source that starts over, although a sink has received some of its records through a
// source with other topics or another path. It returns an empty string if there is none.
func (p *planned) rereadSource(o outcome) string {
	if o.previous == nil {
		return ""
	}
	for _, from := range o.upstream[1:] {
		if from.Kind == source.Kind && p.startsOver(o, from) && slices.ContainsFunc(o.previous.upstream[1:], func(old *jobgraph.Operator) bool {
			return !slices.Contains(o.input.Sources, old.ID) && mayOverlap(lineage.ConnectorOf(old), lineage.ConnectorOf(from))
		}) {
			return from.ID
		}
	}
	return ""
}

// mayOverlap reports whether two sources can select some of the same records.
func mayOverlap(a, b lineage.Connector) bool {
	overlaps := a.SourceCapabilities().Overlaps
	return a.Kind == b.Kind && overlaps != nil && overlaps(a.Settings(), b.Settings())
}
