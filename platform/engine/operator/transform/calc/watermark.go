package calc

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// ReadsWatermark reports whether an expression calls CURRENT_WATERMARK.
func (c *Config) ReadsWatermark() bool {
	var reads func(n *expr.Node) bool
	reads = func(n *expr.Node) bool {
		return n != nil && (n.Op == expr.OpCall && n.Name == expr.CurrentWatermark || slices.ContainsFunc(n.Args, reads))
	}
	return reads(c.Where) || slices.ContainsFunc(c.Columns, func(col Column) bool { return reads(col.Value) })
}

func (k *compiled) currentWatermark() (micros int64, ok bool) {
	return k.watermark.Passed(), k.watermark.Passed() != element.MinTime
}

// Watermark records and forwards the watermark. The final watermark is not recorded, because it is not a valid timestamp.
func (o *Operator) Watermark(_ int, w element.Watermark) error {
	if w.Time != element.MaxTime {
		o.watermark.Pass(w.Time)
	}
	return o.Output.Watermark(w)
}

// Barrier snapshots the watermark if an expression reads it. After a restart, the operator then agrees with the windows
// downstream about which rows are late.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	if !o.checkpointsWatermark {
		return operator.Snapshot{}, nil
	}
	return operator.Snapshot{Items: []snapshot.Item{o.watermark.Item(o.ctx.Task)}}, nil
}
