package scenario

import "github.com/weirstream/weir/platform/proof/metamorphic/model"

// Functions describes the built-in scalar functions that the model does not implement.
type Functions struct {
	Templates []Template
	// Constant is model.Evaluator.Constant.
	Constant func(template, literal string, strict bool) (model.Value, bool)
}

// Template is a call that returns a string.
type Template struct {
	Function string
	SQL      string // $0 stands for the argument, if there is one
	Argument model.Type
	Example  model.Value // a typical argument
	Impure   bool        // the function is not allowed in every view, or over every updating stream
}

const callsPerQuery = 8

// call returns a call of a built-in function. Its argument is the example in some rows, and any other value in the rest.
func (g *generator) call(s stream) *model.Expr {
	// Consecutive seeds use different functions, so that few cases reach all of them.
	t := g.functions.Templates[(g.c.Seed*callsPerQuery+uint64(g.calls))%uint64(len(g.functions.Templates))]
	if g.calls++; t.Impure && s.updating {
		return g.call(s)
	}
	g.isImpure, g.callsImpure = g.isImpure || t.Impure, g.callsImpure || t.Impure
	argument := model.Apply("case", t.Argument, g.predicate(s, 0), model.Literal(t.Argument, t.Example), g.expr(s, t.Argument, 0))
	return &model.Expr{Op: model.OpCall, Type: text, Template: t.SQL, Args: []*model.Expr{argument}}
}
