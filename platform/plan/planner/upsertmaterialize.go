package planner

import (
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// A consumer of upserts relies on two properties: a key has one row at a time, and its changes arrive in order. An
// operator's output has them for its own key. The operators in this file provide them for any other key.

// beside inserts an operator between two parts of the file.
func (l *logical) beside(id, kind string, config any, key []string, from port, pos pipelinespec.Pos, errors pipelinespec.Policy) port {
	return l.besideWith(from.node.parallelism, id, kind, config, key, from, pos, errors)
}

// besideWith is like beside, with another parallelism than that of the input.
func (l *logical) besideWith(parallelism int, id, kind string, config any, key []string, from port, pos pipelinespec.Pos, errors pipelinespec.Policy) port {
	o := &pipelinespec.Operator{Name: text(id), Kind: text(kind), Relational: true, Errors: errors, Pos: pos}
	for _, k := range key {
		o.Key = append(o.Key, text(k))
	}
	n := &node{name: id, pos: pos, line: from.node.line, operator: o, parallelism: parallelism, letters: l.deadLetters(errors), inputs: []port{from}}
	n.Config = config
	if width, ok := l.scale[id]; ok {
		n.parallelism = width
	}
	l.nodes = append(l.nodes, n)
	l.native(n)
	n.steady()
	n.derive()
	n.done = true
	return port{node: n}
}

func text(s string) pipelinespec.Text { return pipelinespec.Text{Value: s} }

// tablePrefix starts the ID of the operator that normalizes the upserts of a source.
const tablePrefix = "table."

func (l *logical) readsUpserts(source *node) bool {
	return slices.ContainsFunc(l.file.Operators, func(o pipelinespec.Operator) bool {
		return o.Relational && len(o.Inputs) == 1 && o.Inputs[0].From.Value == source.name+"."+pipelinespec.UpsertsOutput
	})
}

// table converts the upserts of a source to a full changelog, which retracts each replaced row.
func (l *logical) table(n *node, key []string) {
	if l.readsUpserts(n) {
		return
	}
	config := l.normalizeConfig()
	// As in Flink, an update in a file reaches the query even if it changes none of the selected columns.
	config.ForwardUnchanged = config.ForwardUnchanged || n.source.File.Value != "" || l.feedsAwaitingCalc(n.name)
	table := l.beside(tablePrefix+n.name, changelognormalize.Kind, config, key, port{node: n}, n.pos, n.source.Errors)
	if len(table.node.Outputs) > 0 {
		n.table = table.node
	}
}

func (l *logical) normalizeConfig() changelognormalize.Config {
	return changelognormalize.Config{ForwardUnchanged: l.file.State.Expires}
}

// withLog tells the operator that normalizes the upserts of a partitioned log to check their order.
func (l *logical) withLog(n *node, c changelognormalize.Config) changelognormalize.Config {
	from := n.inputs[0].node
	for from.Kind == calc.Kind {
		from = from.inputs[0].node
	}
	if c.Log = nil; from.source == nil || from.source.Key.Value == "" || strings.HasPrefix(n.name, rememberedPrefix) {
		return c
	}
	kind, options := l.sourceOptions(from.source)
	spec, _ := connectors.SourceSpec(kind)
	if !spec.Has(formatoptions.UnorderedKeys.Name) {
		return c
	}
	c.Log = &changelognormalize.Log{Unordered: options[formatoptions.UnorderedKeys.Name] == true, Versioned: len(from.source.VersionKey) > 0}
	if name := from.source.Topic.Value; name != "" {
		c.Log.Topic = l.topicName(name)
	}
	return c
}

// keyPrefix starts the ID of the operator that merges the changes of each sink key.
const keyPrefix = "key."

// gather returns rows that are ordered by a sink's key: its input if that already is, or else the last remaining row of
// each key.
func (l *logical) gather(n *node, from port) port {
	key := n.chosen.Key
	if len(key) > 0 && slices.ContainsFunc(l.orderedKeys(from, native.Alternate), func(own native.Key) bool { return subset(own.Columns, key) }) {
		return from
	}
	// Without a PRIMARY KEY, the rows of a changelog can share a record key.
	if len(key) == 0 || l.file.SQL && n.chosen.Mode == connector.Retract && !n.sink.Replaces {
		n.chosen.Key, _ = l.orderedKey(from, 0) // a retraction contains the whole row, so the sink uses the key of its input
		return from
	}
	ordered := l.beside(keyPrefix+n.name, rank.Kind, l.lastRowConfig(from), key, from, n.pos, "")
	ordered.node.ordersUpserts = true
	return ordered
}

func subset(some, of []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(of, s) })
}

// orderedKeys returns the keys of an output that have no other origins than the allowed ones.
func (l *logical) orderedKeys(p port, allowed native.KeyOrigin) []native.Key {
	if !slices.ContainsFunc(l.file.Operators, func(o pipelinespec.Operator) bool { return o.Relational }) {
		allowed |= native.OfSessions // the plans of SQL scripts must not change
	}
	return slices.DeleteFunc(slices.Clone(p.stream().Keys), func(k native.Key) bool { return k.Origin&^allowed != 0 })
}

// orderedKey returns the first of orderedKeys, or false if there is none.
func (l *logical) orderedKey(p port, allowed native.KeyOrigin) ([]string, bool) {
	if keys := l.orderedKeys(p, allowed); len(keys) > 0 {
		return keys[0].Columns, true
	}
	return nil, false
}

// lastRowConfig configures the operator that selects the last row of each key of a sink. Its rows expire once they can no
// longer be retracted, or else a delete would restore an outdated row. They must not expire earlier: the two halves of
// an update can arrive in either order, and the retraction would remove the new row if the two are equal.
func (l *logical) lastRowConfig(from port) rank.Config {
	c := rank.Config{First: 1, Last: 1, LastWins: true, ForwardsDeletes: l.file.SQL}
	if l.file.State.Expires {
		c.TTLMs = from.stream().RetractionMs
	}
	return c
}

// scattered reports whether a sink's rows must be shuffled by its key, because append-only rows can come from any task.
func (n *node) scattered() bool {
	return n.chosen.Mode == connector.Upsert && n.parallelism > 1 && !n.inputs[0].node.Outputs[n.inputs[0].output].Changelog
}
