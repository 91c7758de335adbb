package planner

import (
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/ranking/tierank"
	"github.com/weirstream/weir/platform/plan/planversion"
)

// lastRowConfig configures the operator that selects the last row of each key of a sink. Its rows expire once they can no
// longer be retracted, or else a delete would restore an outdated row. They must not expire earlier: the two halves of
// an update can arrive in either order, and the retraction would remove the new row if the two are equal.
func (l *logical) lastRowConfig(from port) rank.Config {
	c := rank.Config{First: 1, Last: 1, LastWins: true, ForwardsDeletes: l.has(planversion.SinkKeys)}
	if l.file.State.Expires {
		c.TTLMs = retractionPeriod(from.node)
	}
	return c
}

// retractionPeriod returns for how many milliseconds an operator can retract an output row, or 0 if there is no limit.
func retractionPeriod(n *node) (period int64) {
	switch c := n.native.Config.(type) {
	case groupagg.Config:
		return c.TTLMs
	case rank.Config:
		return c.TTLMs
	case tierank.Config:
		return c.TTLMs
	case equijoin.Config:
		if min(c.TTLMs[0], c.TTLMs[1]) == 0 || retractsExpiredRows(n, c) {
			return 0
		}
		return max(c.TTLMs[0], c.TTLMs[1])
	}
	if len(n.native.State) > 0 {
		return 0
	}
	for _, in := range n.inputs {
		p := retractionPeriod(in.node)
		if p == 0 {
			return 0
		}
		period = max(period, p)
	}
	return period
}

// retractsExpiredRows reports whether a join can pass on the retraction of a row that has expired from its state.
func retractsExpiredRows(n *node, c equijoin.Config) bool {
	changes := func(input int) bool {
		in := n.inputs[input]
		return in.node.outputs[in.output].changelog
	}
	switch c.Join {
	case equijoin.Inner:
		return false
	case equijoin.Left, equijoin.Semi, equijoin.Anti:
		return changes(0)
	}
	return changes(0) || changes(1)
}
