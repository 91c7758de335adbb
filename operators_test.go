package weir_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const operatorFolder = "platform/engine/operator"

var (
	// aboveThePlan are the directories that use job graphs, but neither plan nor execute them.
	aboveThePlan = []string{"platform/control", "platform/service", "platform/protocol", "platform/tools", "platform/server"}
	// generalOperatorPackages can be imported anywhere. Sources, sinks and views are the ends of every graph.
	generalOperatorPackages = []string{"registry", "support", "source", "sink", "changelog/view"}
	// operatorUsers lists the files and directories that may name other operators, with the reason.
	operatorUsers = map[string]string{
		"platform/server/operators.go":      "supplies registry.Deps",
		"platform/server/executor.go":       "owns some of those dependencies",
		"platform/service/shadow/replay.go": "supplies registry.Deps",
		"platform/service/shadow/worker.go": "receives some of those dependencies",
		"platform/tools/local":              "runs jobs, and replaces operators that call external systems",

		"platform/service/gateway":                                "serves stateful functions and workflows",
		"platform/service/workflows":                              "decodes the state of workflows",
		"platform/service/statereader/record.go":                  "records the calls of a function",
		"platform/tools/cli/debug.go":                             "selects the function whose calls are recorded",
		"platform/service/statereader/shape.go":                   "decodes the state of a function by its manifest",
		"platform/service/stateedit":                              "encodes the state of functions and group aggregations",
		"platform/service/pipelines/deploy/plan_canary.go":        "gives a function two versions",
		"platform/service/pipelines/deploy/plan_functionstate.go": "matches the states of two versions of a function",
		"platform/service/pipelines/deploy/plan_timers.go":        "matches their timers",
		"platform/service/pipelines/deploy/plan_workflows.go":     "checks their suspended handlers",

		"platform/service/pipelines/backfill":     "adds operators to a graph, and stops the clocks in it",
		"platform/service/query/planreaders.go":   "finds the filters for the optimizer rules of ad hoc queries",
		"platform/service/query/limitpushdown.go": "is an optimizer rule for ad hoc queries",
	}
)

func isAboveThePlan(file string) bool {
	return !strings.HasSuffix(file, "_test.go") && longest(file, aboveThePlan) != ""
}

// Services must ask the operator registry, so that a new operator requires no change to them.
func TestServicesDoNotNameOperators(t *testing.T) {
	kinds, files := map[string]bool{}, map[string]*ast.File{}
	eachFile(t, func(file string, f *ast.File) {
		if isAboveThePlan(file) {
			files[file] = f
		}
		if pkg, ok := strings.CutPrefix(path.Dir(file), operatorFolder+"/"); ok && longest(pkg, generalOperatorPackages) == "" {
			addKinds(f, kinds)
		}
	})
	if !kinds["group"] || !kinds["udf"] {
		t.Fatalf("the operator kinds were not found: %v", kinds)
	}
	unused := maps.Clone(operatorUsers)
	for file, f := range files {
		user := longest(file, slices.Collect(maps.Keys(operatorUsers)))
		for _, name := range operatorsNamedIn(f, kinds) {
			if delete(unused, user); user == "" {
				t.Errorf("%s names the operator %s; declare a fact in the operator registry instead", file, name)
			}
		}
	}
	for user := range unused {
		t.Errorf("%s no longer names an operator; remove it from operatorUsers", user)
	}
}

// addKinds adds the values of the string constants whose names end in Kind.
func addKinds(f *ast.File, kinds map[string]bool) {
	ast.Inspect(f, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 && strings.HasSuffix(spec.Names[0].Name, "Kind") {
			if kind := stringOf(spec.Values[0]); kind != "" {
				kinds[kind] = true
			}
		}
		return true
	})
}

func stringOf(e ast.Expr) (text string) {
	if literal, ok := e.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, _ = strconv.Unquote(literal.Value)
	}
	return text
}

// operatorsNamedIn returns the operator packages that a file imports, and the kinds with which it compares a Kind field.
func operatorsNamedIn(f *ast.File, kinds map[string]bool) (names []string) {
	compared := func(subject ast.Expr, values ...ast.Expr) {
		text := types.ExprString(subject)
		for _, value := range values {
			if kinds[stringOf(value)] && (strings.HasSuffix(text, ".Kind") || strings.HasSuffix(text, ".GetKind()")) {
				names = append(names, stringOf(value))
			}
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ImportSpec:
			if pkg, ok := strings.CutPrefix(stringOf(n.Path), module+operatorFolder+"/"); ok && longest(pkg, generalOperatorPackages) == "" {
				names = append(names, pkg)
			}
		case *ast.BinaryExpr:
			compared(n.X, n.Y)
			compared(n.Y, n.X)
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				if n.Tag != nil {
					compared(n.Tag, clause.(*ast.CaseClause).List...)
				}
			}
		}
		return true
	})
	return names
}

// Services load configurations with package physical. An operator can decode its own, which it receives in its context.
func TestServicesDoNotDecodeOperatorConfigurations(t *testing.T) {
	packages := map[string][]*ast.File{}
	eachFile(t, func(file string, f *ast.File) {
		if isAboveThePlan(file) {
			packages[path.Dir(file)] = append(packages[path.Dir(file)], f)
		}
	})
	for pkg, files := range packages {
		for _, function := range configDecoders(files) {
			t.Errorf("%s in %s decodes an operator's configuration; use physical.As, physical.Load or physical.Edit", function, pkg)
		}
	}
}

func TestDecodingIsFoundThroughVariablesAndParameters(t *testing.T) {
	f, err := parser.ParseFile(token.NewFileSet(), "", `package p
func direct()          { json.Unmarshal(o.Config, &c) }
func variable()        { raw := []byte(o.Config); var same = raw; json.Unmarshal(same, &c) }
func parameter(x, b T) { json.NewDecoder(bytes.NewReader(b)) }
func caller()          { all[id] = o.Config; s.parameter(1, all[id]); unrelated(o.Options, o.Config) }
func unrelated(a, b T) { json.Unmarshal(a, &c) }
func operator()        { json.Unmarshal(ctx.Config, &c) }`, 0)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := configDecoders([]*ast.File{f}), []string{"direct", "parameter", "variable"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// configFlow follows the value of a Config field through the variables and parameters of a package, by their names.
type configFlow struct {
	parameters map[string][]string // by function
	holders    map[[2]string]bool  // functions and their variables
}

func (c configFlow) carries(function string, e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return e.Sel.Name == "Config" && !strings.HasSuffix(types.ExprString(e.X), "ctx")
	case *ast.Ident:
		return c.holders[[2]string{function, e.Name}]
	case *ast.IndexExpr:
		return c.carries(function, e.X)
	case *ast.CallExpr:
		forwards := []string{"[]byte", "string", "json.RawMessage", "bytes.Clone", "slices.Clone", "bytes.NewReader", "bytes.NewBuffer", "strings.NewReader"}
		return slices.Contains(forwards, types.ExprString(e.Fun)) && c.carries(function, e.Args[0])
	}
	return false
}

// follow records where a node passes a configuration, and reports whether the node decodes one.
func (c configFlow) follow(function string, n ast.Node) (decodes bool) {
	assign := func(to string, name string, value ast.Expr) {
		if name, _, _ = strings.Cut(name, "["); c.carries(function, value) {
			c.holders[[2]string{to, name}] = true
		}
	}
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, value := range n.Rhs {
			assign(function, types.ExprString(n.Lhs[i]), value)
		}
	case *ast.ValueSpec:
		for i, value := range n.Values {
			assign(function, n.Names[i].Name, value)
		}
	case *ast.CallExpr:
		called := types.ExprString(n.Fun)
		if called == "json.Unmarshal" || called == "json.NewDecoder" {
			return c.carries(function, n.Args[0])
		}
		called, _, _ = strings.Cut(called, "[")
		called = called[strings.LastIndex(called, ".")+1:]
		for i := range min(len(n.Args), len(c.parameters[called])) {
			assign(called, c.parameters[called][i], n.Args[i])
		}
	}
	return false
}

// configDecoders returns the sorted names of the functions of a package that decode a configuration.
func configDecoders(files []*ast.File) []string {
	flow, found := configFlow{map[string][]string{}, map[[2]string]bool{}}, map[string]bool{}
	var functions []*ast.FuncDecl
	for _, f := range files {
		for _, declaration := range f.Decls {
			if d, ok := declaration.(*ast.FuncDecl); ok {
				var names []string
				for _, field := range d.Type.Params.List {
					for _, name := range field.Names {
						names = append(names, name.Name)
					}
				}
				functions, flow.parameters[d.Name.Name] = append(functions, d), names
			}
		}
	}
	for known := -1; known < len(flow.holders); {
		known = len(flow.holders)
		for _, d := range functions {
			ast.Inspect(d, func(n ast.Node) bool {
				if flow.follow(d.Name.Name, n) {
					found[d.Name.Name] = true
				}
				return true
			})
		}
	}
	return slices.Sorted(maps.Keys(found))
}
