package syntax

import (
	"fmt"
	"strings"
)

// callFollows reports whether the next tokens are a function name, which can be quoted, and a parenthesis.
func (p *parser) callFollows() bool {
	return p.isName(p.here()) && p.ahead(1).is("(")
}

// call reads a function call. Some functions have keywords between their arguments.
func (p *parser) call() Expr {
	start := p.expanded()
	t := p.advance()
	p.expect("(")
	name := strings.ToUpper(t.text)
	c := &Call{Name: Name{t.Span, name}}
	switch name {
	case "JSON_VALUE", "JSON_QUERY", "JSON_EXISTS", "JSON_OBJECT", "JSON_ARRAY", "JSON_OBJECTAGG", "JSON_ARRAYAGG":
		return p.json(c)
	case "CURRENT_DATABASE":
		if p.dialect == Flink && p.eat(")") {
			return &Literal{expression: expression{t.Span.to(p.last())}, Kind: "TEXT", Text: p.currentDatabase()}
		}
	case "TRIM":
		p.trim(c)
	case "POSITION":
		c.Args = append(c.Args, p.operand())
		if !p.eat("IN") {
			p.expect(",")
		}
		if c.Args = append(c.Args, p.expr()); p.eat("FROM") {
			c.Args = append(c.Args, p.expr())
		}
	case "SUBSTRING":
		c.Args = []Expr{p.expr()}
		if at := p.here().Span; p.dialect == PostgreSQL && p.eat("FOR") {
			c.Args = append(c.Args, &Literal{expression: expression{at}, Kind: "NUMBER", Text: "1"}, p.expr())
			break
		}
		c.Args = p.keywordArguments(c.Args[0], "FROM", "FOR")
	case "OVERLAY":
		c.Args = p.keywordArguments(p.expr(), "PLACING", "FROM", "FOR")
	case "CEIL", "CEILING", "FLOOR":
		c.Args = append(c.Args, p.expr())
		if p.eat("TO") {
			c.Args = append(c.Args, p.unit())
		}
	case "TIMESTAMPADD", "TIMESTAMPDIFF":
		c.Args = append(c.Args, p.unit())
		p.expect(",")
		c.Args = append(c.Args, p.exprs()...)
	default:
		if c.Distinct = p.eat("DISTINCT"); !c.Distinct {
			p.eat("ALL") // the default
		}
		switch star := p.here(); {
		case p.eat("*"):
			c.Args = []Expr{&Star{expression: expression{star.Span}}}
		case !p.is(")"):
			c.Args = p.exprs()
		}
	}
	p.nullTreatment(c)
	if p.eat("ORDER", "BY") {
		c.Order = p.order()
	}
	p.expect(")")
	if c.Order == nil && p.eat("WITHIN", "GROUP", "(") {
		p.expect("ORDER", "BY")
		c.Order, c.WithinGroup = p.order(), true
		p.expect(")")
	}
	p.nullTreatment(c)
	if p.eat("FILTER") {
		p.expect("(", "WHERE")
		c.Filter = p.expr()
		p.expect(")")
	}
	if c.IgnoreNulls && name == "ARRAY_AGG" && len(c.Args) > 0 {
		p.repeat(start, 1)
		there := Operator(c.Args[0].At(), "IS NOT NULL", c.Args[0])
		if c.Filter != nil {
			there = Operator(c.Args[0].At(), "AND", c.Filter, there)
		}
		c.Filter = there
	}
	if over := p.here(); p.eat("OVER") {
		if p.is("(") {
			w := p.over()
			c.Over = &w
		} else {
			n := p.name("a window")
			c.Over = &Over{Span: over.Span.to(n.Span), Name: &n}
		}
	}
	c.Span = t.Span.to(p.last())
	if f := p.aggregates[name]; f != nil {
		p.repeat(start, 1)
		return f.over(c)
	}
	return c
}

// keywordArguments reads the arguments after the first. They are separated by commas, or by keywords in the given order.
func (p *parser) keywordArguments(first Expr, keywords ...string) []Expr {
	args := []Expr{first}
	for _, keyword := range keywords {
		if p.is(")") {
			break
		}
		if !p.eat(",") {
			p.expect(keyword)
		}
		args = append(args, p.expr())
	}
	return args
}

// nullTreatment reads IGNORE NULLS or RESPECT NULLS, if either is present.
func (p *parser) nullTreatment(c *Call) {
	c.IgnoreNulls = p.eat("IGNORE", "NULLS") || c.IgnoreNulls
	c.RespectNulls = p.eat("RESPECT", "NULLS") || c.RespectNulls
}

// over rewrites a call of an aggregate UDF to f(ARRAY_AGG(x)), or f(ARRAY_AGG(ROW(x, y))) for several arguments. As
// with other aggregates, rows with a NULL argument are ignored.
func (f *CreateFunction) over(c *Call) Expr {
	if len(c.Args) != len(f.Takes) || len(c.Args) == 0 {
		panic(&Error{Span: c.Span, Message: fmt.Sprintf("%s takes %d arguments, got %d", f.Name.Text, len(f.Takes), len(c.Args))})
	}
	gathered := *c
	gathered.Name.Text = "ARRAY_AGG"
	gathered.Args = nil
	for i, a := range c.Args {
		if c.Over == nil { // OVER does not support FILTER
			there := Operator(a.At(), "IS NOT NULL", a)
			if gathered.Filter != nil {
				there = Operator(a.At(), "AND", gathered.Filter, there)
			}
			gathered.Filter = there
		}
		gathered.Args = append(gathered.Args, &Cast{expression: expression{a.At()}, Value: a, Type: f.Takes[i].Type, Argument: fmt.Sprintf("argument %d of %s", i+1, f.Name.Text)})
	}
	if len(c.Args) > 1 {
		gathered.Args = []Expr{&Items{expression: expression{c.Span}, Kind: "ROW", List: gathered.Args}}
	}
	if f.State {
		switch {
		case c.Over != nil:
			panic(&Error{Span: c.Span, Message: f.Name.Text + " is a stateful aggregate and cannot be used with OVER", Hint: "use GROUP BY with a window, or change the function to accept all the values as an array"})
		case c.Distinct:
			panic(&Error{Span: c.Span, Message: f.Name.Text + " is a stateful aggregate and does not support DISTINCT", Hint: "remove the duplicates with SELECT DISTINCT in a subquery, and apply the aggregate function to its result"})
		}
		gathered.Fold = f
		return &gathered
	}
	var values Expr = &gathered
	if c.Over != nil {
		values = &Call{expression: c.expression, Name: Name{c.Name.Span, "PRESENT"}, Args: []Expr{values}}
	}
	return &Call{expression: c.expression, Name: c.Name, Args: []Expr{values}}
}

func (p *parser) trim(c *Call) {
	side := "BOTH"
	for _, s := range []string{"BOTH", "LEADING", "TRAILING"} {
		if p.is(s) {
			side = s
		}
	}
	at := p.here().Span
	given := p.eat(side)
	if given && p.eat("FROM") {
		c.Args = []Expr{&Literal{expression: expression{at}, Kind: "TEXT", Text: side}, &Literal{expression: expression{at}, Kind: "TEXT", Text: " "}, p.expr()}
		return
	}
	first := p.expr()
	if p.eat("FROM") {
		c.Args = []Expr{&Literal{expression: expression{at}, Kind: "TEXT", Text: side}, first, p.expr()}
		return
	}
	if c.Args = []Expr{first}; side != "BOTH" {
		c.Args = []Expr{words(at, side), words(at, " "), first}
	}
}

// over reads the window of a window function.
func (p *parser) over() Over {
	from := p.here().Span
	p.expect("(")
	var w Over
	if t := p.here(); p.isName(t) && !t.is("RANGE") {
		n := p.name("a window")
		w.Name = &n
	}
	if p.eat("PARTITION", "BY") {
		w.Partition = p.exprs()
	}
	if p.eat("ORDER", "BY") {
		w.Order = p.order()
	}
	if p.is("ROWS") || p.is("RANGE") {
		w.Rows = p.is("ROWS")
		start := p.at
		p.at++
		between := p.eat("BETWEEN")
		if w.From = p.bound(); between {
			p.expect("AND")
			w.To = p.bound()
		}
		var words []string
		for _, t := range p.tokens[start:p.at] {
			words = append(words, t.text)
		}
		w.Frame = strings.ToUpper(strings.Join(words, " "))
	}
	p.expect(")")
	w.Span = from.to(p.last())
	return w
}

// bound reads a frame boundary.
func (p *parser) bound() Bound {
	var b Bound
	switch {
	case p.eat("CURRENT"):
		p.expect("ROW")
		return b
	case p.eat("UNBOUNDED"):
		b.Unbounded = true
	default:
		b.By = p.operand()
	}
	if b.Following = p.eat("FOLLOWING"); !b.Following {
		p.expect("PRECEDING")
	}
	return b
}

func (p *parser) order() []Order {
	var out []Order
	for {
		o := Order{By: p.expr()}
		if p.eat("DESC") {
			o.Descending = true
		} else {
			p.eat("ASC")
		}
		if p.dialect == PostgreSQL && p.is("COLLATE") {
			o.By = p.collate(o.By)
		}
		if p.eat("NULLS", "LAST") {
			last := true
			o.NullsLast = &last
		} else if p.eat("NULLS", "FIRST") {
			o.NullsLast = new(bool)
		}
		if out = append(out, o); !p.eat(",") {
			return out
		}
	}
}
