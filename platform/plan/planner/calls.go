package planner

import (
	"errors"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// A query declares the argument and return types of its functions, and casts its values to them. The module has its own
// types. This file converts between the two.

// callee is a function that expressions of an operator call.
type callee struct {
	*manifest.Function
	takes []sqltype.Type
	gives sqltype.Type
}

// calls plans a calc whose expressions call UDFs.
func (l *logical) calls(n *node, in native.Input) {
	c, err := native.ConfigAs[calc.Config](n.written())
	if err != nil {
		l.refused(n, err)
		return
	}
	callees := map[string]*callee{}
	out := udf.CalcConfig{Functions: map[string]udf.Config{}}
	before := len(l.problems)
	for _, call := range n.operator.Calls {
		m, ok := l.module(call.Module)
		if !ok {
			continue
		}
		if len(call.ModelOutputs) > 0 {
			out.Functions[call.Name], n.modules = l.localModel(call, m, &c), append(n.modules, m.Digest)
			continue
		}
		f, ok := l.functionOf(m, call.Function)
		if !ok {
			continue
		}
		if err := udf.CheckScalar(f); err != nil {
			l.problem(call.Function.Pos, "if the function is a table function, use FROM "+f.Name+"(TABLE …)", "function %s is not a scalar function: %v", f.Name, err)
			continue
		}
		known, err := calleeOf(f)
		if err != nil {
			l.problem(call.Function.Pos, "", "function %s: %v", f.Name, err)
			continue
		}
		callees[call.Name] = known
		out.Functions[call.Name] = udf.Config{
			Module: m.Digest, Function: f.Name, Endpoints: l.scalarEndpoints(n, call, f), SeparateCalls: call.SeparateCalls,
			CallTimeoutMs: call.Limits.CallTimeout.Milliseconds(), MemoryPages: uint32(call.Limits.MemoryMiB) * pagesPerMiB,
		}
		if n.modules = append(n.modules, m.Digest); m.Manifest.Process != nil {
			n.external = append(n.external, call.Name)
		}
		for _, e := range expressionsOf(&c) {
			e.Calls(func(at *expr.Node) {
				if at.Name == call.Name && len(l.problems) == before {
					l.declared(call, known, at)
				}
			})
		}
	}
	if len(l.problems) > before {
		return
	}
	c.Where, c.Columns = converted(c.Where, callees), slices.Clone(c.Columns)
	for i := range c.Columns {
		c.Columns[i].Value = converted(c.Columns[i].Value, callees)
	}
	out.Config = c
	kind, key := udf.CalcKind, ""
	if n.operator.Kind.Value == udf.AwaitCalcKind {
		kind, key = udf.AwaitCalcKind, n.operator.Key[0].Value
	}
	p, err := planCalls(kind, out, in, []string{key})
	if err != nil {
		l.refused(n, err)
		return
	}
	n.adopt(kind, &p)
}

// planCalls plans a calc whose functions have been resolved. Only an awaiting calc has a key.
func planCalls(kind string, c udf.CalcConfig, in native.Input, key []string) (native.Plan, error) {
	p, err := c.Plan(in, func(*expr.Node) (expr.Callee, error) { return nil, nil })
	if err != nil {
		return p, err
	}
	c.Config = p.Config.(calc.Config)
	if p.Config = c; kind == udf.AwaitCalcKind {
		p = udf.PlanAwaitCalc(p, c, in, key)
	}
	return p, nil
}

func expressionsOf(c *calc.Config) []*expr.Node {
	out := []*expr.Node{c.Where}
	for _, column := range c.Columns {
		out = append(out, column.Value)
	}
	return out
}

func calleeOf(f *manifest.Function) (*callee, error) {
	c := &callee{Function: f}
	for _, field := range f.Signature().Inputs[0].Fields {
		t, err := sqltype.FromColumn(field.Type)
		if err != nil {
			return nil, err
		}
		c.takes = append(c.takes, t)
	}
	var err error
	c.gives, err = sqltype.FromColumn(f.Signature().Outputs[0].Fields[0].Type)
	return c, err
}

// Declaration returns a function's SQL signature, or an empty string if SQL cannot call it.
func Declaration(f *manifest.Function, aggregate bool) string {
	if f.Aggregate != nil {
		if !aggregate {
			return ""
		}
		takes, gives := f.Signature().Inputs[0].Fields[1].Type, f.Signature().Outputs[0].Fields[1].Type
		columns, err1 := columnsOf([]*schema.Schema{{Fields: valuesOf(takes)}})
		of, err2 := sqltype.FromColumn(gives)
		if err1 != nil || err2 != nil {
			return ""
		}
		return "(" + columns + ") RETURNS " + of.Plain() + " WITH STATE"
	}
	if udf.CheckScalar(f) != nil {
		columns, err := columnsOf(f.Signature().Outputs)
		if err != nil {
			return ""
		}
		return " RETURNS TABLE (" + columns + ")"
	}
	takes := f.Signature().Inputs
	if t := takes[0].Fields[0].Type; aggregate && len(takes[0].Fields) == 1 && t.Kind == schema.List {
		takes = []*schema.Schema{{Fields: valuesOf(t)}}
	}
	columns, err := columnsOf(takes)
	if err != nil {
		return ""
	}
	gives, err := sqltype.FromColumn(f.Signature().Outputs[0].Fields[0].Type)
	if err != nil {
		return ""
	}
	return "(" + columns + ") RETURNS " + gives.Plain()
}

// valuesOf returns the arguments that one element of a list contains.
func valuesOf(list schema.Type) []schema.Field {
	if list.Elem.Kind == schema.Struct {
		return list.Elem.Fields
	}
	return []schema.Field{{Name: "x", Type: *list.Elem}}
}

// columnsOf returns the columns of the first schema, as SQL declares them.
func columnsOf(schemas []*schema.Schema) (string, error) {
	if len(schemas) == 0 {
		return "", errors.New("the function does not declare a schema")
	}
	var out []string
	for _, f := range schemas[0].Fields {
		t, err := sqltype.FromColumn(f.Type)
		if err != nil {
			return "", err
		}
		out = append(out, "`"+strings.ReplaceAll(f.Name, "`", "``")+"` "+t.Plain())
	}
	return strings.Join(out, ", "), nil
}

// declared checks the types that a query declares for a function against the module's. Arguments and the result can be
// widened, and a DECIMAL is rounded to its declared type.
func (l *logical) declared(call pipelinespec.Call, f *callee, at *expr.Node) {
	hint := "use CREATE FUNCTION "
	if call.Aggregate {
		hint = "use CREATE AGGREGATE FUNCTION "
	}
	hint += f.Name + Declaration(f.Function, call.Aggregate)
	if len(at.Args) != len(f.takes) {
		l.problem(call.Function.Pos, hint, "function %s takes %d argument(s), but is declared with %d", f.Name, len(f.takes), len(at.Args))
		return
	}
	for i, a := range at.Args {
		rounded := l.file.SQL && a.Type.Kind == sqltype.Decimal && !scalar.Holds(f.takes[i], a.Type)
		if rounded || !becomes(a.Type, f.takes[i]) {
			l.problem(call.Function.Pos, hint, "function %s expects type %s for argument %d, but the declaration specifies %s", f.Name, f.takes[i].Plain(), i+1, a.Type.Plain())
		}
	}
	if !becomes(f.gives, at.Type) {
		l.problem(call.Function.Pos, hint, "function %s returns %s, but is declared to return %s", f.Name, f.gives.Plain(), at.Type.Plain())
	}
}

func becomes(from, to sqltype.Type) bool {
	if from.Kind == sqltype.Decimal && to.Kind == sqltype.Decimal {
		return true
	}
	a, err1 := from.Null().Columns()
	b, err2 := to.Null().Columns()
	return err1 == nil && err2 == nil && (project.Widens(a, b) || from.Kind.Nested() && expr.Alike(&a, &b))
}

// converted gives calls the module's types, and casts their arguments and results.
func converted(n *expr.Node, callees map[string]*callee) *expr.Node {
	if n == nil || n.Op != expr.OpCall {
		return n
	}
	out := *n
	out.Args = make([]*expr.Node, len(n.Args))
	for i, a := range n.Args {
		out.Args[i] = converted(a, callees)
	}
	f := callees[n.Name]
	if f == nil {
		return &out
	}
	for i, a := range out.Args {
		out.Args[i] = cast(a, f.takes[i])
	}
	out.Type = f.gives.Or(n.Type.Nullable || f.gives.Nullable)
	return cast(&out, n.Type)
}

// cast converts between types that are known to be castable, so it cannot fail.
func cast(n *expr.Node, to sqltype.Type) *expr.Node {
	if to.Kind.Nested() {
		return expr.As(n, to.Or(n.Type.Nullable)) // the types are equivalent
	}
	out, err := expr.Cast(n, to.Or(n.Type.Nullable), "UTC")
	if err != nil {
		panic("planner: " + err.Error())
	}
	return out
}

// calcOf returns the configuration of a stateless operator that computes columns with expressions.
func calcOf(n *node) (calc.Config, bool) {
	if c, ok := n.Config.(interface{ Calculation() calc.Config }); ok && len(n.State) == 0 {
		return c.Calculation(), true
	}
	return calc.Config{}, false
}
