package syntax

import (
	"cmp"
	"slices"
	"strings"
)

// query reads WITH, a body, ORDER BY and LIMIT.
func (p *parser) query() *Query {
	defer p.deeper()()
	from := p.here().Span
	q := &Query{}
	if p.eat("WITH") {
		recursive := !p.ahead(1).is("AS") && !p.ahead(1).is("(") && p.eat("RECURSIVE") // it is also a valid table name
		for {
			t := CommonTable{Name: p.name("a table"), Recursive: recursive}
			if p.is("(") {
				t.Columns = p.names("a column")
			}
			if recursive && p.is("USING") {
				t.Key = p.recursionKey()
			}
			p.expect("AS", "(")
			t.Query = p.query()
			p.expect(")")
			if q.With = append(q.With, t); !p.eat(",") {
				break
			}
		}
	}
	q.Body = p.union()
	if rest := p.recovered(p.endsQuery, func() { p.orderAndLimit(q) }); rest != nil {
		q.Order, q.Limit, q.Skip = []Order{{By: rest}}, nil, nil
	}
	q.Span = from.to(p.last())
	return q
}

// orderAndLimit reads the clauses after the body of a query.
func (p *parser) orderAndLimit(q *Query) {
	if p.eat("ORDER", "BY") {
		q.Order = p.order()
	}
	if p.eat("LIMIT") {
		if !p.eat("ALL") {
			q.Limit = p.expr()
		}
	}
	if p.eat("OFFSET") {
		q.Skip = p.expr()
		_ = p.eat("ROWS") || p.eat("ROW")
	}
	if q.Limit == nil && p.eat("FETCH") {
		_ = p.eat("FIRST") || p.eat("NEXT")
		if p.is("ROW") || p.is("ROWS") {
			q.Limit = &Literal{expression: expression{p.last()}, Kind: "NUMBER", Text: "1"}
		} else {
			q.Limit = p.expr()
		}
		_ = p.eat("ROWS") || p.eat("ROW")
		p.expect("ONLY")
	}
}

func (p *parser) recursionKey() *RecursionKey {
	from, k := p.here().Span, &RecursionKey{}
	p.expect("USING", "KEY", "(")
	for more := true; more; more = p.eat(",") {
		if k.Max = p.eat("MAX", "("); k.Max || p.eat("MIN", "(") {
			k.Extreme = p.name("a column")
			p.expect(")")
			break
		}
		k.Columns = append(k.Columns, p.name("a column"))
	}
	p.expect(")")
	k.Span = from.to(p.last())
	return k
}

// union reads UNION and EXCEPT, which bind more weakly than INTERSECT.
func (p *parser) union() Body {
	left := p.intersection()
	for {
		kind := p.here().upper
		if kind == "MINUS" {
			kind = "EXCEPT"
		}
		if kind != "UNION" && kind != "EXCEPT" {
			return left
		}
		p.at++
		left = p.setOperation(kind, left, p.intersection)
	}
}

func (p *parser) intersection() Body {
	left := p.simple()
	for p.eat("INTERSECT") {
		left = p.setOperation("INTERSECT", left, p.simple)
	}
	return left
}

func (p *parser) setOperation(kind string, left Body, next func() Body) Body {
	all := p.eat("ALL")
	if !all {
		p.eat("DISTINCT")
	}
	right := next()
	return &SetOperation{queryBody: queryBody{left.At().to(right.At())}, Kind: kind, All: all, Left: left, Right: right}
}

func (p *parser) simple() Body {
	from := p.here().Span
	switch {
	case p.eat("("):
		q := p.query()
		p.expect(")")
		return &Nested{queryBody{from.to(p.last())}, q}
	case p.eat("VALUES"):
		v := &Values{}
		for {
			row := []Expr{p.expr()}
			if items, ok := row[0].(*Items); ok && items.Kind == "ROW" {
				row = items.List
			}
			if v.Rows = append(v.Rows, row); !p.eat(",") {
				break
			}
		}
		v.Span = from.to(p.last())
		return v
	case p.eat("SELECT"):
		return p.selection(from)
	case p.eat("TABLE"):
		t := p.tableReference()
		t.Span = from.to(p.last())
		return &Select{queryBody: queryBody{t.Span}, Items: []Item{{Value: &Star{expression: expression{t.Span}}}}, From: t}
	}
	panic(p.unexpected("SELECT, VALUES or a query in parentheses"))
}

func (p *parser) selection(from Span) Body {
	s := &Select{}
	p.hints(s)
	if p.eat("DISTINCT", "ON", "(") {
		s.DistinctOn = p.exprs()
		p.expect(")")
	} else if s.Distinct = p.eat("DISTINCT"); !s.Distinct {
		p.eat("ALL")
	}
	for {
		if s.Items = append(s.Items, p.recoveredItem()); !p.eat(",") {
			break
		}
	}
	if p.eat("FROM") {
		outer := p.joinCount
		p.joinCount = 0
		s.From, p.joinCount = p.tables(), outer
	}
	if p.eat("WHERE") {
		s.Where = p.recoveredExpr(p.endsItem, p.expr)
	}
	if p.eat("GROUP", "BY") {
		s.Group, s.Grouped = p.grouping(), true
	}
	if p.eat("HAVING") {
		s.Having = p.recoveredExpr(p.endsItem, p.expr)
	}
	if p.eat("QUALIFY") {
		s.Qualify = p.expr()
	}
	if p.eat("WINDOW") {
		for {
			w := NamedWindow{Name: p.name("a window")}
			p.expect("AS")
			w.Over = p.recoveredWindow()
			if s.Windows = append(s.Windows, w); !p.eat(",") {
				break
			}
		}
	}
	if s.Qualify == nil && p.eat("QUALIFY") { // on either side of WINDOW
		s.Qualify = p.expr()
	}
	s.Span = from.to(p.last())
	return s
}

// grouping reads the columns of GROUP BY. GROUPING SETS, CUBE and ROLLUP become calls whose arguments are lists.
func (p *parser) grouping() []Expr {
	var out []Expr
	for {
		if p.is("(") && p.ahead(1).is(")") { // the empty grouping set
			p.at += 2
		} else {
			out = append(out, p.recoveredExpr(p.endsItem, p.groupingItem))
		}
		if !p.eat(",") {
			return out
		}
	}
}

func (p *parser) groupingItem() Expr {
	if c := p.sets(); c != nil {
		return c
	}
	if c := p.groupingLabel(); c != nil {
		return c
	}
	return p.expr()
}

// sets reads GROUPING SETS, which can be nested, CUBE or ROLLUP. It returns nil if none follows.
func (p *parser) sets() *Call {
	t := p.here()
	if !p.eat("GROUPING", "SETS") && !p.eat("CUBE") && !p.eat("ROLLUP") {
		return nil
	}
	name := t.upper
	if name == "GROUPING" {
		name = "GROUPING SETS"
	}
	defer p.deeper()()
	p.expect("(")
	c := &Call{Name: Name{t.Span, name}, Operator: true}
	for {
		open := p.here()
		var inner *Call
		if name == "GROUPING SETS" {
			inner = p.sets()
		}
		switch {
		case inner != nil:
			c.Args = append(c.Args, inner)
		case p.is("(") && p.ahead(1).is(")"):
			p.at += 2
			c.Args = append(c.Args, &Items{expression: expression{open.Span.to(p.last())}, Kind: "ROW"})
		default:
			c.Args = append(c.Args, p.expr())
		}
		if !p.eat(",") {
			break
		}
	}
	p.expect(")")
	c.Span = t.Span.to(p.last())
	return c
}

func (p *parser) item() Item {
	if t := p.here(); p.eat("*") {
		return Item{Value: &Star{expression: expression{t.Span}}}
	}
	i := Item{Value: p.expr()}
	i.As = p.alias("a column")
	return i
}

// alias reads [AS] name.
func (p *parser) alias(what string) *Name {
	t := p.here()
	if p.is("TABLESAMPLE") {
		panic(&Error{Span: t.Span, Message: "TABLESAMPLE is not supported", Hint: "use WHERE RAND() < 0.1"})
	}
	if p.is("PIVOT") && p.ahead(1).is("(") && p.ahead(3).is("(") { // unlike an alias with column names
		panic(&Error{Span: t.Span, Message: "PIVOT is not supported", Hint: "use GROUP BY with aggregates such as SUM(n) FILTER (WHERE kind = 'a')"})
	}
	if p.eat("AS") || p.isName(t) {
		n := p.name(what)
		return &n
	}
	return nil
}

// tables reads a FROM clause. A comma is a cross join.
func (p *parser) tables() Table {
	left := p.joined()
	for p.eat(",") {
		p.countJoin()
		right := p.joined()
		left = &Join{relation: relation{Span: left.At().to(right.At())}, Kind: "CROSS", Left: left, Right: right}
	}
	return left
}

func (p *parser) joined() Table { return p.joins(p.recoveredTable()) }

// joins reads all joins that follow a table.
func (p *parser) joins(left Table) Table {
	defer p.deeper()()
	for {
		j := &Join{Left: left, Natural: p.eat("NATURAL")}
		var invalid *Invalid
		switch {
		case p.eat("JOIN"), p.eat("INNER", "JOIN"):
			j.Kind = "INNER"
		case p.eat("CROSS", "JOIN"):
			j.Kind = "CROSS"
		case p.is("LEFT") || p.is("RIGHT") || p.is("FULL"):
			j.Kind = p.advance().upper
			p.eat("OUTER")
			invalid = p.recoveredKeyword("JOIN")
		case j.Natural:
			j.Kind, invalid = "INNER", p.recoveredKeyword("JOIN")
		default:
			return left
		}
		p.countJoin()
		j.Right = p.recoveredTable()
		if j.Kind != "CROSS" && !j.Natural && !p.is("ON") && !p.is("USING") {
			j.Right = p.joins(j.Right) // a JOIN b JOIN c ON … ON …: the inner one comes first
		}
		switch {
		case j.Kind == "CROSS" || j.Natural:
		case p.eat("USING"):
			invalid = cmp.Or(invalid, p.recovered(p.endsTable, func() { j.Using = p.names("a column") }))
		default:
			invalid = cmp.Or(invalid, p.recoveredKeyword("ON"))
			j.On = p.recoveredExpr(p.endsTable, p.expr)
		}
		if invalid != nil {
			j.On = invalid
		}
		j.Span = left.At().to(p.last())
		left = j
	}
}

// queryFollows reports whether the next parenthesis contains a query rather than tables.
func (p *parser) queryFollows() bool {
	for at := 1; ; at++ {
		if t := p.ahead(at); !t.is("(") {
			return t.is("SELECT") || t.is("WITH") || t.is("VALUES") || t.is("TABLE") && !p.ahead(at+1).is("(")
		}
		behind := p.closing(p.at+at) + 1 - p.at
		if t := p.ahead(behind); !t.is(")") { // otherwise the parentheses are only doubled
			return slices.ContainsFunc([]string{"UNION", "INTERSECT", "EXCEPT", "MINUS", "ORDER", "LIMIT", "OFFSET", "FETCH"}, t.is)
		}
	}
}

func (p *parser) table() Table {
	defer p.deeper()()
	from := p.here().Span
	lateral := p.eat("LATERAL")
	p.skipSystemSchema()
	switch {
	case p.is("(") && p.queryFollows():
		p.at++
		t := &TableQuery{Query: p.query(), Lateral: lateral}
		p.expect(")")
		p.named(&t.relation, from)
		if p.is("MATCH_RECOGNIZE") {
			m := p.match(t)
			p.named(&m.relation, from)
			return m
		}
		return t
	case p.eat("("):
		t := p.tables()
		p.expect(")")
		return t
	case p.is("TABLE") && p.ahead(1).is("("):
		p.at += 2
		t := p.tableCall(lateral)
		p.expect(")")
		p.named(&t.relation, from)
		return t
	case p.is("UNNEST"), p.callFollows():
		t := p.tableCall(lateral)
		if p.is("FOR") && p.ahead(1).is("SYSTEM_TIME") && t.Name.Text == "STATE" && len(t.Args) == 2 {
			p.expect("FOR", "SYSTEM_TIME", "AS", "OF")
			t.Args = append(t.Args, p.tableArgument())
		}
		p.named(&t.relation, from)
		return t
	}
	t := p.tableReference()
	t.Options = p.hint()
	if p.eat("FOR", "SYSTEM_TIME", "AS", "OF") {
		t.AsOf = p.expr()
	}
	if p.is("MATCH_RECOGNIZE") {
		t.Span = from.to(p.last())
		m := p.match(t)
		p.named(&m.relation, from)
		return m
	}
	p.named(&t.relation, from)
	if p.is("MATCH_RECOGNIZE") { // the table has an alias
		m := p.match(t)
		p.named(&m.relation, from)
		return m
	}
	return t
}

// named reads [AS] name [(columns)].
func (p *parser) named(r *relation, from Span) {
	if r.As = p.alias("a table"); r.As != nil && p.is("(") {
		r.Columns = p.names("a column")
	}
	r.Span = from.to(p.last())
}

func (p *parser) tableCall(lateral bool) *TableCall {
	t := p.here()
	if t.kind != word && t.kind != quoted {
		panic(p.unexpected("a table function"))
	}
	p.at++
	c := &TableCall{Name: Name{t.Span, strings.ToUpper(t.text)}, Lateral: lateral}
	p.expect("(")
	for !p.is(")") {
		a := p.tableArgument()
		if a.Table != nil && c.Name.Text == "FROM_CHANGELOG" && p.eat("ORDER", "BY") {
			a.Order = p.argumentColumns()
			p.eat("ASC")
		}
		c.Args = append(c.Args, a)
		if !p.eat(",") {
			break
		}
	}
	p.expect(")")
	c.Number = c.Name.Text == "UNNEST" && p.eat("WITH", "ORDINALITY")
	c.Span = t.Span.to(p.last())
	return c
}

// argumentColumns reads one expression, or a list in parentheses.
func (p *parser) argumentColumns() []Expr {
	if !p.eat("(") {
		return []Expr{p.expr()}
	}
	list := p.exprs()
	p.expect(")")
	return list
}

// operatorFollowsBracket reports whether the next parenthesis contains the first operand of a cast or of arithmetic.
func (p *parser) operatorFollowsBracket() bool {
	return slices.ContainsFunc([]string{"::", "+", "-", "*", "/", "%"}, p.ahead(p.closing(p.at)+1-p.at).is)
}

func (p *parser) tableArgument() TableArgument {
	from := p.here().Span
	var a TableArgument
	if p.ahead(1).is("=>") {
		a.Name = &Name{from, p.advance().text}
		p.at++
	}
	switch {
	case p.eat("TABLE"):
		a.Table = p.table()
		if p.eat("PARTITION", "BY") {
			a.Partition = p.argumentColumns()
		}
	case p.is("MODEL") && (p.ahead(1).kind == word || p.ahead(1).kind == quoted):
		p.at++
		name := p.modelName()
		a.Model = &name
	case p.is("DESCRIPTOR") && p.ahead(1).is("("):
		p.at++
		a.Descriptor = p.names("a column")
	case p.is("(") && p.ahead(1).is("SELECT") && !p.operatorFollowsBracket():
		a.Table = p.table()
	default:
		a.Value = p.expr()
	}
	a.Span = from.to(p.last())
	return a
}
