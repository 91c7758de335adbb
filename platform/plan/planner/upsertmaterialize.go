package planner

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/aggregate"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/record/connector"
)

// Where rows replace each other by a key, whoever takes them relies on two things: a
// key has one row at a time, and its changes come in their order. What an operator gives
// out has that by its own key; for any other key the operators here see to it.

// beside places an operator between two parts of the file.
func (l *logical) beside(id, kind string, config any, key []string, from port, pos pipelinespec.Pos, errors pipelinespec.Policy) port {
	o := &pipelinespec.Operator{Name: text(id), Kind: text(kind), Config: encode(config), Relational: true, Errors: errors, Pos: pos}
	for _, k := range key {
		o.Key = append(o.Key, text(k))
	}
	n := &node{name: id, pos: pos, line: from.node.line, operator: o, parallelism: from.node.parallelism, letters: l.deadLetters(errors), inputs: []port{from}}
	if width, ok := l.scale[id]; ok {
		n.parallelism = width
	}
	l.nodes = append(l.nodes, n)
	l.native(n)
	n.steady()
	n.done = true
	return port{node: n}
}

func text(s string) pipelinespec.Text { return pipelinespec.Text{Value: s} }

// tablePrefix begins the id of the operator that makes a table of a source's rows.
const tablePrefix = "table."

// table gives others the changes of a source whose rows replace each other, in full:
// with what each row takes the place of.
func (l *logical) table(n *node, key []string) {
	config := l.normalizeConfig()
	// As in Flink, an update in a file reaches the query even if it changes none of the selected columns.
	config.ForwardUnchanged = config.ForwardUnchanged || n.source.File.Value != "" || l.feedsAwaitingCalc(n.name)
	table := l.beside(tablePrefix+n.name, changelognormalize.Kind, config, key, port{node: n}, n.pos, n.source.Errors)
	if len(table.node.outputs) > 0 {
		n.table = table.node
	}
}

func (l *logical) normalizeConfig() changelognormalize.Config {
	return changelognormalize.Config{ForwardUnchanged: l.file.State.Expires}
}

// keyPrefix begins the id of the operator that brings the changes of a sink's keys together.
const keyPrefix = "key."

// gather gives a sink rows that come in order by its key: as they come if they do, else
// of the last row that holds by that key.
func (l *logical) gather(n *node, from port) port {
	key := n.chosen.Key
	own, known := wayOf(from)
	if !known && l.has(planversion.SinkKeys) { // version 1 keeps the key that it has always recorded
		own = nil
	}
	if len(key) == 0 { // rows are taken back in full, and have no key but their own
		n.chosen.Key = own
		return from
	}
	if known && subset(own, key) {
		return from
	}
	for alternate := range pipelinespec.MaxAlternateKeys {
		if own, known := uniqueKey(from, keySearch{alternate: alternate}); known && subset(own, key) {
			return from
		}
	}
	return l.beside(keyPrefix+n.name, rank.Kind, l.lastRowConfig(from), key, from, n.pos, "")
}

func subset(some, of []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(of, s) })
}

// wayOf gives the columns by which the rows of an output are told apart and of which all
// changes come by one task, in their order; false if none are known.
func wayOf(p port) ([]string, bool) { return uniqueKey(p, keySearch{alternate: -1}) }

// keySearch configures uniqueKey.
type keySearch struct {
	alternate int // the index of the alternate key to use, if an aggregation has it
	// throughUDFs follows the key through scalar UDFs. Sinks do not set it, because they would lose a stateful operator.
	throughUDFs bool
}

// uniqueKey is like wayOf, with options.
func uniqueKey(p port, search keySearch) ([]string, bool) {
	n := p.node
	if p.output > 0 || n.kind == "" || len(n.inputs) == 0 {
		return nil, false
	}
	config := n.native.Config
	if c, ok := calcOf(n); ok && search.throughUDFs {
		config = c
	} else if c, ok := config.(udf.AwaitCalcConfig); ok && search.throughUDFs { // it keeps the order of its rows
		config = c.Config
	}
	switch c := config.(type) {
	case aggregate.Config, changelognormalize.Config:
		return n.key[0], true
	case groupagg.Config:
		if i := search.alternate; i >= 0 && i < len(n.operator.AlternateKeys) {
			return n.operator.AlternateKeys[i], true
		}
		if c.Hidden == len(n.key[0]) { // one row for all
			return nil, true
		}
		return n.key[0], c.Hidden == 0
	case rank.Config:
		if c.Last == 1 {
			return n.key[0], true
		}
		return append(slices.Clone(n.key[0]), c.Number), c.Number != ""
	case windowagg.Config:
		if c.Emit.Updates() {
			return slices.Concat(n.key[0], c.As[:2]), true
		}
	case sessionagg.Config:
		if c.Emit.Updates() && !n.operator.Relational { // the plans of SQL pipelines must not change
			return slices.Concat(n.key[0], c.As[:2]), true
		}
	case calc.Config:
		return renamed(n, search, func(column string) string {
			i := slices.IndexFunc(c.Columns, func(to calc.Column) bool { return lineage.PreservedColumn(to.Value) == column })
			if i < 0 {
				return ""
			}
			return c.Columns[i].Name
		})
	case project.Config:
		return renamed(n, search, func(column string) string {
			i := slices.IndexFunc(c.Columns, func(to project.Column) bool { return to.Column == column })
			switch {
			case len(c.Columns) == 0:
				return column
			case i < 0:
				return ""
			}
			return orElse(c.Columns[i].As, column)
		})
	}
	return nil, false
}

// renamed is the way of the input under the names of the output.
func renamed(n *node, search keySearch, name func(column string) string) ([]string, bool) {
	in := n.inputs[0]
	own, known := uniqueKey(in, search)
	if !known || in.node.parallelism != n.parallelism {
		return nil, false
	}
	var out []string
	for _, column := range own {
		to := name(column)
		if to == "" {
			return nil, false
		}
		out = append(out, to)
	}
	return out, true
}

// scattered tells whether a sink's rows have to be brought together by its key: those
// of an input that never takes one back come from anywhere.
func (n *node) scattered() bool {
	return n.chosen.Mode == connector.Upsert && n.parallelism > 1 && !n.inputs[0].node.outputs[n.inputs[0].output].changelog
}
