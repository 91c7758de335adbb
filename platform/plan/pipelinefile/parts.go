package pipelinefile

import (
	"fmt"
	"sort"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

func (r *reader) checkpoint(n *yaml.Node, c *pipelinespec.Checkpoint) {
	r.fields(n, "checkpoint", table{
		"interval":  func(n *yaml.Node) { c.Interval = r.duration(n) },
		"min_pause": func(n *yaml.Node) { c.MinPause = r.duration(n) },
		"timeout":   func(n *yaml.Node) { c.Timeout = r.duration(n) },
		"retain":    func(n *yaml.Node) { c.Retain = r.count(n, 0, 3) },

		"savepoint_interval":  func(n *yaml.Node) { c.SavepointInterval = r.limit(n) },
		"savepoint_retention": func(n *yaml.Node) { c.SavepointRetention = r.duration(n) },
	})
}

func (r *reader) state(n *yaml.Node, s *pipelinespec.State) {
	r.fields(n, "state", table{
		"backend": func(n *yaml.Node) { s.Backend = r.choice(n, pipelinespec.Auto, pipelinespec.Memory, pipelinespec.Disk) },
	})
}

// sleep reads "never" or a duration.
func (r *reader) sleep(n *yaml.Node) time.Duration {
	if n = resolve(n); n.Kind == yaml.ScalarNode {
		if t := r.text(n); t.Value != "never" {
			r.add(n, fmt.Sprintf("invalid sleep setting %q", t.Value), "use {after: 10s} or never")
		}
		return pipelinespec.NoLimit
	}
	after := pipelinespec.DefaultSleepAfter
	r.fields(n, "sleep", table{
		"after": func(n *yaml.Node) {
			wrong := len(r.problems)
			if after = r.duration(n); after < pipelinespec.LeastSleepAfter && len(r.problems) == wrong {
				r.add(n, fmt.Sprintf("the idle time of %s before sleep is too short", after), fmt.Sprintf("use at least %s, or sleep: never", pipelinespec.LeastSleepAfter))
			}
		},
	})
	return after
}

func (r *reader) source(name pipelinespec.Text, n *yaml.Node) pipelinespec.Source {
	s := pipelinespec.Source{Name: name, Pos: posOf(n)}
	r.fields(n, "source "+name.Value, table{
		"topic":     func(n *yaml.Node) { s.Topic = r.text(n) },
		"file":      func(n *yaml.Node) { s.File = r.text(n) },
		"connector": func(n *yaml.Node) { s.Connector = r.text(n) },
		"format": func(n *yaml.Node) {
			s.Format = r.choice(n, "json", "csv", "raw", "columns", "avro", "avro-confluent", "parquet", "protobuf", "protobuf-confluent", "json-confluent", "debezium-avro-confluent", "debezium-json", "changelog-json", "maxwell-json", "canal-json")
		},
		"columns":    func(n *yaml.Node) { s.Columns = r.columns(n) },
		"key":        func(n *yaml.Node) { s.Key = r.key(n) },
		"event_time": func(n *yaml.Node) { r.eventTime(n, &s.EventTime) },
		"start":      func(n *yaml.Node) { s.Start = r.choice(n, "earliest", "latest") },
		"bounded":    func(n *yaml.Node) { s.Bounded = r.flag(n) },
		"errors":     func(n *yaml.Node) { s.Errors = r.policy(n) },
		"options":    func(n *yaml.Node) { s.Options, s.Places = r.json(n), places(n) },
	})
	r.place(n, "source "+name.Value, s.Topic, s.File, s.Connector)
	return s
}

// places returns the positions of the names in a mapping.
func places(n *yaml.Node) pipelinespec.Places {
	out := pipelinespec.Places{}
	var visit func(string, *yaml.Node, int)
	visit = func(before string, n *yaml.Node, depth int) {
		if n = resolve(n); n.Kind != yaml.MappingNode || depth > maxDepth {
			return
		}
		for i := 0; i+1 < len(n.Content); i += 2 {
			name := before + n.Content[i].Value
			out[name] = posOf(n.Content[i])
			visit(name+".", n.Content[i+1], depth+1)
		}
	}
	visit("", n, 0)
	return out
}

// maxDepth limits the traversal of nested option mappings.
const maxDepth = 8

// key reads a column or a list of columns.
func (r *reader) key(n *yaml.Node) pipelinespec.Text {
	var names []string
	for _, t := range r.texts(n) {
		names = append(names, t.Value)
	}
	return pipelinespec.Text{Value: strings.Join(names, ";"), Pos: posOf(n)}
}

// columns reads a schema string, or a mapping from names to types.
func (r *reader) columns(n *yaml.Node) pipelinespec.Text {
	n = resolve(n)
	if n.Kind != yaml.MappingNode {
		return r.text(n)
	}
	var fields []string
	for i := 0; i+1 < len(n.Content); i += 2 {
		name := n.Content[i].Value
		if _, rest, err := schema.ParseName(name); err != nil || rest != "" {
			name = schema.QuoteName(name) // a schema requires backquotes around such names, which the user may have written already
		}
		fields = append(fields, name+":"+r.text(n.Content[i+1]).Value)
	}
	return pipelinespec.Text{Value: strings.Join(fields, ","), Pos: posOf(n)}
}

func (r *reader) eventTime(n *yaml.Node, e *pipelinespec.EventTime) {
	if n := resolve(n); n.Kind == yaml.ScalarNode {
		e.Column = r.text(n)
		return
	}
	r.fields(n, "event_time", table{
		"column":    func(n *yaml.Node) { e.Column = r.text(n) },
		"lateness":  func(n *yaml.Node) { e.Lateness = r.duration(n) },
		"idle":      func(n *yaml.Node) { e.Idle = r.duration(n) },
		"max_drift": func(n *yaml.Node) { e.MaxDrift = r.duration(n) },
		"max_ahead": func(n *yaml.Node) { e.MaxAhead = r.limit(n) },
	})
}

func (r *reader) operator(name pipelinespec.Text, n *yaml.Node) pipelinespec.Operator {
	o := pipelinespec.Operator{Name: name, Pos: posOf(n)}
	r.fields(n, "operator "+name.Value, table{
		"module":       func(n *yaml.Node) { o.Module = r.text(n) },
		"function":     func(n *yaml.Node) { o.Function = r.text(n) },
		"kind":         func(n *yaml.Node) { o.Kind = r.text(n) },
		"input":        func(n *yaml.Node) { o.Inputs = append(o.Inputs, r.input(pipelinespec.Text{}, n)) },
		"inputs":       func(n *yaml.Node) { r.inputs(n, &o) },
		"key":          func(n *yaml.Node) { o.Key = r.texts(n) },
		"parallelism":  func(n *yaml.Node) { o.Parallelism = r.count(n, 1, 256) },
		"errors":       func(n *yaml.Node) { o.Errors = r.policy(n) },
		"call_timeout": func(n *yaml.Node) { o.CallTimeout = r.duration(n) },
		"memory_mib":   func(n *yaml.Node) { o.MemoryMiB = r.count(n, 1, 1024) },
		"config":       func(n *yaml.Node) { o.Config = r.json(n) },
		"window":       func(n *yaml.Node) { o.Window = r.json(n) },
	})
	r.either(n, "operator "+name.Value, "function", o.Function, "kind", o.Kind)
	if o.Kind.Value != "" {
		r.emptyCondition(n, "operator "+name.Value)
		if o.Window != nil {
			r.add(n, fmt.Sprintf("operator %s has both kind and window", name.Value), "use window with a function, or configure kind: window under config")
		}
	}
	if len(o.Inputs) == 0 {
		r.add(n, fmt.Sprintf("operator %s has no input", name.Value), "add input: NAME with the name of a source or an operator")
	}
	return o
}

func (r *reader) inputs(n *yaml.Node, o *pipelinespec.Operator) {
	n = resolve(n)
	if n.Kind == yaml.SequenceNode {
		for _, c := range n.Content {
			o.Inputs = append(o.Inputs, r.input(pipelinespec.Text{}, c))
		}
		return
	}
	r.each(n, "inputs", func(name pipelinespec.Text, n *yaml.Node) {
		o.Inputs = append(o.Inputs, r.input(name, n))
	})
}

// input reads an input, which is a name or a mapping with further settings.
func (r *reader) input(name pipelinespec.Text, n *yaml.Node) pipelinespec.Input {
	in := pipelinespec.Input{Name: name}
	if resolve(n).Kind != yaml.MappingNode {
		in.From = r.text(n)
		return in
	}
	r.fields(n, "an input", table{
		"from":      func(n *yaml.Node) { in.From = r.text(n) },
		"broadcast": func(n *yaml.Node) { in.Broadcast = r.flag(n) },
	})
	if in.From.Value == "" {
		r.add(n, "the input is missing the 'from' field", "add from: NAME with the name of a source or an operator")
	}
	return in
}

func (r *reader) sink(name pipelinespec.Text, n *yaml.Node) pipelinespec.Sink {
	s := pipelinespec.Sink{Name: name, Pos: posOf(n)}
	r.fields(n, "sink "+name.Value, table{
		"topic":     func(n *yaml.Node) { s.Topic = r.text(n) },
		"file":      func(n *yaml.Node) { s.File = r.text(n) },
		"connector": func(n *yaml.Node) { s.Connector = r.text(n) },
		"input":     func(n *yaml.Node) { s.Input = r.text(n) },
		"format": func(n *yaml.Node) {
			s.Format = r.choice(n, "json", "csv", "raw", "columns", "avro", "avro-confluent", "parquet", "protobuf", "protobuf-confluent", "json-confluent", "debezium-json", "changelog-json")
		},
		"key":         func(n *yaml.Node) { s.Key = r.key(n) },
		"guarantee":   func(n *yaml.Node) { s.Guarantee = r.choice(n, "exactly_once", "at_least_once") },
		"parallelism": func(n *yaml.Node) { s.Parallelism = r.count(n, 1, 256) },
		"options":     func(n *yaml.Node) { s.Options, s.Places = r.json(n), places(n) },
	})
	r.place(n, "sink "+name.Value, s.Topic, s.File, s.Connector)
	if s.Input.Value == "" {
		r.add(n, fmt.Sprintf("sink %s has no input", name.Value), "add input: NAME with the name of a source or an operator")
	}
	return s
}

// place requires one of the fields that specify the origin or destination of rows.
func (r *reader) place(n *yaml.Node, what string, topic, file, connector pipelinespec.Text) {
	r.conflictingOptions(n, what)
	switch {
	case connector.Value == "":
		r.either(n, what, "topic", topic, "file", file)
	case topic.Value != "":
		r.either(n, what, "topic", topic, "connector", connector)
	case file.Value != "":
		r.either(n, what, "file", file, "connector", connector)
	}
}

// either requires exactly one of two fields.
func (r *reader) either(n *yaml.Node, what, nameA string, a pipelinespec.Text, nameB string, b pipelinespec.Text) {
	switch {
	case a.Value == "" && b.Value == "":
		r.add(n, fmt.Sprintf("%s has neither %s nor %s", what, nameA, nameB), "add one of them")
	case a.Value != "" && b.Value != "":
		r.add(n, fmt.Sprintf("%s has both %s and %s", what, nameA, nameB), "remove one of them")
	}
}

// uniqueNames rejects two parts with the same name, which would be ambiguous as inputs.
func (r *reader) uniqueNames(f *pipelinespec.Pipeline) {
	seen := map[string]pipelinespec.Pos{}
	check := func(t pipelinespec.Text) {
		if at, ok := seen[t.Value]; ok {
			r.problems = append(r.problems, pipelinespec.Problem{Pos: t.Pos, Message: fmt.Sprintf("duplicate name %q", t.Value), Hint: "it is first defined at " + at.String() + "; choose a different name"})
			return
		}
		seen[t.Value] = t.Pos
	}
	for _, s := range f.Sources {
		check(s.Name)
	}
	for _, o := range f.Operators {
		check(o.Name)
	}
	// A sink can have the name of its input, because nothing reads from a sink.
	sinks := map[string]bool{}
	for _, s := range f.Sinks {
		if sinks[s.Name.Value] {
			r.problems = append(r.problems, pipelinespec.Problem{Pos: s.Name.Pos, Message: fmt.Sprintf("duplicate sink name %q", s.Name.Value), Hint: "choose a different name"})
		}
		sinks[s.Name.Value] = true
	}
}

func keysOf(t table) []string {
	out := make([]string, 0, len(t))
	for k := range t {
		out = append(out, k)
	}
	sort.Strings(out)
	return out
}
