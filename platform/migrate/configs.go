package migrate

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/fileaggregate"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/filejoin"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// walkObjects visits the objects in a decoded JSON value, and those within them unless visit returns false.
func walkObjects(value any, visit func(object map[string]any) bool) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			walkObjects(item, visit)
		}
	case map[string]any:
		if visit(value) {
			for _, item := range value {
				walkObjects(item, visit)
			}
		}
	}
}

func decodeJSON(raw json.RawMessage) (value any, err error) {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	return value, d.Decode(&value)
}

// upgradeFields renames the connector options of an operator, and removes the flags that selected a correct function.
func upgradeFields(o *jobgraph.Operator) error {
	if len(o.Config) == 0 || registry.Of(o.Kind).Lineage == registry.Function || registry.Of(o.Kind).StatefulFunctions {
		return nil // these contain the user's own JSON
	}
	config, err := decodeJSON(o.Config)
	if err != nil {
		return err
	}
	walkObjects(config, func(object map[string]any) bool {
		if options, ok := object["options"].(map[string]any); ok {
			kind, _ := object["connector"].(string)
			upgradeOptions(kind, options)
			delete(object, "await_updates")
		}
		fn, isCall := object["fn"].(string)
		if isCall || object["op"] != nil {
			delete(object, "corrected")
		}
		if aggfunc.IsVariance(fn) {
			delete(object, "precise")
		}
		return true
	})
	o.Config, err = json.Marshal(config)
	return err
}

// upgradeOperator replaces an operator that no longer exists, and applies the corrections that keep all state.
func upgradeOperator(n *physical.Node, ofSQLVersion1 bool) (err error) {
	o := n.Stored
	switch c := n.Config.(type) {
	case fileaggregate.Config:
		n.Inputs[0].Changelog = c.Retracting
		return translate(n, c)
	case filejoin.Config:
		n.Inputs[0].Changelog, n.Inputs[1].Changelog = c.Retracting[0], c.Retracting[1]
		return translate(n, c)
	case equijoin.Config:
		if c.Ordered { // its states did not record their columns
			var p native.Plan
			p, err = equijoin.Plan(c, n.Inputs, firstKey(o))
			o.State = p.State
		}
	case project.Config:
		if strings.HasPrefix(o.ID, "cast.") || strings.HasPrefix(o.ID, planner.FunctionsStage+".") { // the planner adds these itself
			return nil
		}
		return translate(n, c)
	case source.Config:
		if ofSQLVersion1 && c.Declared != nil && c.Declared.Watermark != nil && !source.UsesProcessingTime(o.Config) {
			c.Declared.Watermark = sqlfile.WithMinimumDelay(c.Declared.Watermark, c.Declared.Time)
			o.Config, err = json.Marshal(c)
		}
	case groupagg.Config:
		if calls, widened := widenSums(n, c.Calls); ofSQLVersion1 && widened {
			c.Calls, n.Inputs[0].Changelog = calls, c.Changes
			return replanWidened(n, c)
		}
	case windowagg.Config:
		if calls, widened := widenSums(n, c.Calls); ofSQLVersion1 && widened {
			c.Calls = calls
			return replanWidened(n, c)
		}
	}
	return err
}

// keepEmptyAggregates gives a global aggregate a row while its input is empty, wherever today's planner does. The second planner
// has omitted that row only in views, and where its reader does not need it.
func keepEmptyAggregates(plan *physical.Plan, version planVersion) (err error) {
	readers := readersOf(plan)
	for _, n := range plan.Nodes {
		c, ok := n.Config.(groupagg.Config)
		if !ok || c.Hidden != 1 || len(firstKey(n.Stored)) != 1 || c.Always || c.AtEnd || c.Closes != "" {
			continue
		}
		isCalc := ofKind(calc.Kind)
		throughCalcs := func(from *physical.Node) []*physical.Node {
			if from == n || isCalc(from) {
				return readers[from]
			}
			return nil
		}
		c.Always = reaches(n, throughCalcs, func(reader *physical.Node) bool {
			return reader.Kind == view.Kind || version == version1 && !isCalc(reader) && reader.Kind != sink.Kind
		})
		if c.Always && err == nil {
			n.Stored.Config, err = json.Marshal(c)
		}
	}
	return err
}

// translate replaces the operator of a pipeline file with the SQL operator that has the same output.
func translate(n *physical.Node, from native.Translator) error {
	o := n.Stored
	kind, config, err := from.Translate(n.Inputs, n.Output(0).Schema)
	if err != nil {
		return err
	}
	p, err := registry.Of(kind).Plan(config, n.Inputs, firstKey(o))
	if err != nil {
		return err
	}
	if len(o.State) > 0 {
		o.ConvertedFrom = o.Kind
	}
	o.Declared, o.Kind, o.State = &jobgraph.Declaration{Kind: o.Kind, Config: o.Config}, kind, p.State
	o.Config, err = json.Marshal(p.Config)
	return err
}

func firstKey(o *jobgraph.Operator) []string {
	if len(o.Key) == 0 {
		return nil
	}
	return o.Key[0]
}

// widenSums returns the calls with accumulators that cannot overflow, and whether any was narrower.
func widenSums(n *physical.Node, calls []aggfunc.Call) (_ []aggfunc.Call, widened bool) {
	calls = slices.Clone(calls)
	for i := range calls {
		c, in := &calls[i], n.Input(0).Schema
		if at := in.Index(c.Column); at >= 0 && !c.Precise {
			argument, err := sqltype.FromColumn(in.Fields[at].Type)
			c.Precise = err == nil && aggfunc.RequiresPrecise(c.Fn, argument)
			widened = widened || c.Precise
		}
	}
	return calls, widened
}

// replanWidened gives an aggregation wider sums. If its state would then take another form, it stays as it is, with a fault.
func replanWidened(n *physical.Node, config any) error {
	o := n.Stored
	p, err := registry.Of(o.Kind).Plan(config, n.Inputs, firstKey(o))
	if err != nil || p.State[0].Name != o.State[0].Name {
		return err
	}
	o.ConvertedFrom, o.State = narrowSums, p.State
	o.Config, err = json.Marshal(p.Config)
	return err
}
