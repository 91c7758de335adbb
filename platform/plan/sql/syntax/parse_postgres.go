package syntax

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// postgresPrimary reads a value that only PostgreSQL's dialect has. It returns nil for any other value.
func (p *parser) postgresPrimary() Expr {
	p.skipSystemSchema()
	switch t := p.here(); {
	case t.kind == parameter:
		return p.parameter()
	case t.is("ARRAY") && p.ahead(1).is("(") && p.ahead(2).is("SELECT"):
		p.at++
		query := p.bracket()
		return &Call{expression: expression{t.to(p.last())}, Name: Name{t.Span, "ARRAY"}, Args: []Expr{query}}
	case t.is("UNNEST") && p.ahead(1).is("("): // a reserved word only in Flink
		return p.call()
	case t.is("OPERATOR") && p.ahead(1).is("("):
		sign := p.qualifiedOperator()
		if sign != "+" && sign != "-" {
			panic(&Error{Span: t.Span, Message: "the prefix operator " + sign + " is not supported"})
		}
		return signed(t.Span, sign, p.climb(otherStrength+1))
	case p.timestampFollows():
		typ, value := p.castType(), p.advance()
		return p.cast(t.to(value.Span), words(value.Span, value.text), typ, false)
	}
	return nil
}

// postgresStrength returns the strength of the next operator, which follows an operand whose operators have at least the
// given strength. It also records whether the operands can differ in a flat statement.
func (p *parser) postgresStrength(operator string, least int) int {
	strength, flat := grammars[PostgreSQL].strengths[operator], flatStrengths[operator]
	if operator == "OPERATOR" && p.ahead(1).is("(") {
		flat = flatStrengths[p.tokens[p.closing(p.at+1)-1].text]
	}
	if p.flat {
		return flat
	}
	if flat != strength && (strength == otherStrength || isStrength < least && least <= strength) {
		p.ambiguous = true
	}
	return strength
}

// isPattern reports whether an operator matches a string against a pattern.
func isPattern(operator string) bool {
	return operator == "LIKE" || operator == "ILIKE" || strings.Contains(operator, "~")
}

// groupingLabel reads a reserved word that is a whole item of PostgreSQL's GROUP BY, where it can name a result column. It
// returns nil for any other item.
func (p *parser) groupingLabel() Expr {
	t, next := p.here(), p.ahead(1)
	if p.dialect == Flink || t.kind != word || p.isName(t) || t.is("NULL") || t.is("TRUE") || t.is("FALSE") || t.is("UNKNOWN") ||
		next.kind != atEnd && !next.is(")") && !p.endsItem(p.at+1) {
		return nil
	}
	p.at++
	return &Column{expression{t.Span}, []Name{{t.Span, t.text}}}
}

// skipSystemSchema skips the qualifier pg_catalog or information_schema of a function or a typed literal.
func (p *parser) skipSystemSchema() {
	t := p.here()
	if p.dialect == Flink || !p.ahead(1).is(".") || !p.isName(t) || !strings.EqualFold(t.text, "pg_catalog") && !strings.EqualFold(t.text, "information_schema") {
		return
	}
	if name, next := p.ahead(2), p.ahead(3); next.is("(") || next.kind == text || clocks[name.upper] || name.is("TIMESTAMP") {
		p.at += 2
	}
}

// timestampFollows reports whether the next tokens are a literal such as TIMESTAMP WITH TIME ZONE '…'.
func (p *parser) timestampFollows() bool {
	if !p.is("TIMESTAMPTZ") && !p.is("TIMESTAMP") {
		return false
	}
	n := 1
	if p.ahead(n).is("(") { // a precision
		n += 3
	}
	if p.ahead(n+1).is("TIME") && p.ahead(n+2).is("ZONE") {
		n += 3
	}
	return p.ahead(n).kind == text && (n > 1 || p.is("TIMESTAMPTZ"))
}

// parameter reads $1 and returns its argument, if the statement has arguments.
func (p *parser) parameter() Expr {
	t := p.advance()
	n, _ := strconv.Atoi(t.text) // Split has checked it
	if p.arguments == nil {
		return &Placeholder{expression{t.Span}, n}
	}
	a := argument(p.arguments, t)
	value := words(t.Span, a.Text)
	if a.Null {
		value.Kind = "NULL"
	}
	if a.Type.Name == "" {
		return value
	}
	if a.Type.Span = t.Span; a.Type.Name == "INTERVAL" {
		return p.cast(t.Span, value, a.Type, false)
	}
	return &Cast{expression: expression{t.Span}, Value: value, Type: a.Type}
}

// qualifiedOperator reads OPERATOR(schema.symbol) and returns the symbol.
func (p *parser) qualifiedOperator() string {
	p.expect("OPERATOR", "(")
	p.skipQualifiers()
	t := p.here()
	if t.kind != symbol || grammars[p.dialect].strengths[t.text] == 0 {
		panic(p.unexpected("a supported operator"))
	}
	p.at++
	p.expect(")")
	return t.text
}

// skipQualifiers skips the names and dots before the last part of a name, and reports whether there were any.
func (p *parser) skipQualifiers() (qualified bool) {
	for p.isName(p.here()) && p.ahead(1).is(".") {
		p.at, qualified = p.at+2, true
	}
	return qualified
}

// arrayComparison reads the array and the closing parenthesis of x = ANY(array) or x = ALL(array). The operands of the
// result are the comparison's name, x and the array.
func (p *parser) arrayComparison(at *token, comparison string, all bool, left Expr) Expr {
	name := "ANY"
	if all {
		name = "ALL"
	}
	out := Operator(at.Span, name, words(at.Span, comparison), left, p.expr())
	p.expect(")")
	out.Span = left.At().to(p.last())
	return out
}

// collate reads COLLATE name after a value.
func (p *parser) collate(x Expr) Expr {
	at := p.advance().Span
	p.skipQualifiers()
	collation := p.name("a collation")
	return Operator(at, "COLLATE", x, words(collation.Span, collation.Text))
}

// cast returns a cast. In PostgreSQL, the cast of a string to an interval is a literal.
func (p *parser) cast(at Span, value Expr, t Type, try bool) Expr {
	if l, ok := value.(*Literal); ok && p.dialect == PostgreSQL && l.Kind == "TEXT" && t.Name == "INTERVAL" && t.Precision == nil {
		if sum := intervalTerms(at, l.Text); sum != nil {
			return sum
		}
	}
	if p.dialect == PostgreSQL && t.Name == "INTERVAL" && t.Precision == nil && isIntervalLiteral(value) {
		return value
	}
	return &Cast{expression: expression{at}, Value: value, Type: t, Try: try}
}

// isIntervalLiteral reports whether an expression has the form that intervalTerms returns.
func isIntervalLiteral(e Expr) bool {
	if sum, ok := e.(*Call); ok && sum.Operator && sum.Name.Text == "+" && len(sum.Args) == 2 {
		return isIntervalLiteral(sum.Args[0]) && isIntervalLiteral(sum.Args[1])
	}
	l, ok := e.(*Literal)
	return ok && l.Kind == "INTERVAL"
}

// clockPart matches the end of an interval such as 2 days 01:30:00.5, which is how drivers send a duration.
var clockPart = lazyregexp.New(`(?:^|\s)(-?)(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)\s*$`)

// intervalParts divides an interval into counts and units.
func intervalParts(s string) []string {
	m := clockPart.FindStringSubmatch(s)
	if m == nil {
		return strings.Fields(numberAndUnit.ReplaceAllString(s, "$1 $2 "))
	}
	parts := strings.Fields(numberAndUnit.ReplaceAllString(strings.TrimSuffix(s, m[0]), "$1 $2 "))
	for i, unit := range []string{"HOUR", "MINUTE", "SECOND"} {
		count := m[2+i]
		if strings.Contains(count, ".") {
			count = strings.TrimSuffix(strings.TrimRight(count, "0"), ".")
		}
		if strings.Trim(count, "0") != "" || unit == "SECOND" && len(parts) == 0 {
			parts = append(parts, m[1]+count, unit)
		}
	}
	return parts
}

// numberAndUnit matches the parts of an interval such as 1h30m.
var numberAndUnit = lazyregexp.New(`(\d)([a-zA-Z]+)`)

// shortUnits are the abbreviations of units. MS is missing because it means milliseconds.
var shortUnits = map[string]string{
	"S": "SECOND", "SEC": "SECOND", "SECS": "SECOND", "M": "MINUTE", "MIN": "MINUTE", "MINS": "MINUTE", "H": "HOUR", "HR": "HOUR", "HRS": "HOUR",
	"D": "DAY", "W": "WEEK", "MON": "MONTH", "MONS": "MONTH", "Y": "YEAR",
}

// intervalTerms returns the literal for a string such as '5 minutes', or the sum of several for '1 day 2 hours'. It returns
// nil if the string has another form.
func intervalTerms(at Span, s string) (sum Expr) {
	parts := intervalParts(s)
	if len(parts)%2 != 0 || len(parts) > 2*len(intervalUnits) {
		return nil
	}
	for i := len(parts) - 2; i >= 0; i -= 2 {
		count, unit := parts[i], strings.ToUpper(parts[i+1])
		if long := shortUnits[unit]; long != "" {
			unit = long
		}
		digits := strings.TrimPrefix(count, "-")
		if unit = strings.TrimSuffix(unit, "S"); unit == "SECOND" {
			digits = strings.Replace(digits, ".", "", 1)
		}
		if !intervalUnits[unit] && unit != "WEEK" || strings.Trim(digits, "0123456789") != "" {
			return nil
		}
		if term := (&Literal{expression: expression{at}, Kind: "INTERVAL", Text: count, Unit: unit}); sum == nil {
			sum = term
		} else {
			sum = Operator(at, "+", term, sum)
		}
	}
	return sum
}
