package planner

import (
	"cmp"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// groupSinks finds the exactly-once sinks that commit to one database together, in one task. A sink stays outside if its
// parallelism is set explicitly to more than 1, or if its predecessor was outside.
func (p *placer) groupSinks(previous *jobgraph.Graph) {
	p.commitGroups = map[string][]*node{}
	for _, n := range p.nodes {
		if n.commitKey == "" || n.sink.Parallelism > 1 || cmp.Or(connector.Guarantee(n.sink.Guarantee.Value), n.chosen.Guarantee) != connector.ExactlyOnce {
			continue
		}
		kind, options := p.sinkOptions(n.sink)
		if old := predecessor(previous, kindSink, n.id(), lineage.Connector{Kind: kind, Options: options, IsSink: true}); old == nil || sink.CommitGroupOf(old.Config) != "" {
			n.parallelism, n.chosen.Grouped = 1, true
			p.commitGroups[n.commitKey] = append(p.commitGroups[n.commitKey], n)
		}
	}
}

// commitGroup returns the sinks that commit together with a node, including itself, or nil.
func (p *placer) commitGroup(n *node) []*node {
	if !n.chosen.Grouped {
		return nil
	}
	return p.commitGroups[n.commitKey]
}

// placeGroup places sinks in one stage, which has an input for each of them.
func (p *placer) placeGroup(sinks []*node) error {
	var operators []jobgraph.Operator
	for i, n := range sinks {
		if err := p.node(n.inputs[0].node); err != nil {
			return err
		}
		op, err := p.operator(n)
		if err != nil {
			return err
		}
		op.Upstream = []jobgraph.Port{{Operator: -1, Output: i}}
		operators = append(operators, op)
	}
	at := p.stage(operators[0].ID, 1, operators...)
	for i, n := range sinks {
		p.places[n] = place{at.stage, i}
		p.edge(n, i, n.inputs[0], at)
	}
	return nil
}
