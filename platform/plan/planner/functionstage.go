package planner

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/engine/operator/statefun/fetch"
	"github.com/weirstream/weir/platform/engine/operator/statefun/ingress"
	"github.com/weirstream/weir/platform/engine/operator/statefun/outbox"
	"github.com/weirstream/weir/platform/engine/operator/statefun/parked"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Inputs of the stage.
const (
	fromOutside = 0
	fromItself  = 1
)

// callerColumn is the key of what functions send: the id of who sends.
const callerColumn = "caller_id"

// functionStage places the stateful functions, and what feeds them:
//
//	source ── ingress ──┐ hash by id
//	source of the API ──┴─► dispatch ─ types, parked ─ outbox ─ sinks
//	                           ▲ hash by id, feedback  │
//	                           └───────────────────────┘
func (p *placer) functionStage() error {
	a := p.functions
	if a == nil || p.plan.Messages != "" { // a reader of an egress has already placed them
		return nil
	}
	p.plan.Messages, p.plan.Replies = MessagesTopic(p.file.Name.Value), RepliesTopic(p.file.Name.Value)
	b := &stageBuilder{placer: p, app: a}
	for _, n := range a.routers {
		if err := p.node(n); err != nil {
			return err
		}
		b.entries = append(b.entries, p.places[n])
	}
	for i := range a.Ingress {
		if a.Ingress[i].Input.Value == "" {
			b.ingress(&a.Ingress[i])
		}
	}
	b.messages()
	b.stage = jobgraph.StageID(len(p.plan.Graph.Stages))
	p.plan.Graph.Stages = append(p.plan.Graph.Stages, jobgraph.Stage{ID: b.stage, Name: FunctionsStage, Parallelism: a.parallelism})
	b.types()
	b.outbox()
	for _, at := range b.entries {
		b.enter(at)
	}
	return nil
}

// stageBuilder adds operators to the stage of functions.
type stageBuilder struct {
	*placer
	app     *application
	entries []place // where messages come from outside
	stage   jobgraph.StageID
	sends   []jobgraph.Port // what goes to the outbox
	sent    []string        // their schemas
	asks    []jobgraph.Port // requests over HTTP
}

var message = functions.Message.String()

// add places an operator in the stage and gives its index.
func (b *stageBuilder) add(op jobgraph.Operator, config any) int {
	op.Config = encode(config)
	s := &b.plan.Graph.Stages[b.stage]
	s.Operators = append(s.Operators, op)
	return len(s.Operators) - 1
}

// types places dispatch, the functions and what keeps messages to types that are not here.
func (b *stageBuilder) types() {
	names, homes := b.app.moduleTypes(), homes(b.app.Remote, b.before())
	for i := range homes {
		for _, r := range homes[i].rooms {
			names = append(names, r.pattern)
		}
	}
	head := b.add(jobgraph.Operator{
		ID: DispatchID, Kind: dispatch.Kind, Inputs: []string{message, message},
		Outputs:  slices.Repeat([]string{message}, len(names)+1),
		Upstream: []jobgraph.Port{{Operator: -1, Output: fromOutside}, {Operator: -1, Output: fromItself}},
	}, dispatch.Config{Types: names})
	for i := range b.app.types {
		b.function(&b.app.types[i], jobgraph.Port{Operator: head, Output: i})
	}
	port := len(b.app.types)
	for i := range homes {
		b.remote(&homes[i], head, port)
		port += len(homes[i].rooms)
	}
	b.http()
	at := b.add(jobgraph.Operator{
		ID: parkedID, Kind: parked.Kind, Inputs: []string{message}, Outputs: []string{message}, Key: [][]string{{functions.KeyColumn}},
		State: parked.States(), Upstream: []jobgraph.Port{{Operator: head, Output: len(names)}},
	}, parked.Config{Types: names})
	b.toOutbox(at, 0, functions.Message)
}

// before is the graph whose state the pipeline goes on from, if there is one.
func (b *stageBuilder) before() *jobgraph.Graph {
	if w, ok := b.world.(Revised); ok {
		return w.Before()
	}
	return nil
}

// remote places what calls servers of functions: an input for each of its patterns.
func (b *stageBuilder) remote(h *home, head, port int) {
	op := jobgraph.Operator{
		ID: h.id, Kind: remote.Kind, State: remote.States(),
		Inputs: slices.Repeat([]string{message}, len(h.rooms)), Key: slices.Repeat([][]string{{functions.KeyColumn}}, len(h.rooms)),
		Outputs: []string{functions.Sent.String(), functions.Egress.String()},
	}
	for i := range h.rooms {
		op.Upstream = append(op.Upstream, jobgraph.Port{Operator: head, Output: port + i})
	}
	if b.app.letters {
		op.Outputs = append(op.Outputs, deadletter.Schema.String())
	}
	at := b.add(op, b.remoteConfig(h))
	b.toOutbox(at, 0, functions.Sent)
	b.toOutbox(at, 1, functions.Egress)
	if b.app.letters {
		b.letter(place{b.stage, at}, 2)
	}
}

// remoteConfig is written as ever where a home has one place.
func (b *stageBuilder) remoteConfig(h *home) remote.Config {
	config := remote.Config{DeadLetters: b.app.letters, Keeps: h.keeps}
	if i, ok := h.alone(); ok {
		p := b.placeOf(&b.app.Remote[i])
		config.Endpoint, config.Module, config.MaxBatch, config.MaxInFlight = p.Endpoint, p.Module, p.MaxBatch, p.MaxInFlight
		config.WaitForCheckpoint = p.WaitForCheckpoint
		return config
	}
	at := map[int]int{} // by remote
	for _, r := range h.rooms {
		n, ok := at[r.remote]
		if !ok {
			n = len(config.Places)
			at[r.remote], config.Places = n, append(config.Places, b.placeOf(&b.app.Remote[r.remote]))
		}
		config.Places[n].Types = append(config.Places[n].Types, r.pattern)
	}
	return config
}

func (b *stageBuilder) placeOf(r *pipelinespec.Remote) remote.Place {
	if r.Module.Value == "" {
		waits := cmp.Or(r.WaitForCheckpoint, new(!b.app.remoteEndpoints[r.Endpoint.Value].SendUncommitted))
		return remote.Place{Endpoint: b.app.endpointOf(r), MaxBatch: r.MaxBatch, MaxInFlight: r.MaxInFlight, WaitForCheckpoint: *waits}
	}
	m, _ := b.world.Module(ModuleName(r.Module.Value)) // it was there when the file was checked
	b.uses(m)
	return remote.Place{MaxBatch: r.MaxBatch, MaxInFlight: r.MaxInFlight, Module: udf.Config{
		Module: m.Digest, CallTimeoutMs: cmp.Or(r.CallTimeout, b.app.CallTimeout).Milliseconds(), MemoryPages: uint32(b.app.MemoryMiB) * pagesPerMiB,
	}}
}

// http places what makes requests for functions, if one makes any.
func (b *stageBuilder) http() {
	if len(b.asks) == 0 {
		return
	}
	config := fetch.Config{MaxInFlight: b.app.HTTP.MaxInFlight, SendUncommitted: b.app.HTTP.SendUncommitted}
	for _, server := range b.app.HTTP.Allow {
		config.Allow = append(config.Allow, server.Value)
	}
	at := b.add(jobgraph.Operator{
		ID: fetchID, Kind: fetch.Kind, Outputs: []string{message}, State: fetch.States(), Upstream: b.asks,
		Inputs: slices.Repeat([]string{functions.Request.String()}, len(b.asks)),
		Key:    slices.Repeat([][]string{{callerColumn}}, len(b.asks)),
	}, config)
	b.toOutbox(at, 0, functions.Message)
}

func (b *stageBuilder) toOutbox(operator, output int, s *schema.Schema) {
	b.sends = append(b.sends, jobgraph.Port{Operator: operator, Output: output})
	b.sent = append(b.sent, s.String())
}

// function places a type. Its operator's id is the type, to which its state belongs.
func (b *stageBuilder) function(t *statefulType, from jobgraph.Port) {
	op := jobgraph.Operator{
		ID: t.name, Kind: udf.Kind, Inputs: []string{message}, Key: [][]string{{functions.KeyColumn}},
		State: append(statesOf(t.function.State), udf.AwaitStates(t.function)...), Upstream: []jobgraph.Port{from},
	}
	var sent []*schema.Schema
	for i := range t.function.Outputs {
		s := functions.Sent
		switch name := t.function.Outputs[i].Name; {
		case i == 0:
		case name == functions.EgressOutput:
			s = functions.Egress
		case name == functions.RequestsName:
			s = functions.Request
		}
		sent = append(sent, s)
		op.Outputs = append(op.Outputs, s.String())
	}
	if b.app.letters {
		op.Outputs = append(op.Outputs, deadletter.Schema.String())
	}
	config := udf.Config{
		Module: t.module.Digest, Function: t.function.Name, Config: t.config, Address: t.name, DeadLetters: b.app.letters,
		CallTimeoutMs: b.app.CallTimeout.Milliseconds(), MemoryPages: uint32(b.app.MemoryMiB) * pagesPerMiB,
		Endpoints: t.endpoints, Workflow: t.function.Workflow != nil,
	}
	if t.recoverable() {
		config.DiscardFailed = b.app.letters && b.app.Errors != ""
		config.RetentionMs, config.Signals = b.app.WorkflowRetention.Milliseconds(), t.function.Workflow.Signals
		for _, other := range b.app.types {
			if other.recoverable() {
				config.Workflows = append(config.Workflows, other.name)
			}
		}
	}
	at := b.add(op, config)
	for i, s := range sent {
		if s == functions.Request {
			b.asks = append(b.asks, jobgraph.Port{Operator: at, Output: i})
		} else {
			b.toOutbox(at, i, s)
		}
	}
	if b.app.letters {
		b.letter(place{b.stage, at}, len(sent))
	}
	b.uses(t.module)
}

// uses notes a module of the plan.
func (b *stageBuilder) uses(m Module) {
	if !slices.Contains(b.plan.Modules, m.Digest) {
		b.plan.Modules = append(b.plan.Modules, m.Digest)
	}
}

// outbox places the outbox, the edge back to dispatch, and the sinks.
func (b *stageBuilder) outbox() {
	var egress []string
	for _, e := range b.app.Egress {
		egress = append(egress, e.ID.Value)
	}
	slices.Sort(egress)
	raw, replies := schema.Raw().String(), 1+len(egress)
	op := jobgraph.Operator{
		ID: outboxID, Kind: outbox.Kind, Inputs: b.sent, Upstream: b.sends, State: outbox.States(),
		Key:     slices.Repeat([][]string{{callerColumn}}, len(b.sent)),
		Outputs: append(append([]string{message}, slices.Repeat([]string{raw}, len(egress))...), message),
	}
	if b.app.letters {
		op.Outputs = append(op.Outputs, deadletter.Schema.String())
	}
	at := b.add(op, outbox.Config{Egress: egress, DeadLetters: b.app.letters})
	if b.app.letters {
		b.letter(place{b.stage, at}, replies+1)
	}
	b.plan.Graph.Edges = append(b.plan.Graph.Edges, jobgraph.Edge{
		From: b.stage, Operator: at, To: b.stage, Input: fromItself, Partitioning: jobgraph.Hash, Key: []string{functions.KeyColumn}, Schema: message, Feedback: true,
	})
	for i := range b.app.Egress {
		e := &b.app.Egress[i]
		from := []jobgraph.Port{{Operator: at, Output: 1 + slices.Index(egress, e.ID.Value)}}
		if e.Output.Value != "" {
			b.egressRows(b.byName[e.Output.Value], from)
			continue
		}
		n := b.egressNode(e)
		b.add(jobgraph.Operator{
			ID: EgressPrefix + e.ID.Value, Kind: kindSink, Inputs: []string{raw}, Upstream: from,
		}, b.sinkConfig(n))
	}
	b.replies(jobgraph.Port{Operator: at, Output: replies})
}

// egressRows places the node of an egress that has an output.
func (b *stageBuilder) egressRows(n *node, from []jobgraph.Port) {
	op := jobgraph.Operator{ID: n.id(), Kind: n.Kind, Inputs: []string{schema.Raw().String()}, Outputs: []string{n.Outputs[0].Schema.String()}, Upstream: from}
	if n.letters {
		op.Outputs = append(op.Outputs, deadletter.Schema.String())
	}
	b.places[n] = place{b.stage, b.add(op, n.Config)}
}

// replies places the two ways of answers to calls: at once to whoever waits, and,
// of those that a caller may come back for, to a topic once they are committed.
func (b *stageBuilder) replies(from jobgraph.Port) {
	b.add(jobgraph.Operator{ID: RepliesID, Kind: kindSink, Inputs: []string{message}, Upstream: []jobgraph.Port{from}},
		sinkOf(connectors.Replies, connector.AtLeastOnce, map[string]any{}))
	filter := b.add(jobgraph.Operator{ID: storedID, Kind: project.Kind, Inputs: []string{message}, Outputs: []string{message}, Upstream: []jobgraph.Port{from}},
		project.Config{Where: []project.Predicate{{Column: functions.KeyColumn, Op: "<", Value: encode(functions.StoredBelow)}}})
	b.add(jobgraph.Operator{ID: CommittedID, Kind: kindSink, Inputs: []string{message}, Upstream: []jobgraph.Port{{Operator: filter}}},
		sinkOf(connectors.Topic, connector.ExactlyOnce, map[string]any{"topic": b.topicName(b.plan.Replies), "format": formatColumns}))
	b.plan.Guarantee = connector.ExactlyOnce
}

// ingress places a source of records and the operator that makes messages of them.
func (b *stageBuilder) ingress(in *pipelinespec.Ingress) {
	policy := in.Errors
	if policy == "" {
		policy = b.app.Errors
	}
	n := &node{source: ingressSource(in), letters: b.logical.deadLetters(policy)}
	n.source.Format.Value = rawFormat
	id, width := IngressID(in.Name.Value), b.width()
	if n := b.scale[id]; n > 0 {
		width = n
	}
	at := b.source(id, width, schema.Raw(), n.letters, b.placer.sourceConfig(n))
	router := jobgraph.Operator{
		ID: routerPrefix + in.Name.Value, Kind: ingress.Kind, Inputs: []string{schema.Raw().String()}, Outputs: []string{message},
		Upstream: []jobgraph.Port{{Operator: at.operator}}, Config: encode(ingressConfig(in, n.letters)),
	}
	if n.letters {
		router.Outputs = append(router.Outputs, deadletter.Schema.String())
	}
	s := &b.plan.Graph.Stages[at.stage]
	s.Operators = append(s.Operators, router)
	at.operator = len(s.Operators) - 1
	if n.letters {
		b.letter(at, ingress.DeadLetters)
	}
	b.entries = append(b.entries, at)
}

// messages places the source of what comes through the API. Its topic has one partition.
func (b *stageBuilder) messages() {
	letters := b.app.letters
	b.entries = append(b.entries, b.source(MessagesID, 1, functions.Message, letters, source.Config{
		Connector: connectors.Topic, DeadLetters: letters, Options: encode(map[string]any{"topic": b.topicName(b.plan.Messages)}),
	}))
}

// workflowIdleMs is the idle timeout of the sources of workflows, whose timers wait until a backlog has been read.
const workflowIdleMs = 100

func (b *stageBuilder) source(id string, parallelism int, rows *schema.Schema, letters bool, config source.Config) place {
	if slices.ContainsFunc(b.app.types, func(t statefulType) bool { return t.function.Workflow != nil }) {
		config.IdleMs, config.StartActive = workflowIdleMs, true
	}
	op := jobgraph.Operator{ID: id, Kind: kindSource, Config: encode(config), Outputs: []string{rows.String()}}
	if letters {
		op.Outputs = append(op.Outputs, deadletter.Schema.String())
	}
	at := b.placer.stage(id, parallelism, op)
	if letters {
		b.letter(at, 1)
	}
	return at
}

// enter leads messages from outside into the stage.
func (b *stageBuilder) enter(at place) {
	b.plan.Graph.Edges = append(b.plan.Graph.Edges, jobgraph.Edge{
		From: at.stage, Operator: at.operator, To: b.stage, Input: fromOutside, Partitioning: jobgraph.Hash, Key: []string{functions.KeyColumn}, Schema: message,
	})
}

// letter leads dead letters of an operator to their sink.
func (b *stageBuilder) letter(at place, output int) {
	b.letters = append(b.letters, letterOutput{at, output})
}

func sinkOf(kind string, g connector.Guarantee, options map[string]any) sink.Config {
	return sink.Config{Connector: kind, Guarantee: g, Options: encode(options)}
}

// recoverable reports whether the type is a workflow of ABI 1.6 or later.
func (t statefulType) recoverable() bool {
	return t.function.Workflow != nil && t.module.Manifest.ABI.Minor >= abi.RecoveryMinor
}
