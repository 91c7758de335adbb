package planner

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/nearest"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// node is a node of the physical plan, with what the planner requires to resolve and place it.
type node struct {
	physical.Node
	name        string
	pos         pipelinespec.Pos
	line        int // of the SQL statement that it belongs to; 0 if unknown
	source      *pipelinespec.Source
	operator    *pipelinespec.Operator
	sink        *pipelinespec.Sink
	egress      *pipelinespec.Egress // whose records it decodes
	deferred    bool                 // of a sink that waits for checkpoints
	chosen      connector.SinkPlan   // of a sink; an empty guarantee is as the file says
	commitKey   string               // of a sink; see connector.SinkTraits
	parallelism int
	alone       bool // it runs in the one task that reads a source of one part
	inputs      []port
	table       *node // what others read in its place: see table and remember
	checked     *node // of a source: its rows without unmatched retractions
	window      *node // buffers the windows of a window function
	letters     bool  // it may have dead letters, which are its last output
	module      Module
	function    *manifest.Function
	endpoints   map[string]endpoint.Config
	awaiting    []awaitingScalar
	modules     []string // digests of those whose functions its expressions call
	external    []string // the calls in its expressions that run in a process
	adapts      *node    // the stateful operator whose output this projection adapts
	replaced    bool     // others stand in for it
	keeps       bool     // it handles the broadcast inputs of function, for one that reads what they write
	derived     bool     // its outputs have their properties

	encodesChanges bool // its rows come from TO_CHANGELOG, so their order matters although they are inserts
	flow           flow
	ordersUpserts  bool     // it selects the last row of each key of a sink
	partitionBy    []string // the columns by which the input of a node without a key is hashed

	declared   *jobgraph.Declaration // see jobgraph.Operator
	done, busy bool                  // while outputs are resolved
}

// port is an output of a node.
type port struct {
	node   *node
	output int
}

func (p port) stream() *native.Stream { return p.node.Output(p.output) }

// input describes a port to the operator that reads it.
func (p port) input() native.Input {
	in := *p.stream()
	in.Name = portName(p)
	return in
}

// adopt makes n the operator that a Plan function has described.
func (n *node) adopt(kind string, p *native.Plan) {
	n.Kind, n.Config, n.Key, n.State, n.Outputs = kind, p.Config, p.Key, p.State, p.Outputs()
}

// derive sets the properties of the node's outputs. Its inputs and its parallelism must be final.
func (n *node) derive() {
	if len(n.Outputs) == 0 || slices.ContainsFunc(n.inputs, func(in port) bool { return in.node == nil }) {
		return // a problem has been reported
	}
	n.Inputs, n.derived = nil, true
	for _, in := range n.inputs {
		n.Inputs = append(n.Inputs, *in.stream())
	}
	n.Redistributed = len(n.inputs) > 0 && n.inputs[0].node.parallelism != n.parallelism
	n.Derive()
	for i := 0; n.operator != nil && i < min(len(n.operator.AlternateKeys), pipelinespec.MaxAlternateKeys); i++ {
		n.Outputs[0].Keys = append(n.Outputs[0].Keys, native.Key{Columns: n.operator.AlternateKeys[i], Origin: native.Alternate})
	}
}

// logical is a pipeline whose names are resolved.
type logical struct {
	file   *pipelinespec.Pipeline
	world  World
	scale  Scale
	meter  *budget.Meter
	nodes  []*node // sources and operators in the order of the file, then sinks
	byName map[string]*node
	// processes are the digests of the modules that run in a process.
	processes []string
	// functions are the pipeline's stateful functions; nil: it has none.
	functions *application
	problems  []pipelinespec.Problem
	warnings  []pipelinespec.Problem
}

func (l *logical) problem(pos pipelinespec.Pos, hint, format string, args ...any) {
	l.problems = append(l.problems, pipelinespec.Problem{Pos: pos, Message: fmt.Sprintf(format, args...), Hint: hint})
}

func resolve(meter *budget.Meter, f *pipelinespec.Pipeline, w World, scale Scale) *logical {
	l := &logical{file: f, world: w, scale: scale, meter: meter, byName: map[string]*node{}}
	width := l.width()
	for _, written := range f.Sources {
		s := &written
		shorten(&s.Connector, &s.Options, &s.Topic, &s.File)
		n := &node{name: s.Name.Value, pos: s.Pos, line: s.Line, source: s, parallelism: width, letters: l.deadLetters(s.Errors)}
		if s.Alone {
			n.parallelism, n.alone = 1, true
		}
		l.add(n)
	}
	for i := range f.Operators {
		o := &f.Operators[i]
		n := &node{name: o.Name.Value, pos: o.Pos, line: o.Line, operator: o, parallelism: width, letters: l.deadLetters(o.Errors)}
		if o.Parallelism > 0 {
			n.parallelism = o.Parallelism
		}
		l.add(n)
	}
	for _, written := range f.Sinks {
		s := &written
		whole := writesOneFile(s)
		shorten(&s.Connector, &s.Options, &s.Topic, &s.File)
		n := &node{name: s.Name.Value, pos: s.Pos, line: s.Pos.Line, sink: s, parallelism: width}
		switch {
		case s.Parallelism > 0:
			n.parallelism = s.Parallelism
		case whole && f.Follows != (pipelinespec.Range{}): // one task writes it, however many there are before
			n.parallelism = 1
		}
		l.nodes = append(l.nodes, n)
	}
	for _, n := range l.nodes {
		if width, ok := scale[n.id()]; ok {
			n.parallelism = width
		}
	}
	if f.Functions != nil {
		l.addEgressNodes()
	}
	for _, n := range l.nodes {
		if n.name == deadLetterStage {
			l.problem(n.pos, "choose another name", "the name %s is reserved for the dead-letter sink", n.name)
		}
		l.node(n)
	}
	l.prune()
	if f.Functions != nil {
		l.application()
		l.checkWatermarks()
	}
	l.resolveEndpoints()
	if f.Functions != nil && len(f.Sources)+len(f.Operators)+len(f.Sinks) == 0 {
		return l // functions are a whole pipeline
	}
	if len(f.Sources) == 0 && !slices.ContainsFunc(l.nodes, func(n *node) bool { return n.egress != nil }) {
		l.problem(pipelinespec.Pos{Line: 1, Column: 1}, "add sources:", "the pipeline has no source")
	}
	feedsFunctions := f.Functions != nil && slices.ContainsFunc(f.Functions.Ingress, func(in pipelinespec.Ingress) bool { return in.Input.Value != "" })
	if len(f.Sinks) == 0 && !feedsFunctions && !slices.ContainsFunc(f.Operators, func(o pipelinespec.Operator) bool { return o.Relational && o.Kind.Value == view.Kind }) {
		l.problem(pipelinespec.Pos{Line: 1, Column: 1}, "add sinks:", "the pipeline has no sink")
	}
	return l
}

// width is the parallelism of whatever has none of its own.
func (l *logical) width() int {
	if l.file.Parallelism == 0 {
		return DefaultParallelism
	}
	return l.file.Parallelism
}

// id is the operator's in the job graph.
func (n *node) id() string {
	if n.sink != nil {
		return SinkID(n.name)
	}
	return n.name
}

// SinkID is the operator id of a sink: an operator and its sink may bear one name.
func SinkID(name string) string { return sinkPrefix + name }

func (l *logical) add(n *node) {
	l.nodes = append(l.nodes, n)
	l.byName[n.name] = n
}

func (l *logical) deadLetters(p pipelinespec.Policy) bool {
	if p == "" {
		p = l.file.Errors
	}
	return p != pipelinespec.Fail
}

// node resolves a node after what it reads from; a cycle is found on the way.
func (l *logical) node(n *node) {
	if n.done {
		return
	}
	if n.busy {
		l.problem(n.pos, "only stateful functions can form cycles; route this cycle through a topic", "operator %s is part of a cycle", n.name)
		n.done = true
		return
	}
	n.busy = true
	switch {
	case n.source != nil:
		l.source(n)
	case n.operator != nil:
		l.operator(n)
	default:
		l.sink(n)
	}
	if n.steady(); n.operator != nil {
		n.derive()
	}
	l.meter.Step(1 + n.Output(0).Schema.Len())
	n.busy, n.done = false, true
}

func (l *logical) source(n *node) {
	s := n.source
	var columns *schema.Schema
	format := s.Format.Value
	switch {
	case s.Columns.Value == "" && format != "" && format != "raw":
		l.problem(n.pos, "add columns: name:type,…", "source %s uses format %s, which requires columns", n.name, format)
	case s.Columns.Value != "":
		parsed, err := schema.Parse(s.Columns.Value)
		if err != nil {
			reason, hint := explainColumns(err)
			l.problem(s.Columns.Pos, hint, "invalid columns for source %s: %s", n.name, reason)
			break
		}
		columns = parsed
	}
	if s.Topic.Value != "" {
		l.topic(s.Topic)
	}
	kind, options := l.sourceOptions(s)
	traits, _, why := physical.SourceTraits(kind, encode(options), columns) // checkOptions reports invalid options
	switch {
	case columns == nil && traits.Columns != nil:
		columns = traits.Columns
	case columns == nil:
		columns = schema.Raw()
	}
	if c := s.EventTime.Column; c.Value != "" {
		i := columns.Index(c.Value)
		switch {
		case i < 0:
			l.problem(c.Pos, nearest.Suggest(c.Value, columns.Names()), "event_time: source %s has no column %q", n.name, c.Value)
		case columns.Fields[i].Type.Kind != schema.Timestamp:
			l.problem(c.Pos, "declare the column with the type timestamp", "event_time: column %s has type %s, but a timestamp is required", c.Value, columns.Fields[i].Type)
		}
	}
	n.Kind, n.Config, n.DeclaredMode = kindSource, eventTimeConfig(s), true
	n.Outputs = []native.Stream{{Schema: columns, Changelog: traits.Mode != connector.Append}}
	n.derive()
	spec, err := connectors.SourceSpec(kind)
	l.checkOptions(optionsAt{n.pos, s.Places, spec}, named(s.Connector, err), options)
	l.mistakes(optionsAt{n.pos, s.Places, spec}, why)
	if traits.Mode == connector.Upsert && why == nil {
		l.table(n, traits.Key)
	}
	if kind == viewsource.Name && why == nil {
		l.mirror(n, columns)
	}
}

func (l *logical) topic(t pipelinespec.Text) {
	if _, ok := l.world.Topic(t.Value); !ok {
		hint := fmt.Sprintf("create it with: weir topic create %s --partitions 8", t.Value)
		if near := nearest.DidYouMean(t.Value, l.world.TopicNames()); near != "" {
			hint = near + " or " + hint
		}
		l.problem(t.Pos, hint, "topic %q not found", t.Value)
	}
}

func (l *logical) operator(n *node) {
	o := n.operator
	if o.Function.Value == "" {
		l.native(n)
		return
	}
	name := o.Module
	if name.Value == "" {
		name = l.file.Module
	}
	if name.Value == "" {
		l.problem(n.pos, "add 'module: NAME' to the operator or to the pipeline", "operator %s specifies a function but no module", n.name)
		return
	}
	m, ok := l.module(name)
	if !ok {
		return
	}
	f, ok := l.functionOf(m, o.Function)
	if !ok {
		return
	}
	l.checkFunctionSecrets(n.pos, o.Config)
	n.module, n.function = m, f
	n.Kind, n.Config, n.DeclaredMode = udf.Kind, udf.Config{}, true // the configuration is completed when the node is placed
	for i := range f.Outputs {
		// What a function that handles changes gives out are changes.
		out := native.Stream{Schema: f.Outputs[i].Schema(), Changelog: m.Manifest.Needs(f, abi.CapabilityChangelog)}
		if i > 0 {
			out.Name = f.Outputs[i].Name
		}
		n.Outputs = append(n.Outputs, out)
	}
	defer l.placeAwaiting(n)
	if o.Window != nil {
		l.customWindow(n)
		return
	}
	if len(o.Key) > 0 {
		l.problem(o.Key[0].Pos, "remove the 'key' field; to use another column as the key, rename that column upstream", "cannot set a key for function %s, because the function already declares one", f.Name)
	}
	l.functionInputs(n, f)
	l.gives(n)
}

func (l *logical) functionOf(m Module, name pipelinespec.Text) (*manifest.Function, bool) {
	f := m.Manifest.Function(name.Value)
	if m.Manifest.Model != nil {
		l.problem(name.Pos, "declare it with CREATE MODEL, and call it with ML_PREDICT", "module %s is an ONNX model, which has no functions", m.Name)
	} else if f == nil {
		var names []string
		for i := range m.Manifest.Functions {
			names = append(names, m.Manifest.Functions[i].Name)
		}
		l.problem(name.Pos, nearest.Suggest(name.Value, names), "module %s has no function %q", m.Name, name.Value)
	}
	return f, f != nil
}

func (l *logical) module(name pipelinespec.Text) (Module, bool) {
	m, ok := l.world.Module(ModuleName(name.Value))
	if !ok {
		file := "FILE.wasm"
		if pipelinespec.IsModuleFile(name.Value) {
			file = name.Value
		}
		hint := "push it with: weir module push " + file
		if others := nearest.DidYouMean(ModuleName(name.Value), l.world.ModuleNames()); others != "" {
			hint = others + " or " + hint
		}
		l.problem(name.Pos, hint, "module %q not found", ModuleName(name.Value))
	} else {
		l.useProcess(m, name.Pos)
	}
	return m, ok
}

// functionInputs wires the function's inputs by name, or its only one without.
func (l *logical) functionInputs(n *node, f *manifest.Function) {
	o := n.operator
	n.inputs = make([]port, len(f.Inputs))
	var names []string
	index := map[string]int{}
	for i := range f.Inputs {
		names = append(names, f.Inputs[i].Name)
		index[f.Inputs[i].Name] = i
	}
	for k, in := range o.Inputs {
		i := k
		if in.Name.Value != "" {
			var ok bool
			if i, ok = index[in.Name.Value]; !ok {
				l.problem(in.Name.Pos, nearest.Suggest(in.Name.Value, names), "function %s has no input %q", f.Name, in.Name.Value)
				continue
			}
		}
		if i >= len(f.Inputs) {
			l.problem(in.From.Pos, "its inputs are "+strings.Join(names, ", "), "function %s takes at most %d inputs", f.Name, len(f.Inputs))
			continue
		}
		if in.Broadcast && !f.Inputs[i].Broadcast {
			l.problem(in.From.Pos, "declare the input with weir.Broadcast, or remove the broadcast setting", "input %s of function %s is not a broadcast input", f.Inputs[i].Name, f.Name)
		}
		from, ok := l.inputOf(n, in.From)
		if !ok {
			continue
		}
		n.inputs[i] = l.fit(in.From.Pos, from, n, i)
	}
	for i := range n.inputs {
		if n.inputs[i].node == nil && len(l.problems) == 0 {
			l.problem(n.pos, "add the input to the operator's 'inputs' field", "input %s of function %s is not connected", f.Inputs[i].Name, f.Name)
		}
		if f.Keyed() {
			n.Key = append(n.Key, f.Inputs[i].Key)
		}
	}
	if f.PlainInputs() < len(f.Inputs) {
		l.broadcast(n)
	}
}

func (l *logical) sink(n *node) {
	s := n.sink
	if s.Topic.Value != "" {
		l.topic(s.Topic)
	}
	kind, options := l.sinkOptions(s)
	spec, err := connectors.SinkSpec(kind)
	l.checkOptions(optionsAt{n.pos, s.Places, spec}, named(s.Connector, err), options)
	l.checkStandardOutput(s)
	from, ok := l.output(s.Input)
	if !ok {
		return
	}
	n.inputs = []port{from}
	columns := from.node.Outputs[from.output].Schema
	for _, column := range connector.KeyColumns(s.Key.Value, columns) {
		if columns.Index(column) < 0 {
			l.problem(s.Key.Pos, nearest.Suggest(column, columns.Names()), "sink %s: %s has no column %q", n.name, portName(from), column)
			return
		}
	}
	l.choose(n, kind, options, columns, from.node.Outputs[from.output].Changelog)
	from = l.asked(n, from)
	n.inputs[0] = from
	if n.chosen.Mode != connector.Append && from.node.Outputs[from.output].Changelog {
		n.inputs[0] = l.gather(n, from)
	}
}

// writesOneFile reports whether a sink writes a single file. A file:// URI always names a directory, as in Flink.
func writesOneFile(s *pipelinespec.Sink) bool {
	return s.File.Value != "" && !strings.HasSuffix(s.File.Value, "/") && !strings.HasPrefix(s.File.Value, "file:/")
}

// checkStandardOutput rejects exactly-once delivery to standard output.
func (l *logical) checkStandardOutput(s *pipelinespec.Sink) {
	if s.File.Value != "-" || connector.Guarantee(s.Guarantee.Value) == connector.AtLeastOnce {
		return
	}
	pos := s.File.Pos
	if s.Guarantee.Value != "" {
		pos = s.Guarantee.Pos
	}
	l.problem(pos, fmt.Sprintf("set 'guarantee' to %s, or write to a file", connector.AtLeastOnce),
		"sink %s: standard output does not support %s", s.Name.Value, connector.ExactlyOnce)
}

// ModuleName is the name that a module has on the server: that of a file is its
// base name.
func ModuleName(text string) string {
	if pipelinespec.IsModuleFile(text) {
		base := path.Base(strings.ReplaceAll(text, "\\", "/"))
		return strings.TrimSuffix(base, path.Ext(base))
	}
	return text
}

func orElse(text, fallback string) string {
	if text == "" {
		return fallback
	}
	return text
}
