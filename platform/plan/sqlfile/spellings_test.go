package sqlfile_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// respelling rewrites the query of a script into an equivalent one.
type respelling struct {
	rewrite func(*syntax.Query) bool
	changed bool
}

// compile compiles a script with its query rewritten, or as it is if r is nil.
func (r *respelling) compile(sql string) (*sqlfile.Script, []pipelinespec.Problem) {
	parsed := syntax.Parse(nil, sql)
	for _, s := range parsed.Statements {
		if show, ok := s.(*syntax.Show); ok && r != nil {
			r.changed = r.rewrite(show.Query)
		}
	}
	script, problems, _ := sqlfile.Compile(budget.New(context.Background(), nil), sqlfile.Request{Name: "test", SQL: parsed}) // nothing can stop this meter
	return script, problems
}

// spellings modify a query without changing its meaning, and report whether they did.
var spellings = map[string]func(*syntax.Query) bool{
	"flipped comparisons": inSelects(flipComparisons),
	"double negation":     inSelects(negateTwice),
	"comma joins":         inSelects(moveOnToWhere),
	"conditions in ON":    inSelects(moveWhereToOn),
	"swapped inputs":      inSelects(swapInputs),
	"subqueries":          inSelects(wrapTables),
	"WITH":                wrapInWith,
}

// Equivalent spellings of a query have the same result, the same kinds of joins and the same state bounds.
func TestEquivalentSpellings(t *testing.T) {
	const minRewritten = 10
	rewritten := map[string]int{}
	for i, c := range allCases(t) {
		if c.keys["slip"] != "" || strings.Contains(c.sql, "INSERT") || strings.Contains(c.sql, "DATABASE") {
			continue
		}
		for _, mode := range c.plannedModes(t) {
			original, err := jobGraph(c.script(t, mode, 1), nil)
			if err != nil {
				continue // the case requires more than one job
			}
			for name, rewrite := range spellings {
				if i%testseed.Size(4, 1) != 0 && rewritten[name] >= minRewritten { // rare spellings are tried on every case
					continue
				}
				dialect := &respelling{rewrite: rewrite}
				graph, err := jobGraph(c.script(t, mode, 1), dialect)
				if !dialect.changed {
					continue
				}
				rewritten[name]++
				if err != nil {
					t.Errorf("%s, %s, %s: %v", c.name, mode, name, err)
					continue
				}
				if got, want := statefulOperators(graph), statefulOperators(original); !slices.Equal(got, want) {
					t.Errorf("%s, %s, %s: operators %q, want %q", c.name, mode, name, got, want)
				}
				if reflect.DeepEqual(graph, original) {
					continue // TestCases runs this job
				}
				respelled = dialect
				if why := check(t, &c, mode, 1); why != "" {
					t.Errorf("%s, %s, %s: %s", c.name, mode, name, why)
				}
				respelled = nil
			}
		}
	}
	for name := range spellings {
		if rewritten[name] < minRewritten {
			t.Errorf("only %d queries were rewritten to %s", rewritten[name], name)
		}
	}
}

func jobGraph(sql string, spelling *respelling) (*jobgraph.Graph, error) {
	script, problems := spelling.compile(sql)
	if len(problems) > 0 {
		return nil, problems[0]
	}
	plan, problems := planner.Make(script.File, world{})
	if len(problems) > 0 {
		return nil, problems[0]
	}
	return plan.Graph, nil
}

// statefulOperators returns the sorted kinds, join types and state bounds of a graph's operators.
func statefulOperators(g *jobgraph.Graph) (out []string) {
	for _, o := range g.Operators() {
		if bound := registry.StateBoundOf(o); bound != "" {
			var config struct{ Join string }
			_ = json.Unmarshal(o.Config, &config) // only joins have the field
			out = append(out, fmt.Sprint(o.Kind, " ", strings.Replace(config.Join, "right", "left", 1), ": ", bound))
		}
	}
	slices.Sort(out)
	return out
}

// nodesOf returns the nodes of one type in a syntax tree.
func nodesOf[T any](root any) (found []*T) {
	var walk func(v reflect.Value)
	walk = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Pointer, reflect.Interface:
			if v.IsNil() {
				return
			}
			if n, ok := v.Interface().(*T); ok && !slices.Contains(found, n) {
				found = append(found, n)
			}
			walk(v.Elem())
		case reflect.Slice:
			for i := range v.Len() {
				walk(v.Index(i))
			}
		case reflect.Struct:
			for i := range v.NumField() {
				if v.Type().Field(i).IsExported() {
					walk(v.Field(i))
				}
			}
		default:
		}
	}
	walk(reflect.ValueOf(root))
	return found
}

func inSelects(rewrite func(*syntax.Select) bool) func(*syntax.Query) bool {
	return func(q *syntax.Query) (changed bool) {
		for _, s := range nodesOf[syntax.Select](q) {
			changed = rewrite(s) || changed
		}
		return changed
	}
}

func hasSubquery(e syntax.Expr) bool { return len(nodesOf[syntax.Query](e)) > 0 }

func and(a, b syntax.Expr) syntax.Expr {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	return syntax.Operator(a.At(), "AND", a, b)
}

func flipComparisons(s *syntax.Select) (changed bool) {
	conditions := []syntax.Expr{s.Where}
	for j, ok := s.From.(*syntax.Join); ok; j, ok = j.Left.(*syntax.Join) {
		conditions = append(conditions, j.On)
	}
	mirrored := map[string]string{"=": "=", "<>": "<>", "<": ">", "<=": ">=", ">": "<", ">=": "<="}
	for _, c := range nodesOf[syntax.Call](conditions) {
		if to := mirrored[c.Name.Text]; to != "" && c.Operator {
			c.Name.Text, c.Args, changed = to, []syntax.Expr{c.Args[1], c.Args[0]}, true
		}
	}
	return changed
}

func negateTwice(s *syntax.Select) bool {
	if s.Where == nil || hasSubquery(s.Where) {
		return false
	}
	s.Where = syntax.Operator(s.Where.At(), "NOT", syntax.Operator(s.Where.At(), "NOT", s.Where))
	return true
}

// plainJoin returns a join that has neither shared columns nor a right side that depends on the left.
func plainJoin(t syntax.Table, kinds ...string) *syntax.Join {
	j, ok := t.(*syntax.Join)
	if !ok || !slices.Contains(kinds, j.Kind) || j.Natural || len(j.Using) > 0 || hasSubquery(j.On) {
		return nil
	}
	switch right := j.Right.(type) {
	case *syntax.TableName:
		ok = right.AsOf == nil
	case *syntax.TableQuery:
		ok = !right.Lateral
	case *syntax.TableCall:
		ok = right.Name.Text != "UNNEST" && !right.Lateral
	}
	if !ok {
		return nil
	}
	return j
}

func moveOnToWhere(s *syntax.Select) (changed bool) {
	if j, ok := s.From.(*syntax.Join); ok && j.Kind == "INNER" && j.On != nil {
		if right, ok := j.Right.(*syntax.TableName); ok && right.AsOf != nil && len(nodesOf[syntax.Call](j.On)) == 1 {
			s.Where, j.On, j.Kind = and(j.On, s.Where), nil, "CROSS"
			return true
		}
	}
	for j := plainJoin(s.From, "INNER"); j != nil; j = plainJoin(j.Left, "INNER") {
		if changed && slices.ContainsFunc(nodesOf[syntax.Column](j.On), func(c *syntax.Column) bool { return len(c.Parts) == 1 }) {
			break // the name may be ambiguous in WHERE
		}
		s.Where, j.On, j.Kind, changed = and(j.On, s.Where), nil, "CROSS", true
	}
	return changed
}

func moveWhereToOn(s *syntax.Select) bool {
	j := plainJoin(s.From, "INNER", "CROSS")
	if j == nil || s.Where == nil || hasSubquery(s.Where) {
		return false
	}
	j.On, j.Kind, s.Where = and(j.On, s.Where), "INNER", nil
	return true
}

func swapInputs(s *syntax.Select) bool {
	j := plainJoin(s.From, "INNER", "CROSS", "LEFT", "RIGHT", "FULL")
	if j == nil || slices.ContainsFunc(s.Items, func(i syntax.Item) bool { _, star := i.Value.(*syntax.Star); return star }) {
		return false
	}
	j.Left, j.Right, j.Kind = j.Right, j.Left, cmp.Or(map[string]string{"LEFT": "RIGHT", "RIGHT": "LEFT"}[j.Kind], j.Kind)
	return true
}

func selectAll(from syntax.Table) *syntax.Select {
	return &syntax.Select{Items: []syntax.Item{{Value: &syntax.Star{}}}, From: from}
}

// wrapTables replaces the tables of joins by subqueries that select all their columns.
func wrapTables(s *syntax.Select) (changed bool) {
	for j, ok := s.From.(*syntax.Join); ok; j, ok = j.Left.(*syntax.Join) {
		for _, side := range []*syntax.Table{&j.Left, &j.Right} {
			if name, ok := (*side).(*syntax.TableName); ok && name.AsOf == nil {
				wrapped := &syntax.TableQuery{Query: &syntax.Query{Body: selectAll(name)}}
				wrapped.As = cmp.Or(name.As, &name.Parts[len(name.Parts)-1])
				*side, changed = wrapped, true
			}
		}
	}
	return changed
}

func wrapInWith(q *syntax.Query) bool {
	if len(q.Order) > 0 || len(nodesOf[syntax.Join](q)) == 0 {
		return false
	}
	inner, name := *q, syntax.Name{Text: "whole_query"}
	*q = syntax.Query{With: []syntax.CommonTable{{Name: name, Query: &inner}}, Body: selectAll(&syntax.TableName{Parts: []syntax.Name{name}})}
	return true
}
