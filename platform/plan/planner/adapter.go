package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// An operator whose stored state has more columns than it needs, or has them in another order, runs with its previous
// layout. A projection before it supplies the previous input columns, and one after it selects the new output columns.
// A column that is no longer computed is supplied as NULL, and an aggregate that is no longer needed ignores all rows.

// unusedColumn names the NULL that takes the place of a column. The constant carries this name too, so that its lineage
// differs from that of every expression in a query: the stored values must never be read again.
const unusedColumn = registry.UnusedColumn

// IsUnusedColumn reports whether a column of a view is stored only because the layout of its state requires it.
func IsUnusedColumn(name string) bool { return strings.HasPrefix(name, unusedColumn) }

func unusedValue(t sqltype.Type) *expr.Node {
	n := *expr.NullOf(t)
	n.Name = unusedColumn
	return &n
}

// projection returns an unnamed node that computes columns, or from's node if they are its columns already.
func projection(from port, columns []calc.Column) (port, bool) {
	in := from.node.Outputs[from.output]
	if slices.EqualFunc(columns, in.Schema.Fields, func(c calc.Column, f schema.Field) bool {
		return c.Name == f.Name && c.Value.Op == expr.OpColumn && c.Value.Name == f.Name
	}) {
		return from, true
	}
	n, ok := newProjection(from, columns)
	return port{node: n}, ok
}

func newProjection(from port, columns []calc.Column) (*node, bool) {
	p, err := calc.Plan(calc.Config{Columns: columns}, []native.Input{*from.stream()}, nil)
	if err != nil {
		return nil, false
	}
	n := &node{pos: from.node.pos, line: from.node.line, parallelism: from.node.parallelism, inputs: []port{from}, done: true}
	n.adopt(calc.Kind, &p)
	n.derive()
	return n, true
}

// selectColumns computes the wanted columns from those with the same lineage and type. The value of a column that
// has no counterpart is nil. It fails if a counterpart has another type.
func selectColumns(wanted *schema.Schema, of *lineage.Stream, available *schema.Schema, from *lineage.Stream) ([]calc.Column, bool) {
	var out []calc.Column
	have, used := columns{Schema: available}, map[int]bool{}
	for _, want := range wanted.Fields {
		found, mistyped := -1, false
		for i := range have.Fields {
			switch f := &have.Fields[i]; {
			case from.Columns[f.Name] != of.Columns[want.Name]:
			case !f.Type.Equal(&want.Type):
				mistyped = true
			case found < 0 || used[found] && !used[i]:
				found = i
			}
		}
		c := calc.Column{Name: want.Name}
		if found >= 0 {
			c.Value, _ = have.field(found) // nil if SQL has no such type
			used[found] = true
		}
		if c.Value == nil && (mistyped || found >= 0) {
			return nil, false
		}
		out = append(out, c)
	}
	return out, true
}

func isMissing(c calc.Column) bool { return c.Value == nil }

// adapt lets n continue from the state of an operator with another layout. It returns the node that now holds the
// state, or nil if the state does not suffice.
func (id *identity) adapt(n *node, now, old *described) *node {
	results, ok := selectColumns(now.Output(0).Schema, now.output, old.Output(0).Schema, old.output)
	if !ok || slices.ContainsFunc(results, isMissing) || n.function != nil || len(n.Outputs) != 1 {
		return nil
	}
	config, key, filter := now.Config, old.Key[0], false
	if n.Kind != view.Kind {
		if config, filter, ok = continuedConfig(now, old, results); !ok {
			return nil
		}
	}
	holder := *n
	holder.inputs = nil
	var inputs []native.Input
	for i, from := range n.inputs {
		supplied, ok := suppliedColumns(n, i, now, old, filter)
		if ok && n.Kind == view.Kind {
			key, ok = renameForView(supplied, len(results), old)
		}
		if ok && n.Kind == view.Kind && IsExtended(old.Config) {
			config, from, ok = extendedViewInput(now, old, from, supplied)
		} else if ok {
			from, ok = projection(from, supplied)
		}
		if !ok {
			return nil
		}
		holder.inputs, inputs = append(holder.inputs, from), append(inputs, *from.stream())
	}
	p, err := planAgain(n.Kind, config, inputs, key)
	if err != nil || encodingOf(p.State) != encodingOf(old.State) {
		return nil
	}
	holder.adopt(n.Kind, &p)
	holder.derive()
	if holder.Output(0).Changelog != n.Output(0).Changelog || accumulatorWidth(&holder.Node) != accumulatorWidth(old.Node) {
		return nil
	}
	after, ok := projection(port{node: &holder}, results)
	if n.Kind == view.Kind {
		after, ok = port{node: &holder}, true
	}
	if !ok {
		return nil
	}
	for i, in := range holder.inputs {
		if in != n.inputs[i] {
			in.node.name = fmt.Sprintf("input.%s.%d", old.Stored.ID, i)
			id.nodes = append(id.nodes, in.node)
		}
	}
	*n = *after.node // its readers stay connected
	if after.node == &holder {
		return n
	}
	n.name, n.adapts, id.nodes = "output."+old.Stored.ID, &holder, append(id.nodes, &holder)
	return &holder
}

// planAgain plans an operator from a configuration that has been planned before.
func planAgain(kind string, config any, inputs []native.Input, key []string) (native.Plan, error) {
	if c, ok := config.(udf.AwaitCalcConfig); ok {
		return planCalls(kind, udf.CalcConfig(c), inputs[0], key)
	}
	return registry.Of(kind).Plan(config, inputs, key)
}

// accumulatorWidth returns the size of an aggregation's accumulators, which its state descriptions do not contain.
func accumulatorWidth(n *physical.Node) int {
	c, ok := n.Config.(aggfunc.Caller)
	if !ok {
		return 0
	}
	calls, retracts := c.Aggregates()
	set, err := aggfunc.New(calls, n.Input(0).Schema, retracts)
	if err != nil {
		return 0
	}
	return set.Width()
}

// suppliedColumns computes an input of the old operator from that of the new one.
func suppliedColumns(n *node, input int, now, old *described, filter bool) ([]calc.Column, bool) {
	supplied, ok := selectColumns(old.Input(input).Schema, old.inputs[input], now.Input(input).Schema, now.inputs[input])
	if !ok {
		return nil, false
	}
	// A retraction finds a stored row by all of its values, unless rows replace each other by key.
	_, aggregates := n.Config.(aggfunc.Aggregation)
	byValue := n.inputs[input].isChangelog() && !aggregates && !registry.Of(n.Kind).ReplacesByKey
	for i, f := range old.Input(input).Schema.Fields {
		if supplied[i].Value != nil {
			continue
		}
		t, err := sqltype.FromColumn(f.Type)
		if err != nil || byValue || slices.Contains(old.Key[input], f.Name) {
			return nil, false
		}
		supplied[i].Value = unusedValue(t)
	}
	if filter && !slices.ContainsFunc(supplied, func(c calc.Column) bool { return c.Name == unusedColumn }) {
		supplied = append(supplied, calc.Column{Name: unusedColumn, Value: unusedValue(sqltype.Of(sqltype.Boolean))})
	}
	return supplied, true
}

// renameForView gives the stored columns of a view their new names, by which queries read them. It returns the key.
func renameForView(supplied []calc.Column, visible int, old *described) (key []string, ok bool) {
	c, ok := old.Config.(view.Config)
	if !ok {
		return nil, false
	}
	names, distinct := map[string]string{}, map[string]bool{}
	for i := range supplied {
		name := supplied[i].Value.Name
		if supplied[i].Value.Op != expr.OpColumn || distinct[name] {
			name = unusedColumn + strconv.Itoa(i)
		} else {
			distinct[name] = true
		}
		names[supplied[i].Name], supplied[i].Name = name, name
	}
	if (c.Counted || c.Unordered) && len(distinct) != len(supplied) { // a retraction finds its row by all columns
		return nil, false
	}
	if c.Counted {
		return nil, len(distinct) == visible
	}
	for _, name := range old.Key[0] {
		key = append(key, names[name])
	}
	return key, len(distinct) == visible
}

// continuedConfig returns the configuration of the old operator with the tuning and the function code of the new one.
// filter reports whether it disables an aggregate call by unusedColumn.
func continuedConfig(now, old *described, results []calc.Column) (config any, filter, ok bool) {
	config, ok = lineage.Retuned(old.Config, now.Config)
	was, aggregates := config.(aggfunc.Aggregation)
	if !aggregates {
		return config, false, ok
	}
	stored, _ := was.Aggregates()
	wanted, _ := now.Config.(aggfunc.Aggregation).Aggregates() // it has the same type
	stored = slices.Clone(stored)
	for i := range stored {
		call := &stored[i]
		if call.Outside() {
			same := slices.IndexFunc(wanted, func(c aggfunc.Call) bool { return c.Fn == call.Fn })
			if same < 0 {
				return nil, false, false // its module is no longer part of the pipeline
			}
			call.Module = wanted[same].Module
		}
		countsRows := call.Column == "" && call.Filter == "" // it has no accumulator of its own, and a filter would give it one
		if !countsRows && !slices.ContainsFunc(results, func(c calc.Column) bool { return c.Value.Name == call.As }) {
			call.Filter, call.Type, filter = unusedColumn, call.Type.Or(true), true
		}
	}
	return was.WithAggregates(stored), filter, true
}

// share replaces n by a projection of another operator with the same meaning, if that provides all of n's columns.
func (id *identity) share(n *node, now *described, holder *node, other *described) bool {
	sameTTL := slices.EqualFunc(now.State, other.State, func(a, b jobgraph.State) bool { return a.TTLMs == b.TTLMs })
	if now.meaning() != other.meaning() || !sameTTL || n.function != nil || n.Kind == view.Kind || len(n.Outputs) != 1 {
		return false
	}
	results, ok := selectColumns(now.Output(0).Schema, now.output, other.Output(0).Schema, other.output)
	if !ok || slices.ContainsFunc(results, isMissing) {
		return false
	}
	shared, ok := newProjection(port{node: holder}, results)
	if ok {
		shared.name, shared.line = id.unusedForStateless("shared."+cmp.Or(holder.adapts, holder).name), n.line
		*n = *shared
	}
	return ok
}

// unusedForStateless returns a numbered name that no other operator of the new revision has.
func (id *identity) unusedForStateless(name string) string {
	for n := 0; ; n++ {
		if numbered := name + "." + strconv.Itoa(n); !id.taken[numbered] {
			id.taken[numbered] = true
			return numbered
		}
	}
}
