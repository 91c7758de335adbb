package statefunfile

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// playIn reads StateFun's HTTP ingress, which Weir serves on its own port.
func (c *converter) playIn(n *yaml.Node) {
	c.fields(n, "a playground ingress", lenient, table{"port": func(*yaml.Node) {}})
	c.warn(n, "send messages with: curl -X PUT SERVER/v1/functions/NAMESPACE/NAME/ID, using the same content type and body", "playground ingresses do not run their own HTTP server: send messages to Weir's port")
}

func (c *converter) playOut(n *yaml.Node) {
	c.fields(n, "a playground egress", lenient, table{
		"port": func(*yaml.Node) {},
		"topics": func(v *yaml.Node) {
			for _, t := range c.texts(v, "use a list of topic names, such as [greetings]") {
				id := PlaygroundEgress + "/" + t
				c.once(v, "egress", id)
				c.file.Functions.Egress = append(c.file.Functions.Egress, egress{ID: id, Topic: t})
				c.out.Topics = append(c.out.Topics, t)
			}
		},
	})
	c.warn(n, "read the output with: weir topic read NAME", "playground egresses do not run their own HTTP server: function output is written to topics with the same names")
}

func (c *converter) topicIn(n *yaml.Node) {
	in := ingress{}
	c.fields(n, kindTopicIn, strict, table{
		"id": func(v *yaml.Node) {
			in.Name = strings.NewReplacer("/", "-", ".", "-").Replace(c.text(v))
			if in.Name != "" && !pipelinespec.ValidName(in.Name) {
				c.problem(v, "use NAME or NAMESPACE/NAME, with only letters, digits, dots, underscores and hyphens in each part", "invalid ingress ID %q", v.Value)
			}
			c.once(v, "ingress", in.Name)
		},
		"topic":     func(v *yaml.Node) { in.Topic = c.text(v) },
		"valueType": func(v *yaml.Node) { in.Typename = c.text(v) },
		"wrap":      func(v *yaml.Node) { in.Wrap = c.flag(v) },
		"idField":   func(v *yaml.Node) { in.ID = map[string]string{"field": c.text(v)} },
		"start": func(v *yaml.Node) {
			if in.Start = c.text(v); in.Start != "earliest" && in.Start != "latest" {
				c.problem(v, nearest.Suggest(in.Start, []string{"earliest", "latest"}), "invalid start position %q", in.Start)
			}
		},
		"targets": func(v *yaml.Node) { in.To = c.targets(v) },
	})
	if in.Topic == "" || in.Typename == "" || len(in.To) == 0 {
		c.problem(n, "", "%s requires the fields 'topic', 'valueType' and 'targets'", kindTopicIn)
		return
	}
	c.file.Functions.Ingress = append(c.file.Functions.Ingress, in)
}

func (c *converter) topicOut(n *yaml.Node) {
	e := egress{}
	var named []egress
	c.fields(n, kindTopicOut, strict, table{
		"id":     func(v *yaml.Node) { e.ID = c.egressID(v) },
		"topic":  func(v *yaml.Node) { e.Topic = c.text(v) },
		"topics": func(v *yaml.Node) { named = c.namedTopics(v) },
	})
	if e.ID == "" || e.Topic == "" && len(named) == 0 {
		c.problem(n, "", "%s requires the field 'id' and either 'topic' or 'topics'", kindTopicOut)
		return
	}
	for _, t := range named {
		c.file.Functions.Egress = append(c.file.Functions.Egress, egress{ID: e.ID + "/" + t.ID, Topic: t.Topic})
	}
	if e.Topic != "" {
		c.file.Functions.Egress = append(c.file.Functions.Egress, e)
	}
}

// namedTopics reads the topics that records name: a list of names that are kept, or a mapping to Weir's names.
func (c *converter) namedTopics(n *yaml.Node) (out []egress) {
	const hint = "use a list of topic names, such as [greetings], or a mapping to Weir topic names, such as {greetings.v1: greetings}"
	if n.Kind != yaml.MappingNode {
		for _, t := range c.texts(n, hint) {
			out = append(out, egress{ID: t, Topic: t})
		}
		return out
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		out = append(out, egress{ID: c.text(n.Content[i]), Topic: c.text(n.Content[i+1])})
	}
	return out
}

// node returns a field of a mapping, or nil.
func node(n *yaml.Node, name string) *yaml.Node {
	if n.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return resolve(n.Content[i+1])
		}
	}
	return nil
}

// child returns the text of a field, or an empty string.
func child(n *yaml.Node, name string) string {
	if v := node(n, name); v != nil && v.Kind == yaml.ScalarNode {
		return v.Value
	}
	return ""
}

func orElse(text, otherwise string) string {
	if text == "" {
		return otherwise
	}
	return text
}
