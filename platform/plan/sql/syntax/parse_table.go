package syntax

import (
	"slices"
	"strings"
)

// like reads the LIKE clause and the features that it excludes.
func (p *parser) like(t *CreateTable) {
	t.Like, t.Without = p.tablePath("a table"), map[string]bool{}
	if !p.eat("(") {
		return
	}
	for !p.eat(")") {
		how := p.advance().upper
		what := p.here().upper
		if how != "INCLUDING" && how != "EXCLUDING" && how != "OVERWRITING" || p.here().kind != word {
			p.at--
			panic(p.unexpected("INCLUDING, EXCLUDING or OVERWRITING, followed by a feature"))
		}
		// Everything is included by default, so including an unknown feature has no effect.
		if !slices.Contains(likeFeatures, what) && (how == "EXCLUDING" || t.Without["ALL"]) {
			panic(p.unexpected("one of " + strings.Join(likeFeatures, ", ")))
		}
		p.at++
		t.Without[what] = how == "EXCLUDING"
	}
}

var likeFeatures = []string{"ALL", "CONSTRAINTS", "DISTRIBUTION", "GENERATED", "METADATA", "OPTIONS", "PARTITIONS", "WATERMARKS"}

func (p *parser) setKey(t *CreateTable, key []Name) {
	if t.Key != nil && !slices.EqualFunc(t.Key, key, func(a, b Name) bool { return a.Text == b.Text }) {
		panic(&Error{Span: p.last(), Message: "multiple primary keys are not allowed", Hint: "list all key columns in one PRIMARY KEY (…) NOT ENFORCED"})
	}
	t.Key = key
}

// notEnforced parses the NOT ENFORCED that must follow a key.
func (p *parser) notEnforced() {
	if !p.eat("NOT", "ENFORCED") {
		panic(&Error{Span: p.last(), Message: "key constraints cannot be enforced", Hint: "use PRIMARY KEY (…) NOT ENFORCED"})
	}
}

// element reads a column, a key or the watermark of CREATE TABLE.
func (p *parser) element(t *CreateTable) {
	from := p.here().Span
	switch {
	case p.eat("WATERMARK", "FOR"):
		if t.Watermark != nil {
			panic(&Error{Span: from, Message: "multiple WATERMARK definitions are not allowed", Hint: "remove one of the WATERMARK definitions"})
		}
		w := &Watermark{Column: p.name("a column")}
		p.expect("AS")
		begin := p.here().From
		w.Value = p.expr()
		w.Span, w.Text = from.to(p.last()), p.since(begin)
		t.Watermark = w
		return
	case p.eat("CONSTRAINT"):
		p.name("a constraint")
		fallthrough
	case p.is("PRIMARY"):
		p.expect("PRIMARY", "KEY")
		p.setKey(t, p.names("a column"))
		p.notEnforced()
		return
	}
	c := ColumnDefinition{Name: p.name("a column")}
	begin := p.here().From
	if p.eat("AS") {
		c.Value = p.expr()
	} else {
		c.Type = p.castType()
		if p.eat("METADATA") {
			c.Metadata = c.Name.Text
			if p.eat("FROM") {
				if p.here().kind != text {
					panic(p.unexpected("the name of a metadata column in single quotes"))
				}
				c.Metadata = p.advance().text
			}
			c.Virtual = p.eat("VIRTUAL")
		}
		c.Text = p.since(begin)
		if p.eat("PRIMARY", "KEY") {
			p.notEnforced()
			p.setKey(t, []Name{c.Name})
		}
	}
	if c.Value != nil {
		c.Text = p.since(begin)
	}
	c.Comment = p.comment()
	c.Span = from.to(p.last())
	t.Columns = append(t.Columns, c)
}
