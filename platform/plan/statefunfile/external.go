package statefunfile

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/functions"
)

// Ingresses and egresses of external systems use Weir's connectors. Their options are checked here, so that an error
// has a position in the user's own file.

// known reports whether a connector has an option, for reading or for writing.
func (c *converter) known(kind, option string) bool {
	source, err := connectors.SourceSpec(kind)
	sink, err2 := connectors.SinkSpec(kind)
	return err == nil && source.Has(option) || err2 == nil && sink.Has(option)
}

// routes creates an ingress for each topic or stream. Offsets belong to the ingress, and therefore to both names.
func (c *converter) routes(n, list *yaml.Node, unit, valueType, id, kind string, options func(name string) map[string]string) {
	if id == "" || list == nil || list.Kind != yaml.SequenceNode || len(list.Content) == 0 {
		c.problem(n, "", "a %s ingress requires an 'id' field and a list of %ss", kind, unit)
		return
	}
	source, err := connectors.Source(kind)
	if err != nil {
		c.problem(n, "", "%v", err)
		return
	}
	check := func(v connector.Values) error {
		_, err := source.About(v, schema.Raw())
		return err
	}
	for _, route := range list.Content {
		in := ingress{Connector: kind}
		name := ""
		c.fields(route, "an entry of "+unit+"s", lenient, table{
			unit:      func(v *yaml.Node) { name = c.text(v) },
			valueType: func(v *yaml.Node) { in.Typename = c.text(v) },
			"targets": func(v *yaml.Node) { in.To = c.targets(v) },
		})
		if name == "" || in.Typename == "" || len(in.To) == 0 {
			c.problem(route, "", "each entry in the list of %ss requires the fields '%s', '%s' and 'targets'", unit, unit, valueType)
			continue
		}
		in.Name = partName(id, name)
		c.once(route, "ingress", in.Name)
		in.Options = c.options(n, source.Spec, options(name), check)
		c.file.Functions.Ingress = append(c.file.Functions.Ingress, in)
	}
}

// give creates an egress.
func (c *converter) give(n *yaml.Node, id, kind, guarantee string, with map[string]string) {
	sink, err := connectors.Sink(kind)
	if err != nil {
		c.problem(n, "", "%v", err)
		return
	}
	if id == "" {
		c.problem(n, "", "a %s egress requires an ID", kind)
		return
	}
	check := func(v connector.Values) error {
		_, err := sink.About(v, schema.Raw())
		return err
	}
	c.file.Functions.Egress = append(c.file.Functions.Egress, egress{ID: id, Connector: kind, Guarantee: guarantee, Options: c.options(n, sink.Spec, with, check)})
}

// options converts options to the connector's types and validates them.
func (c *converter) options(n *yaml.Node, spec connector.Spec, with map[string]string, check func(connector.Values) error) map[string]any {
	out := spec.Options(with)
	text, err := json.Marshal(out)
	if err == nil {
		var v connector.Values
		if v, err = spec.Read(text); err == nil {
			err = check(v)
		}
	}
	for _, err := range parts(err) {
		c.problem(n, "", "%v", err)
	}
	return out
}

// parts returns the errors that errors.Join has combined.
func parts(err error) []error {
	if all, ok := err.(interface{ Unwrap() []error }); ok { //nolint:errorlint // errors.Join's own
		return all.Unwrap()
	}
	if err == nil {
		return nil
	}
	return []error{err}
}

func (c *converter) targets(v *yaml.Node) []string {
	all := c.texts(v, "use a list such as [com.example/greeter]")
	for i, to := range all {
		if err := functions.CheckType(to); err != nil && to != "" {
			c.problem(v.Content[i], "", "%v", err)
		}
	}
	return all
}

func (c *converter) egressID(v *yaml.Node) string {
	id := c.text(v)
	if err := functions.CheckType(id); err != nil && id != "" {
		c.problem(v, "specify the egress ID in the form NAMESPACE/NAME", "%v", err)
	}
	c.once(v, "egress", id)
	return id
}

// partName derives a valid part name from names that can be too long or contain other characters. Its results must
// never change.
func partName(names ...string) string {
	whole := strings.Join(names, "-")
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' {
			return r
		}
		return '-'
	}, whole)
	if !pipelinespec.ValidName(name) { // too long, or it starts with a digit
		name = fmt.Sprintf("in-%.48s-%.4x", name, sha256.Sum256([]byte(whole)))
	}
	return name
}
