package syntax

import (
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/budget"
)

// tokenBytes estimates the memory of a token and its part of the syntax tree.
const tokenBytes = 160

// Script is a parsed SQL script.
//
// Its statements and errors are always those that parsing its text produces, so a stored text compiles to the same plan as the
// Script that it came from. The trees are shared with edited scripts and between compilations: copy a node before you change it.
// A Script is not safe for concurrent use.
type Script struct {
	// Text is the source of all spans.
	Text string
	// Start is the offset at which the statements in Flink's dialect start. It is 0, except after Excerpt and Parsed.Script.
	Start int
	// Statements are the statements without errors. DECLARE statements are first.
	Statements []Statement
	Errors     []*Error
	// Parsed is the statement in PostgreSQL's dialect that the text starts with, or nil.
	Parsed *Parsed
	// Stopped is the error with which the meter has stopped the parser, or nil. Errors then contains its message.
	Stopped error

	meter   *budget.Meter // of the parses of Edited
	excerpt bool
	state   scriptState // after the last statement

	base         *Script // the script that this one extends, or nil
	tokens       []token // those after the tokens of base
	allTokens    int
	end          int  // of the last token
	unterminated bool // the text ends within a string, a comment or a hint
	declarations int  // the number of DECLARE statements
}

// scriptState is what the parser carries from one statement to the next.
type scriptState struct {
	aggregates map[string]*CreateFunction // the aggregate UDFs, by uppercase name
	databases  databases
	catalogs   map[string]*Catalog
	repeated   int // see limits.go

	tableNames  []tableName      // see Script.CheckQualifiers
	optionLists map[int][]Option // by position
}

// Parse parses a script in Flink's dialect. After an error it continues at the next semicolon, so it can report several errors.
// The meter can be nil. It also applies to the edits of the script.
func Parse(meter *budget.Meter, text string) *Script {
	return (&Script{Text: text, meter: meter}).parse()
}

// Excerpt parses the statements in a span as if the script had no others, and without the keyword PERSISTENT. Their positions do
// not change.
func (s *Script) Excerpt(span Span) *Script {
	return (&Script{Text: s.Text[:span.To], Start: span.From, excerpt: true}).parse()
}

// Script returns a script that runs the statement after a preamble in Flink's dialect. Its text starts with the statement's
// source, so the spans of the tree remain valid. An edit can only append to it.
func (p *Parsed) Script(preamble string) *Script {
	s := (&Script{Text: p.Source + "\n" + preamble, Start: len(p.Source), Parsed: p, allTokens: len(p.lexed)}).parse()
	s.Statements = append(s.Statements, p.Statement)
	return s
}

// WithMeter returns the script with another meter for its edits.
func (s *Script) WithMeter(meter *budget.Meter) *Script {
	out := *s
	out.meter = meter
	return &out
}

// Charge charges the syntax trees to a meter.
func (s *Script) Charge(meter *budget.Meter) { meter.Hold(s.allTokens, tokenBytes) }

// OptionLists returns the options of every WITH clause, ALTER statement and hint, in order. It includes invalid statements.
func (s *Script) OptionLists() (lists [][]Option) {
	for _, from := range slices.Sorted(maps.Keys(s.state.optionLists)) {
		lists = append(lists, s.state.optionLists[from])
	}
	return lists
}

// parse parses the whole text, and returns s.
func (s *Script) parse() *Script {
	if len(s.Text) > MaxTextBytes {
		s.Errors = []*Error{{Message: fmt.Sprintf("the script is %d bytes long, but the limit is %d", len(s.Text), MaxTextBytes), Hint: "split the script into several pipelines"}}
		return s
	}
	s.end = s.Start
	s.lexRest()
	return s.parseTokens()
}

// lexRest reads the tokens after s.end.
func (s *Script) lexRest() {
	l := &lexer{s: s.Text, at: s.end}
	s.tokens = l.rest()
	s.allTokens += len(s.tokens)
	s.unterminated = l.hint || l.inComment
	if n := len(s.tokens); n > 1 {
		s.end, s.unterminated = s.tokens[n-2].To, s.unterminated || s.tokens[n-2].kind == broken
	}
}

// parseTokens adds the statements of s.tokens, and returns s. It only checks that the meter admits the trees, because each
// compilation charges them.
func (s *Script) parseTokens() *Script {
	defer s.meter.Scope()()
	if s.Stopped = budget.Run(func() { s.Charge(s.meter) }); s.Stopped != nil {
		s.Statements, s.Errors = nil, []*Error{{Message: s.Stopped.Error()}}
		return s
	}
	if observe := observer.Load(); observe != nil {
		(*observe)(s.Text[s.tokens[0].From:])
	}
	p := &parser{scriptState: s.state, source: s.Text, tokens: s.tokens, ignoresPersistent: s.excerpt}
	declarations, invalid := p.declarations()
	statements, errs := p.statements()
	s.Statements = slices.Concat(s.Statements[:s.declarations], declarations, s.Statements[s.declarations:], statements)
	s.Errors, s.state = append(invalid, errs...), p.scriptState
	s.declarations += len(declarations)
	return s
}

// statements parses all statements except DECLARE.
func (p *parser) statements() (out []Statement, errs []*Error) {
	for p.here().kind != atEnd {
		if p.is(";") || p.atDeclaration() {
			p.skip()
			continue
		}
		p.statementStart = p.here().From
		statement, err := p.one(p.statement)
		if err != nil {
			errs = append(errs, err)
			p.skip()
			continue
		}
		out = append(out, statement)
	}
	return out, errs
}
