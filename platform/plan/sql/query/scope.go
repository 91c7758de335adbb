package query

import (
	"fmt"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// scope contains the tables whose columns an expression can reference.
type scope struct {
	tables []visible
	outer  *scope
	// ofCommonTable is set for the outer scope of a WITH query.
	ofCommonTable bool
}

// depth returns the number of nested scopes, which is 0 for nil.
func (s *scope) depth() (n int) {
	for ; s != nil; s = s.outer {
		n++
	}
	return n
}

// visible is a table under the name that it has in a query.
type visible struct {
	name    string
	columns []Column
	// merged contains the columns that USING or NATURAL has merged. An unqualified name means the merged column.
	merged map[string]bool
	// natural is set for the common columns of a NATURAL JOIN, whose unqualified names are ambiguous in Flink.
	natural bool
	// scalar is set for an UNNEST with one column and no column list, whose alias also names that column.
	scalar bool
	// onRead, if set, is called for each reference to one of the columns.
	onRead func()
}

func scopeOf(r *Relation, name string, outer *scope) *scope {
	return &scope{tables: []visible{{name: name, columns: r.Visible()}}, outer: outer}
}

// outerPrefix marks columns of the outer query.
const outerPrefix = "\x00outer."

// Column implements scalar.Scope.
func (s *scope) Column(parts []syntax.Name) (*expr.Node, *syntax.Error) {
	c, rest, err := s.find(parts)
	if err != nil {
		return nil, err
	}
	return new(scalar.Binder).Fields(c, rest)
}

func (s *scope) find(parts []syntax.Name) (*expr.Node, []syntax.Name, *syntax.Error) {
	c, rest, err := s.own(parts)
	// In a.x, a column named a that has no fields does not hide an outer table named a.
	if err != nil || c != nil && (len(rest) != len(parts)-1 || len(rest) == 0 || c.Type.Kind == sqltype.Row) {
		return c, rest, err
	}
	if s.outer != nil {
		if c, rest, err := s.outer.find(parts); err == nil {
			c.Name = outerPrefix + c.Name
			return c, rest, nil
		}
	}
	if c != nil {
		return c, rest, nil
	}
	for i := range s.tables {
		if t := &s.tables[i]; t.scalar && t.name == parts[0].Text {
			return t.columns[0].node(), parts[1:], nil
		}
	}
	return nil, nil, s.unknown(parts)
}

// own finds a column among the scope's tables: first as table.column, then as a bare name, and then after the name of a
// database or catalog. The parts that follow the column name its fields.
func (s *scope) own(parts []syntax.Name) (*expr.Node, []syntax.Name, *syntax.Error) {
	if c := s.qualified(parts); c != nil {
		return c, parts[2:], nil
	}
	if c, err := s.bare(parts[0]); c != nil || err != nil {
		return c, parts[1:], err
	}
	for at := 1; at < len(parts); at++ {
		if c := s.qualified(parts[at:]); c != nil {
			return c, parts[at+2:], nil
		}
	}
	return nil, nil, nil
}

func (s *scope) qualified(parts []syntax.Name) *expr.Node {
	for i := range s.tables {
		t := &s.tables[i]
		if len(parts) < 2 || t.name != parts[0].Text {
			continue
		}
		for j := range t.columns {
			if t.columns[j].Name == parts[1].Text {
				return t.read(j)
			}
		}
	}
	return nil
}

func (s *scope) bare(name syntax.Name) (found *expr.Node, _ *syntax.Error) {
	for i := range s.tables {
		t := &s.tables[i]
		for j, c := range t.columns {
			if c.Name != name.Text || t.merged[c.Name] {
				continue
			}
			if t.natural || found != nil && found.Name != c.ID {
				return nil, &syntax.Error{Span: name.Span, Message: fmt.Sprintf("column reference %s is ambiguous", name.Text), Hint: "qualify it with a table name, as in " + s.tables[len(s.tables)-1].name + "." + name.Text}
			}
			found = t.read(j)
		}
	}
	return found, nil
}

func (t *visible) read(column int) *expr.Node {
	if t.onRead != nil {
		t.onRead()
	}
	return t.columns[column].node()
}

func (s *scope) unknown(parts []syntax.Name) *syntax.Error {
	var names []string
	last := parts[len(parts)-1]
	for _, t := range s.tables {
		if len(parts) > 1 && t.name != parts[0].Text {
			continue
		}
		for _, c := range t.columns {
			names = append(names, c.Name)
		}
	}
	if len(names) == 0 && len(parts) > 1 {
		for _, t := range s.tables {
			names = append(names, t.name)
		}
		return &syntax.Error{Span: parts[0].Span, Message: fmt.Sprintf("unknown table %s in this part of the query", parts[0].Text), Hint: nearest.Suggest(parts[0].Text, names)}
	}
	return &syntax.Error{Span: last.Span, Message: fmt.Sprintf("unknown column %s", last.Text), Hint: nearest.Suggest(last.Text, names)}
}
