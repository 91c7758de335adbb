package syntax

import (
	"fmt"
	"slices"
	"strings"
)

// MaxTextBytes is the maximum size of a SQL script, and MaxDepth is its maximum nesting depth.
const (
	MaxTextBytes = 1 << 20
	MaxDepth     = 200
)

// Error is a syntax error with its position.
type Error struct {
	Span
	Message string
	Hint    string

	limit bool // a limit is exceeded, so the parser does not recover
}

func (e *Error) Error() string {
	if e.Hint == "" {
		return e.Message
	}
	return e.Message + "; " + e.Hint
}

// ParseExpr parses a single expression, such as a condition in a pipeline file.
func ParseExpr(s string) (Expr, *Error) {
	if len(s) > MaxTextBytes {
		return nil, &Error{Message: "the expression is too long"}
	}
	p := &parser{tokens: lex(s, Flink)}
	return guarded(p, func() Expr {
		e := p.expr()
		if p.here().kind != atEnd {
			panic(p.unexpected("the end of the expression"))
		}
		return e
	})
}

type parser struct {
	scriptState

	dialect Dialect
	source  string
	tokens  []token
	at      int
	depth   int
	closes  []int // see closing

	statementStart    int  // the offset of the current statement of a script
	ignoresPersistent bool // see Script.Excerpt

	height, joinCount int // see limits.go

	flat, ambiguous bool // see Source.Flat and Parsed.Ambiguous

	recovers  bool       // see recovery.go
	completed []Expr     // the expressions that are not yet part of a larger one, if the parser recovers
	arguments []Argument // see Source.Parse
}

// one parses a statement. It recovers the *Error with which productions panic.
func (p *parser) one(production func() Statement) (Statement, *Error) {
	statement, err := guarded(p, production)
	if err == nil && p.here().kind != atEnd && !p.is(";") {
		err = p.unexpected("a semicolon")
	}
	return statement, err
}

func guarded[T any](p *parser, f func() T) (out T, err *Error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *Error:
			err = r
		default:
			panic(r)
		}
	}()
	p.depth, p.height, p.joinCount = 0, 0, 0
	return f(), nil
}

// deeper limits the recursion depth of productions.
func (p *parser) deeper() func() {
	if p.depth++; p.depth > MaxDepth {
		panic(&Error{Span: p.here().Span, Message: fmt.Sprintf("the statement is nested more than %d levels deep", MaxDepth), Hint: "move part of the query into a WITH clause or a view", limit: true})
	}
	return func() { p.depth-- }
}

func (p *parser) here() *token { return &p.tokens[p.at] }

// closing returns the token that closes a bracket, or the last token if there is none.
func (p *parser) closing(at int) int {
	if p.closes == nil {
		p.closes = make([]int, len(p.tokens))
		var open []int
		for i := range p.tokens {
			p.closes[i] = len(p.tokens) - 1
			switch t := &p.tokens[i]; {
			case t.is("("), t.is("[") && p.dialect == PostgreSQL:
				open = append(open, i)
			case (t.is(")") || t.is("]") && p.dialect == PostgreSQL) && len(open) > 0:
				p.closes[open[len(open)-1]] = i
				open = open[:len(open)-1]
			}
		}
	}
	return p.closes[at]
}

func (p *parser) ahead(n int) *token { return &p.tokens[min(p.at+n, len(p.tokens)-1)] }

func (p *parser) advance() *token {
	t := p.here()
	if t.kind != atEnd {
		p.at++
	}
	return t
}

// last returns the span of the previous token.
func (p *parser) last() Span { return p.tokens[max(0, p.at-1)].Span }

// since returns the text from an offset to the end of the previous token.
func (p *parser) since(from int) string { return p.source[from:max(from, p.last().To)] }

func (t *token) is(s string) bool {
	return t.kind == word && t.upper == s || t.kind == symbol && t.text == s
}

func (p *parser) is(s string) bool { return p.here().is(s) }

// eat consumes a sequence of words or symbols if all of them match.
func (p *parser) eat(list ...string) bool {
	for i, s := range list {
		if !p.ahead(i).is(s) {
			return false
		}
	}
	p.at += len(list)
	return true
}

func (p *parser) expect(list ...string) {
	for _, s := range list {
		if !p.eat(s) {
			panic(p.unexpected(s))
		}
	}
}

func (p *parser) unexpected(want string) *Error {
	t := p.here()
	e := &Error{Span: t.Span, Message: "expected " + want + ", found "}
	switch t.kind {
	case atEnd:
		e.Message += "the end of the input"
	case text:
		e.Message += "the string '" + clip(t.text) + "'"
	case broken:
		e.Message = map[string]string{"'": "unterminated string literal", "$$": "unterminated dollar-quoted string", "`": "unterminated quoted identifier", `"`: "double quotes are not supported: use single quotes for strings and backquotes for identifiers"}[t.text]
		if e.Message == "" {
			e.Message = "unexpected character " + strings.ToValidUTF8(t.text, "?")
		}
	case parameter:
		e.Message += "the parameter $" + t.text
	default:
		if e.Message += `"` + clip(t.text) + `"`; t.text == "-" {
			e.Hint = "if the hyphen is part of a name, put the name in " + grammars[p.dialect].quotes
		}
	}
	if p.afterComma() && (t.kind == atEnd || t.is(")") || t.is(";")) {
		e.Hint = "remove the trailing comma"
	}
	return e
}

func (p *parser) afterComma() bool { return p.at > 0 && p.tokens[p.at-1].is(",") }

// clauses are the reserved words that can follow a list.
var clauses = []string{"FROM", "WHERE", "GROUP", "HAVING", "ORDER", "LIMIT", "UNION", "EXCEPT", "INTERSECT", "WINDOW", "QUALIFY"}

func clip(s string) string {
	const most = 40
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}

// skip advances past the next semicolon.
func (p *parser) skip() {
	for p.here().kind != atEnd && !p.advance().is(";") {
		continue
	}
}

// name reads an identifier. what describes it in errors.
func (p *parser) name(what string) Name {
	t := p.here()
	if !p.isName(t) && !p.isLabel() {
		g := &grammars[p.dialect]
		e, quote := p.unexpected("the name of "+what), "write "+g.quote+t.text+g.quote+" in "+g.quotes
		if t.kind == word {
			e.Hint = "this is a reserved word: " + quote
		}
		if next := p.ahead(1); p.afterComma() && slices.Contains(clauses, t.upper) && !next.is(",") && !next.is("FROM") {
			e.Hint = "remove the comma before " + t.upper + "; if this is a name, " + quote
		}
		panic(e)
	}
	p.at++
	return Name{t.Span, t.text}
}

// isName reports whether a token is a quoted name or a word that is not reserved.
func (p *parser) isName(t *token) bool {
	return t.kind == quoted || t.kind == word && (!reserved[t.upper] || t.upper == "VALUE" && p.dialect == PostgreSQL)
}

// isLabel reports whether the next token is a word after AS or a dot, where PostgreSQL reserves no words.
func (p *parser) isLabel() bool {
	return p.dialect == PostgreSQL && p.here().kind == word && p.at > 0 && (p.tokens[p.at-1].is("AS") || p.tokens[p.at-1].is("."))
}

// path reads a dot-separated name.
func (p *parser) path(what string) []Name {
	out := []Name{p.name(what)}
	for p.eat(".") {
		out = append(out, p.name(what))
	}
	return out
}

// names reads a list of names in parentheses.
func (p *parser) names(what string) []Name {
	p.expect("(")
	out := []Name{p.name(what)}
	for p.eat(",") {
		out = append(out, p.name(what))
	}
	p.expect(")")
	return out
}

func (p *parser) exprs() []Expr {
	out := []Expr{p.expr()}
	for p.eat(",") {
		out = append(out, p.expr())
	}
	return out
}

// reserved words end an expression or a table, so they are names only if quoted.
var reserved = func() map[string]bool {
	out := map[string]bool{}
	for w := range strings.FieldsSeq(`ALL AND ANY ARRAY AS ASOF BETWEEN BOTH BY CASE CAST CREATE CROSS DISTINCT DROP ELSE END EXCEPT EXISTS
		EXTRACT FALSE FETCH FOR FROM FULL GROUP GROUPING HAVING IN INNER INSERT INTERSECT INTERVAL INTO IS JOIN LATERAL LEADING LEFT LIKE LIMIT
		MATCH_RECOGNIZE MINUS NATURAL NOT NULL OFFSET ON OR ORDER OUTER OVER PARTITION QUALIFY RIGHT ROW ROWS SELECT SET SIMILAR SOME TABLE THEN TO TRAILING
		TRUE TRY_CAST UNION UNKNOWN UNNEST USING VALUE VALUES WHEN WHERE WINDOW WITH`) {
		out[w] = true
	}
	return out
}()
