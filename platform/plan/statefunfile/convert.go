// Package statefunfile converts the module.yaml of a StateFun application, which has a kind and a spec in each
// document, to a pipeline file. Unsupported settings are rejected by name, never ignored silently. The package must not
// depend on which topics exist or on who applies the result.
package statefunfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/pipelinefile"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// Limits of a file.
const (
	MaxFileBytes = 256 << 10
	MaxDocuments = 256
)

// The supported kinds.
const (
	kindEndpoint0  = "io.statefun.endpoints/http" // an alias of version 1
	kindEndpoint1  = "io.statefun.endpoints.v1/http"
	kindEndpoint2  = "io.statefun.endpoints.v2/http"
	kindPlayIn     = "io.statefun.playground.v1/ingress"
	kindPlayOut    = "io.statefun.playground.v1/egress"
	kindTopicIn    = "io.weir.topic.v1/ingress"
	kindTopicOut   = "io.weir.topic.v1/egress"
	kindKafkaIn0   = "io.statefun.kafka/ingress"
	kindKafkaIn    = "io.statefun.kafka.v1/ingress"
	kindKafkaOut0  = "io.statefun.kafka/egress"
	kindKafkaOut   = "io.statefun.kafka.v1/egress"
	kindStreamIn0  = "io.statefun.kinesis/ingress"
	kindStreamIn   = "io.statefun.kinesis.v1/ingress"
	kindStreamOut0 = "io.statefun.kinesis/egress"
	kindStreamOut  = "io.statefun.kinesis.v1/egress"
	// The names in StateFun 2.
	oldKafkaPrefix   = "statefun.kafka.io/"
	oldKinesisPrefix = "statefun.kinesis.io/"
)

// PlaygroundEgress is the egress to which StateFun's playground examples send records, each with its own topic. Topic t
// becomes the egress io.statefun.playground/t.
const PlaygroundEgress = "io.statefun.playground"

// Converted is the result of a conversion.
type Converted struct {
	Text     string   // of a pipeline file
	Topics   []string // those that the playground creates implicitly
	Warnings []pipelinespec.Problem
}

// Convert converts a module.yaml to a pipeline file. It returns either a result or problems.
func Convert(text []byte, pipeline string) (*Converted, []pipelinespec.Problem) {
	c := &converter{out: &Converted{}, seen: map[string]pipelinespec.Pos{}}
	if len(text) > MaxFileBytes {
		c.problem(nil, "split the application", "the file is %d bytes long, but the limit is %d", len(text), MaxFileBytes)
		return nil, c.problems
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for n := 0; ; n++ {
		var doc yaml.Node
		err := decoder.Decode(&doc)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			c.problem(nil, "", "read YAML: %v", err)
			break
		}
		if n == MaxDocuments {
			c.problem(&doc, "split the application", "the file contains more than %d documents", MaxDocuments)
			break
		}
		if len(doc.Content) > 0 && doc.Content[0].Tag != "!!null" { // skip a document that has only comments, or follows the last ---
			c.document(doc.Content[0])
		}
	}
	if len(c.problems) == 0 && len(c.file.Functions.Remote) == 0 {
		c.problem(nil, "add a document of kind "+kindEndpoint2, "the file does not define any function endpoints")
	}
	if len(c.problems) > 0 {
		return nil, c.problems
	}
	c.file.Pipeline = pipeline
	b, err := yaml.Marshal(&c.file)
	if err != nil {
		c.problem(nil, "", "cannot write the pipeline file: %v", err)
		return nil, c.problems
	}
	// The remaining problems show only in the complete file.
	if _, problems := pipelinefile.Parse(b); len(problems) > 0 {
		for _, p := range problems {
			c.problem(nil, p.Hint, "the converted pipeline file is invalid: %s", p.Message)
		}
		return nil, c.problems
	}
	c.out.Text = string(b)
	return c.out, nil
}

// file is the part of a pipeline file that this package writes.
type file struct {
	Pipeline  string `yaml:"pipeline"`
	Functions struct {
		Remote  []remote  `yaml:"remote"`
		Ingress []ingress `yaml:"ingress,omitempty"`
		Egress  []egress  `yaml:"egress,omitempty"`
	} `yaml:"functions"`
}

type remote struct {
	Types          []string `yaml:"types,flow"`
	URL            string   `yaml:"url"`
	MaxBatch       int      `yaml:"max_batch,omitempty"`
	CallTimeout    string   `yaml:"call_timeout,omitempty"`
	ConnectTimeout string   `yaml:"connect_timeout,omitempty"`
	WriteTimeout   string   `yaml:"write_timeout,omitempty"`
	ReadTimeout    string   `yaml:"read_timeout,omitempty"`
	TLS            files    `yaml:"tls,omitempty,flow"`

	at *yaml.Node // of the URL
}

type files struct {
	CA   string `yaml:"ca_file,omitempty"`
	Cert string `yaml:"cert_file,omitempty"`
	Key  string `yaml:"key_file,omitempty"`
}

type ingress struct {
	Name      string            `yaml:"name,omitempty"`
	Topic     string            `yaml:"topic,omitempty"`
	Connector string            `yaml:"connector,omitempty"`
	To        []string          `yaml:"to,flow"`
	ID        map[string]string `yaml:"id,omitempty,flow"`
	Typename  string            `yaml:"typename"`
	Wrap      bool              `yaml:"wrap,omitempty"`
	Start     string            `yaml:"start,omitempty"`
	Options   map[string]any    `yaml:"options,omitempty"`
}

type egress struct {
	ID        string         `yaml:"id"`
	Topic     string         `yaml:"topic,omitempty"`
	Connector string         `yaml:"connector,omitempty"`
	Guarantee string         `yaml:"guarantee,omitempty"`
	Options   map[string]any `yaml:"options,omitempty"`
}

type converter struct {
	file     file
	out      *Converted
	problems []pipelinespec.Problem
	seen     map[string]pipelinespec.Pos // values that must be unique: function patterns and IDs
}

func (c *converter) problem(n *yaml.Node, hint, format string, args ...any) {
	c.problems = append(c.problems, pipelinespec.Problem{Pos: posOf(n), Message: fmt.Sprintf(format, args...), Hint: hint})
}

func (c *converter) warn(n *yaml.Node, hint, format string, args ...any) {
	c.out.Warnings = append(c.out.Warnings, pipelinespec.Problem{Pos: posOf(n), Message: fmt.Sprintf(format, args...), Hint: hint})
}

func posOf(n *yaml.Node) pipelinespec.Pos {
	if n == nil {
		return pipelinespec.Pos{}
	}
	return pipelinespec.Pos{Line: n.Line, Column: n.Column}
}

func (c *converter) document(n *yaml.Node) {
	var kind, spec *yaml.Node
	if n = resolve(n); n.Kind != yaml.MappingNode {
		c.problem(n, "each document requires the fields 'kind' and 'spec'", "the document is not a mapping")
		return
	}
	if version := node(n, "version"); version != nil {
		c.legacy(n, version)
		return
	}
	c.fields(n, "a document", lenient, table{"kind": func(v *yaml.Node) { kind = v }, "spec": func(v *yaml.Node) { spec = v }})
	if kind == nil || spec == nil {
		c.problem(n, "each document requires both kind and spec", "the document is missing the 'kind' or 'spec' field")
		return
	}
	c.component(kind, c.text(kind), resolve(spec))
}

// component reads the spec of a kind.
func (c *converter) component(kind *yaml.Node, name string, spec *yaml.Node) {
	read := map[string]func(*yaml.Node){
		kindEndpoint0: c.endpoint1, kindEndpoint1: c.endpoint1, kindEndpoint2: c.endpoint2,
		kindPlayIn: c.playIn, kindPlayOut: c.playOut, kindTopicIn: c.topicIn, kindTopicOut: c.topicOut,
		kindKafkaIn0: c.kafkaIn, kindKafkaIn: c.kafkaIn, kindKafkaOut0: c.kafkaOut, kindKafkaOut: c.kafkaOut,
		kindStreamIn0: c.kinesisIn, kindStreamIn: c.kinesisIn, kindStreamOut0: c.kinesisOut, kindStreamOut: c.kinesisOut,
	}[name]
	switch {
	case read != nil:
		read(spec)
	case strings.HasPrefix(name, oldKafkaPrefix):
		c.problem(kind, "change the kind to "+kindKafkaIn+" or "+kindKafkaOut, "kind %s is specific to StateFun 2 and is not supported in StateFun 3", name)
	case strings.HasPrefix(name, oldKinesisPrefix):
		c.problem(kind, "change the kind to "+kindStreamIn, "kind %s is specific to StateFun 2 and is not supported in StateFun 3", name)
	case name != "":
		hint := nearest.Suggest(name, []string{kindEndpoint1, kindEndpoint2, kindKafkaIn, kindKafkaOut, kindStreamIn, kindPlayIn, kindPlayOut, kindTopicIn, kindTopicOut})
		c.problem(kind, hint, "unknown kind %q", name)
	}
}
