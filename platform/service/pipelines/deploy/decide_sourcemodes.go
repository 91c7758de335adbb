package deploy

import (
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// checkSourceModes rejects a change after which a source cannot continue from its stored positions. A backfill does not
// help, because it uses those positions too.
func (p *plan) checkSourceModes() error {
	if p.acceptsLoss || !p.continuesState() || p.resetsPositions() {
		return nil
	}
	if reason := changedSourceMode(p.oldGraph, p.Graph); reason != "" {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: %s", p.name(), reason),
			"run the file as a new pipeline that writes to empty destinations, or add --allow-dropped-state to accept this")
	}
	return nil
}

// changedSourceMode describes the first source whose positions have another meaning in the new graph, or returns "".
func changedSourceMode(from, to *jobgraph.Graph) string {
	for _, after := range to.Operators() {
		_, before, existed := from.Operator(after.ID)
		if after.Kind != source.Kind || !existed {
			continue
		}
		was, is := lineage.ConnectorOf(before), lineage.ConnectorOf(after)
		switch option := was.Settings().Changed(is.Settings(), connector.RoleProgress); {
		case was.Location() != is.Location():
		case option != "":
			return "source " + after.ID + " cannot continue from its offsets and would read its input again, because option " + is.OptionName(option) + " has changed"
		case was.Settings().Has("bounded") && !is.Settings().Has("bounded"), sourcebound.IsBounded(before) && !sourcebound.IsBounded(after):
			return "source " + after.ID + " would not read new records, because it was bounded when the pipeline started"
		}
	}
	return ""
}
