package syntax

import "strings"

// Values returns the names, numbers and strings after the first word of a session command, such as SET or FETCH.
func (s *Source) Values() (out []string) {
	for i, t := range s.tokens[1:] {
		switch {
		case t.kind == symbol || t.kind == broken || t.kind == atEnd:
		case s.tokens[i].is(".") && len(out) > 0: // a qualified name
			out[len(out)-1] += "." + t.text
		default:
			out = append(out, t.text)
		}
	}
	return out
}

// Cursor returns the name and the query of DECLARE name [options] CURSOR [options] FOR query, and whether it has the option
// WITH HOLD. The query is nil for other statements.
func (s *Source) Cursor() (name string, query *Source, held bool) {
	p := s.parser()
	if !p.eat("DECLARE") || p.here().kind != word && p.here().kind != quoted {
		return "", nil, false
	}
	name = p.advance().text
	for _, keyword := range []string{"CURSOR", "FOR"} {
		for !p.eat(keyword) {
			if p.eat("WITH", "HOLD") {
				held = true
			} else if p.advance().kind == atEnd {
				return "", nil, false
			}
		}
	}
	return name, s.part(p.at, len(s.tokens)-1), held
}

// Copy is COPY … TO STDOUT: a query and its output format.
type Copy struct {
	Query     *Source
	CSV       bool
	Header    bool
	Delimiter string
	Null      string
}

// Copy parses COPY (query) TO STDOUT and COPY table [(columns)] TO STDOUT.
func (s *Source) Copy() (*Copy, *Error) {
	p := s.parser()
	return guarded(p, func() *Copy {
		c := &Copy{}
		if p.expect("COPY"); p.is("(") {
			end := p.closing(p.at)
			c.Query, p.at = s.part(p.at+1, end), end
			p.advance()
		} else {
			for p.here().kind != atEnd && !p.is("TO") {
				p.at++
			}
			c.Query = s.part(1, p.at)
			c.Query.Words, c.Query.table = []string{"SELECT"}, true
		}
		if !p.eat("TO", "STDOUT") {
			panic(&Error{Span: p.here().Span, Message: "only COPY TO STDOUT is supported: the port is read-only and does not write files"})
		}
		p.copyOptions(c)
		return c
	})
}

// copiedTable reads the table [(columns)] of COPY as a query.
func (p *parser) copiedTable() Statement {
	t := p.tableReference()
	t.Span = t.Parts[0].to(p.last())
	s := &Select{queryBody: queryBody{t.Span}, From: t, Items: []Item{{Value: &Star{expression: expression{t.Span}}}}}
	if p.eat("(") {
		s.Items = nil
		for more := true; more; more = p.eat(",") {
			s.Items = append(s.Items, p.item())
		}
		p.expect(")")
	}
	return &Show{sentence{t.Span}, &Query{Span: t.Span, Body: s}}
}

// copyOptions reads the options of COPY, in the legacy syntax or in parentheses.
func (p *parser) copyOptions(c *Copy) {
	c.Null = `\N`
	null := false
	for p.here().kind != atEnd {
		t := p.advance()
		p.eat("AS")
		switch value := p.here(); {
		case t.is("CSV"):
			c.CSV = true
		case t.is("HEADER"):
			c.Header = !value.is("FALSE") && !value.is("OFF")
		case t.is("DELIMITER") && len(value.text) == 1:
			c.Delimiter = p.advance().text
		case t.is("NULL") && value.kind == text:
			c.Null, null = p.advance().text, true
		case t.is("ENCODING"):
			if name := strings.ToUpper(p.advance().text); name != "UTF8" && name != "UTF-8" && name != "UNICODE" {
				panic(&Error{Span: t.Span, Message: "COPY supports only the encoding UTF8"})
			}
		case t.kind == symbol, t.is("WITH"), t.is("FORMAT"), t.is("TEXT"), t.is("TRUE"), t.is("FALSE"), t.is("ON"), t.is("OFF"):
		default:
			panic(&Error{Span: t.Span, Message: "unsupported COPY option"})
		}
	}
	if c.CSV && !null {
		c.Null = ""
	}
	if c.Delimiter == "" {
		c.Delimiter = map[bool]string{true: ",", false: "\t"}[c.CSV]
	}
}
