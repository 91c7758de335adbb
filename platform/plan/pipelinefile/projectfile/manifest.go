// Package projectfile parses the YAML files of a project: its manifest and its tests. It also replaces the variables of the files
// that the manifest lists.
package projectfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/bytesize"
	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// ManifestName is the name of the file that makes a directory a project.
const ManifestName = "weir-project.yaml"

// Manifest describes a project.
type Manifest struct {
	Name string `yaml:"project"`
	// Files are paths or glob patterns, relative to the manifest.
	Files        []string               `yaml:"files"`
	Topics       map[string]Topic       `yaml:"topics"`
	Schedules    map[string]Schedule    `yaml:"schedules"`
	Secrets      []string               `yaml:"secrets"`
	Variables    map[string]Variable    `yaml:"variables"`
	Environments map[string]Environment `yaml:"environments"`
}

// Topic contains the settings of a topic. Zero values select the defaults.
type Topic struct {
	Partitions uint32 `yaml:"partitions"`
	MaxAge     Millis `yaml:"max_age"`
	MaxBytes   Bytes  `yaml:"max_bytes"`
}

// Schedule starts a workflow at each time of a cron expression.
type Schedule struct {
	Workflow string `yaml:"workflow"`
	Cron     string `yaml:"cron"`
	TimeZone string `yaml:"time_zone"`
	JSON     Value  `yaml:"json"`
}

// Value is the JSON form of a YAML value, or empty.
type Value string

// UnmarshalYAML implements yaml.Unmarshaler.
func (v *Value) UnmarshalYAML(n *yaml.Node) error {
	text, err := appendJSON(nil, n, 0)
	*v = Value(text)
	return err
}

// Environment overrides parts of a manifest for one deployment.
type Environment struct {
	Namespace string              `yaml:"namespace"`
	Topics    map[string]Topic    `yaml:"topics"`
	Schedules map[string]Schedule `yaml:"schedules"`
	Variables map[string]Variable `yaml:"variables"`
}

// Millis is a duration in milliseconds.
type Millis uint64

// UnmarshalYAML implements yaml.Unmarshaler.
func (m *Millis) UnmarshalYAML(n *yaml.Node) error {
	d, err := duration.Parse(n.Value)
	if err != nil || d.Milliseconds() < 1 {
		return errorAt(n, "invalid duration %.100q; use a value such as 12h or 30d", n.Value)
	}
	*m = Millis(d.Milliseconds())
	return nil
}

// Bytes is a size.
type Bytes uint64

// UnmarshalYAML implements yaml.Unmarshaler.
func (b *Bytes) UnmarshalYAML(n *yaml.Node) error {
	size, ok := bytesize.Parse(n.Value)
	if !ok || size < 1 {
		return errorAt(n, "invalid size %.100q; use a value such as 512MiB or 10GiB", n.Value)
	}
	*b = Bytes(size)
	return nil
}

func errorAt(n *yaml.Node, format string, args ...any) error {
	return fmt.Errorf("line %d: %s", n.Line, fmt.Sprintf(format, args...))
}

// These patterns match the parts of the YAML library's messages that name Go types.
var (
	unknownField = lazyregexp.New(`field (.*) not found in type \S+`)
	wrongType    = lazyregexp.New(`cannot unmarshal !!(\w+)( .*)? into \S+`)
)

// decode reads a file with one YAML document, and rejects unknown fields.
func decode(text []byte, into any) error {
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	err := d.Decode(into)
	if invalid, ok := errors.AsType[*yaml.TypeError](err); ok {
		message := unknownField.ReplaceAllString(invalid.Errors[0], "unknown field $1")
		return errors.New(strings.NewReplacer("type seq", "type list", "type str", "type string").Replace(wrongType.ReplaceAllString(message, "unexpected value$2 of type $1")))
	}
	var next any
	switch {
	case errors.Is(err, io.EOF):
		return errors.New("the file is empty")
	case err != nil:
		return errors.New(strings.TrimPrefix(err.Error(), "yaml: "))
	}
	if err := d.Decode(&next); next != nil || err != nil && !errors.Is(err, io.EOF) {
		return errors.New("the file contains more than one YAML document")
	}
	return nil
}

// ParseManifest parses a manifest.
func ParseManifest(text []byte) (*Manifest, error) {
	m := &Manifest{}
	if err := decode(text, m); err != nil {
		return nil, err
	}
	if !pipelinespec.ValidName(m.Name) {
		return nil, fmt.Errorf("invalid project name %.100q; set project to a name of letters, digits, _ and - that starts with a letter", m.Name)
	}
	if m.Files == nil { // it would drop all objects
		return nil, errors.New("the field files is required; list the SQL scripts and pipeline files of the project")
	}
	return m, nil
}

// Select returns the settings of an environment, including the inherited settings. An empty name selects only the inherited settings.
func (m *Manifest) Select(name string) (Environment, error) {
	own, ok := m.Environments[name]
	if !ok && name != "" {
		return own, fmt.Errorf("environment %q is not defined; %s", name, nearest.Suggest(name, slices.Sorted(maps.Keys(m.Environments))))
	}
	out := Environment{Namespace: own.Namespace, Topics: map[string]Topic{}, Schedules: map[string]Schedule{}, Variables: map[string]Variable{}}
	maps.Copy(out.Variables, m.Variables)
	maps.Copy(out.Variables, own.Variables)
	maps.Copy(out.Topics, m.Topics)
	for topic, t := range own.Topics {
		base := m.Topics[topic]
		out.Topics[topic] = Topic{cmp.Or(t.Partitions, base.Partitions), cmp.Or(t.MaxAge, base.MaxAge), cmp.Or(t.MaxBytes, base.MaxBytes)}
	}
	maps.Copy(out.Schedules, m.Schedules)
	for schedule, s := range own.Schedules {
		base := m.Schedules[schedule]
		out.Schedules[schedule] = Schedule{cmp.Or(s.Workflow, base.Workflow), cmp.Or(s.Cron, base.Cron), cmp.Or(s.TimeZone, base.TimeZone), cmp.Or(s.JSON, base.JSON)}
	}
	return out, nil
}
