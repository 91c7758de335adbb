package syntax

import "strings"

func (p *parser) statement() Statement {
	from := p.here().Span
	at := func() sentence { return sentence{from.to(p.last())} }
	p.eat("EXECUTE", "STATEMENT", "SET", "BEGIN") // the first statement of the set follows
	switch {
	case p.is("SELECT"), p.is("WITH"), p.is("VALUES"), p.is("TABLE"), p.is("("):
		p.recovers = p.dialect == PostgreSQL
		q := p.query()
		return &Show{at(), q}
	case p.eat("INSERT", "INTO"), p.eat("EXECUTE", "INSERT", "INTO"):
		return p.insert(from)
	case p.eat("EXPLAIN"):
		_ = p.eat("PLAN", "FOR") || p.eat("CHANGELOG_MODE")
		if p.is("ESTIMATED_COST") || p.is("JSON_EXECUTION_PLAN") || p.is("PLAN_ADVICE") || p.is(",") {
			panic(&Error{Span: p.here().Span, Message: "EXPLAIN options are not supported", Hint: "use plain EXPLAIN, which also shows the changelog mode"})
		}
		p.eat("STATEMENT", "SET", "BEGIN")
		s := p.statement()
		return &Explain{at(), s}
	case p.is("SET") && (p.ahead(1).kind == atEnd || p.ahead(1).is(";")):
		p.at++
		return &Look{sentence: at(), What: "SETTINGS"}
	case p.eat("SET"):
		o := p.setting()
		return &Set{at(), o}
	case p.eat("CREATE", "DATABASE"):
		return p.createDatabase(from)
	case p.eat("DROP", "DATABASE"):
		return p.dropDatabase(from)
	case p.is("USE") && !p.ahead(1).is("CATALOG") && !p.ahead(1).is("MODULES") && (!p.ahead(1).is("DEFAULT_CATALOG") || p.ahead(2).is(".")):
		p.at++
		return p.useDatabase(from)
	case p.eat("CREATE"):
		return p.create(from)
	case p.eat("DROP"):
		begin := p.at - 1
		return p.persistable(func() Statement { return p.drop(from, begin) })
	case p.eat("ALTER", "TABLE"):
		return p.cascading(p.alter(from, false))
	case p.eat("ALTER", "VIEW"):
		return p.alter(from, true)
	case p.eat("ALTER", "MATERIALIZED", "VIEW"):
		return p.alterMaterialized(from)
	case p.eat("ALTER", "INDEX"):
		return p.alterIndex(from)
	case p.is("SHOW") && listed[p.ahead(1).upper], p.is("SHOW") && p.ahead(1).is("USER") && p.ahead(2).is("FUNCTIONS"):
		p.at++
		l := &Look{What: p.advance().upper}
		if l.What == "USER" {
			l.What += " " + p.advance().upper
		}
		p.filter(l)
		l.sentence = at()
		return l
	case p.eat("SHOW", "CREATE", "MATERIALIZED", "VIEW"):
		name := p.tablePath("a view")
		return &Look{sentence: at(), What: "CREATE MATERIALIZED VIEW", Name: name}
	case p.eat("SHOW", "FULL", "TABLES"), p.eat("SHOW", "MATERIALIZED", "VIEWS"):
		l := &Look{What: p.tokens[p.at-2].upper + " " + p.tokens[p.at-1].upper}
		p.filter(l)
		l.sentence = at()
		return l
	case p.eat("SHOW", "CURRENT", "CATALOG"):
		return &Look{sentence: at(), What: "CURRENT CATALOG"}
	case p.eat("SHOW", "CURRENT", "DATABASE"):
		return &Look{sentence: at(), What: "CURRENT DATABASE"}
	case p.eat("SHOW", "CREATE", "TABLE"), p.eat("SHOW", "CREATE", "VIEW"):
		view := p.tokens[p.at-1].is("VIEW")
		name := p.tablePath("a table")
		return &Look{sentence: at(), What: "CREATE", Name: name, View: view}
	case p.is("DESCRIBE") && (p.ahead(1).is("CATALOG") || p.ahead(1).is("JOB")) && p.ahead(2).kind != atEnd && !p.ahead(2).is(";"):
		return p.other(from)
	case p.eat("DESCRIBE"), p.eat("DESC"), p.eat("SHOW", "COLUMNS", "FROM"), p.eat("SHOW", "COLUMNS", "IN"):
		l := &Look{What: "COLUMNS", Name: p.tablePath("a table")}
		p.filter(l)
		l.sentence = at()
		return l
	}
	return p.other(from)
}

// filter reads the rest of SHOW: the FROM or IN clause and the pattern.
func (p *parser) filter(l *Look) {
	if l.What != "COLUMNS" && (p.is("FROM") || p.is("IN")) {
		panic(&Error{Span: p.here().Span, Message: "SHOW " + l.What + " supports only the current namespace", Hint: "select another namespace with weir sql --namespace NAME"})
	}
	l.Not = p.is("NOT") && p.ahead(1).is("LIKE") && p.eat("NOT")
	if p.eat("LIKE") {
		if p.here().kind != text {
			panic(p.unexpected("a pattern in single quotes"))
		}
		l.Like = p.advance().text
	}
}

// listed contains the objects that SHOW can list.
var listed = map[string]bool{"TABLES": true, "VIEWS": true, "FUNCTIONS": true, "CATALOGS": true, "DATABASES": true, "MODELS": true, "PIPELINES": true, "JOBS": true, "INDEXES": true}

// other consumes a statement whose first words are known, so that it can be rejected by name.
func (p *parser) other(from Span) Statement {
	if p.here().kind != word {
		panic(p.unexpected("a statement"))
	}
	var words []string
	for p.here().kind == word && len(words) < 3 {
		if w := p.advance().upper; w != "TEMPORARY" && w != "OR" && w != "REPLACE" {
			words = append(words, w)
		}
	}
	for p.here().kind != atEnd && !p.is(";") {
		p.at++
	}
	return &Other{sentence{from.to(p.last())}, strings.Join(words, " ")}
}

func (p *parser) insert(from Span) Statement {
	s := &Insert{Into: p.targetPath("a table", written)}
	s.Options = p.hint()
	if p.eat("PARTITION") {
		p.expect("(")
		for {
			name := p.name("a column")
			p.expect("=")
			s.Partition = append(s.Partition, Assigned{name, p.expr()})
			if !p.eat(",") {
				break
			}
		}
		p.expect(")")
	}
	if p.is("(") && p.isName(p.ahead(1)) {
		s.Columns = p.names("a column")
	}
	s.Query = p.definedQuery()
	s.Span = from.to(p.last())
	return s
}

// setting reads the operand of SET. Older versions of Flink write it without quotes.
func (p *parser) setting() Option {
	if p.here().kind != word {
		return p.option()
	}
	from := p.here().Span
	for p.here().kind != atEnd && !p.is(";") {
		p.at++
	}
	key, value, ok := strings.Cut(p.since(from.From), "=")
	if !ok || strings.ContainsAny(value, "\n") {
		panic(&Error{Span: from, Message: "expected an option as 'name' = 'value'"})
	}
	return Option{from.to(p.last()), strings.TrimSpace(key), strings.Trim(value, " \t'")}
}

func (p *parser) option() Option {
	t := p.here()
	if t.kind != text {
		panic(p.unexpected("an option as 'name' = 'value'"))
	}
	p.at++
	p.expect("=")
	v := p.here()
	if v.kind != text {
		panic(p.unexpected("an option value in single quotes"))
	}
	p.at++
	return Option{t.Span.to(v.Span), t.text, v.text}
}

func (p *parser) create(from Span) Statement {
	begin := p.at - 1
	replace := p.eat("OR", "REPLACE")
	s := p.persistable(func() Statement { return p.createObject(from, begin, replace) })
	if replace {
		return p.cascading(s)
	}
	return s
}

// createObject reads what follows CREATE [OR REPLACE] [PERSISTENT], which starts at the token begin.
func (p *parser) createObject(from Span, begin int, replace bool) Statement {
	temporary := p.eat("TEMPORARY")
	materialized := p.is("MATERIALIZED") && (p.ahead(1).is("VIEW") || p.ahead(1).is("TABLE")) && p.eat("MATERIALIZED")
	switch {
	case !replace && !temporary && p.eat("INDEX"):
		return p.createIndex(from)
	case p.eat("VIEW"), materialized && p.eat("TABLE"):
		v := &CreateView{Temporary: temporary, Materialized: materialized, Replace: replace, IfMissing: p.eat("IF", "NOT", "EXISTS")}
		v.Name = p.targetPath("a view", created)
		if p.is("(") {
			v.Columns = p.names("a column")
		}
		if v.Comment = p.comment(); p.eat("WITH") {
			v.Options = p.options()
		}
		if materialized {
			v.Options = append(v.Options, p.freshness()...)
			v.Force = replace && p.eat("FORCE")
		}
		v.Cascade = replace && p.eat("CASCADE")
		p.expect("AS")
		begin := p.here().From
		v.Query = p.definedQuery()
		v.Span, v.Text = from.to(p.last()), p.since(begin)
		if materialized && !p.eat("WITH", "DATA") && p.eat("WITH", "NO", "DATA") {
			panic(&Error{Span: p.last(), Message: "WITH NO DATA is not supported, because a materialized view is always maintained", Hint: "remove the clause"})
		}
		return v
	case p.eat("TABLE"):
		t := &CreateTable{Temporary: temporary, Replace: replace, IfMissing: p.eat("IF", "NOT", "EXISTS")}
		t.Name = p.targetPath("a table", created)
		if !p.is("LIKE") && !p.is("WITH") && !p.is("AS") && !p.is("COMMENT") {
			p.expect("(")
			for {
				p.element(t)
				if !p.eat(",") {
					break
				}
			}
			p.expect(")")
		}
		t.Comment = p.comment()
		if p.eat("PARTITIONED", "BY") {
			t.Folders = p.names("a column")
		}
		if p.is("DISTRIBUTED") {
			panic(&Error{Span: p.here().Span, Message: p.here().upper + " BY is not supported", Hint: "remove the clause"})
		}
		if p.eat("WITH") {
			if p.is("(") && p.ahead(1).is(")") {
				p.at += 2
			} else {
				t.Options = p.options()
			}
		}
		if p.eat("LIKE") {
			p.like(t)
		}
		if p.eat("AS") {
			t.Query = p.query()
		}
		t.Span = from.to(p.last())
		return t
	case p.eat("CATALOG"):
		return p.createCatalog(from, replace, temporary)
	case !temporary && p.eat("PIPELINE"):
		return p.createPipeline(from, replace)
	case p.eat("MODEL"):
		return p.createModel(from, replace, temporary)
	case p.eat("FUNCTION"):
		return p.function(from, replace, temporary)
	case p.eat("AGGREGATE", "FUNCTION"):
		f := p.function(from, replace, temporary)
		f.Aggregate = true
		if p.aggregates == nil {
			p.aggregates = map[string]*CreateFunction{}
		}
		p.aggregates[strings.ToUpper(f.Name.Text)] = f
		return f
	}
	p.at = begin // it is rejected by the kind of object that it creates
	return p.other(from)
}

func (p *parser) function(from Span, replace, temporary bool) *CreateFunction {
	ifMissing := p.eat("IF", "NOT", "EXISTS")
	path := p.path("a function")
	f := &CreateFunction{Name: path[len(path)-1], Replace: replace, IfMissing: ifMissing, Temporary: temporary}
	if p.eat("(") {
		for !p.is(")") {
			a := ColumnDefinition{Name: p.name("an argument")}
			a.Type = p.castType()
			a.Span = a.Name.to(p.last())
			if f.Takes = append(f.Takes, a); !p.eat(",") {
				break
			}
		}
		p.expect(")")
	}
	for {
		switch {
		case p.eat("DETERMINISTIC"):
		case p.eat("NOT", "DETERMINISTIC"):
			f.Varies = true
		case p.eat("RETURNS"):
			if !p.eat("TABLE") {
				t := p.castType()
				f.Gives = &t
				break
			}
			p.expect("(")
			for {
				if p.eat("WATERMARK", "FOR") {
					time := p.name("a column")
					f.Time = &time
				} else {
					c := ColumnDefinition{Name: p.name("a column")}
					c.Type = p.castType()
					c.Span = c.Name.to(p.last())
					f.Columns = append(f.Columns, c)
				}
				if !p.eat(",") {
					break
				}
			}
			p.expect(")")
		case p.eat("WITH", "STATE"):
			f.State = true
		case p.eat("WITH"):
			f.Options = p.options()
		case p.eat("LANGUAGE"):
			f.Language = p.name("a language")
		case p.eat("AS"):
			if p.here().kind != text {
				panic(p.unexpected("'module#function' or a $$ body $$"))
			}
			t := p.advance()
			f.As = Name{t.Span, t.text}
		default:
			f.Span = from.to(p.last())
			return f
		}
	}
}

// comment reads an optional COMMENT 'text'.
func (p *parser) comment() string {
	if !p.eat("COMMENT") {
		return ""
	}
	if p.here().kind != text {
		panic(p.unexpected("a comment in single quotes"))
	}
	return p.advance().text
}
