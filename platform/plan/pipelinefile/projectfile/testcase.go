package projectfile

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"
)

// Limits of the rows of a test, which aliases could otherwise make arbitrarily large.
const (
	maxRowDepth = 64
	maxRowBytes = 1 << 20
	maxRows     = 100_000
)

// Test is a test of a project.
type Test struct {
	Steps []Step `yaml:"steps"`
}

// Step is one step of a test. Its fields take effect in their order here.
type Step struct {
	Clock     Time   `yaml:"clock"`
	Responses Rows   `yaml:"responses"`
	Insert    Tables `yaml:"insert"`
	Delete    Tables `yaml:"delete"`
	Watermark Time   `yaml:"watermark"`
	Expect    Tables `yaml:"expect"`
}

// Time is an instant, or zero.
type Time struct{ time.Time }

// UnmarshalYAML implements yaml.Unmarshaler.
func (t *Time) UnmarshalYAML(n *yaml.Node) (err error) {
	if t.Time, err = time.Parse(time.RFC3339Nano, n.Value); err != nil {
		return errorAt(n, "invalid time %.100q; use RFC 3339, such as 2026-01-05T10:00:00Z", n.Value)
	}
	return nil
}

// Table contains rows of a topic, table or view.
type Table struct {
	Name string
	Line int
	Rows Rows
}

// Tables is in the order of the file.
type Tables []Table

// UnmarshalYAML implements yaml.Unmarshaler.
func (all *Tables) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.MappingNode {
		return errorAt(n, "expected names with a list of rows each")
	}
	for pair := range slices.Chunk(n.Content, 2) {
		t := Table{Name: pair[0].Value, Line: pair[0].Line}
		if err := t.Rows.UnmarshalYAML(resolved(pair[1])); err != nil {
			return err
		}
		*all = append(*all, t)
	}
	return nil
}

// Rows contains JSON objects. Numbers keep all of their digits.
type Rows []json.RawMessage

// UnmarshalYAML implements yaml.Unmarshaler.
func (rows *Rows) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.SequenceNode || len(n.Content) > maxRows {
		return errorAt(n, "expected a list of at most %d rows, or [] for none", maxRows)
	}
	for _, row := range n.Content {
		if resolved(row).Kind != yaml.MappingNode {
			return errorAt(row, "expected a row, such as {id: 1, name: a}")
		}
		text, err := appendJSON(nil, row, 0)
		if err != nil {
			return err
		}
		*rows = append(*rows, text)
	}
	return nil
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func appendJSON(out []byte, n *yaml.Node, depth int) (_ []byte, err error) {
	switch n = resolved(n); {
	case depth > maxRowDepth || len(out) > maxRowBytes:
		return nil, errorAt(n, "a row is limited to %d levels and %d bytes", maxRowDepth, maxRowBytes)
	case n.ShortTag() == "!!merge":
		return nil, errorAt(n, "merge keys are not supported in a row")
	case n.ShortTag() == "!!null":
		return append(out, "null"...), nil
	case n.Kind == yaml.ScalarNode && isLiteral(n):
		return append(out, n.Value...), nil
	case n.Kind == yaml.ScalarNode:
		return appendString(out, n.Value), nil
	}
	isObject, brackets := n.Kind == yaml.MappingNode, "[]"
	if isObject {
		brackets = "{}"
	}
	out = append(out, brackets[0])
	for i, child := range n.Content {
		if isObject && i%2 == 1 {
			out = append(out, ':')
		} else if i > 0 {
			out = append(out, ',')
		}
		if isObject && i%2 == 0 && child.ShortTag() != "!!merge" {
			out = appendString(out, resolved(child).Value)
		} else if out, err = appendJSON(out, child, depth+1); err != nil {
			return nil, err
		}
	}
	return append(out, brackets[1]), nil
}

func appendString(out []byte, s string) []byte {
	quoted, _ := json.Marshal(s) // a string can always be encoded
	return append(out, quoted...)
}

// ParseTest parses a test.
func ParseTest(text []byte) (*Test, error) {
	t := &Test{}
	if err := decode(text, t); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(t.Steps, func(s Step) bool { return len(s.Expect) > 0 }) {
		return nil, errors.New("the test expects nothing; add expect to one of its steps")
	}
	return t, nil
}
