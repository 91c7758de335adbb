package planner

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// SQL columns are nullable by default, and the columns of most functions are not. A query's function therefore reads
// its rows through a calc, which turns a row with a NULL in such a column into a dead letter, like any row that lacks a
// required value.

// requiredPrefix starts the IDs of these operators.
const requiredPrefix = "required."

func (l *logical) required(pos pipelinespec.Pos, from port, n *node, input int) port {
	have, want := from.node.Outputs[from.output].Schema, n.function.Inputs[input].Schema()
	var c calc.Config
	needed := false
	for _, f := range have.Fields {
		t, err := sqltype.FromColumn(f.Type)
		if err != nil {
			return from // fit compares the types
		}
		value := expr.Column(f.Name, t)
		if i := want.Index(f.Name); i >= 0 && f.Type.Nullable && !want.Fields[i].Type.Nullable {
			needed = true
			if value, err = expr.Call("REQUIRED", "", value, expr.Text(f.Name+" of function "+n.function.Name)); err != nil {
				return from
			}
		}
		c.Columns = append(c.Columns, calc.Column{Name: f.Name, Value: value})
	}
	if !needed {
		return from
	}
	out := l.beside(fmt.Sprintf("%s%s.%d", requiredPrefix, n.name, input), calc.Kind, c, nil, from, pos, n.operator.Errors)
	if len(out.node.Outputs) == 0 {
		return from // the problem has been reported
	}
	return out
}

// gives checks the columns that a query expects against the output of its function.
func (l *logical) gives(n *node) {
	text := n.operator.Gives
	if text.Value == "" || len(n.Outputs) == 0 {
		return
	}
	declared, err := schema.Parse(text.Value)
	if err != nil {
		reason, hint := explainColumns(err)
		l.problem(text.Pos, hint, "invalid columns for function %s: %s", n.function.Name, reason)
		return
	}
	given := n.Outputs[0].Schema
	for _, want := range declared.Fields {
		i := given.Index(want.Name)
		if i < 0 {
			l.problem(text.Pos, nearest.Suggest(want.Name, given.Names()), "function %s does not return a column named %s; it returns %s", n.function.Name, want.Name, strings.Join(given.Names(), ", "))
			continue
		}
		have := given.Fields[i].Type
		if have.Nullable = have.Nullable || want.Type.Nullable; !have.Equal(&want.Type) {
			l.problem(text.Pos, "change the RETURNS clause to match the function in the module", "function %s returns column %s as %s, but RETURNS declares %s", n.function.Name, want.Name, sqlTypeName(given.Fields[i].Type), sqlTypeName(want.Type))
		}
	}
}
