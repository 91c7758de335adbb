package pipelinefile

import (
	"cmp"
	"fmt"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

func (r *reader) functions(n *yaml.Node) *pipelinespec.Functions {
	f := &pipelinespec.Functions{Pos: posOf(n)}
	r.fields(n, "functions", table{
		"modules":             func(n *yaml.Node) { f.Modules = r.texts(n) },
		"types":               func(n *yaml.Node) { f.Types = r.texts(n) },
		"parallelism":         func(n *yaml.Node) { f.Parallelism = r.count(n, 1, 256) },
		"errors":              func(n *yaml.Node) { f.Errors = r.policy(n) },
		"call_timeout":        func(n *yaml.Node) { f.CallTimeout = r.duration(n) },
		"workflow_retention":  func(n *yaml.Node) { f.WorkflowRetention = r.duration(n) },
		"memory_mib":          func(n *yaml.Node) { f.MemoryMiB = r.count(n, 1, 1024) },
		"wait_for_checkpoint": func(n *yaml.Node) { f.HTTP.SendUncommitted = !r.flag(n) },
		"config":              func(n *yaml.Node) { f.Config = r.typeConfigs(n) },
		"ingress": func(n *yaml.Node) {
			r.list(n, "ingress", func(n *yaml.Node) { f.Ingress = append(f.Ingress, r.ingress(n)) })
		},
		"egress": func(n *yaml.Node) {
			r.list(n, "egress", func(n *yaml.Node) { f.Egress = append(f.Egress, r.egress(n)) })
		},
		"remote": func(n *yaml.Node) {
			r.list(n, "remote", func(n *yaml.Node) { f.Remote = append(f.Remote, r.remote(n)) })
		},
		"http": func(n *yaml.Node) {
			r.fields(n, "http", table{
				"allow":         func(n *yaml.Node) { f.HTTP.Allow = r.texts(n) },
				"max_in_flight": func(n *yaml.Node) { f.HTTP.MaxInFlight = r.count(n, 1, 1024) },
			})
		},
	})
	r.uniqueIngress(f)
	return f
}

func (r *reader) remote(n *yaml.Node) pipelinespec.Remote {
	out := pipelinespec.Remote{Pos: posOf(n)}
	r.fields(n, "a remote entry", table{
		"types":               func(n *yaml.Node) { out.Types = r.texts(n) },
		"url":                 func(n *yaml.Node) { out.URL = r.text(n) },
		"endpoint":            func(n *yaml.Node) { out.Endpoint = r.text(n) },
		"path":                func(n *yaml.Node) { out.Path = r.text(n) },
		"module":              func(n *yaml.Node) { out.Module = r.text(n) },
		"wait_for_checkpoint": func(n *yaml.Node) { out.WaitForCheckpoint = new(r.flag(n)) },
		"max_batch":           func(n *yaml.Node) { out.MaxBatch = r.count(n, 1, 100_000) },
		"max_in_flight":       func(n *yaml.Node) { out.MaxInFlight = r.count(n, 1, 4096) },
		"call_timeout":        func(n *yaml.Node) { out.CallTimeout = r.duration(n) },
		"connect_timeout":     func(n *yaml.Node) { out.ConnectTimeout = r.duration(n) },
		"write_timeout":       func(n *yaml.Node) { out.WriteTimeout = r.duration(n) },
		"read_timeout":        func(n *yaml.Node) { out.ReadTimeout = r.duration(n) },
		"h2c":                 func(n *yaml.Node) { out.H2C = r.flag(n) },
		"protocol": func(n *yaml.Node) {
			protocol := r.text(n).Value
			if out.GRPC = protocol == "grpc"; !out.GRPC && protocol != "http" {
				r.add(n, "invalid protocol in a remote entry", "use http or grpc")
			}
		},
		"tls": func(n *yaml.Node) {
			r.fields(n, "tls", table{
				"ca_file":     func(n *yaml.Node) { out.TLS.CAFile = r.text(n) },
				"cert_file":   func(n *yaml.Node) { out.TLS.CertFile = r.text(n) },
				"key_file":    func(n *yaml.Node) { out.TLS.KeyFile = r.text(n) },
				"server_name": func(n *yaml.Node) { out.TLS.ServerName = r.text(n) },
				// The explicit name keeps users from setting it by accident.
				"insecure_skip_verify": func(n *yaml.Node) { out.TLS.Insecure = r.flag(n) },
			})
		},
	})
	if len(out.Types) == 0 {
		r.add(n, "the remote entry is missing the 'types' field", "add types: NAMESPACE/*, or a list of types")
	}
	switch {
	case out.Endpoint.Value != "":
		if out.URL.Value+out.Module.Value != "" || out.ConnectTimeout != 0 || out.H2C || out.TLS != (pipelinespec.ClientTLS{}) {
			r.add(n, "url, module, connect_timeout, h2c and tls cannot be combined with 'endpoint' in a remote entry", "configure the connection in the endpoint")
		}
	case out.GRPC && out.Module.Value != "":
		r.add(n, "protocol cannot be combined with 'module' in a remote entry", "remove protocol, or replace module with url")
	case out.Path.Value != "":
		r.add(n, "the 'path' field of a remote entry requires the 'endpoint' field", "include the path in the url")
	case out.URL.Value == "" && out.Module.Value == "":
		r.add(n, "the remote entry is missing the 'url' field", "add url: http://HOST:PORT/PATH for a function server, or module: NAME for a module that contains the functions")
	case out.Module.Value != "" && (out.URL.Value != "" || out.MaxInFlight != 0 || out.ConnectTimeout+out.WriteTimeout+out.ReadTimeout != 0 || out.H2C || out.TLS != pipelinespec.ClientTLS{}):
		r.add(n, "connection settings cannot be combined with 'module' in a remote entry", "remove either module, or url, max_in_flight, h2c, tls and the connection timeouts")
	}
	return out
}

func (r *reader) typeConfigs(n *yaml.Node) (out []pipelinespec.TypeConfig) {
	n = resolve(n)
	if n.Kind != yaml.MappingNode {
		r.add(n, "config must be a mapping from function types to configurations, found "+kindName(n), "")
		return nil
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		out = append(out, pipelinespec.TypeConfig{Type: r.text(n.Content[i]), Config: r.json(n.Content[i+1])})
	}
	return out
}

func (r *reader) ingress(n *yaml.Node) pipelinespec.Ingress {
	in := pipelinespec.Ingress{Pos: posOf(n)}
	r.fields(n, "an ingress", table{
		"name":      func(n *yaml.Node) { in.Name = r.name(n, "ingress name") },
		"topic":     func(n *yaml.Node) { in.Topic = r.text(n) },
		"connector": func(n *yaml.Node) { in.Connector = r.text(n) },
		"input":     func(n *yaml.Node) { in.Input = r.text(n) },
		"to":        func(n *yaml.Node) { in.To = r.texts(n) },
		"id":        func(n *yaml.Node) { in.Field = r.idField(n) },
		"typename":  func(n *yaml.Node) { in.Typename = r.text(n) },
		"wrap":      func(n *yaml.Node) { in.Wrap = r.flag(n) },
		"start":     func(n *yaml.Node) { in.Start = r.choice(n, "earliest", "latest") },
		"errors":    func(n *yaml.Node) { in.Errors = r.policy(n) },
		"options":   func(n *yaml.Node) { in.Options, in.Places = r.json(n), places(n) },
	})
	if in.Input.Value == "" {
		r.end(n, "an ingress", in.Topic, in.Connector)
	} else if in.Topic.Value+in.Connector.Value+in.Start.Value != "" || in.Options != nil || in.Wrap {
		r.add(n, "an ingress with an input cannot have topic, connector, start, options or wrap", "remove these fields, or remove input")
	}
	if in.Connector.Value == "" {
		in.Places = nil
	} else if in.Name.Value == "" {
		r.add(n, "an ingress with a connector requires a name", "add name: NAME; the read positions are stored under this name")
	}
	if len(in.To) == 0 {
		r.add(n, "the ingress is missing the 'to' field", "add to: NAMESPACE/NAME with the target function type")
	}
	if in.Name.Value == "" {
		in.Name = cmp.Or(in.Topic, in.Input)
	}
	return in
}

// idField reads {field: NAME}, or `key`, for which the field is empty.
func (r *reader) idField(n *yaml.Node) (field pipelinespec.Text) {
	if n := resolve(n); n.Kind == yaml.MappingNode {
		r.fields(n, "id", table{"field": func(n *yaml.Node) { field = r.text(n) }})
		if field.Value == "" {
			r.add(n, "id is missing the field name", "use id: key or id: {field: NAME}")
		}
		return field
	}
	if t := r.text(n); t.Value != "key" {
		r.add(n, fmt.Sprintf("invalid id source %q", t.Value), "use id: key for the record key, or id: {field: NAME} for a JSON field")
	}
	return pipelinespec.Text{}
}

func (r *reader) egress(n *yaml.Node) pipelinespec.Egress {
	e := pipelinespec.Egress{Pos: posOf(n)}
	r.fields(n, "an egress", table{
		"id":        func(n *yaml.Node) { e.ID = r.text(n) },
		"topic":     func(n *yaml.Node) { e.Topic = r.text(n) },
		"output":    func(n *yaml.Node) { e.Output = r.name(n, "output name") },
		"columns":   func(n *yaml.Node) { e.Columns = r.columns(n) },
		"guarantee": func(n *yaml.Node) { e.Guarantee = r.choice(n, "exactly_once", "at_least_once") },
		"connector": func(n *yaml.Node) { e.Connector = r.text(n) },
		"options":   func(n *yaml.Node) { e.Options, e.Places = r.json(n), places(n) },
	})
	if e.ID.Value == "" {
		r.add(n, "the egress is missing the 'id' field", "add id: NAMESPACE/NAME, which functions use to address the egress")
	}
	switch {
	case (e.Output.Value == "") != (e.Columns.Value == ""):
		r.add(n, "an egress requires both output and columns, or neither", "for example, output: receipts and columns: \"user:utf8,total:int64\"")
	case e.Output.Value == "":
		r.end(n, "an egress", e.Topic, e.Connector)
	case e.Topic.Value+e.Connector.Value+e.Guarantee.Value != "" || e.Options != nil:
		r.add(n, "an egress with an output cannot have topic, connector, guarantee or options", "add a sink that reads the output")
	}
	if e.Connector.Value == "" {
		e.Places = nil
	}
	return e
}

// end requires a topic or a connector.
func (r *reader) end(n *yaml.Node, what string, topic, connector pipelinespec.Text) {
	r.conflictingOptions(n, what)
	if topic.Value == "" && connector.Value == "" {
		r.add(n, what+" requires a topic or a connector", "add topic: NAME, or connector: NAME with its options")
	} else if topic.Value != "" {
		r.either(n, what, "topic", topic, "connector", connector)
	}
}

// list reads a list of parts.
func (r *reader) list(n *yaml.Node, what string, part func(*yaml.Node)) {
	n = resolve(n)
	if n.Kind != yaml.SequenceNode {
		r.add(n, fmt.Sprintf("%s must be a list, found %s", what, kindName(n)), "start each item with a dash")
		return
	}
	for _, c := range n.Content {
		part(resolve(c))
	}
}

// uniqueIngress rejects two ingresses with the same name, which identifies their state, and two egresses with the same
// ID.
func (r *reader) uniqueIngress(f *pipelinespec.Functions) {
	seen := map[string]bool{}
	for _, in := range f.Ingress {
		if in.Name.Value != "" && seen[in.Name.Value] {
			r.problems = append(r.problems, pipelinespec.Problem{Pos: in.Name.Pos, Message: fmt.Sprintf("duplicate ingress %q", in.Name.Value), Hint: "rename one of the ingresses by setting name: NAME; the read positions are stored under this name"})
		}
		seen[in.Name.Value] = true
	}
	ids := map[string]bool{}
	for _, e := range f.Egress {
		if e.ID.Value != "" && ids[e.ID.Value] {
			r.problems = append(r.problems, pipelinespec.Problem{Pos: e.ID.Pos, Message: fmt.Sprintf("duplicate egress %q", e.ID.Value), Hint: "choose a different ID"})
		}
		ids[e.ID.Value] = true
	}
}
