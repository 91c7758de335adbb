package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/statefun/egressrows"
	"github.com/weirstream/weir/platform/engine/operator/statefun/ingress"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/customwindow"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/functions"
)

// Operators and stateful functions exchange rows through an ingress with an input and an egress with an output. Each
// of these is a node of the logical plan:
//
//	operator ── router ──► functions stage ── egress node ──► operator

// functionsWidth returns the parallelism of the functions stage.
func (l *logical) functionsWidth() int {
	return cmp.Or(l.scale[FunctionsStage], l.file.Functions.Parallelism, l.width())
}

// addEgressNodes adds a node for each egress with an output, so that operators and sinks can read it by name.
func (l *logical) addEgressNodes() {
	f := l.file.Functions
	for i := range f.Egress {
		e := &f.Egress[i]
		if e.Output.Value == "" {
			continue
		}
		n := &node{name: e.Output.Value, pos: e.Output.Pos, egress: e, parallelism: l.functionsWidth(), letters: l.deadLetters(f.Errors), done: true}
		n.Kind, n.Config = egressrows.Kind, egressrows.Config{DeadLetters: n.letters}
		if columns, err := schema.Parse(e.Columns.Value); err != nil {
			reason, hint := explainColumns(err)
			l.problem(e.Columns.Pos, hint, "invalid columns for egress %s: %s", e.ID.Value, reason)
		} else {
			n.Outputs = []native.Stream{{Schema: columns}}
		}
		if l.byName[n.name] != nil {
			l.problem(n.pos, "choose a different name", "duplicate name %q", n.name)
		}
		l.add(n)
	}
}

// addRouter adds the node that converts the input of an ingress to messages.
func (l *logical) addRouter(a *application, in *pipelinespec.Ingress) {
	from, ok := l.port(in.Input)
	if !ok {
		return
	}
	rows := from.node.Outputs[from.output]
	column, _, _ := strings.Cut(in.Field.Value, ".")
	switch {
	case rows.Changelog:
		l.problem(in.Input.Pos, "convert the input with a project operator that sets kind_column", "ingress %s requires append-only input, but %s produces retractions", in.Name.Value, portName(from))
	case column == "":
		l.problem(in.Pos, "add 'id: {field: COLUMN}' to the ingress", "ingress %s cannot use the record key as the function ID, because its input rows have no record key", in.Name.Value)
	case rows.Schema.Index(column) < 0:
		l.problem(in.Field.Pos, nearest.Suggest(column, rows.Schema.Names()), "ingress %s: %s has no column %q", in.Name.Value, portName(from), column)
	case from.node.readsEgress(false, map[*node]bool{}):
		l.problem(in.Input.Pos, "break the cycle by sending the messages through a topic", "ingress %s creates a cycle: its input %s depends on the output of the same functions that it sends messages to", in.Name.Value, portName(from))
	}
	letters := l.deadLetters(cmp.Or(in.Errors, a.Errors))
	config := ingressConfig(in, letters)
	config.Rows = true
	n := &node{
		name: routerPrefix + in.Name.Value, pos: in.Pos, parallelism: from.node.parallelism,
		inputs: []port{from}, letters: letters, done: true,
	}
	n.Kind, n.Config, n.Outputs = ingress.Kind, config, []native.Stream{{Schema: functions.Message}}
	l.nodes, a.routers = append(l.nodes, n), append(a.routers, n)
}

// readsEgress reports whether any rows of a node come from an egress, or with only set, whether all of them do. known
// caches the results.
func (n *node) readsEgress(only bool, known map[*node]bool) bool {
	if reads, ok := known[n]; ok {
		return reads
	}
	known[n] = false // an invalid pipeline can have cycles
	egresses := 0
	for _, in := range n.inputs {
		if in.node != nil && in.node.readsEgress(only, known) {
			egresses++
		}
	}
	known[n] = n.egress != nil || egresses > 0 && (!only || egresses == len(n.inputs))
	return known[n]
}

// checkWatermarks rejects the operators that would wait forever, because stateful functions produce no watermarks.
func (l *logical) checkWatermarks() {
	known := map[*node]bool{}
	for _, n := range l.nodes {
		if n.needsWatermarks() && n.readsEgress(true, known) {
			l.problem(n.pos, "use processing time or a count window, or write the functions' output to a topic and read from that topic",
				"operator %s requires event time, but its input comes from stateful functions, which produce no watermarks", strings.TrimPrefix(n.name, windowPrefix))
		}
	}
}

func (n *node) needsWatermarks() bool {
	switch c := n.Config.(type) {
	case windowagg.Config:
		return !c.Clock
	case customwindow.Config:
		return c.NeedsWatermarks()
	}
	if n.function != nil {
		return slices.ContainsFunc(n.function.Timers, func(t manifest.Timer) bool { return t.Kind == manifest.EventTime })
	}
	return n.Kind == sessionagg.Kind || n.Kind == equijoin.IntervalKind
}
