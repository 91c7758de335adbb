package syntax

// longNames are aliases of types.
var longNames = map[string]string{
	"INTEGER": "INT", "DEC": "DECIMAL", "NUMERIC": "DECIMAL", "CHARACTER": "CHAR", "REAL": "FLOAT", "BOOL": "BOOLEAN", "TEXT": "STRING",
	"INT2": "SMALLINT", "INT4": "INT", "INT8": "BIGINT", "FLOAT8": "DOUBLE", "FLOAT4": "FLOAT", "BYTEA": "BYTES", "TIMESTAMPTZ": "TIMESTAMP_LTZ",
}

func (p *parser) typ() Type {
	defer p.deeper()()
	first := p.here()
	if first.kind != word {
		panic(p.unexpected("a type"))
	}
	p.at++
	t := Type{Name: first.upper}
	if long := longNames[t.Name]; long != "" {
		t.Name = long
	}
	if (t.Name == "CHAR" || t.Name == "BINARY") && p.eat("VARYING") {
		t.Name = "VAR" + t.Name
	}
	switch t.Name {
	case "DOUBLE":
		p.eat("PRECISION")
	case "ARRAY", "MULTISET":
		p.expect("<")
		t.Of = []Type{p.typ()}
		p.closeType()
	case "MAP":
		p.expect("<")
		key := p.typ()
		p.expect(",")
		t.Of = []Type{key, p.typ()}
		p.closeType()
	case "ROW":
		end := ">"
		if p.eat("(") {
			end = ")"
		} else {
			p.expect("<")
		}
		for {
			n := p.name("a field")
			field := ColumnDefinition{Name: n, Type: p.typ()}
			if p.here().kind == text { // the description of the field
				p.at++
			}
			field.Span = n.to(p.last())
			if t.Fields = append(t.Fields, field); !p.eat(",") {
				break
			}
		}
		p.expect(end)
	default:
		t.Precision = p.precision()
		p.zone(&t)
	}
	return p.typeSuffixes(t, first.Span)
}

// typeSuffixes reads the nullability and the collection keywords after a type that starts at from.
func (p *parser) typeSuffixes(t Type, from Span) Type {
	for {
		switch {
		case p.eat("NOT", "NULL"):
			t.NotNull = true
		case p.is("NULL") && !p.ahead(1).is("ON"): // NULL ON belongs to a JSON function
			p.at++
		case p.is("ARRAY") || p.is("MULTISET"): // INT ARRAY is ARRAY<INT>
			t = Type{Name: p.advance().upper, Of: []Type{t}}
		default:
			t.Span = from.to(p.last())
			return t
		}
	}
}

func (p *parser) closeType() { p.expect(">") }

// zone reads the optional time zone clause of TIMESTAMP.
func (p *parser) zone(t *Type) {
	if t.Name != "TIMESTAMP" && t.Name != "TIME" {
		return
	}
	switch {
	case p.eat("WITH", "LOCAL", "TIME", "ZONE"):
		t.Name = "TIMESTAMP_LTZ"
	case p.eat("WITHOUT", "TIME", "ZONE"):
	case p.is("WITH") && p.ahead(1).is("TIME"):
		panic(&Error{Span: p.here().Span, Message: "TIMESTAMP WITH TIME ZONE is not supported", Hint: "use TIMESTAMP_LTZ"})
	}
}
