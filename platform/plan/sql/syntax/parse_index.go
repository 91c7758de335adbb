package syntax

import (
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// CreateIndex is CREATE INDEX.
type CreateIndex struct {
	sentence
	Name      Name
	IfMissing bool
	View      []Name
	Columns   []IndexColumn
}

// IndexColumn is a column of an index.
type IndexColumn struct {
	Name       Name
	Descending bool
}

// RenameIndex is ALTER INDEX … RENAME TO.
type RenameIndex struct {
	sentence
	Name      []Name
	IfPresent bool
	To        Name
}

// alterIndex parses what follows ALTER INDEX.
func (p *parser) alterIndex(from Span) Statement {
	s := &RenameIndex{IfPresent: p.eat("IF", "EXISTS"), Name: p.path("an index")}
	if !p.eat("RENAME", "TO") {
		panic(p.unexpected("RENAME TO"))
	}
	s.To = p.name("an index")
	s.Span = from.to(p.last())
	return s
}

// createIndex parses what follows CREATE INDEX.
func (p *parser) createIndex(from Span) Statement {
	s := &CreateIndex{IfMissing: p.eat("IF", "NOT", "EXISTS")}
	if s.IfMissing || !p.is("ON") {
		s.Name = p.name("an index")
	}
	p.expect("ON")
	s.View = p.path("a materialized view")
	p.eat("USING", "BTREE")
	p.expect("(")
	for more := true; more; more = p.eat(",") {
		s.Columns = append(s.Columns, IndexColumn{Name: p.name("a column"), Descending: !p.eat("ASC") && p.eat("DESC")})
		_ = p.eat("NULLS", "FIRST") || p.eat("NULLS", "LAST") // an index serves both orders
	}
	p.expect(")")
	if s.Span = from.to(p.last()); s.Name.Text == "" {
		s.Name = Name{from, s.defaultName()}
	}
	return s
}

// maxDefaultIndexName is PostgreSQL's limit for the length of a name, less the suffix.
const maxDefaultIndexName = 59

// defaultName returns the name that PostgreSQL gives to an index, with only the characters that Weir allows.
func (s *CreateIndex) defaultName() string {
	name := s.View[len(s.View)-1].Text
	for _, c := range s.Columns {
		name += "_" + c.Name.Text
	}
	name = notInIndexName.ReplaceAllString(name, "_")
	return name[:min(len(name), maxDefaultIndexName)] + "_idx"
}

var notInIndexName = lazyregexp.New(`[^\w-]`)

// String returns the statement without IF NOT EXISTS and qualifiers.
func (s *CreateIndex) String() string {
	columns := make([]string, len(s.Columns))
	for i, c := range s.Columns {
		if columns[i] = quotedName(c.Name); c.Descending {
			columns[i] += " DESC"
		}
	}
	return "CREATE INDEX " + quotedName(s.Name) + " ON " + quotedName(s.View[len(s.View)-1]) + " (" + strings.Join(columns, ", ") + ")"
}
