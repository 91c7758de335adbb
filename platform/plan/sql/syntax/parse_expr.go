package syntax

import (
	"cmp"
	"strconv"
	"strings"
)

func (p *parser) expr() Expr { return p.climb(orStrength) }

// operand reads an expression that ends before a comparison or a predicate.
func (p *parser) operand() Expr { return p.climb(otherStrength) }

// Operator returns the call that represents an operator.
func Operator(at Span, name string, args ...Expr) *Call {
	whole := at
	if len(args) > 0 {
		whole = Span{min(at.From, args[0].At().From), max(at.To, args[len(args)-1].At().To)}
	}
	return &Call{expression: expression{whole}, Name: Name{at, name}, Args: args, Operator: true}
}

// climb reads an expression whose operators have at least the given precedence.
func (p *parser) climb(least int) Expr {
	defer p.deeper()()
	defer func(siblings int) { p.height = max(p.height, siblings) }(p.height)
	p.height = 0
	start, siblings := p.expanded(), len(p.completed)
	left := p.prefix()
	for {
		if p.raise(); p.recovers {
			p.completed = append(p.completed[:siblings], left)
		}
		t := p.here()
		key := t.text
		if t.kind == word {
			key = t.upper
		}
		strength := grammars[p.dialect].strengths[key]
		if p.dialect == PostgreSQL && strength != 0 {
			strength = p.postgresStrength(key, least)
		}
		if t.kind != word && t.kind != symbol || strength == 0 || strength < least {
			return left
		}
		switch key {
		case "IS", "IN", "BETWEEN", "LIKE", "SIMILAR", "NOT", "OVERLAPS", "ILIKE", "ISNULL", "NOTNULL":
			next := p.predicate(left, start)
			if next == nil {
				return left
			}
			left = next
			continue
		case "AT":
			if !p.eat("AT", "TIME", "ZONE") {
				return left
			}
			key = "AT TIME ZONE"
		case "OPERATOR":
			if !p.ahead(1).is("(") {
				return left
			}
			key = p.qualifiedOperator()
		default:
			p.at++
		}
		left = p.binary(t, key, left, strength)
	}
}

// binary reads the right operand of an operator.
func (p *parser) binary(at *token, operator string, left Expr, strength int) Expr {
	spelling := spellings[operator]
	operator = cmp.Or(spelling.name, operator)
	if quantified := p.quantified(at, operator, left); quantified != nil {
		return quantified
	}
	args := []Expr{left, p.climb(strength + 1)}
	if isPattern(operator) && p.eat("ESCAPE") {
		args = append(args, p.operand())
	}
	out := Operator(at.Span, operator, args...)
	if spelling.negated {
		return Operator(at.Span, "NOT", out)
	}
	return out
}

// denied maps each comparison to its negation.
var denied = map[string]string{"=": "<>", "<>": "=", "<": ">=", ">=": "<", ">": "<=", "<=": ">"}

// quantified reads ANY, SOME or ALL (query) after a comparison, or returns nil. ALL becomes NOT ANY of the negated
// comparison.
func (p *parser) quantified(at *token, by string, left Expr) Expr {
	all := p.is("ALL")
	if denied[by] == "" || !all && !p.is("ANY") && !p.is("SOME") || !p.ahead(1).is("(") {
		return nil
	}
	if p.at += 2; p.dialect == PostgreSQL && !p.is("SELECT") && !p.is("WITH") && !p.is("VALUES") {
		return p.arrayComparison(at, by, all, left)
	}
	in := &In{Value: left, By: by, Not: all}
	if all {
		in.By = denied[by]
	}
	in.Query = p.query()
	p.expect(")")
	in.Span = left.At().to(p.last())
	return in
}

func (p *parser) prefix() Expr {
	t := p.here()
	switch {
	case p.eat("NOT"):
		return Operator(t.Span, "NOT", p.climb(notStrength))
	case p.eat("-"), p.eat("+"):
		return signed(t.Span, t.text, p.climb(signStrength))
	case p.recovers:
		return p.recoveredValue()
	}
	return p.postfix(p.primary())
}

// signed applies the sign + or - to a value.
func signed(at Span, sign string, x Expr) Expr {
	if sign == "+" {
		return x
	}
	if n, ok := x.(*Literal); ok && n.Kind == "NUMBER" && !strings.HasPrefix(n.Text, "-") {
		return &Literal{expression: expression{at.to(n.Span)}, Kind: n.Kind, Text: "-" + n.Text}
	}
	return Operator(at, "NEGATE", x)
}

// postfix reads the suffixes of a value: .field, [index] and ::type.
func (p *parser) postfix(x Expr) Expr {
	for ; ; p.raise() {
		switch {
		case p.eat("["):
			index := p.expr()
			p.expect("]")
			x = &Field{expression: expression{x.At().to(p.last())}, Of: x, Index: index}
		case p.is(".") && (p.ahead(1).kind == word || p.ahead(1).kind == quoted):
			p.at++
			n := p.name("a field")
			x = &Field{expression: expression{x.At().to(n.Span)}, Of: x, Name: n}
		case p.eat("::"):
			t := p.castType()
			x = p.cast(x.At().to(t.Span), x, t, false)
		case p.dialect == PostgreSQL && p.is("COLLATE"):
			x = p.collate(x)
		default:
			return x
		}
	}
}

// predicate reads IS …, [NOT] IN, BETWEEN or LIKE after a value. It reads NOT only as part of these. start is the
// result of expanded before left.
func (p *parser) predicate(left Expr, start int) Expr {
	t := p.here()
	switch {
	case p.eat("ISNULL"):
		return Operator(t.Span, "IS NULL", left)
	case p.eat("NOTNULL"):
		return Operator(t.Span, "IS NOT NULL", left)
	}
	if p.eat("IS") {
		not := ""
		if p.eat("NOT") {
			not = "NOT "
		}
		for _, what := range []string{"NULL", "TRUE", "FALSE", "UNKNOWN"} {
			if p.eat(what) {
				if what == "UNKNOWN" {
					what = "NULL"
				}
				return Operator(t.Span.to(p.last()), "IS "+not+what, left)
			}
		}
		if p.eat("JSON") {
			return p.isJSON(left, t, not)
		}
		if p.eat("DISTINCT", "FROM") {
			return Operator(t.Span.to(p.last()), "IS "+not+"DISTINCT FROM", left, p.climb(isStrength+1))
		}
		panic(p.unexpected("NULL, TRUE, FALSE, UNKNOWN, JSON or DISTINCT FROM"))
	}
	not := p.eat("NOT")
	deny := func(e Expr) Expr {
		if not {
			return Operator(t.Span, "NOT", e)
		}
		return e
	}
	switch {
	case p.eat("IN"):
		p.expect("(")
		in := &In{Value: left, Not: not}
		if p.onlyQuery() {
			in.Query = p.query()
		} else {
			in.List = p.inList()
		}
		p.expect(")")
		in.Span = left.At().to(p.last())
		return in
	case p.eat("BETWEEN"):
		p.repeat(start, 1)
		start = p.expanded()
		symmetric := p.eat("SYMMETRIC")
		if !symmetric {
			p.eat("ASYMMETRIC")
		}
		low := p.operand()
		p.expect("AND")
		high := p.operand()
		if symmetric {
			p.repeat(start, 1)
			low, high = Operator(t.Span, "LEAST", low, high), Operator(t.Span, "GREATEST", low, high)
		}
		return deny(Operator(t.Span, "AND", Operator(t.Span, ">=", left, low), Operator(t.Span, "<=", left, high)))
	case p.is("LIKE"), p.is("ILIKE") && p.dialect == PostgreSQL:
		name := p.advance().upper
		args := []Expr{left, p.operand()}
		if p.eat("ESCAPE") {
			args = append(args, p.operand())
		}
		return deny(Operator(t.Span, name, args...))
	case p.eat("OVERLAPS"):
		overlaps := p.overlaps(t, left)
		p.repeat(start, 3)
		return overlaps
	case p.eat("SIMILAR", "TO"):
		args := []Expr{left, p.operand()}
		if p.eat("ESCAPE") {
			args = append(args, p.operand())
		}
		return deny(Operator(t.Span, "SIMILAR TO", args...))
	case not && p.dialect == PostgreSQL && p.here().kind == symbol && isPattern(p.here().text):
		at := p.advance()
		return deny(p.binary(at, at.text, left, patternStrength))
	case not:
		panic(p.unexpected("IN, BETWEEN or LIKE"))
	}
	return nil
}

func (p *parser) primary() Expr {
	if p.dialect == PostgreSQL {
		if e := p.postgresPrimary(); e != nil {
			return e
		}
	}
	t := p.here()
	switch t.kind {
	case number:
		p.at++
		return &Literal{expression: expression{t.Span}, Kind: "NUMBER", Text: t.text}
	case text:
		p.at++
		out := &Literal{expression: expression{t.Span}, Kind: "TEXT", Text: t.text}
		for p.here().kind == text { // strings on separate lines are concatenated
			out.Text += p.here().text
			out.Span = out.to(p.advance().Span)
		}
		return out
	case hexText:
		p.at++
		return &Literal{expression: expression{t.Span}, Kind: "BYTES", Text: t.text}
	case symbol:
		return p.bracket()
	case word:
		if e := p.keyword(); e != nil {
			return e
		}
	}
	if p.callFollows() {
		return p.call()
	}
	n := p.name("a column")
	out := &Column{expression: expression{n.Span}, Parts: []Name{n}}
	for p.is(".") {
		if p.ahead(1).is("*") {
			p.at += 2
			return &Star{expression: expression{out.to(p.last())}, Table: out.Parts}
		}
		p.at++
		n = p.name("a column")
		out.Parts, out.Span = append(out.Parts, n), out.to(n.Span)
	}
	return out
}

func (p *parser) bracket() Expr {
	t := p.here()
	if !p.eat("(") {
		panic(p.unexpected("a value"))
	}
	if p.is("SELECT") || p.is("WITH") || p.is("VALUES") {
		q := p.query()
		p.expect(")")
		return &Subquery{expression: expression{t.Span.to(p.last())}, Query: q}
	}
	list := p.exprs()
	p.expect(")")
	if len(list) == 1 {
		if c, ok := list[0].(*Call); ok {
			c.parenthesized = true
		}
		return p.apart(list[0])
	}
	return &Items{expression: expression{t.Span.to(p.last())}, Kind: "ROW", List: list}
}

// apart reads the unit of (a - b) DAY TO SECOND, the interval between two times.
func (p *parser) apart(x Expr) Expr {
	c, ok := x.(*Call)
	if !ok || !c.Operator || c.Name.Text != "-" || !intervalUnits[p.here().upper] {
		return x
	}
	first := p.unit()
	p.precision()
	if p.eat("TO") {
		p.unit()
		p.precision()
	}
	return Operator(c.Name.Span, "MINUS TIME", c.Args[0], c.Args[1], first)
}

var intervalUnits = map[string]bool{"YEAR": true, "MONTH": true, "DAY": true, "HOUR": true, "MINUTE": true, "SECOND": true}

// overlaps compares two periods, whose ends can be in either order.
func (p *parser) overlaps(at *token, left Expr) Expr {
	right := p.operand()
	a, ok1 := left.(*Items)
	b, ok2 := right.(*Items)
	if !ok1 || !ok2 || len(a.List) != 2 || len(b.List) != 2 {
		p.at--
		panic(p.unexpected("two periods, as in (a, b) OVERLAPS (c, d)"))
	}
	order := func(name string, x *Items) Expr {
		from, to := x.List[0], x.List[1]
		if length, ok := to.(*Literal); ok && length.Kind == "INTERVAL" {
			to = Operator(at.Span, "+", from, to)
		}
		return Operator(at.Span, name, from, to)
	}
	return Operator(at.Span, "AND", Operator(at.Span, "<=", order("LEAST", a), order("GREATEST", b)), Operator(at.Span, "<=", order("LEAST", b), order("GREATEST", a)))
}

// keyword reads an expression that starts with a keyword. It returns nil for a name.
func (p *parser) keyword() Expr {
	t := p.here()
	literal := func(kind, text string) Expr {
		return &Literal{expression: expression{t.Span.to(p.last())}, Kind: kind, Text: text}
	}
	switch {
	case p.eat("NULL"):
		return literal("NULL", "")
	case p.eat("TRUE"), p.eat("FALSE"):
		return literal("BOOLEAN", t.upper)
	case p.eat("UNKNOWN"):
		return &Cast{expression: expression{t.Span}, Value: literal("NULL", ""), Type: Type{Span: t.Span, Name: "BOOLEAN"}}
	case p.eat("CASE"):
		return p.caseOf(t.Span)
	case p.eat("CAST"), p.eat("TRY_CAST"):
		p.expect("(")
		value := p.expr()
		p.expect("AS")
		if p.dialect == Flink && p.eat("INTERVAL") { // a count and a unit
			one := &Literal{Kind: "INTERVAL", Text: "1", Unit: p.unit().(*Literal).Text}
			p.precision()
			p.expect(")")
			one.Span = t.Span.to(p.last())
			return Operator(one.Span, "*", value, one)
		}
		typ := p.castType()
		if p.dialect == PostgreSQL && t.upper == "CAST" && typ.Name != "INTERVAL" {
			p.skipTypeAttributes()
			typ.NotNull = false
		}
		p.expect(")")
		return p.cast(t.Span.to(p.last()), value, typ, t.upper == "TRY_CAST")
	case p.eat("EXISTS"):
		p.expect("(")
		q := p.query()
		p.expect(")")
		return &Subquery{expression: expression{t.Span.to(p.last())}, Query: q, Exists: true}
	case p.eat("INTERVAL"):
		return p.interval(t.Span)
	case p.eat("EXTRACT"):
		p.expect("(")
		unit := p.unit()
		p.expect("FROM")
		value := p.expr()
		p.expect(")")
		return &Call{expression: expression{t.Span.to(p.last())}, Name: Name{t.Span, "EXTRACT"}, Args: []Expr{unit, value}}
	case (t.upper == "ARRAY" || t.upper == "MAP") && p.ahead(1).is("["):
		p.at += 2
		out := &Items{Kind: t.upper}
		if !p.is("]") {
			out.List = p.exprs()
		}
		p.expect("]")
		out.Span = t.Span.to(p.last())
		return out
	case t.upper == "ROW" && p.ahead(1).is("("):
		p.at += 2
		list := p.exprs()
		p.expect(")")
		return &Items{expression: expression{t.Span.to(p.last())}, Kind: "ROW", List: list}
	case (t.upper == "N" || t.upper == "_UTF8" || t.upper == "_UTF16") && p.ahead(1).kind == text && p.ahead(1).From == t.To && p.dialect == Flink: // in a character set
		p.at++
		return p.primary()
	case (t.upper == "DATE" || t.upper == "TIME" || t.upper == "TIMESTAMP") && p.ahead(1).kind == text:
		p.at += 2
		return literal(t.upper, p.tokens[p.at-1].text)
	case (t.upper == "LEFT" || t.upper == "RIGHT" || t.upper == "GROUPING") && p.ahead(1).is("("):
		return p.call()
	case clocks[t.upper] && !p.ahead(1).is("("):
		p.at++
		return &Call{expression: expression{t.Span}, Name: Name{t.Span, t.upper}}
	}
	return nil
}

// clocks are functions that are written without parentheses.
var clocks = map[string]bool{"CURRENT_TIMESTAMP": true, "CURRENT_DATE": true, "CURRENT_TIME": true, "LOCALTIMESTAMP": true, "LOCALTIME": true}

func (p *parser) caseOf(from Span) Expr {
	out := &Case{}
	if !p.is("WHEN") {
		out.Operand = p.expr()
	}
	for p.eat("WHEN") {
		conditions := p.exprs() // CASE x WHEN a, b THEN
		p.expect("THEN")
		if len(conditions) > 1 && out.Operand == nil {
			panic(p.unexpected("one condition after WHEN"))
		}
		start := p.expanded()
		then := p.expr()
		p.repeat(start, len(conditions)-1)
		for _, c := range conditions {
			out.Whens = append(out.Whens, When{c, then})
		}
	}
	if len(out.Whens) == 0 {
		panic(p.unexpected("WHEN"))
	}
	if p.eat("ELSE") {
		out.Else = p.expr()
	}
	p.expect("END")
	out.Span = from.to(p.last())
	return out
}

// unit reads a time unit, such as DAY, as a string.
func (p *parser) unit() Expr {
	t := p.here()
	if t.kind != word {
		panic(p.unexpected("a unit such as DAY"))
	}
	p.at++
	return &Literal{expression: expression{t.Span}, Kind: "TEXT", Text: t.upper}
}

func (p *parser) interval(from Span) Expr {
	sign := ""
	if p.eat("-") {
		sign = "-"
	}
	t := p.here()
	if t.kind != text && t.kind != number {
		panic(p.unexpected("a string such as '5' after INTERVAL"))
	}
	p.at++
	if p.dialect == PostgreSQL && t.kind == text && sign == "" && !intervalUnits[strings.TrimSuffix(p.here().upper, "S")] {
		if sum := intervalTerms(from.to(t.Span), t.text); sum != nil {
			return sum
		}
	}
	if count, unit := inlineUnit(t); unit != "" {
		return &Literal{expression: expression{from.to(t.Span)}, Kind: "INTERVAL", Text: sign + count, Unit: unit}
	}
	if p.is("FROM") {
		panic(p.unexpected("the unit of the interval, such as DAY"))
	}
	unit := p.unit().(*Literal).Text
	if singular := strings.TrimSuffix(unit, "S"); p.dialect == PostgreSQL && (intervalUnits[singular] || singular == "WEEK") {
		unit = singular
	}
	precision := p.precision()
	if p.eat("TO") {
		unit += " TO " + p.unit().(*Literal).Text
		precision = p.precision()
	}
	return &Literal{expression: expression{from.to(p.last())}, Kind: "INTERVAL", Text: sign + t.text, Unit: unit, hasPrecision: precision != nil}
}

// precision reads optional numbers in parentheses.
func (p *parser) precision() []int {
	var out []int
	if !p.is("(") || p.ahead(1).kind != number {
		return nil
	}
	p.at++
	for {
		n, err := strconv.Atoi(p.here().text)
		if p.here().kind != number || err != nil {
			panic(p.unexpected("an integer"))
		}
		p.at++
		out = append(out, n)
		if !p.eat(",") {
			break
		}
	}
	p.expect(")")
	return out
}
