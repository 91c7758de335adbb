package syntax

import (
	"fmt"
	"slices"
	"strconv"
)

// MaxParameters is the maximum number of parameters of a Source, as in PostgreSQL's protocol.
const MaxParameters = 1<<16 - 1

// Source is one statement before it is parsed. A prepared statement is parsed again for each set of arguments.
type Source struct {
	// Text is the statement. The positions in its trees and errors are relative to it.
	Text string
	// Offset is the position of Text in the input of Split.
	Offset int
	// Words are the first words of the statement, at most three, in uppercase.
	Words []string
	// Parameters is the highest parameter number.
	Parameters int

	dialect Dialect
	tokens  []token      // the last one is the end
	table   bool         // the tokens are the table and the columns of COPY
	flat    bool         // see Flat
	script  *scriptState // the declarations that precede an embedded query, or nil
}

// Flat returns the statement of PostgreSQL's dialect with Flink's precedence: all comparisons and predicates, including ~~,
// bind equally and from the left, and OPERATOR(x) binds like x.
func (s *Source) Flat() *Source {
	out := *s
	out.flat = true
	return &out
}

// Split returns the statements of an input. It reports only the errors that make the whole input unreadable, such as an
// unterminated string.
func (d Dialect) Split(input string) ([]*Source, *Error) {
	var out []*Source
	tokens := lex(input, d)
	begin, depth := 0, 0
	for i := range tokens {
		switch t := &tokens[i]; {
		case t.kind == malformed:
			return nil, &Error{Span: t.Span, Message: t.text}
		case t.kind == parameter:
			if n, err := strconv.Atoi(t.text); err != nil || n < 1 || n > MaxParameters {
				return nil, &Error{Span: t.Span, Message: "parameter numbers must be between $1 and $" + strconv.Itoa(MaxParameters)}
			}
		case t.is("("), t.is("["):
			depth++
		case t.is(")"), t.is("]"):
			if depth--; depth < 0 {
				return nil, &Error{Span: t.Span, Message: "unmatched closing parenthesis or bracket"}
			}
		case t.kind == atEnd, t.is(";") && depth == 0:
			if i > begin {
				out = append(out, (&Source{Text: input, dialect: d, tokens: tokens}).part(begin, i))
			}
			begin = i + 1
		}
	}
	return out, nil
}

// part returns a range of tokens as a statement.
func (s *Source) part(begin, end int) *Source {
	from, to := s.tokens[begin].From, s.tokens[end].From
	out := &Source{Text: s.Text[from:to], Offset: s.Offset + from, dialect: s.dialect, tokens: slices.Clone(s.tokens[begin : end+1])}
	out.tokens[end-begin] = token{Span: Span{to, to}}
	for i := range out.tokens {
		t := &out.tokens[i]
		t.From, t.To = t.From-from, t.To-from
		if i == len(out.Words) && i < 3 && t.kind == word {
			out.Words = append(out.Words, t.upper)
		}
		if t.kind == parameter {
			n, _ := strconv.Atoi(t.text) // Split has checked it
			out.Parameters = max(out.Parameters, n)
		}
	}
	return out
}

// FirstParameter returns the offset of the first parameter, or the length of the text if there is none.
func (s *Source) FirstParameter() int {
	if at := slices.IndexFunc(s.tokens, func(t token) bool { return t.kind == parameter }); at >= 0 {
		return s.tokens[at].From
	}
	return len(s.Text)
}

// Argument is the value of a parameter. Without a type it is read like a string literal.
type Argument struct {
	Text string
	Null bool
	Type Type
}

// argument returns the value of a parameter token, which is NULL if there are too few arguments.
func argument(arguments []Argument, t *token) Argument {
	if n, _ := strconv.Atoi(t.text); n <= len(arguments) { // Split has checked it
		return arguments[n-1]
	}
	return Argument{Null: true}
}

// Parsed is a parsed Source. The caller owns the tree and can change it.
type Parsed struct {
	Statement Statement
	// Source is the text that the spans of the statement refer to.
	Source string
	// Bytes is the length of the statement, in which each parameter counts with the length of its argument.
	Bytes int
	// Ambiguous is set if the tree of Source.Flat can differ from this one.
	Ambiguous bool

	lexed []token
}

// Parse parses the statement. Parameters become their arguments, or a Placeholder if arguments is nil.
func (s *Source) Parse(arguments []Argument) (*Parsed, *Error) {
	p := s.parser()
	out := &Parsed{Bytes: len(s.Text), Source: s.Text, lexed: s.tokens}
	if p.arguments = arguments; arguments != nil && s.Parameters > 0 {
		p.tokens = slices.Clone(s.tokens)
		for i := range p.tokens {
			if t := &p.tokens[i]; t.kind == parameter {
				a := argument(arguments, t)
				switch out.Bytes += len(a.Text); {
				case a.Type.Name != "":
				case a.Null:
					t.kind, t.text, t.upper = word, "NULL", "NULL"
				default:
					t.kind, t.text = text, a.Text
				}
			}
		}
	}
	if out.Bytes > MaxTextBytes {
		return nil, &Error{Message: fmt.Sprintf("the statement and its parameters are %d bytes long, but the limit is %d", out.Bytes, MaxTextBytes)}
	}
	production := p.statement
	if s.table {
		production = p.copiedTable
	}
	var err *Error
	if out.Statement, err = p.one(production); err != nil {
		return nil, err
	}
	out.Ambiguous = p.ambiguous
	return out, nil
}

func (s *Source) parser() *parser {
	p := &parser{dialect: s.dialect, source: s.Text, tokens: s.tokens, flat: s.flat}
	if s.script != nil {
		p.aggregates, p.catalogs, p.databases = s.script.aggregates, s.script.catalogs, s.script.databases
	}
	return p
}
