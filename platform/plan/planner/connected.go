package planner

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/connector"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// shorten rewrites a topic or file connector to the equivalent topic or file field.
func shorten(name *pipelinespec.Text, options *json.RawMessage, topic, file *pipelinespec.Text) {
	c, err := connectors.Find(name.Value)
	if err != nil || c.Name != connectors.Topic && c.Name != connectors.File {
		return
	}
	option, to := "topic", topic
	if c.Name == connectors.File {
		option, to = "path", file
	}
	given := optionsOf(*options)
	text, _ := given[option].(string)
	if text == "" {
		return // the connector reports the missing option
	}
	delete(given, option)
	*to, *options, *name = pipelinespec.Text{Value: text, Pos: name.Pos}, encode(given), pipelinespec.Text{}
}

// ownName returns the name of a connector in job graphs, given any of its aliases.
func ownName(name string) string {
	if c, err := connectors.Find(name); err == nil {
		return c.Name
	}
	return name
}

// named rejects the internal connectors, which only front ends can add, if a user names one.
func named(name pipelinespec.Text, err error) error {
	if name.Pos != (pipelinespec.Pos{}) && name.Value != "" {
		if _, unknown := connectors.Find(name.Value); unknown != nil {
			return unknown
		}
	}
	return err
}

// sinkTraits returns how a sink behaves. checkOptions reports an unknown connector and invalid options.
func sinkTraits(kind string, options map[string]any, rows *schema.Schema) (traits connector.SinkTraits, err error) {
	s, err := connectors.Sink(kind)
	if err != nil {
		return traits, nil //nolint:nilerr // see above
	}
	if v, err := s.Spec.Read(encode(options)); err == nil {
		return s.About(v, rows)
	}
	return traits, nil
}

// optionsAt contains the positions of a part's options in the file.
type optionsAt struct {
	part   pipelinespec.Pos
	places pipelinespec.Places
	spec   connector.Spec
}

// option returns the position of an option under any of its names. An option that was written as a field has the
// position of the part.
func (w optionsAt) option(name string) pipelinespec.Pos {
	if pos, ok := w.places[name]; ok {
		return pos
	}
	for _, other := range slices.Sorted(maps.Keys(w.places)) {
		if _, own := w.spec.Field(other); own == name {
			return w.places[other]
		}
	}
	return w.part
}

// mistakes reports each of a connector's errors at its position.
func (l *logical) mistakes(at optionsAt, err error) {
	if all, ok := err.(interface{ Unwrap() []error }); ok { //nolint:errorlint // errors.Join's own
		for _, err := range all.Unwrap() {
			l.mistakes(at, err)
		}
		return
	}
	pos := at.part
	if field := (*connector.FieldError)(nil); errors.As(err, &field) {
		pos = at.option(field.Field)
	}
	if err != nil {
		l.problem(pos, "", "%v", err)
	}
}

// choose selects the mode of a connector's sink. changes is set if its input can contain retractions.
func (l *logical) choose(n *node, kind string, options map[string]any, rows *schema.Schema, changes bool) {
	s := n.sink
	traits, err := sinkTraits(kind, options, rows)
	spec, _ := connectors.SinkSpec(kind)
	l.mistakes(optionsAt{n.pos, s.Places, spec}, err)
	n.chosen.Key = connector.KeyColumns(s.Key.Value, rows)
	takes := func(m connector.Mode) bool { return slices.Contains(traits.Takes, m) }
	switch {
	case changes && takes(connector.Retract):
		n.chosen.Mode = connector.Retract
	case (changes || s.Replaces) && takes(connector.Upsert):
		n.chosen.Mode = connector.Upsert
	case changes && err == nil:
		of, ways := portName(n.inputs[0]), waysOut(spec, s)
		if o := n.inputs[0].node.operator; o != nil && o.Relational {
			of = "its query"
		} else {
			ways += "; or write the change kind as a column, using a project operator with kind_column"
		}
		l.problem(n.pos, ways, "sink %s is append-only, but %s produces updates and retractions", n.name, of)
	}
	if s.Connector.Value == "" || len(traits.Guarantees) == 0 {
		return // topics and files use the sink's setting; see checkStandardOutput
	}
	n.chosen.Guarantee = traits.Guarantees[0]
	n.deferred = traits.WaitsForCheckpoint
	if traits.CommitKey != "" {
		n.commitKey = kind + " " + traits.CommitKey
	}
	if g := connector.Guarantee(s.Guarantee.Value); g != "" && !slices.Contains(traits.Guarantees, g) {
		l.problem(s.Guarantee.Pos, fmt.Sprintf("set guarantee: %s", n.chosen.Guarantee), "sink %s: connector %s does not support %s", n.name, kind, g)
	}
	commitsAlone := traits.SingleCommitter && connector.Guarantee(s.Guarantee.Value) != connector.AtLeastOnce
	if s.Parallelism == 0 && (commitsAlone || traits.Single && l.file.Follows != (pipelinespec.Range{})) {
		n.parallelism = 1
	}
	if commitsAlone && n.parallelism > 1 {
		l.problem(n.pos, "remove its parallelism, or select at-least-once delivery", "sink %s is exactly-once only with one task, but its parallelism is %d", n.name, n.parallelism)
	}
	if traits.Single && n.parallelism > 1 {
		l.problem(n.pos, "add parallelism: 1", "sink %s supports only one task, but its parallelism is %d", n.name, n.parallelism)
	}
}

// waysOut returns a hint on how to make a sink accept updates, or a query append-only.
func waysOut(spec connector.Spec, s *pipelinespec.Sink) string {
	var ways []string
	if f, _ := spec.Field("key"); f != nil && s.Key.Value == "" {
		ways = append(ways, "declare a key to write upserts (PRIMARY KEY in SQL, key: in a pipeline file)")
	}
	if f, _ := spec.Field("format"); f != nil {
		if i := slices.IndexFunc(f.Choices, func(c connector.Choice) bool { return formats.TellsChanges(c.Name) }); i >= 0 {
			ways = append(ways, "use a changelog format such as "+f.Choices[i].Name)
		}
	}
	return strings.Join(append(ways, "use a window aggregation without allowed lateness or early firing, whose results are append-only"), "; or ")
}

// question validates the connector options of a lookup join, and qualifies their secrets.
func (l *logical) question(n *node, config any) any {
	c, err := native.ConfigAs[lookupjoin.Config](config)
	if err != nil {
		return config // planning the operator reports it
	}
	kind, err := connectors.Find(c.Connector)
	if err != nil || kind.Lookup == nil {
		l.problem(n.pos, "", "connector %q does not support lookup joins", c.Connector)
		return config
	}
	options := l.qualify(optionsOf(c.Options))
	l.checkOptions(optionsAt{part: n.pos, spec: kind.Lookup.Spec}, nil, options)
	c.Options = encode(options)
	return c
}
