package jobgraph

import (
	"encoding/json"
	"testing"
)

func TestGraphsThatDifferOnlyInFunctionCodeAreAlike(t *testing.T) {
	graph := func(change func(*Graph)) *Graph {
		g := &Graph{Version: FormatVersion, Stages: []Stage{{Name: "all", Parallelism: 2, Operators: []Operator{
			{ID: "in", Kind: "source", Config: json.RawMessage(`{"topic":"t"}`), Outputs: []string{"k:int64"}},
			{ID: "calc_a", Kind: "calc", Config: json.RawMessage(`{"where":1}`)},
			{ID: "f", Kind: "udf", Config: json.RawMessage(`{"module":"a"}`), State: []State{{Name: "s", Kind: "value", Value: "1:n:int64"}}, Upstream: []Port{{Operator: 1}}},
		}}}}
		change(g)
		return g
	}
	was := graph(func(*Graph) {})
	for name, c := range map[string]struct {
		change func(*Graph)
		want   string
	}{
		"nothing":        {func(*Graph) {}, ""},
		"another module": {func(g *Graph) { g.Stages[0].Operators[2].Config = json.RawMessage(`{"module":"b","config":{"x":1}}`) }, ""},
		"another condition": {func(g *Graph) {
			g.Stages[0].Operators[1].ID, g.Stages[0].Operators[1].Config = "calc_b", json.RawMessage(`{"where":2}`)
		}, ""},
		"another version":     {func(g *Graph) { g.Version-- }, ""},
		"spaces":              {func(g *Graph) { g.Stages[0].Operators[0].Config = json.RawMessage(`{ "topic": "t" }`) }, ""},
		"another topic":       {func(g *Graph) { g.Stages[0].Operators[0].Config = json.RawMessage(`{"topic":"u"}`) }, "operator in has a different configuration"},
		"another parallelism": {func(g *Graph) { g.Stages[0].Parallelism = 3 }, "parallelism changed from 2 to 3"},
		"another state":       {func(g *Graph) { g.Stages[0].Operators[2].State[0].Value = "1:n:int64,2:m:int64?" }, "operator f has a different state layout"},
		"other columns":       {func(g *Graph) { g.Stages[0].Operators[0].Outputs = []string{"k:utf8"} }, "operator in has different columns"},
		"one operator more":   {func(g *Graph) { g.Stages[0].Operators = append(g.Stages[0].Operators, Operator{ID: "g", Kind: "udf"}) }, "operator g is new"},
		"one less":            {func(g *Graph) { g.Stages[0].Operators = g.Stages[0].Operators[:2] }, "operator f was removed"},
		"another name":        {func(g *Graph) { g.Stages[0].Operators[2].ID = "g" }, "operator g is new"},
		"another wire":        {func(g *Graph) { g.Stages[0].Operators[2].Upstream = []Port{{Operator: 0}} }, "the connections between operators changed"},
	} {
		if got := Unlike(was, graph(c.change), Leeway{"udf": Config, "calc": Config | Name}); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
	if o := was.Stages[0].Operators; string(o[2].Config) != `{"module":"a"}` || o[1].ID != "calc_a" {
		t.Error("comparing has changed a graph")
	}
}
