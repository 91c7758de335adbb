package scenario

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// Module is the name of the module with the user-defined functions.
const Module = "functions"

// functions declares the user-defined functions and the models that some SQL calls.
func (c *Case) functions(sql string) (statements []string) {
	declare := func(kind, signature, options string, names ...string) {
		for _, name := range names {
			if strings.Contains(sql, name+"(") {
				statements = append(statements, fmt.Sprintf("CREATE %s %s%s LANGUAGE WASM AS '%s#%[2]s'%[5]s;", kind, name, signature, Module, options))
			}
		}
	}
	endpoint := " WITH ('endpoint.api.url' = '" + c.Endpoint + "')"
	declare("FUNCTION", "(n BIGINT) RETURNS BIGINT", "", "triple", "strict_triple")
	declare("FUNCTION", "(s STRING) RETURNS STRING", endpoint, "bracket", "strict_bracket")
	declare("FUNCTION", "(s STRING) RETURNS STRING NOT DETERMINISTIC", endpoint, "ticket")
	declare("AGGREGATE FUNCTION", "(n BIGINT) RETURNS BIGINT", " WITH STATE", model.Total, model.StrictTotal)
	for _, name := range []string{model.LenientModel, model.StrictModel} {
		if strings.Contains(sql, "MODEL `"+name) {
			statements = append(statements, fmt.Sprintf("CREATE MODEL `%s` INPUT (s STRING) OUTPUT (prediction STRING) "+
				"WITH ('provider' = 'openai', 'model' = 'm', 'endpoint' = '%s/%[1]s/chat/completions');", name, c.Endpoint))
		}
	}
	return statements
}

// with returns the stream with additional columns.
func (s stream) with(exprs ...*model.Expr) stream {
	return project(s, append(s.only(model.Sequence(len(s.Types))).Exprs, exprs...))
}

// udf returns a call of a scalar function. The prefix is empty or "strict ".
func (g *generator) udf(s stream, prefix string) *model.Expr {
	if g.oneIn(2) {
		return model.Apply(prefix+"triple", bigint, g.expr(s, bigint, 0))
	}
	call := model.Apply(prefix+"bracket", text, g.expr(s, text, 0))
	if prefix == "" && g.oneIn(3) {
		return model.Apply("case", text, g.predicate(s, 0), model.Apply("bracket", text, call), call)
	}
	return call
}

// argumentStream returns a stream. For functions, it is often a simple changelog, whose retractions must find their results.
func (g *generator) argumentStream(depth int) stream {
	if g.hasUDFs && g.oneIn(3) {
		return g.stream(min(depth, g.IntN(2)), func(s stream) bool { return s.updating })
	}
	return g.stream(depth, nil)
}

func (g *generator) userFunction(depth int) stream {
	s := g.argumentStream(depth)
	switch call := g.udf(s, ""); {
	case !s.updating && g.oneIn(3):
		s = g.predict(s, model.LenientModel)
	case g.oneIn(4):
		s = s.then(model.Relation{Op: model.Filter, Where: model.Apply("<>", boolean, call, g.literal(s, call.Type))})
	default:
		s = s.with(call)
	}
	s.Shared = true // each copy would send its own requests
	return s
}

func (g *generator) predict(s stream, name string) stream {
	s = s.with(g.expr(s, text, 0))
	return s.then(model.Relation{Op: model.Predict, Kind: name, Keys: []int{len(s.Types) - 1}}, text)
}

// strictAggregate returns an aggregation that leaves out the rows for which its function fails.
func (g *generator) strictAggregate(s stream) stream {
	keys := g.groupKeys(s)
	if len(keys) == 0 {
		return s
	}
	calls := []model.Call{{Function: model.StrictTotal, Column: len(s.Types)}, {Function: "COUNT", Column: -1}}
	return grouped(s.with(g.expr(s, bigint, 0)), keys, calls...)
}

// grouped returns an aggregation whose results are of type BIGINT.
func grouped(s stream, keys []int, calls ...model.Call) stream {
	out := s.retracting()
	out.key = model.Sequence(len(keys))
	out.Relation = &model.Relation{
		Op: model.Aggregate, Inputs: []*model.Relation{s.Relation}, Keys: keys, Calls: calls,
		Types: slices.Concat(s.only(keys).Types, slices.Repeat([]model.Type{bigint}, len(calls))),
	}
	return out
}

// nonDeterministic adds two columns with unique values, and uses them so that the result is right only if each call is
// evaluated once per row.
func (g *generator) nonDeterministic(depth int) stream {
	s := g.argumentStream(depth)
	n, function := len(s.Types), "ticket"
	if (!s.updating || g.hasOrderedKey(s.Relation)) && g.oneIn(2) {
		function = "uuid"
	}
	g.isImpure = true
	s = s.with(model.Apply(function, text), model.Apply(function, text))
	s.Shared = true
	switch keys := g.groupKeys(g.measured(s.only(model.Sequence(n)))); {
	case len(keys) > 0 && g.oneIn(2):
		return grouped(s, keys, model.Call{Function: "COUNT", Column: n, Distinct: true})
	case g.oneIn(2) && len(s.sample) <= maxRows:
		p := g.pair(s, s)
		s = p.joined("INNER", model.Apply("=", boolean, p.column(n), p.rightColumn(n))).retracting()
		return s.only(model.Sequence(n))
	}
	same := func(a, b int) *model.Expr { return model.Apply("=", boolean, s.column(a), s.column(b)) }
	return project(s, append(s.only(model.Sequence(n)).Exprs, same(n, n), same(n, n+1)))
}

// hasOrderedKey reports whether a changelog has a key by which the results of a non-deterministic call can be stored, even
// if a projection has removed that key.
func (g *generator) hasOrderedKey(r *model.Relation) bool {
	for (r.Op == model.Project || r.Op == model.Filter) && !r.Shared && !readsClock(r) {
		r = r.Inputs[0]
	}
	return (r.Op == model.Scan || r.Op == model.Aggregate && r.Inputs[0].Op != model.Window) && len(g.c.ProvenKey(r)) > 0
}
