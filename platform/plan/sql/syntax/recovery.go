package syntax

import (
	"slices"
	"strings"
)

// Invalid is an expression or a table of a PostgreSQL query that the parser cannot read. Clients query the system catalogs
// with more syntax than Weir supports, often in parts that cannot affect the result. The parser therefore continues, and the
// caller reports the error only if it requires the node.
type Invalid struct {
	expression
	Err   *Error
	Parts []Expr // the expressions in it that can be read
	Name  []Name // the parts of the name with which a table starts, if any
}

func (*Invalid) table() {}

// attempt runs a production and returns its error, unless that is about a limit.
func attempt(production func()) (err *Error) {
	defer func() {
		if r := recover(); r != nil {
			if err, _ = r.(*Error); err == nil || err.limit {
				panic(r)
			}
		}
	}()
	production()
	return nil
}

// recovered runs a production, which must stop at a token for which ends is true. If the production fails or stops early,
// recovered continues at the next such token outside brackets, and returns a node for everything before it. It reads no
// token twice. Unless the parser recovers from errors, recovered only runs the production.
func (p *parser) recovered(ends func(at int) bool, production func()) *Invalid {
	if !p.recovers {
		production()
		return nil
	}
	start, siblings := p.at, len(p.completed)
	stops := func(at int) bool {
		t := &p.tokens[at]
		return t.kind == atEnd || t.is(")") || t.is("]") || ends(at)
	}
	err := attempt(production)
	if err == nil && stops(p.at) {
		return nil
	}
	if err == nil {
		err = p.unexpected("the end of the clause")
	}
	for end := start; ; {
		for end < p.at || !stops(end) {
			if t := &p.tokens[end]; t.is("(") || t.is("[") {
				end = p.closing(end)
			}
			end = min(end+1, len(p.tokens)-1)
		}
		if p.at == end {
			break
		}
		at := p.at
		if t := p.here(); t.kind != symbol || t.is("(") {
			_ = attempt(func() { p.expr() }) // only the first error is reported
		}
		p.at = max(p.at, at+1)
	}
	from := p.tokens[start].From
	out := &Invalid{expression: expression{Span{from, max(from, p.last().To)}}, Err: err, Parts: slices.Clone(p.completed[siblings:])}
	p.completed = append(p.completed[:siblings], out)
	return out
}

// recoveredValue reads an operand. A call keeps its name even if its arguments are invalid.
func (p *parser) recoveredValue() (out Expr) {
	p.skipSystemSchema()
	first, call := p.here(), p.callFollows()
	invalid := p.recovered(func(int) bool { return true }, func() { out = p.primary() })
	switch {
	case invalid != nil && call:
		out = &Call{expression: invalid.expression, Name: Name{first.Span, strings.ToUpper(first.text)}, Args: []Expr{invalid}}
	case invalid != nil:
		out = invalid
	}
	p.completed = append(p.completed, out)
	return p.postfix(out)
}

func (p *parser) recoveredExpr(ends func(int) bool, production func() Expr) (out Expr) {
	if invalid := p.recovered(ends, func() { out = production() }); invalid != nil {
		return invalid
	}
	return out
}

// recoveredKeyword reads a required keyword, and returns a node without tokens if it is missing.
func (p *parser) recoveredKeyword(keyword string) *Invalid {
	return p.recovered(func(int) bool { return true }, func() { p.expect(keyword) })
}

func (p *parser) recoveredWindow() (out Over) {
	if invalid := p.recovered(p.endsItem, func() { out = p.over() }); invalid != nil {
		return Over{Span: invalid.Span, Partition: []Expr{invalid}}
	}
	return out
}

func (p *parser) recoveredTable() (out Table) {
	start := p.at
	invalid := p.recovered(p.endsTable, func() { out = p.table() })
	if invalid == nil {
		return out
	}
	for at := start; at < p.at && p.isName(&p.tokens[at]) && (at == start || p.tokens[at-1].is(".")); at += 2 {
		invalid.Name = append(invalid.Name, Name{p.tokens[at].Span, p.tokens[at].text})
	}
	return invalid
}

// recoveredItem reads an item of a select list. An invalid item keeps its alias.
func (p *parser) recoveredItem() (out Item) {
	invalid := p.recovered(p.endsItem, func() { out = p.item() })
	if invalid == nil {
		return out
	}
	out = Item{Value: invalid}
	last, before := &p.tokens[p.at-1], &p.tokens[max(0, p.at-2)]
	follows := before.kind != word && before.kind != symbol || before.is(")") || before.is("]") || before.is("END") || p.isName(before)
	if before.From >= invalid.From && (before.is("AS") && last.kind == word || (before.is("AS") || follows) && p.isName(last)) {
		out.As = &Name{last.Span, last.text}
	}
	return out
}

// endsQuery reports whether a token starts another operand of a set operation.
func (p *parser) endsQuery(at int) bool {
	return p.isKeyword(at, "UNION", "EXCEPT", "INTERSECT", "MINUS")
}

// endsItem reports whether a token is a comma or starts a clause of a query.
func (p *parser) endsItem(at int) bool {
	return p.tokens[at].is(",") || p.endsQuery(at) || p.isKeyword(at, "WHERE", "HAVING", "LIMIT", "OFFSET", "FETCH", "WINDOW", "QUALIFY") ||
		p.isKeyword(at, "GROUP", "ORDER") && p.tokens[at+1].is("BY") || p.isKeyword(at, "FROM") && !p.tokens[at-1].is("DISTINCT")
}

// endsTable is like endsItem, and also recognizes the keywords of joins.
func (p *parser) endsTable(at int) bool {
	return p.endsItem(at) || p.isKeyword(at, "JOIN", "INNER", "CROSS", "NATURAL", "FULL", "ON", "USING") || p.isKeyword(at, "LEFT", "RIGHT") && !p.tokens[at+1].is("(")
}

// isKeyword reports whether a token is one of the words, and not the end of a qualified name.
func (p *parser) isKeyword(at int, words ...string) bool {
	return slices.Contains(words, p.tokens[at].upper) && !p.tokens[at-1].is(".")
}
