package migrate

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// The tests of scriptFaults.

// hasText returns a test for a spelling that the syntax tree does not keep. A match that has one of the other words does not count.
func hasText(pattern string, unless ...string) func(*script) bool {
	compiled := lazyregexp.New(pattern)
	return func(s *script) bool {
		return slices.ContainsFunc(compiled.FindAllString(s.text(), -1), func(match string) bool {
			return !slices.ContainsFunc(strings.Fields(strings.ToUpper(match)), func(word string) bool { return slices.Contains(unless, word) })
		})
	}
}

func (s *script) hasConditionalSubquery() bool {
	return s.hasExpr(func(e syntax.Expr) bool {
		_, isCase := e.(*syntax.Case)
		return (isCase || isCall(e, "OR", "IF", "COALESCE", "IFNULL", "NVL")) && countExprs(e, isFallibleSubquery) > 0
	})
}

func (s *script) retractsGrandTotal() bool {
	return slices.ContainsFunc(s.queries, hasGroupingSets) &&
		s.hasOperator(func(o operator) bool { c, _ := o.Config.(groupagg.Config); return c.Changes })
}

// inSubquery returns a test for the subqueries that can be correlated.
func inSubquery(matches func(*syntax.Query) bool) func(*script) bool {
	return func(s *script) bool {
		return s.hasLateral(matches) || s.hasExpr(func(e syntax.Expr) bool { return subqueryOf(e) != nil && matches(subqueryOf(e)) })
	}
}

func (s *script) hasLateral(matches func(*syntax.Query) bool) (found bool) {
	for _, q := range s.queries {
		syntax.Visitor{Table: func(t *syntax.Table) bool {
			sub, ok := (*t).(*syntax.TableQuery)
			found = found || ok && sub.Lateral && matches(sub.Query)
			return true
		}}.Walk(q)
	}
	return found
}

func (s *script) hasLateralAggregate() bool {
	return s.hasLateral(func(q *syntax.Query) bool {
		return hasSelect(q, func(selection *syntax.Select) bool {
			return selection.Where != nil && len(selection.Group) == 0 && countExprs(selection, isAggregate) > 0
		})
	})
}

func (s *script) comparesRows() bool {
	return s.hasExpr(func(e syntax.Expr) bool {
		if !isCall(e, "<>") {
			return false
		}
		row, ok := e.(*syntax.Call).Args[0].(*syntax.Items)
		return ok && row.Kind == "ROW"
	})
}

func (s *script) quantifiesFloats() bool {
	return s.hasExpr(func(e syntax.Expr) bool { in, ok := e.(*syntax.In); return ok && in.By != "" }) &&
		s.hasOperator(func(o operator) bool {
			return slices.ContainsFunc(o.calls(), func(c aggfunc.Call) bool { return (c.Fn == "MIN" || c.Fn == "MAX") && o.isFloatInput(c.Column) })
		})
}

func (s *script) joinsNullsByInterval() bool {
	return s.hasExpr(func(e syntax.Expr) bool { return isCall(e, "IS NOT DISTINCT FROM") }) &&
		s.hasOperator(func(o operator) bool { return o.Kind == equijoin.IntervalKind })
}

func (s *script) repeatsRandomCall() bool {
	names, surplus := []string{"RAND", "RAND_INTEGER", "UUID"}, 0
	for _, n := range physical.LoadPlan(s.Graph).Nodes {
		operator{Node: n}.hasCall(func(call *expr.Node) bool {
			if slices.Contains(names, call.Name) {
				surplus++
			}
			return false
		})
	}
	for _, q := range s.queries {
		surplus -= countExprs(q, func(e syntax.Expr) bool { return isCall(e, names...) })
	}
	return surplus > 0
}

func (s *script) looksUpCompositeKey() bool {
	return s.hasTable(func(table *syntax.CreateTable) bool {
		return len(table.Key) > 1 && s.looksUp(table.Name[len(table.Name)-1].Text) && slices.ContainsFunc(table.Options, func(o syntax.Option) bool {
			return o.Key == "connector" && (o.Value == "redis" || strings.HasPrefix(o.Value, "elasticsearch") || strings.HasPrefix(o.Value, "opensearch"))
		})
	})
}

func (s *script) looksUp(table string) (found bool) {
	for _, q := range s.queries {
		syntax.Visitor{Table: func(t *syntax.Table) bool {
			name, ok := (*t).(*syntax.TableName)
			found = found || ok && name.AsOf != nil && name.Parts[len(name.Parts)-1].Text == table
			return true
		}}.Walk(q)
	}
	return found
}

// ignoresFileKey concerns only watched directories, because a source of other files does not outlast its run.
func (s *script) ignoresFileKey() bool {
	return s.Compiled != nil && slices.ContainsFunc(s.Compiled.Sources, func(from pipelinespec.Source) bool {
		return from.File.Value != "" && from.Key.Value != "" && bytes.Contains(from.Options, []byte(`"watch":`))
	})
}

// missesIdleSubquery excludes the first planner, whose subqueries had no time bounds.
func (s *script) missesIdleSubquery() bool {
	return s.version == version2 && introduces(`"immediate":true`)(s)
}

// introduces returns a test for a part of a configuration that today's plan has, and the stored graph lacks.
func introduces(parts ...string) func(*script) bool {
	has := func(plan any) bool {
		encoded, _ := json.Marshal(plan) // both are stored as JSON
		return slices.ContainsFunc(parts, func(part string) bool { return bytes.Contains(encoded, []byte(part)) })
	}
	return func(s *script) bool { return has(s.Compiled) && !has(s.Graph) }
}

func (s *script) hasTable(matches func(*syntax.CreateTable) bool) bool {
	return slices.ContainsFunc(s.statements, func(statement syntax.Statement) bool {
		table, ok := statement.(*syntax.CreateTable)
		return ok && matches(table)
	})
}

func (s *script) createsTableWithColumns() bool {
	return s.hasTable(func(t *syntax.CreateTable) bool { return t.Query != nil && len(t.Columns) > 0 })
}

// shadowsFieldByTable looks for a name such as r.t.x, in which r is a column and t is also a table.
func (s *script) shadowsFieldByTable() bool {
	return s.hasExpr(func(e syntax.Expr) bool {
		c, ok := e.(*syntax.Column)
		return ok && len(c.Parts) > 2 && s.hasTable(func(t *syntax.CreateTable) bool { return t.Name[len(t.Name)-1].Text == c.Parts[1].Text }) &&
			s.hasTable(func(t *syntax.CreateTable) bool {
				return slices.ContainsFunc(t.Columns, func(d syntax.ColumnDefinition) bool { return d.Name.Text == c.Parts[0].Text })
			})
	})
}
