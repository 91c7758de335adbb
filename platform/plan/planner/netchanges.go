package planner

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/transform/rowkind"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// flow describes how the effects of one source record travel to the output of a node. See ADR 139.
type flow struct {
	// split is set if they can be several rows, or take several paths.
	split bool
	// intermediate is set if an operator combines such rows, and so can emit a result that reflects only some of them.
	intermediate bool
	// rebalanced is set if a row and its retraction can be in different tasks.
	rebalanced bool
	// inexact is set if a retraction can differ from its row.
	inexact bool
}

// deriveFlow sets the flow of a node from those of its inputs.
func (n *node) deriveFlow() {
	f := flow{split: len(n.inputs) > 1}
	for _, in := range n.inputs {
		from := in.node.flow
		f.split = f.split || from.split || in.isChangelog()
		f.intermediate = f.intermediate || from.intermediate
		f.rebalanced = f.rebalanced || from.rebalanced || in.node.parallelism != n.parallelism
		f.inexact = f.inexact || from.inexact
	}
	d := registry.Of(n.Kind)
	impure, _ := n.fickle()
	f.intermediate = f.intermediate || f.split && d.CombinesRows && !n.ordersUpserts
	f.split = f.split || d.ExpandsRows
	f.rebalanced = f.rebalanced && n.parallelism > 1 && len(n.Key) == 0
	f.inexact = f.inexact || impure || n.function != nil && len(n.Key) > 0 || slices.ContainsFunc(n.State, func(s jobgraph.State) bool { return s.TTLMs > 0 })
	n.flow = f
}

// netChanges returns how the input of a sink is consolidated, or nil if the sink receives every change.
func (l *logical) netChanges(n *node, c *sink.Config) *jobgraph.NetChanges {
	waitsForCheckpoints := c.Guarantee == connector.ExactlyOnce || c.Deferred
	if l.file.AllChanges || !waitsForCheckpoints || c.Mode == connector.Append ||
		!n.flow.intermediate || !n.inputs[0].isChangelog() {
		return nil
	}
	if c.Mode == connector.Upsert {
		return &jobgraph.NetChanges{Keyed: true, Key: c.Key, Upsert: true, Inexact: n.flow.inexact}
	}
	return l.fullNetChanges(n, c.Key)
}

// netChangesOfConversion is like netChanges for TO_CHANGELOG, whose output cannot take back an intermediate row.
func (l *logical) netChangesOfConversion(n *node) *jobgraph.NetChanges {
	c, converts := n.Config.(rowkind.Config)
	if _, hasCheckpoints := l.sharesConnections(); !converts || c.As == "" || l.file.AllChanges || !hasCheckpoints || !n.flow.intermediate || !n.inputs[0].isChangelog() {
		return nil
	}
	return l.fullNetChanges(n, nil)
}

// fullNetChanges returns a consolidation that keeps the old row of an update. Without a key, it uses that of the input.
func (l *logical) fullNetChanges(n *node, key []string) *jobgraph.NetChanges {
	known := len(key) > 0
	if !known {
		key, known = l.orderedKey(n.inputs[0], 0)
	}
	if known && !n.flow.inexact {
		return &jobgraph.NetChanges{Keyed: true, Key: key}
	}
	if len(key) > 0 { // counting would reorder the changes of a key, and comparing would lose unmatched retractions
		return nil
	}
	return &jobgraph.NetChanges{}
}

// partitionRetractions makes a row and its retraction reach the same task of a node that cancels them.
func (n *node) partitionRetractions() {
	if n.partitionBy = nil; !n.flow.rebalanced || len(n.inputs) != 1 || len(n.chosen.Key) > 0 {
		return
	}
	for _, f := range n.inputs[0].stream().Schema.Fields {
		if f.Type.Kind.Keyable() {
			n.partitionBy, n.flow.rebalanced = append(n.partitionBy, f.Name), false
		}
	}
}

// retractsErrors reports whether the retraction of a row that a node has rejected cancels the error.
func (l *logical) retractsErrors(n *node) bool {
	return registry.Of(n.Kind).RejectsByValue &&
		(n.declared == nil || len(n.State) == 0) && // the stateful operators of pipeline files also reject inconsistent changelogs
		slices.ContainsFunc(n.inputs, port.isChangelog) && n.Output(0).Changelog
}
