package pipelinefile

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// This file rejects settings that would otherwise be ignored silently.

// optionOfField maps the fields of a source, sink, ingress or egress to the connector options that they override.
var optionOfField = map[string]string{"topic": "topic", "file": "path", "format": "format", "key": "key", "start": "start", "bounded": "bounded"}

// conflictingOptions reports each entry of the field options that contradicts a field next to it.
func (r *reader) conflictingOptions(n *yaml.Node, what string) {
	options := fieldOf(n, "options")
	if options == nil {
		return
	}
	n = resolve(n)
	for i := 0; i+1 < len(n.Content); i += 2 {
		field, value := n.Content[i].Value, scalarsOf(n.Content[i+1])
		name, overrides := optionOfField[field]
		option := fieldOf(options, name)
		switch {
		case !overrides || option == nil:
		case field == "format" && value == "columns", field == "bounded" && value == "false": // these set no option
		case scalarsOf(option) != value:
			r.add(option, fmt.Sprintf("%s sets %s to %q and options.%s to %q", what, field, value, name, scalarsOf(option)), "remove one of them")
		}
	}
}

// emptyCondition reports a where without a value in the configuration of a built-in operator, which would pass every
// row. YAML produces one for an unquoted condition that starts with ! or #.
func (r *reader) emptyCondition(n *yaml.Node, what string) {
	where := fieldOf(fieldOf(n, "config"), "where")
	if where != nil && where.Kind == yaml.ScalarNode && (where.Tag == "!!null" || strings.TrimSpace(where.Value) == "") {
		r.add(where, what+" has an empty where condition", `write the condition in quotes, such as where: "delay > 30", or remove the field`)
	}
}

// fieldOf returns the value of a field in a mapping, or nil if n is nil, is not a mapping or lacks the field.
func fieldOf(n *yaml.Node, name string) *yaml.Node {
	if n == nil || resolve(n).Kind != yaml.MappingNode {
		return nil
	}
	for pair := range slices.Chunk(resolve(n).Content, 2) {
		if pair[0].Value == name {
			return resolve(pair[1])
		}
	}
	return nil
}

// scalarsOf returns the value of a scalar, or the items of a list separated by semicolons.
func scalarsOf(n *yaml.Node) string {
	if n = resolve(n); n.Kind != yaml.SequenceNode {
		return n.Value
	}
	items := make([]string, len(n.Content))
	for i, item := range n.Content {
		items[i] = resolve(item).Value
	}
	return strings.Join(items, ";")
}
