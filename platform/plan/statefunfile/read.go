package statefunfile

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/base/nearest"
)

// table reads fields by their names.
type table map[string]func(*yaml.Node)

// strictness says what becomes of a field that is not known.
type strictness int

const (
	strict  strictness = iota // our kinds: it is refused
	lenient                   // StateFun's: it is left out, with a warning
)

// fields reads a mapping.
func (c *converter) fields(n *yaml.Node, what string, how strictness, known table) {
	if n = resolve(n); n.Kind != yaml.MappingNode {
		c.problem(n, "", "%s must be a mapping", what)
		return
	}
	seen := map[string]bool{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], resolve(n.Content[i+1])
		read, ok := known[key.Value]
		switch {
		case seen[key.Value]:
			c.problem(key, "remove the duplicate field", "duplicate field %q in %s", key.Value, what)
		case ok:
			read(value)
		default:
			names := make([]string, 0, len(known))
			for name := range known {
				names = append(names, name)
			}
			slices.Sort(names)
			if how == strict {
				c.problem(key, nearest.Suggest(key.Value, names), "unknown field %q in %s", key.Value, what)
				break
			}
			c.warn(key, nearest.DidYouMean(key.Value, names), "unknown field %q in %s is ignored", key.Value, what)
		}
		seen[key.Value] = true
	}
}

func (c *converter) text(n *yaml.Node) string {
	if n = resolve(n); n.Kind != yaml.ScalarNode || n.Tag == "!!null" {
		c.problem(n, "", "expected a string")
		return ""
	}
	return n.Value
}

func (c *converter) texts(n *yaml.Node, hint string) (out []string) {
	if n.Kind != yaml.SequenceNode {
		c.problem(n, hint, "expected a list")
		return nil
	}
	for _, v := range n.Content {
		out = append(out, c.text(v))
	}
	return out
}

func (c *converter) flag(n *yaml.Node) bool {
	text := c.text(n)
	v, err := strconv.ParseBool(text)
	if err != nil {
		c.problem(n, "", "invalid boolean %q: expected true or false", text)
	}
	return v
}

// once refuses what stands in two documents.
func (c *converter) once(n *yaml.Node, what, name string) {
	if name == "" {
		return
	}
	key := what + " " + name
	if before, ok := c.seen[key]; ok {
		c.problem(n, "", "%s %q is already defined on line %d", what, name, before.Line)
		return
	}
	c.seen[key] = posOf(n)
}

// duration converts one of Flink's durations to the form of a pipeline file.
func (c *converter) duration(n *yaml.Node) string {
	text := c.text(n)
	switch d, ok := duration.ParseSQL(text); {
	case !ok:
		c.problem(n, "use a value such as 10s or 2min", "invalid duration %q", text)
	case d < time.Millisecond:
		c.problem(n, "use a value such as 10s or 2min", "duration %q is out of range: expected 1 millisecond or more", text)
	default:
		return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
	}
	return ""
}

// resolve follows an alias.
func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}
