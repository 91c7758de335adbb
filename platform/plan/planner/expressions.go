package planner

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// written is the configuration of a project operator in a pipeline file. Without expressions, it keeps its released
// operator kind.
type written struct {
	Columns    []json.RawMessage `json:"columns"`
	Where      json.RawMessage   `json:"where"`
	KindColumn string            `json:"kind_column"`
}

// computed is a column that an expression defines.
type computed struct {
	Value string `json:"value"`
	As    string `json:"as"`
}

// expressions converts a project operator with expressions to a calc. It returns false if there are none.
func expressions(raw json.RawMessage, inputs []native.Input) (native.Plan, bool, error) {
	var w written
	if json.Unmarshal(raw, &w) != nil {
		return native.Plan{}, false, nil //nolint:nilerr // planning the projection reports it
	}
	var where string
	has := json.Unmarshal(w.Where, &where) == nil && where != ""
	for _, c := range w.Columns {
		has = has || isComputed(c)
	}
	if !has || len(inputs) != 1 {
		return native.Plan{}, false, nil
	}
	if err := native.Decode(raw, &w); err != nil {
		return native.Plan{}, true, err
	}
	if w.KindColumn != "" {
		return native.Plan{}, true, native.Refuse("add a second project operator after this one", "kind_column cannot be combined with expressions")
	}
	in := columns{inputs[0].Schema}
	var c calc.Config
	if len(w.Where) > 0 && string(w.Where) != "null" {
		if where == "" {
			return native.Plan{}, true, native.Refuse(`use an expression such as where: "delay > 30 AND origin = 'OSL'"`, "a list of predicates cannot be used in an operator that also uses expressions")
		}
		condition, err := in.condition(where)
		if err != nil {
			return native.Plan{}, true, err
		}
		c.Where = condition
	}
	selected := w.Columns
	if len(selected) == 0 {
		for _, name := range in.Names() {
			b, _ := json.Marshal(name) // a string always encodes
			selected = append(selected, b)
		}
	}
	for _, column := range selected {
		out, err := columnOf(column, in)
		if err != nil {
			return native.Plan{}, true, err
		}
		c.Columns = append(c.Columns, out)
	}
	p, err := calc.Plan(c, inputs, nil)
	return p, true, err
}

func isComputed(column json.RawMessage) bool {
	var c computed
	return json.Unmarshal(column, &c) == nil && c.Value != ""
}

func columnOf(raw json.RawMessage, in columns) (calc.Column, error) {
	if isComputed(raw) {
		var c computed
		if err := native.Decode(raw, &c); err != nil {
			return calc.Column{}, err
		}
		if c.As == "" {
			return calc.Column{}, native.Refuse("add as: NAME", "the expression %q has no column name", c.Value)
		}
		value, err := in.bind(c.Value, (*scalar.Binder).Bind)
		return calc.Column{Name: c.As, Value: value}, err
	}
	var c project.Column
	if err := json.Unmarshal(raw, &c); err != nil {
		return calc.Column{}, err
	}
	if c.Cast != "" {
		return calc.Column{}, native.Refuse(fmt.Sprintf(`use {value: "CAST(%s AS BIGINT)", as: %s}`, c.Column, c.Column), "column %s: the 'cast' setting cannot be combined with expressions", c.Column)
	}
	at := in.Index(c.Column)
	if at < 0 {
		return calc.Column{}, native.Refuse(nearest.Suggest(c.Column, in.Names()), "the input has no column %q", c.Column)
	}
	if c.As == "" {
		c.As = c.Column
	}
	value, err := in.field(at)
	return calc.Column{Name: c.As, Value: value}, err
}

// condition parses a condition over the columns, such as "delay > 30".
func (c columns) condition(text string) (*expr.Node, error) {
	return c.bind(text, func(b *scalar.Binder, e syntax.Expr) (*expr.Node, *syntax.Error) { return b.Condition(e, "where") })
}

func (c columns) bind(text string, how func(*scalar.Binder, syntax.Expr) (*expr.Node, *syntax.Error)) (*expr.Node, error) {
	e, problem := syntax.ParseExpr(text)
	if problem == nil {
		var n *expr.Node
		if n, problem = how(&scalar.Binder{Scope: c, Zone: "UTC"}, e); problem == nil {
			if new(expr.Sizes).Of(n).Nodes > expr.MaxNodes {
				return nil, native.Refuse("compute parts of it in a preceding operator", "an expression exceeds the limit of %d operations", expr.MaxNodes)
			}
			return n, nil
		}
	}
	from := min(problem.From, len(text))
	return nil, native.Refuse(problem.Hint, "%s, at character %d of %q", problem.Message, len([]rune(text[:from]))+1, text)
}

// columns makes a schema the scope of an expression.
type columns struct {
	*schema.Schema
}

func (c columns) Column(parts []syntax.Name) (*expr.Node, *syntax.Error) {
	at := c.Index(parts[0].Text)
	if at < 0 {
		return nil, &syntax.Error{Span: parts[0].Span, Message: fmt.Sprintf("unknown column %q", parts[0].Text), Hint: nearest.Suggest(parts[0].Text, c.Names())}
	}
	n, err := c.field(at)
	if err != nil {
		return nil, &syntax.Error{Span: parts[0].Span, Message: strings.TrimSuffix(err.Error(), "\n")}
	}
	return new(scalar.Binder).Fields(n, parts[1:])
}

func (c columns) field(at int) (*expr.Node, error) {
	f := c.Fields[at]
	t, err := sqltype.FromColumn(f.Type)
	if err != nil {
		return nil, native.Refuse("", "column %s: %v", f.Name, err)
	}
	return expr.Column(f.Name, t), nil
}
