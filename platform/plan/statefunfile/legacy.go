package statefunfile

import (
	"strings"

	"go.yaml.in/yaml/v3"
)

// StateFun 3.0 has one document, in which each component has its kind and its id
// next to its spec:
//
//	version: "3.0"
//	module:
//	  meta: {type: remote}
//	  spec:
//	    endpoints: [{endpoint: {meta: {kind: http}, spec: {…}}}]
//	    ingresses: [{ingress: {meta: {type: …, id: …}, spec: {…}}}]
//	    egresses:  [{egress: {meta: {type: …, id: …}, spec: {…}}}]

// legacyVersion is the only one that later versions of StateFun still read.
const legacyVersion = "3.0"

// legacyKinds maps renamed kinds to their current names.
var legacyKinds = map[string]string{
	"http": kindEndpoint1,
}

// legacy reads a document of version 3.0.
func (c *converter) legacy(n, version *yaml.Node) {
	if text := c.text(version); text != legacyVersion {
		c.problem(version, "convert the file to the format used since StateFun 3.1, in which each document has the fields 'kind' and 'spec'", "the module has version %q, but StateFun supports only %s", text, legacyVersion)
		return
	}
	var spec *yaml.Node
	c.fields(n, "a module file", lenient, table{
		"version": func(*yaml.Node) {},
		"module": func(v *yaml.Node) {
			c.fields(v, "a module", lenient, table{
				"meta": func(v *yaml.Node) {
					if kind := child(v, "type"); !strings.EqualFold(kind, "remote") {
						c.problem(v, "use the module type 'remote' for function servers", "module type %q is not supported", kind)
					}
				},
				"spec": func(v *yaml.Node) { spec = v },
			})
		},
	})
	if spec == nil {
		c.problem(n, "", "the module is missing the 'spec' field")
		return
	}
	c.fields(spec, "a module spec", lenient, table{
		"endpoints": func(v *yaml.Node) { c.legacyList(v, "endpoint", "kind") },
		"ingresses": func(v *yaml.Node) { c.legacyList(v, "ingress", "type") },
		"egresses":  func(v *yaml.Node) { c.legacyList(v, "egress", "type") },
	})
}

// legacyList reads components whose kind is a field of their meta.
func (c *converter) legacyList(n *yaml.Node, what, kindField string) {
	if n.Kind != yaml.SequenceNode {
		c.problem(n, "", "expected a list")
		return
	}
	for _, item := range n.Content {
		item = resolve(item)
		component := node(item, what)
		if component == nil {
			c.problem(item, "", "the component is missing the %s field", what)
			continue
		}
		meta, spec := node(component, "meta"), node(component, "spec")
		if meta == nil || spec == nil || node(meta, kindField) == nil {
			c.problem(component, "", "the component requires the fields 'meta.%s' and 'spec'", kindField)
			continue
		}
		kind := node(meta, kindField)
		name := c.text(kind)
		if now, ok := legacyKinds[name]; ok {
			name = now
		}
		if id := node(meta, "id"); id != nil && spec.Kind == yaml.MappingNode && node(spec, "id") == nil {
			withID := *spec
			withID.Content = append([]*yaml.Node{{Kind: yaml.ScalarNode, Value: "id", Line: id.Line, Column: id.Column}, id}, spec.Content...)
			spec = &withID
		}
		c.component(kind, name, spec)
	}
}
