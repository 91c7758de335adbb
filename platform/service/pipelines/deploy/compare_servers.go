package deploy

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
)

// changesServer reports whether a keyed or changelog sink expects its earlier rows at another address. Lists with a common
// host belong to one cluster.
func (o outcome) changesServer() bool {
	if !o.continuesDestination() {
		return false
	}
	was, is := lineage.ConnectorOf(o.previous.Operator), lineage.ConnectorOf(o.Operator)
	before := was.Hosts()
	return was.Address() != is.Address() && !slices.ContainsFunc(is.Hosts(), func(host string) bool { return slices.Contains(before, host) })
}

// movesUnchecked reports whether a sink changes its server, and has no marks that show whether its rows have moved too.
func (o outcome) movesUnchecked() bool {
	hasMarks := func(r *result) bool { return physical.As[sink.Config](r.Operator).Guarantee != connector.AtLeastOnce }
	if !o.changesServer() {
		return false
	}
	place := lineage.ConnectorOf(o.Operator).MarkedPlace()
	return place == "" || place != lineage.ConnectorOf(o.previous.Operator).MarkedPlace() || !hasMarks(o.previous) || !hasMarks(o.result)
}
