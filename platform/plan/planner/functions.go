package planner

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/nearest"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	httpendpoint "github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/connectors/shared/statefun/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/statefun/fetch"
	"github.com/weirstream/weir/platform/engine/operator/statefun/ingress"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// FunctionsStage is the stage of a pipeline's stateful functions, and the name by
// which they are rescaled.
const FunctionsStage = "functions"

// Ids of the operators that a pipeline with functions has besides its types, each
// of which is an operator by its own name. A part of a file has no dot in its name.
const (
	MessagesID     = FunctionsStage + ".messages" // the source of what comes through the API
	DispatchID     = FunctionsStage + ".dispatch"
	parkedID       = FunctionsStage + ".parked"
	outboxID       = FunctionsStage + ".outbox"
	fetchID        = FunctionsStage + ".http"
	remotePrefix   = FunctionsStage + ".remote."
	RepliesID      = FunctionsStage + ".replies"   // the sink of answers to calls, at once
	CommittedID    = FunctionsStage + ".committed" // and that of those that are stored
	storedID       = FunctionsStage + ".stored"
	ingressPrefix  = FunctionsStage + ".ingress."
	routerPrefix   = FunctionsStage + ".router."
	EgressPrefix   = FunctionsStage + ".egress."
	maxEgressBytes = jobgraph.MaxIDBytes - len(EgressPrefix)
)

// IngressID is the operator id of an ingress's source.
func IngressID(name string) string { return ingressPrefix + name }

// messagesSuffix is the longer one of those of a pipeline's own topics. A name that
// it does not fit behind is refused: a shortened one could be another's.
const messagesSuffix = "-messages"

// MessagesTopic is the topic of messages that come to a pipeline's functions through the API.
func MessagesTopic(pipeline string) string { return pipeline + messagesSuffix }

// RepliesTopic is the topic of answers to calls that want what is committed.
func RepliesTopic(pipeline string) string { return pipeline + "-replies" }

// application is a pipeline's stateful functions whose names are resolved.
type application struct {
	*pipelinespec.Functions
	types           []statefulType
	parallelism     int
	remoteEndpoints map[string]httpendpoint.Config // that the remote entries name
	letters         bool
	routers         []*node // of the ingresses that have an input
}

// statefulType is a type and the function that it is.
type statefulType struct {
	name      string
	module    Module
	function  *manifest.Function
	config    json.RawMessage
	endpoints map[string]httpendpoint.Config
}

// typeNames lists the types of the file: those of modules, then the patterns of remotes.
func (a *application) typeNames() []string {
	names := a.moduleTypes()
	if a.Functions == nil {
		return names
	}
	for i := range a.Remote {
		for _, t := range a.Remote[i].Types {
			names = append(names, t.Value)
		}
	}
	return names
}

func (a *application) moduleTypes() []string {
	names := make([]string, len(a.types))
	for i := range a.types {
		names[i] = a.types[i].name
	}
	return names
}

// application resolves the functions block of the file.
func (l *logical) application() {
	f := l.file.Functions
	a := &application{Functions: f, parallelism: l.functionsWidth(), letters: l.deadLetters(f.Errors)}
	for _, n := range l.nodes {
		if n.name == FunctionsStage {
			l.problem(n.pos, "choose another name", "the name %s is reserved for the pipeline's stateful functions", n.name)
		}
	}
	if most := pipelinespec.MaxNameBytes - len(messagesSuffix); len(l.file.Name.Value) > most {
		l.problem(l.file.Name.Pos, "choose a shorter name", "the name of a pipeline with stateful functions is limited to %d bytes because it is used in topic names, but %q is %d bytes long", most, l.file.Name.Value, len(l.file.Name.Value))
	}
	modules := f.Modules
	if len(modules) == 0 && l.file.Module.Value != "" {
		modules = []pipelinespec.Text{l.file.Module}
	}
	if len(modules) == 0 && len(f.Remote) == 0 {
		l.problem(f.Pos, "add 'modules: [NAME]' to the 'functions' section, or add 'module: NAME' to the pipeline", "the 'functions' section does not specify a module")
	}
	complete := len(l.problems) == 0
	for _, name := range modules {
		complete = l.typesOf(a, name) && complete
	}
	for i := range f.Remote {
		complete = l.remote(a, i) && complete
	}
	if complete {
		l.chooseTypes(a)
		l.typeConfigs(a)
		for i := range f.Ingress {
			l.ingress(a, &f.Ingress[i])
		}
	}
	for i := range f.Egress {
		l.egress(&f.Egress[i])
	}
	l.functions = a
}

// typesOf adds the stateful functions of a module; false if they cannot be known.
func (l *logical) typesOf(a *application, name pipelinespec.Text) bool {
	m, ok := l.module(name)
	if !ok {
		return false
	}
	found := false
	for i := range m.Manifest.Functions {
		f := &m.Manifest.Functions[i]
		if f.Type == "" {
			continue
		}
		found = true
		if at := slices.IndexFunc(a.types, func(t statefulType) bool { return t.name == f.Type }); at >= 0 {
			l.problem(name.Pos, "remove one of the modules, or rename one of the types", "modules %s and %s both define the type %s", a.types[at].module.Name, m.Name, f.Type)
			continue
		}
		a.types = append(a.types, statefulType{name: f.Type, module: m, function: f})
	}
	if !found {
		l.problem(name.Pos, "use the module's functions as operators instead:", "module %s has no stateful functions", m.Name)
	}
	return found
}

// takes tells whether the file wants a type of its modules: all, unless it names some.
func (a *application) takes(t statefulType) bool {
	return len(a.Types) == 0 || slices.ContainsFunc(a.Types, func(wanted pipelinespec.Text) bool { return wanted.Value == t.name })
}

// chooseTypes keeps the types that the file takes. The order is that of their
// names, so that neither the order of modules nor of their functions matters.
func (l *logical) chooseTypes(a *application) {
	slices.SortFunc(a.types, func(x, y statefulType) int { return strings.Compare(x.name, y.name) })
	if len(a.Types) == 0 {
		return
	}
	all := a.types
	a.types = nil
	for _, t := range all {
		if a.takes(t) {
			a.types = append(a.types, t)
		}
	}
	for _, wanted := range a.Types {
		if !slices.ContainsFunc(all, func(t statefulType) bool { return t.name == wanted.Value }) {
			names := (&application{types: all}).typeNames()
			l.problem(wanted.Pos, nearest.Suggest(wanted.Value, names), "none of the listed modules defines the function type %q", wanted.Value)
		}
	}
}

func (l *logical) typeConfigs(a *application) {
	for _, c := range a.Config {
		if at, ok := l.findType(a, c.Type); ok && at < len(a.types) {
			l.checkFunctionSecrets(c.Type.Pos, c.Config)
			a.types[at].config = c.Config
		} else if ok {
			l.problem(c.Type.Pos, "set the configuration on the function's server", "type %s is a remote function and does not accept a 'config' field", c.Type.Value)
		}
	}
	for _, server := range a.HTTP.Allow {
		if err := fetch.CheckServer(server.Value); err != nil {
			l.problem(server.Pos, "use host, host:port or http://host:port", "%v", err)
		}
	}
	for i := range a.types {
		t := &a.types[i]
		for k := range t.function.Outputs {
			if t.function.Outputs[k].Name == functions.RequestsName && len(a.HTTP.Allow) == 0 {
				l.warnings = append(l.warnings, pipelinespec.Problem{
					Pos: a.Pos, Hint: "add 'http: {allow: [HOST]}' to the 'functions' section",
					Message: fmt.Sprintf("function %s makes HTTP calls, but no host is allowed, so every call will fail", t.name),
				})
			}
		}
	}
}

// remote checks a server of functions.
func (l *logical) remote(a *application, i int) bool {
	r := &a.Remote[i]
	before := len(l.problems)
	for _, t := range r.Types {
		if err := functions.CheckPattern(t.Value); err != nil {
			l.problem(t.Pos, "use a type name, or NAMESPACE/* for all types in a namespace", "%v", err)
		} else if len(t.Value) > jobgraph.MaxIDBytes-len(remotePrefix) {
			l.problem(t.Pos, "", "the name of a remote function type is %d bytes long, but the limit is %d", len(t.Value), jobgraph.MaxIDBytes-len(remotePrefix))
		}
		for k := range a.Remote[:i+1] {
			for _, other := range a.Remote[k].Types {
				if other.Pos != t.Pos && other.Value == t.Value {
					l.problem(t.Pos, "remove the type from one of the entries", "type %s appears in two entries of the 'remote' list", t.Value)
				}
			}
		}
		if slices.ContainsFunc(a.types, func(own statefulType) bool { return own.name == t.Value && a.takes(own) }) {
			l.problem(t.Pos, "remove the type from the 'remote' entry, or use the 'types' field to exclude the module's function", "function type %s is defined both in the 'remote' list and in a module", t.Value)
		}
	}
	if r.Module.Value != "" {
		l.remoteModule(r)
	} else if err := a.endpointOf(r).Check(); err != nil {
		l.problem(cmp.Or(r.URL.Pos, r.Path.Pos, r.Pos), "", "remote %s: %v", r.Types[0].Value, err)
	}
	return len(l.problems) == before
}

// remoteModule checks that a module speaks the protocol.
func (l *logical) remoteModule(r *pipelinespec.Remote) {
	m, ok := l.module(r.Module)
	if !ok {
		return
	}
	f := m.Manifest.Function(remote.ModuleFunction)
	if f == nil {
		l.problem(r.Module.Pos, "declare the handler with reqreply.Handle from the Go SDK; if the module uses weir.Stateful, add the module to the 'modules' list instead", "module %s does not implement the StateFun protocol: it has no function %s", m.Name, remote.ModuleFunction)
		return
	}
	if s := f.Signature(); len(s.Inputs) != 1 || len(s.Outputs) != 1 || !s.Inputs[0].Equal(remote.ModuleRequest) || !s.Outputs[0].Equal(remote.ModuleReply) || s.Key != nil {
		l.problem(r.Module.Pos, "declare the function with reqreply.Handle from the Go SDK", "function %s of module %s must take StateFun requests as input and return StateFun replies", remote.ModuleFunction, m.Name)
	}
}

func (a *application) endpointOf(r *pipelinespec.Remote) endpoint.Config {
	var named *endpoint.Named
	if name := r.Endpoint.Value; name != "" {
		named = &endpoint.Named{Name: name, Path: r.Path.Value, Config: a.remoteEndpoints[name]}
	}
	return endpoint.Config{
		Named: named, GRPC: r.GRPC,
		URL: r.URL.Value, CallTimeoutMs: r.CallTimeout.Milliseconds(), ConnectMs: r.ConnectTimeout.Milliseconds(),
		WriteMs: r.WriteTimeout.Milliseconds(), ReadMs: r.ReadTimeout.Milliseconds(), Insecure: r.TLS.Insecure,
		CAFile: r.TLS.CAFile.Value, CertFile: r.TLS.CertFile.Value, KeyFile: r.TLS.KeyFile.Value, ServerName: r.TLS.ServerName.Value, H2C: r.H2C,
	}
}

func (l *logical) findType(a *application, name pipelinespec.Text) (int, bool) {
	names := a.typeNames()
	at := slices.Index(names, name.Value)
	if at < 0 {
		at = slices.IndexFunc(names, func(p string) bool { return functions.Covers([]string{p}, name.Value) })
	}
	if at < 0 {
		l.problem(name.Pos, nearest.Suggest(name.Value, names), "the pipeline has no function type %q", name.Value)
	}
	return at, at >= 0
}

func (l *logical) ingress(a *application, in *pipelinespec.Ingress) {
	if in.Topic.Value != "" {
		l.topic(in.Topic)
	}
	for _, to := range in.To {
		l.findType(a, to)
	}
	if err := ingressConfig(in, false).Check(); err != nil {
		l.problem(in.Pos, "", "ingress %s: %v", in.Name.Value, err)
	}
	if in.Input.Value != "" {
		l.addRouter(a, in)
		return
	}
	kind, options := l.sourceOptions(ingressSource(in))
	spec, err := connectors.SourceSpec(kind)
	at := optionsAt{in.Pos, in.Places, spec}
	if !l.carries("ingress "+in.Name.Value, in.Connector, kind, spec) {
		return
	}
	l.checkOptions(at, named(in.Connector, err), options)
	if in.Connector.Value != "" {
		_, _, why := physical.SourceTraits(kind, encode(options), schema.Raw())
		l.mistakes(at, why)
	}
}

func (l *logical) egress(e *pipelinespec.Egress) {
	if err := functions.CheckEgress(e.ID.Value); err != nil {
		l.problem(e.ID.Pos, "specify the egress ID in the form NAMESPACE/NAME", "egress %q: %v", e.ID.Value, err)
	} else if len(e.ID.Value) > maxEgressBytes {
		l.problem(e.ID.Pos, "", "an egress ID is %d bytes long, but the limit is %d", len(e.ID.Value), maxEgressBytes)
	}
	if e.Output.Value != "" {
		return
	}
	if e.Connector.Value == "" {
		l.topic(e.Topic)
	}
	kind, options := l.sinkOptions(egressSink(e))
	spec, err := connectors.SinkSpec(kind)
	if !l.carries("egress "+e.ID.Value, e.Connector, kind, spec) {
		return
	}
	l.checkOptions(optionsAt{e.Pos, e.Places, spec}, named(e.Connector, err), options)
	if e.Connector.Value != "" {
		l.choose(l.egressNode(e), kind, options, schema.Raw(), false)
	}
}

// carries tells whether a connector has records with bytes, as functions take and give them.
func (l *logical) carries(part string, name pipelinespec.Text, kind string, spec connector.Spec) bool {
	switch {
	case name.Value == "":
	case kind == connectors.Topic:
		l.problem(name.Pos, "use topic: NAME", "%s: a Weir topic does not take a connector", part)
		return false
	case spec.Fields != nil && !spec.Has("format"):
		l.problem(name.Pos, "use a topic here, and connect that topic to the external system with a separate pipeline", "%s: connector %s supports only structured rows, not raw records", part, kind)
		return false
	}
	return true
}

// egressNode is the sink of an egress, with what its connector does best.
func (l *logical) egressNode(e *pipelinespec.Egress) *node {
	n := &node{name: e.ID.Value, sink: egressSink(e), pos: e.Pos}
	if e.Connector.Value == "" {
		return n
	}
	kind, options := l.sinkOptions(n.sink)
	if traits, err := sinkTraits(kind, options, schema.Raw()); err == nil && len(traits.Guarantees) > 0 {
		n.chosen.Guarantee = traits.Guarantees[0]
	}
	return n
}

// ingressSource is the source of an ingress: records as they are stored.
func ingressSource(in *pipelinespec.Ingress) *pipelinespec.Source {
	s := &pipelinespec.Source{Name: in.Name, Topic: in.Topic, Connector: in.Connector, Start: in.Start, Options: in.Options, Places: in.Places, Pos: in.Pos}
	if in.Connector.Value != "" {
		s.Format.Value = rawFormat
	}
	return s
}

func egressSink(e *pipelinespec.Egress) *pipelinespec.Sink {
	return &pipelinespec.Sink{Name: e.ID, Topic: e.Topic, Connector: e.Connector, Guarantee: e.Guarantee, Options: e.Options, Places: e.Places, Format: pipelinespec.Text{Value: rawFormat}, Pos: e.Pos}
}

// rawFormat writes records of the columns of schema.Raw as they are.
const rawFormat = "raw"

func ingressConfig(in *pipelinespec.Ingress, letters bool) ingress.Config {
	c := ingress.Config{Field: in.Field.Value, Typename: in.Typename.Value, Wrap: in.Wrap, DeadLetters: letters}
	for _, to := range in.To {
		c.To = append(c.To, to.Value)
	}
	if c.Typename == "" {
		c.Typename = functions.JSONTypename
	}
	return c
}
