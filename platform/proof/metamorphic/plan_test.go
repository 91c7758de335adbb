package metamorphic

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/text/encoding/unicode"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/plantest"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// world has every topic, and the previous revision of the pipeline.
type world struct{ before *jobgraph.Graph }

func (world) ModuleNames() []string     { return nil }
func (world) TopicNames() []string      { return nil }
func (world) HasSecret(string) bool     { return false }
func (world) Renewed() bool             { return true }
func (w world) Before() *jobgraph.Graph { return w.before }
func (world) Module(name string) (planner.Module, bool) {
	return planner.Module{Name: name, Digest: guest().Digest.String(), Manifest: guest().Manifest}, true
}

func (world) Topic(name string) (jetstream.Topic, bool) {
	return jetstream.Topic{Name: name}.Normalize(), true
}

// plan returns the plan of a script.
func plan(sql string, mode scenario.Mode, parallelism int, before *jobgraph.Graph) (*planner.Plan, *failure) {
	var checker plantest.Checker
	request := sqlfile.Request{Name: "test", SQL: syntax.Parse(nil, sql), Once: mode == scenario.AdHoc, Observer: checker.Observer()}
	request.Observer.Lowered = nil                                                         // after column pruning, OVER and top-N can report time attributes that their operators lack
	script, problems, _ := sqlfile.Compile(budget.New(context.Background(), nil), request) // nothing can stop this meter
	if len(problems) == 0 {
		var p *planner.Plan
		script.File.Parallelism = max(parallelism, 1)
		if p, problems = planner.Make(script.File, world{before}); len(problems) == 0 {
			if err := checker.Check(script, p); err != nil {
				return nil, failf("invalid plan", "%v", err)
			}
			return p, nil
		}
	}
	return nil, failf("rejected: "+generatedNames.ReplaceAllString(problems[0].Message, "#"), "%v", problems[0])
}

var generatedNames = regexp.MustCompile(`[0-9a-f]{10}|\d+`)

type noColumns struct{}

func (noColumns) Column(parts []syntax.Name) (*expr.Node, *syntax.Error) {
	return nil, &syntax.Error{Span: parts[0].Span, Message: "the expression must be constant"}
}

// constants caches the results of evaluate, as functions that return them.
var constants sync.Map

func constant(template, literal string, strict bool) (model.Value, bool) {
	result, _ := constants.LoadOrStore([3]any{template, literal, strict}, sync.OnceValues(func() (model.Value, bool) { return evaluate(template, literal, strict) }))
	return result.(func() (model.Value, bool))()
}

func evaluate(template, literal string, strict bool) (model.Value, bool) {
	bind := func(argument string) (*expr.Node, *syntax.Error) {
		e, err := syntax.ParseExpr("COALESCE('=' || " + strings.ReplaceAll(template, "$0", argument) + ", '')")
		if err != nil {
			return nil, err
		}
		return (&scalar.Binder{Scope: noColumns{}, Zone: "UTC", Strict: strict}).Bind(e)
	}
	n, err := bind(literal)
	if err != nil { // some invalid arguments, such as date patterns, are rejected only if they are constant
		if n, err = bind("CASE WHEN RAND() < 1 THEN " + literal + " END"); err != nil {
			return nil, false
		}
	}
	answer, failed := expr.Answer(n)
	if text, found := strings.CutPrefix(answer, "="); found {
		valid, _ := unicode.UTF8.NewDecoder().String(text) // as in Java, a truncated sequence becomes one U+FFFD
		return valid, failed == nil
	}
	return nil, failed == nil
}

// literal matches a string, or a number that is not part of a name.
var literal = regexp.MustCompile(`'[^']*'|\b\d+(\.\d+)?\b`)

// functions derives a template for each built-in function from the example in its registry entry. The argument
// replaces the first literal in whose place a column is allowed.
var functions = sync.OnceValue(func() *scenario.Functions {
	all := &scenario.Functions{Constant: constant}
	for _, f := range expr.Functions() {
		example := "CAST(" + f.Example + " AS STRING)"
		candidates := []scenario.Template{}
		for _, at := range literal.FindAllStringIndex(example, -1) {
			t := scenario.Template{SQL: example[:at[0]] + "$0" + example[at[1]:], Argument: model.Of(model.String)}
			text := example[at[0]:at[1]]
			if n, err := strconv.ParseInt(text, 10, 32); err == nil {
				t.Argument, t.Example = model.Of(model.Int), n
			} else if x, err := strconv.ParseFloat(text, 64); err == nil {
				// The sign of zero is unspecified after a GROUP BY, and the addition removes it.
				t.SQL, t.Argument, t.Example = strings.Replace(t.SQL, "$0", "($0 + 0e0)", 1), model.Of(model.Double), x
			} else {
				t.Example = strings.Trim(text, "'")
			}
			if !f.Impure && f.Name != "TYPEOF" { // its result depends on the nullability of a column
				candidates = append(candidates, t)
			}
		}
		for _, t := range append(candidates, scenario.Template{SQL: example, Argument: model.Of(model.Int)}) {
			sql := fmt.Sprintf("CREATE TABLE t (c %s) WITH ('connector' = 'topic', 'topic' = 't'); "+
				"CREATE TABLE u (x STRING) WITH ('connector' = 'topic', 'topic' = 'u'); INSERT INTO u SELECT %s FROM t;",
				t.Argument, strings.ReplaceAll(t.SQL, "$0", "c"))
			if _, rejected := plan(sql, scenario.Streaming, 1, nil); rejected == nil {
				t.Function, t.Impure = f.Name, f.Impure
				all.Templates = append(all.Templates, t)
				break
			}
		}
	}
	return all
})
