package syntax

// Mirror is CREATE DATABASE … AS DATABASE, which continuously copies the tables of a schema.
type Mirror struct {
	sentence
	Destination, Source CatalogSchema
	// Filters contains the patterns of INCLUDING TABLE and EXCLUDING TABLE, with the keys include and exclude.
	Filters []Option
	Options []Option
}

// CatalogSchema is catalog.schema.
type CatalogSchema struct {
	Span
	Catalog, Schema Name
}

// OperatorNames returns the names of the mirror's source and sink. Both depend on both schemas, because a new destination
// requires a new snapshot.
func (m *Mirror) OperatorNames() (source, sink string) {
	from, to := m.Source, m.Destination
	return flatCatalogName([]Name{from.Catalog, from.Schema, {Text: "to"}, to.Catalog, to.Schema}),
		flatCatalogName([]Name{to.Catalog, to.Schema, {Text: "from"}, from.Catalog, from.Schema})
}

// mirror reads the rest of the statement after AS.
func (p *parser) mirror(from Span, destination []Name, options []Option) Statement {
	p.expect("DATABASE")
	m := &Mirror{Destination: p.catalogSchema(destination), Source: p.catalogSchema(p.path("a database")), Options: options}
	switch {
	case p.eat("INCLUDING", "ALL", "TABLES"):
	case p.eat("INCLUDING", "TABLE"):
		m.Filters = append(m.Filters, p.tablePattern("include"))
	default:
		panic(p.unexpected("INCLUDING ALL TABLES or INCLUDING TABLE 'pattern'"))
	}
	if p.eat("EXCLUDING") {
		p.expect("TABLE")
		m.Filters = append(m.Filters, p.tablePattern("exclude"))
	}
	if p.eat("WITH") {
		m.Options = append(m.Options, p.options()...)
	}
	m.Span = from.to(p.last())
	return m
}

func (p *parser) tablePattern(key string) Option {
	if p.here().kind != text || p.here().text == "" {
		panic(p.unexpected("a regular expression in single quotes"))
	}
	t := p.advance()
	return Option{t.Span, key, t.text}
}

func (p *parser) catalogSchema(path []Name) CatalogSchema {
	span := path[0].to(path[len(path)-1].Span)
	if len(path) != 2 {
		panic(&Error{Span: span, Message: "a mirror requires names of the form catalog.schema", Hint: "write CREATE DATABASE dst.shop AS DATABASE src.public INCLUDING ALL TABLES"})
	}
	if p.catalogs[path[0].Text] == nil {
		panic(&Error{Span: path[0].Span, Message: "catalog " + path[0].Text + " not found", Hint: "add CREATE CATALOG " + path[0].Text + " WITH (…) before this statement"})
	}
	return CatalogSchema{span, path[0], path[1]}
}
