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
	if t.Name == "DOUBLE" {
		p.eat("PRECISION")
	} else if t.Precision == nil {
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
	for p.eat("[") { // PostgreSQL ignores the number and the sizes of the dimensions
		if p.here().kind == number {
			p.at++
		}
		p.expect("]")
	}
	return p.typeSuffixes(t, from)
}
