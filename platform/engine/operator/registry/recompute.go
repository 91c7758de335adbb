package registry

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// BatchForm returns the batch operator that computes the final result of a streaming operator from append-only inputs. It
// returns false if there is none.
func BatchForm(o *jobgraph.Operator) (jobgraph.Operator, bool) {
	inputs := make([]native.Input, len(o.Inputs))
	for i, columns := range o.Inputs {
		inputs[i].Schema = schema.MustParse(columns) // graphs are validated
	}
	var (
		group groupagg.Config
		join  equijoin.Config
		plan  native.Plan
		err   error
	)
	out := *o
	switch {
	case o.Kind == groupagg.Kind && json.Unmarshal(o.Config, &group) == nil && group.Closes == "" && group.Running == nil:
		group.Changes, group.AtEnd, out.Kind = false, true, hashagg.Kind
		plan, err = hashagg.Plan(group, inputs, o.Key[0])
	case o.Kind == equijoin.Kind && json.Unmarshal(o.Config, &join) == nil && join.Closes == [2]string{} && !join.Ordered:
		out.Kind = hashjoin.Kind
		plan, err = hashjoin.Plan(hashjoin.Config{Join: join.Join, RightKey: join.RightKey, NullsMatch: join.NullsMatch, Condition: join.Condition}, inputs, o.Key[0])
	default:
		return out, false
	}
	if err != nil || plan.Output.String() != o.Outputs[0] {
		return out, false
	}
	out.Key, out.State = plan.Key, plan.State
	out.Config, err = json.Marshal(plan.Config)
	return out, err == nil
}

// TieColumns returns input columns such that an operator's result depends on the order of its input only if different
// rows are equal in all of them. It returns nil if there are no such columns.
func TieColumns(o *jobgraph.Operator) []string {
	var c rank.Config
	if o.Kind != rank.Kind || json.Unmarshal(o.Config, &c) != nil {
		return nil
	}
	columns := slices.Concat(o.Key...)
	for _, by := range c.Order {
		if !slices.Contains(columns, by.Column) {
			columns = append(columns, by.Column)
		}
	}
	return columns
}

// PreservesRounding reports whether a rounding error in an operator's input causes at most the same error in its output.
func PreservesRounding(o *jobgraph.Operator) bool {
	var c calc.Config
	if o.Kind != calc.Kind || json.Unmarshal(o.Config, &c) != nil {
		return Of(o.Kind).Lineage == Unchanged || Of(o.Kind).Lineage == United
	}
	in, readsFloat := schema.MustParse(o.Inputs[0]), false
	note := func(name string) {
		at := in.Index(name)
		readsFloat = readsFloat || at < 0 || in.Fields[at].Type.Kind == schema.Float32 || in.Fields[at].Type.Kind == schema.Float64
	}
	if c.Where != nil {
		c.Where.Columns(note)
	}
	for _, column := range c.Columns {
		if column.Value.Op != expr.OpColumn {
			column.Value.Columns(note)
		}
	}
	return !readsFloat
}
