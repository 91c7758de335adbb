package syntax

import (
	"cmp"
	"strings"
)

// postgresTypes maps the type names that only PostgreSQL has, or that mean something else in Flink, to Flink's.
var postgresTypes = map[string]string{"NAME": "STRING", "JSON": "STRING", "OID": "BIGINT", "XID": "BIGINT", "FLOAT": "DOUBLE"}

// castType reads the target type of a cast.
func (p *parser) castType() Type {
	if p.dialect == Flink || p.is("ARRAY") || p.is("MAP") || p.is("MULTISET") || p.is("ROW") {
		return p.typ()
	}
	from := p.here().Span
	qualified := p.skipQualifiers()
	first := p.here()
	if first.kind != word && first.kind != quoted {
		panic(p.unexpected("a type"))
	}
	p.at++
	name := strings.ToUpper(first.text)
	t := Type{Name: cmp.Or(postgresTypes[name], longNames[name], name)}
	switch {
	case p.eat("VARYING"):
		t.Name = "VARCHAR"
	case t.Name == "CHAR" && (qualified || first.kind == quoted): // the catalog's type "char" is not padded
		t.Name, t.Precision = "VARCHAR", []int{1}
	}
	if p.eat("PRECISION"); t.Precision == nil {
		t.Precision = p.precision()
	}
	if (t.Name == "TIMESTAMP" || t.Name == "TIME") && p.eat("WITH", "TIME", "ZONE") {
		t.Name = cmp.Or(longNames[t.Name+"TZ"], t.Name+"TZ")
	}
	p.zone(&t)
	switch { // without a size, these types hold more in PostgreSQL than in Flink
	case t.Precision == nil && t.Name == "VARCHAR":
		t.Name = "STRING"
	case t.Precision == nil && (t.Name == "TIMESTAMP" || t.Name == "TIMESTAMP_LTZ"):
		t.Precision = []int{6}
	}
	if p.is("[") {
		t = Type{Name: "ARRAY", Of: []Type{t}}
	}
	p.skipDimensions()
	if t = p.typeSuffixes(t, from); t.Name == "ARRAY" {
		p.skipDimensions()
	}
	return t
}

// skipDimensions skips the dimensions of an array type, whose number and sizes PostgreSQL ignores.
func (p *parser) skipDimensions() {
	for p.eat("[") {
		if p.here().kind == number {
			p.at++
		}
		p.expect("]")
	}
}

// skipTypeAttributes skips the names after the type in CAST, such as UNSIGNED or COLLATE "C". They have no effect.
func (p *parser) skipTypeAttributes() {
	for t := p.here(); t.kind == word || t.kind == quoted || t.is("."); t = p.here() {
		p.at++
	}
}
