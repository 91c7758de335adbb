package syntax

import "strings"

// json reads a JSON function, which has keywords between its arguments. The parser encodes them in an additional
// argument: see documents in package expr.

func (p *parser) json(c *Call) Expr {
	var out Expr = c
	switch c.Name.Text {
	case "JSON_OBJECT", "JSON_ARRAY":
		p.jsonList(c)
	case "JSON_OBJECTAGG", "JSON_ARRAYAGG":
		out = p.jsonAggregate(c)
	default:
		out = p.jsonPath(c)
	}
	p.expect(")")
	c.Span = c.Name.to(p.last())
	return out
}

func words(at Span, s string) *Literal {
	return &Literal{expression: expression{at}, Kind: "TEXT", Text: s}
}

// jsonPath reads json, path, and the RETURNING, ON EMPTY and ON ERROR clauses.
func (p *parser) jsonPath(c *Call) Expr {
	c.Args = append(c.Args, p.expr())
	p.expect(",")
	c.Args = append(c.Args, p.expr())
	var returning *Type
	if p.eat("RETURNING") {
		t := p.typ()
		returning = &t
	}
	wrapper := ""
	if c.Name.Text == "JSON_QUERY" {
		wrapper = p.wrapper()
	}
	modes := map[string]string{"EMPTY": "NULL", "ERROR": "NULL"}
	values := map[string]Expr{"EMPTY": &Literal{expression: expression{c.Name.Span}, Kind: "NULL"}, "ERROR": &Literal{expression: expression{c.Name.Span}, Kind: "NULL"}}
	for !p.is(")") {
		mode, value := p.otherwise(c.Name.Text)
		p.expect("ON")
		when := p.here().upper
		if when != "EMPTY" && when != "ERROR" || when == "EMPTY" && c.Name.Text == "JSON_EXISTS" {
			panic(p.unexpected("ERROR"))
		}
		p.at++
		if modes[when] = mode; value != nil {
			values[when] = value
		}
	}
	c.Args = append(c.Args, words(c.Name.Span, wrapper+","+modes["EMPTY"]+","+modes["ERROR"]))
	if c.Name.Text == "JSON_VALUE" {
		c.Args = append(c.Args, values["EMPTY"], values["ERROR"])
	}
	if returning == nil {
		return c
	}
	value := Expr(c)
	if c.Name.Text == "JSON_QUERY" && returning.Name == "ARRAY" {
		value = Operator(c.Name.Span, "JSON ELEMENTS", c)
	}
	return &Cast{expression: expression{c.Name.to(p.last())}, Value: value, Type: *returning}
}

func (p *parser) wrapper() string {
	switch {
	case p.eat("WITHOUT"):
		p.eat("ARRAY")
		p.expect("WRAPPER")
	case p.eat("WITH"):
		out := "WITH"
		if p.eat("CONDITIONAL") {
			out = "CONDITIONAL"
		} else {
			p.eat("UNCONDITIONAL")
		}
		p.eat("ARRAY")
		p.expect("WRAPPER")
		return out
	}
	return ""
}

// otherwise reads the behavior of a function that finds no value.
func (p *parser) otherwise(function string) (string, Expr) {
	switch {
	case p.eat("ERROR"):
		return "ERROR", nil
	case function == "JSON_EXISTS":
		for _, w := range []string{"TRUE", "FALSE", "UNKNOWN"} {
			if p.eat(w) {
				return w, nil
			}
		}
		panic(p.unexpected("TRUE, FALSE, UNKNOWN or ERROR"))
	case p.eat("NULL"):
		return "NULL", nil
	case function == "JSON_VALUE" && p.eat("DEFAULT"):
		return "DEFAULT", p.expr()
	case function == "JSON_QUERY" && p.eat("EMPTY"):
		if p.eat("OBJECT") {
			return "EMPTY OBJECT", nil
		}
		p.expect("ARRAY")
		return "EMPTY ARRAY", nil
	}
	panic(p.unexpected("NULL, ERROR or a default"))
}

// jsonList reads the members of JSON_OBJECT or the elements of JSON_ARRAY. The
// first argument has a letter for NULL and one for each value.
func (p *parser) jsonList(c *Call) {
	object := c.Name.Text == "JSON_OBJECT"
	modes := ""
	nulls := "A"
	if object {
		nulls = "N"
	}
	for !p.is(")") && !p.onNull(&nulls) {
		if modes != "" {
			p.expect(",")
		}
		if object {
			c.Args = append(c.Args, p.jsonKey())
		}
		value := p.expr()
		modes += partMode(value)
		c.Args = append(c.Args, value)
	}
	c.Args = append([]Expr{words(c.Name.Span, nulls+modes)}, c.Args...)
}

// partMode returns J for a value that is already JSON, and V for one that must be encoded.
func partMode(value Expr) string {
	if c, ok := value.(*Call); ok && (c.Name.Text == "JSON_OBJECT" || c.Name.Text == "JSON_ARRAY" || c.Name.Text == "JSON") {
		return "J"
	}
	return "V"
}

// jsonKey reads [KEY] key VALUE, or a key and a colon.
func (p *parser) jsonKey() Expr {
	if p.is("KEY") && !p.ahead(1).is("VALUE") {
		p.at++
	}
	key := p.operand()
	if !p.eat("VALUE") && !p.eat(":") {
		panic(p.unexpected("VALUE"))
	}
	return key
}

func (p *parser) onNull(mode *string) bool {
	switch {
	case p.is("NULL") && p.ahead(1).is("ON"):
		*mode = "N"
	case p.is("ABSENT"):
		*mode = "A"
	default:
		return false
	}
	p.at++
	p.expect("ON", "NULL")
	return true
}

// jsonAggregate rewrites a JSON aggregate to LISTAGG within brackets.
func (p *parser) jsonAggregate(c *Call) Expr {
	at := c.Name.Span
	var part Expr
	bracket, nulls := "[", "A"
	if c.Name.Text == "JSON_OBJECTAGG" {
		bracket, nulls = "{", "N"
		key := p.jsonKey()
		value := p.expr()
		p.onNull(&nulls)
		if mode := partMode(value); mode == "J" {
			nulls += mode
		}
		part = Operator(at, "JSON PAIR", words(at, nulls), key, value)
	} else {
		value := p.expr()
		if part = value; partMode(value) != "J" {
			part = Operator(at, "JSON_STRING", value)
		}
		if p.onNull(&nulls); nulls == "N" {
			part = Operator(at, "COALESCE", part, words(at, "null"))
		}
	}
	list := &Call{expression: expression{at}, Name: Name{at, "LISTAGG"}, Args: []Expr{part, words(at, ",")}}
	return Operator(at, "JSON OF PARTS", words(at, bracket), list)
}

// isJSON reads the rest of IS [NOT] JSON.
func (p *parser) isJSON(left Expr, at *token, not string) Expr {
	kind := "VALUE"
	for _, k := range []string{"VALUE", "OBJECT", "ARRAY", "SCALAR"} {
		if p.eat(k) {
			kind = k
		}
	}
	out := Operator(at.Span, "IS JSON", left, words(at.Span, kind))
	if strings.TrimSpace(not) != "" {
		return Operator(at.Span, "NOT", out)
	}
	return out
}
