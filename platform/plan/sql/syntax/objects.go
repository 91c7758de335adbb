package syntax

import "strings"

// Object identifies a function, a model or a catalog.
type Object struct {
	Kind string // function, model or catalog
	Name string
}

// ObjectNamed returns the object with a kind and a name. The names of functions ignore case.
func ObjectNamed(kind, name string) Object {
	if kind == "function" {
		name = strings.ToLower(name)
	}
	return Object{kind, name}
}

// Mentions returns the objects that a script may refer to. It reads only tokens, because the syntax tree depends on the
// catalogs and aggregate functions that exist. The result can therefore contain duplicates, keywords and aliases.
func Mentions(script string) []Object {
	if len(script) > MaxTextBytes {
		return nil
	}
	return mentions(lex(script, Flink), Flink)
}

// Mentions is like the function Mentions for the statements in Flink's dialect.
func (s *Script) Mentions() []Object {
	if s.base == nil {
		return mentions(s.tokens, Flink)
	}
	return append(s.base.Mentions(), mentions(s.tokens, Flink)...)
}

// Mentions is like the function Mentions for a parsed statement, which can be nil.
func (p *Parsed) Mentions() []Object {
	if p == nil {
		return nil
	}
	return mentions(p.lexed, PostgreSQL)
}

func mentions(tokens []token, dialect Dialect) (out []Object) {
	for i := 0; i+1 < len(tokens); i++ {
		switch t, next := &tokens[i], &tokens[i+1]; {
		case t.kind != word && t.kind != quoted:
		case t.is(embeddingKeyword) && next.kind == text && dialect == Flink:
			out = append(out, mentions(lex(next.text, PostgreSQL), PostgreSQL)...)
		case next.is("("):
			out = append(out, ObjectNamed("function", t.text))
		case next.is("."):
			out = append(out, ObjectNamed("catalog", t.text))
		case t.is("MODEL"):
			out = append(out, ObjectNamed("model", next.text))
		}
	}
	return out
}
