package syntax

import (
	"fmt"
	"slices"
)

// These limits bound every walk of a syntax tree. MaxDepth does not: the parser reads a chain of operators or joins in a loop,
// and it expands some forms into several references to one operand.
const (
	// MaxChain is the greatest height of an expression, in which a + b + c counts as three levels.
	MaxChain = 100_000
	// MaxRepeatedTokens limits how many tokens BETWEEN and similar forms repeat in a script.
	MaxRepeatedTokens = 4_000_000
	// MaxJoins limits consecutive joins, each of which lists the columns of all before it. It is twice the stages of a job graph.
	MaxJoins = 512
	// MaxInValues limits the list of IN.
	MaxInValues = 100_000
	// maxComputedInValues rejects early what would exceed the limit on the operations of an expression.
	maxComputedInValues = 10_000
)

// expanded returns the number of tokens read so far, including repetitions.
func (p *parser) expanded() int { return p.at + p.repeated }

// repeat records that everything read since start, a result of expanded, occurs the given number of additional times.
func (p *parser) repeat(start, times int) {
	tokens := p.expanded() - start
	if times > 0 && tokens > (MaxRepeatedTokens-p.repeated)/times {
		panic(&Error{
			Span: p.last(), Message: fmt.Sprintf("the operands that BETWEEN, OVERLAPS and lists after WHEN repeat exceed the limit of %d tokens", MaxRepeatedTokens),
			Hint: "compute the inner expression as a column of a subquery", limit: true,
		})
	}
	p.repeated += tokens * times
}

// inList reads the list of IN.
func (p *parser) inList() []Expr {
	p.checkInLength()
	out, computed := []Expr{p.expr()}, 0
	for p.eat(",") {
		item := p.expr()
		if out = append(out, item); readsColumn(item) {
			if computed++; computed > maxComputedInValues {
				panic(&Error{Span: item.At(), Message: fmt.Sprintf("the list of IN exceeds the limit of %d values that are not constants", maxComputedInValues), Hint: "join with a table instead", limit: true})
			}
		}
	}
	return out
}

// checkInLength counts the values of the list that starts here, before any of them is parsed.
func (p *parser) checkInLength() {
	if len(p.tokens)-p.at <= 2*MaxInValues {
		return
	}
	values, depth := 1, 0
	for i := p.at; i < len(p.tokens) && depth >= 0; i++ {
		switch t := &p.tokens[i]; {
		case t.is("("), t.is("["):
			depth++
		case t.is(")"), t.is("]"):
			depth--
		case depth == 0 && t.is(","):
			if values++; values > MaxInValues {
				panic(&Error{Span: p.tokens[i+1].Span, Message: fmt.Sprintf("the list of IN exceeds the limit of %d values", MaxInValues), Hint: "join with a table instead", limit: true})
			}
		}
	}
}

// readsColumn reports whether an expression is a column, or has one among its direct operands.
func readsColumn(e Expr) bool {
	isColumn := func(e Expr) bool { _, ok := e.(*Column); return ok }
	switch e := e.(type) {
	case *Call:
		return slices.ContainsFunc(e.Args, isColumn)
	case *Items:
		return slices.ContainsFunc(e.List, isColumn)
	case *Cast:
		return isColumn(e.Value)
	}
	return isColumn(e)
}

// raise records another operator above the expression that is being read.
func (p *parser) raise() {
	if p.height++; p.height > MaxChain {
		panic(&Error{Span: p.here().Span, Message: fmt.Sprintf("the expression exceeds the limit of %d consecutive operators", MaxChain), Hint: "use IN or a join with a table instead", limit: true})
	}
}

// countJoin records another join in the FROM clause that is being read.
func (p *parser) countJoin() {
	if p.joinCount++; p.joinCount > MaxJoins {
		panic(&Error{Span: p.last(), Message: fmt.Sprintf("the FROM clause exceeds the limit of %d joins", MaxJoins), Hint: "store an intermediate result with CREATE MATERIALIZED VIEW", limit: true})
	}
}
