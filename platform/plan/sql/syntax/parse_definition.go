package syntax

import "strings"

// Persistent is a CREATE or DROP statement with the keyword PERSISTENT, which is never local to a session.
type Persistent struct {
	sentence
	Statement Statement
}

// Cascading is a CREATE OR REPLACE or ALTER TABLE statement that ends with CASCADE. The span of Statement excludes that keyword.
type Cascading struct {
	sentence
	Statement Statement
}

// cascading reads the optional keyword after a statement.
func (p *parser) cascading(s Statement) Statement {
	if _, isView := s.(*CreateView); isView || !p.eat("CASCADE") { // a view has the keyword before its query
		return s
	}
	return &Cascading{sentence{s.At().to(p.last())}, s}
}

// CreatePipeline gives a name to a continuous INSERT.
type CreatePipeline struct {
	sentence
	Name      Name
	Replace   bool
	Force     bool // as in CreateView
	Cascade   bool // as in CreateView
	IfMissing bool
	Insert    *Insert
}

// persistable reads the optional keyword PERSISTENT, and then the rest of a statement.
func (p *parser) persistable(rest func() Statement) Statement {
	if !p.eat("PERSISTENT") {
		return rest()
	}
	if p.is("TEMPORARY") {
		panic(p.unexpected("the kind of an object"))
	}
	s := rest()
	if p.ignoresPersistent {
		return s
	}
	return &Persistent{sentence{s.At()}, s}
}

func (p *parser) createPipeline(from Span, replace bool) Statement {
	s := &CreatePipeline{Replace: replace, IfMissing: p.eat("IF", "NOT", "EXISTS"), Name: p.name("a pipeline")}
	s.Force = replace && p.eat("FORCE")
	s.Cascade = replace && p.eat("CASCADE")
	p.expect("AS")
	begin := p.here().Span
	p.expect("INSERT", "INTO")
	s.Insert = p.insert(begin).(*Insert)
	s.Span = from.to(p.last())
	return s
}

// droppable lists the values of Drop.What.
var droppable = []string{"TABLE", "VIEW", "FUNCTION", "MATERIALIZED VIEW", "PIPELINE", "MODEL", "CATALOG", "INDEX"}

// drop reads what follows DROP [PERSISTENT], which starts at the token begin.
func (p *parser) drop(from Span, begin int) Statement {
	d := &Drop{Temporary: p.eat("TEMPORARY")}
	if p.eat("MATERIALIZED", "TABLE") {
		d.What = "MATERIALIZED VIEW"
	}
	for _, kind := range droppable {
		if d.What == "" && p.eat(strings.Fields(kind)...) {
			d.What = kind
		}
	}
	switch d.IfPresent = d.What != "" && p.eat("IF", "EXISTS"); d.What {
	case "":
		if d.Temporary {
			panic(p.unexpected("TABLE, VIEW or FUNCTION"))
		}
		p.at = begin // it is rejected by the kind of object that it drops
		return p.other(from)
	case "TABLE", "VIEW", "MATERIALIZED VIEW", "PIPELINE":
		d.Name = p.tablePath("a " + strings.ToLower(d.What))
	case "INDEX":
		d.Name = p.path("an index")
	default:
		d.Name = p.path("a " + strings.ToLower(d.What))
	}
	d.Cascade = !p.eat("RESTRICT") && p.eat("CASCADE")
	d.Span = from.to(p.last())
	return d
}

// atDeclaration reports whether the next statement is DECLARE, which is like CREATE for a function, a model or a catalog, but
// applies to the whole script. Copies of persistent objects can therefore be appended without moving any statement.
func (p *parser) atDeclaration() bool {
	next := p.ahead(1)
	return p.is("DECLARE") && (next.is("FUNCTION") || next.is("AGGREGATE") || next.is("MODEL") || next.is("CATALOG"))
}

// declarations parses the DECLARE statements of a script, and returns to its start.
func (p *parser) declarations() (out []Statement, errs []*Error) {
	for ; p.here().kind != atEnd; p.skip() {
		if !p.atDeclaration() {
			continue
		}
		if s, err := p.one(func() Statement { return p.create(p.advance().Span) }); err != nil {
			errs = append(errs, err)
		} else {
			out = append(out, s)
		}
	}
	p.at = 0
	return out, errs
}
