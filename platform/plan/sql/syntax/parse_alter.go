package syntax

// alter reads the rest of ALTER TABLE or ALTER VIEW.
func (p *parser) alter(from Span, view bool) Statement {
	a := &Alter{View: view, IfPresent: p.eat("IF", "EXISTS"), Name: p.tablePath("a table")}
	switch {
	case p.eat("RENAME", "TO"):
		a.Change = &Rename{To: p.renameTarget(a.Name)}
	case view && p.eat("AS"):
		begin := p.here().From
		q := p.query()
		a.Change = &Ask{q, p.since(begin)}
	case view:
		panic(p.unexpected("RENAME TO or AS"))
	case p.eat("RENAME"):
		p.column()
		old := p.name("a column")
		p.expect("TO")
		a.Change = &Rename{Column: &old, To: p.name("a column")}
	case p.eat("ADD"):
		a.Change = p.put(false)
	case p.eat("MODIFY"):
		a.Change = p.put(true)
	case p.eat("DROP"):
		a.Change = p.take()
	case p.eat("SET"):
		a.Change = &SetOptions{Options: p.options()}
	case p.eat("RESET"):
		a.Change = &SetOptions{Reset: p.keys()}
	default:
		panic(p.unexpected("RENAME, ADD, MODIFY, DROP, SET or RESET"))
	}
	a.Span = from.to(p.last())
	return a
}

// alterMaterialized reads the rest of ALTER MATERIALIZED VIEW.
func (p *parser) alterMaterialized(from Span) Statement {
	a := &Alter{View: true, Materialized: true, IfPresent: p.eat("IF", "EXISTS"), Name: p.tablePath("a materialized view")}
	if !p.eat("RENAME", "TO") {
		panic(p.unexpected("RENAME TO"))
	}
	a.Change = &Rename{To: p.renameTarget(a.Name)}
	a.Span = from.to(p.last())
	return a
}

// column skips the word COLUMN, which other dialects put before a column's name.
func (p *parser) column() {
	if next := p.ahead(1); p.is("COLUMN") && (next.kind == quoted || next.kind == word && p.ahead(2).kind == word) {
		p.at++
	}
}

// put reads one part of a definition, or several in parentheses.
func (p *parser) put(instead bool) *Put {
	c := &Put{Instead: instead}
	part := func() {
		columns := len(c.Parts.Columns)
		p.column()
		p.element(&c.Parts)
		if len(c.Parts.Columns) == columns {
			return
		}
		at := Place{First: p.eat("FIRST")}
		if !at.First && p.eat("AFTER") {
			name := p.name("a column")
			at.After = &name
		}
		c.Places = append(c.Places, at)
	}
	if !p.eat("(") {
		part()
		return c
	}
	for {
		if part(); !p.eat(",") {
			break
		}
	}
	p.expect(")")
	return c
}

func (p *parser) take() *Take {
	switch {
	case p.eat("PRIMARY", "KEY"):
		return &Take{Key: true}
	case p.is("CONSTRAINT") && p.ahead(1).kind != atEnd && !p.ahead(1).is(";"):
		p.at++
		p.name("a constraint") // a table has only one
		return &Take{Key: true}
	case p.is("WATERMARK") && (p.ahead(1).kind == atEnd || p.ahead(1).is(";")):
		p.at++
		return &Take{Watermark: true}
	case p.is("("):
		return &Take{Columns: p.names("a column")}
	}
	if p.is("COLUMN") && (p.ahead(1).kind == word || p.ahead(1).kind == quoted) {
		p.at++
	}
	return &Take{Columns: []Name{p.name("a column")}}
}

// keys reads ('name', …).
func (p *parser) keys() (out []Option) {
	p.expect("(")
	for {
		t := p.here()
		if t.kind != text {
			panic(p.unexpected("an option name in single quotes"))
		}
		p.at++
		if out = append(out, Option{Span: t.Span, Key: t.text}); !p.eat(",") {
			break
		}
	}
	p.expect(")")
	return out
}
