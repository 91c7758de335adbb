package planner

import (
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/window/customwindow"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// port resolves "name" or "name.output" to the port that consumers read.
func (l *logical) port(t pipelinespec.Text) (port, bool) {
	p, ok := l.output(t)
	if !ok || p.output > 0 {
		return p, ok
	}
	if computes, _ := p.node.fickle(); computes && !l.file.KeptOperators { // those include the operator that stores the rows
		p.node = l.remember(p.node)
	}
	return p, true
}

// output is like port, but returns the operator's own output.
func (l *logical) output(t pipelinespec.Text) (port, bool) {
	if t.Value == "" {
		return port{}, false
	}
	name, side, _ := strings.Cut(t.Value, ".")
	n, ok := l.byName[name]
	if !ok {
		var names []string
		for known := range l.byName {
			names = append(names, known)
		}
		l.problem(t.Pos, nearest.Suggest(name, names), "unknown source or operator %q", name)
		return port{}, false
	}
	l.node(n)
	if n.source != nil && n.table != nil && side == "" {
		n = n.table
	}
	if n.window != nil && n.replaced {
		n = n.window
	}
	if len(n.Outputs) == 0 {
		return port{}, false // its problem has been reported
	}
	if side == "" || side == pipelinespec.UpsertsOutput && l.readsUpserts(n) {
		return port{node: n}, true
	}
	var names []string
	for ; n != nil; n = n.window {
		for i, out := range n.Outputs {
			if out.Name == side && i > 0 {
				return port{node: n, output: i}, true
			}
			if out.Name != "" {
				names = append(names, name+"."+out.Name)
			}
		}
	}
	hint := orElse(nearest.Suggest(t.Value, names), "remove the output name; this operator has no side outputs")
	if side == "late" {
		hint = "only a time window with late: output has this output"
	}
	l.problem(t.Pos, hint, "%s has no output %q", name, side)
	return port{}, false
}

func portName(p port) string {
	name := p.node.name
	if p.node.Kind == customwindow.Kind && p.node.Output(0).Changelog { // it replaces the window function's operator
		name = strings.TrimPrefix(name, windowPrefix)
	}
	if p.output == 0 {
		return name
	}
	return name + "." + p.node.Outputs[p.output].Name
}
