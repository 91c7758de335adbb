package planner

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// castPrefix begins the ids of the projections that the planner puts in front of functions.
const castPrefix = "cast."

// fit checks that the columns which a function declares come. Where they come
// in narrower types it puts a projection in front that widens them.
func (l *logical) fit(pos pipelinespec.Pos, from port, n *node, input int) port {
	f, out := n.function, from.node.Outputs[from.output]
	if out.Changelog && !n.module.Manifest.Needs(f, abi.CapabilityChangelog) {
		l.problem(pos, fmt.Sprintf("set 'emit: updates' on %s, or change the function to accept changelog input", portName(from)), "%s produces retractions, but function %s does not support them", portName(from), f.Name)
	}
	name, typeName := portName(from), schema.Type.String
	if n.operator.Relational {
		name, typeName = "the query", sqlTypeName
		from = l.required(pos, from, n, input)
		out = from.node.Outputs[from.output]
	}
	have, want := out.Schema, f.Inputs[input].Schema()
	casts := map[string]string{}
	problems := len(l.problems)
	for i := range want.Fields {
		w := want.Fields[i]
		at := have.Index(w.Name)
		if at < 0 {
			l.problem(pos, nearest.Suggest(w.Name, have.Names()), "input %s of function %s requires column %s of type %s, but %s has no such column", f.Inputs[input].Name, f.Name, w.Name, typeName(w.Type), name)
			continue
		}
		h := have.Fields[at].Type
		relaxed := h
		relaxed.Nullable = h.Nullable || w.Type.Nullable
		switch {
		case relaxed.Equal(&w.Type): // a view will do
		case project.Widens(h, w.Type):
			casts[w.Name] = w.Type.String()
		default:
			l.problem(pos, fmt.Sprintf("declare the column as %s in the source, or change the function%s", typeName(w.Type), digits(n.module.Manifest, w.Type)), "input %s of function %s requires column %s to have type %s, but in %s it has type %s", f.Inputs[input].Name, f.Name, w.Name, typeName(w.Type), name, typeName(h))
		}
	}
	if len(casts) == 0 || len(l.problems) > problems {
		return from
	}
	return l.cast(from, n, input, casts)
}

// sqlTypeName returns a column type as SQL spells it, including NOT NULL.
func sqlTypeName(t schema.Type) string {
	if of, err := sqltype.FromColumn(t); err == nil {
		return of.String()
	}
	return t.String()
}

// digits tells where those of a decimal are said, to whoever has not said them.
func digits(m *manifest.Manifest, t schema.Type) string {
	if !strings.HasPrefix(m.SDK, "go/") || !strings.Contains(t.String(), "decimal(38,9)") {
		return ""
	}
	return ": the precision and scale of a decimal are set in its field tag, as in `weir:\"price,decimal(10,2)\"`"
}

// cast makes a projection that widens the named columns and keeps all others,
// because dead letters show whole rows.
func (l *logical) cast(from port, n *node, input int, casts map[string]string) port {
	out := from.node.Outputs[from.output]
	var c project.Config
	for _, name := range out.Schema.Names() {
		c.Columns = append(c.Columns, project.Column{Column: name, Cast: casts[name]})
	}
	cast := &node{
		name: fmt.Sprintf("%s%s.%d", castPrefix, n.name, input), pos: n.pos,
		parallelism: from.node.parallelism, inputs: []port{from}, done: true,
	}
	p, err := project.Plan(c, []native.Input{from.input()}, nil)
	if err != nil {
		l.problem(n.pos, "", "operator %s: %v", n.name, err)
		return from
	}
	cast.adopt(project.Kind, &p)
	cast.derive()
	return port{node: cast}
}
