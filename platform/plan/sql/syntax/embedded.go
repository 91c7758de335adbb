package syntax

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
)

// embeddingKeyword precedes a dollar-quoted query in PostgreSQL's dialect. This is how a stored script records the dialect.
const embeddingKeyword = "POSTGRESQL"

// definedQuery reads the query of a view or an INSERT, which can be in PostgreSQL's dialect.
func (p *parser) definedQuery() *Query {
	if p.dialect != Flink || !p.eat(embeddingKeyword) {
		return p.query()
	}
	t := p.here()
	if t.kind != text || p.source[t.From] != '$' {
		panic(p.unexpected("a query in dollar quotes"))
	}
	p.at++
	offset := t.From + (t.To-t.From-len(t.text))/2
	sources, err := PostgreSQL.Split(t.text)
	if err != nil {
		panic(&Error{Span: Span{err.From + offset, err.To + offset}, Message: err.Message})
	}
	invalid := &Error{Span: t.Span, Message: embeddingKeyword + " requires exactly one query without parameters"}
	if len(sources) != 1 || sources[0].Parameters > 0 {
		panic(invalid)
	}
	s := sources[0]
	offset += s.Offset
	for i := range s.tokens {
		s.tokens[i].From += offset
		s.tokens[i].To += offset
	}
	s.Text, s.Offset = p.source[:offset+len(s.Text)], 0
	s.script = &scriptState{aggregates: maps.Clone(p.aggregates), catalogs: maps.Clone(p.catalogs), databases: p.databases}
	parsed, err := s.Parse(nil)
	if err != nil {
		panic(err)
	}
	show, ok := parsed.Statement.(*Show)
	if !ok {
		panic(invalid)
	}
	show.Query.Embedded = s
	return show.Query
}

// Translation is a definition in PostgreSQL's dialect as a statement of a Flink script.
type Translation struct {
	Text string
	// Query is the position of the unchanged query in Text, if there is one. Origin is its offset in the source.
	Query  Span
	Origin int
}

// Translate converts the names, strings and types of a definition to Flink's dialect, and embeds its query.
func (s *Source) Translate() (*Translation, *Error) {
	parsed, err := s.Parse(nil)
	if err != nil {
		return nil, err
	}
	end, queryEnd, types := len(s.Text), s.tokens[len(s.tokens)-2].To, map[int]Type{}
	inspect(parsed.Statement, func(node any) {
		switch n := node.(type) {
		case CreateView:
			end, queryEnd = n.To-len(n.Text), n.To // WITH DATA can follow
		case Insert:
			end = n.Query.From
		case Ask:
			err = &Error{Span: n.Query.Span, Message: "ALTER VIEW … AS is not supported on the PostgreSQL port", Hint: "use CREATE OR REPLACE VIEW"}
		case Type:
			if _, nested := types[n.From]; !nested && n.From > 0 {
				types[n.From] = n
			}
		}
	})
	if err != nil {
		return nil, err
	}
	head, err := guarded(s.parser(), func() string { return s.flinkText(end, types) })
	if err != nil || end == len(s.Text) {
		return &Translation{Text: head}, err
	}
	query, quote := s.Text[end:queryEnd], "$$"
	for tag := "q"; strings.Index(query+quote, quote) < len(query); tag += tag {
		quote = "$" + tag + "$"
	}
	head += " " + embeddingKeyword + " " + quote
	return &Translation{Text: head + query + quote, Query: Span{len(head), len(head) + len(query)}, Origin: end}, nil
}

// flinkText writes the tokens before an offset. types contains the types by their offsets.
func (s *Source) flinkText(end int, types map[int]Type) string {
	var b strings.Builder
	done := 0
	for _, t := range s.tokens {
		if t.From < done || t.From >= end {
			continue
		}
		if t.From > done {
			b.WriteByte(' ')
		}
		typ, isType := types[t.From]
		switch done = t.To; {
		case isType && !t.is("ARRAY") && !t.is("MAP") && !t.is("MULTISET") && !t.is("ROW"):
			b.WriteString(flinkType(typ, t.Span))
			done = typ.To
		case t.kind == quoted, t.is("VALUE"):
			b.WriteString(quotedName(Name{Text: t.text}))
		case t.kind == text && s.Text[t.From] != '$':
			b.WriteString(quotedText(t.text))
		default:
			b.WriteString(s.Text[t.From:t.To])
		}
	}
	return b.String()
}

// flinkType writes a scalar type or a collection of one.
func flinkType(t Type, at Span) string {
	out := t.Name
	switch {
	case strings.Trim(t.Name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") != "":
		panic(&Error{Span: at, Message: fmt.Sprintf("unknown type %q", t.Name)})
	case t.Name == "DECIMAL" && t.Precision == nil:
		panic(&Error{Span: at, Message: "numeric requires a precision and a scale in a definition", Hint: "use a type such as numeric(18, 2)"})
	case t.Name == "TIME" && t.Precision == nil:
		out += "(6)"
	case len(t.Of) > 0:
		out += "<" + flinkType(t.Of[0], at) + ">"
	case len(t.Precision) > 0:
		var sizes []string
		for _, n := range t.Precision {
			sizes = append(sizes, strconv.Itoa(n))
		}
		out += "(" + strings.Join(sizes, ", ") + ")"
	}
	if t.NotNull {
		out += " NOT NULL"
	}
	return out
}
