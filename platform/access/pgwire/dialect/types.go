package dialect

import (
	"strings"
	"time"
)

// types are Weir's names of Postgres's types, where they are others.
var types = map[string]string{
	"text": "STRING", "name": "STRING", "json": "STRING", "jsonb": "STRING", "uuid": "STRING", "regclass": "STRING", "regtype": "STRING", "regproc": "STRING", "regrole": "STRING", "regnamespace": "STRING",
	"int": "INT", "int4": "INT", "integer": "INT", "int8": "BIGINT", "bigint": "BIGINT", "int2": "SMALLINT", "smallint": "SMALLINT", "oid": "BIGINT", "xid": "BIGINT",
	"float8": "DOUBLE", "float": "DOUBLE", "double": "DOUBLE", "float4": "FLOAT", "real": "FLOAT", "bool": "BOOLEAN", "bytea": "BYTES",
	"numeric": "DECIMAL", "decimal": "DECIMAL", "varchar": "VARCHAR", "character": "CHAR", "char": "CHAR", "bpchar": "CHAR", "timestamptz": "TIMESTAMP_LTZ",
}

// unbounded are types that hold more in Postgres than in Weir, where their size is left out.
var unbounded = map[string]string{"DECIMAL": "DECIMAL(38, 10)", "VARCHAR": "STRING", "TIMESTAMP": "TIMESTAMP(6)", "TIMESTAMP_LTZ": "TIMESTAMP_LTZ(6)"}

// typeAt reads a type and gives its name in Weir, and the token behind it.
func (s *Statement) typeAt(i int) (string, int) {
	for s.tokens[i+1].is(".") {
		i += 2
	}
	name, ok := s.tokens[i].name()
	if !ok {
		return "", i
	}
	i++
	out := types[strings.ToLower(name)]
	if out == "" {
		out = strings.ToUpper(name)
	}
	switch {
	case s.tokens[i].is("PRECISION"):
		i++
	case s.tokens[i].is("VARYING"):
		out = "VARCHAR"
		i++
	}
	size := ""
	if t := &s.tokens[i]; t.is("(") && t.match > 0 {
		for ; i <= t.match; i++ {
			size += s.tokens[i].text
		}
		i = t.match + 1
	}
	if s.tokens[i+1].is("TIME") && s.tokens[i+2].is("ZONE") {
		if s.tokens[i].is("WITH") {
			out = "TIMESTAMP_LTZ"
		}
		i += 3
	}
	if whole := unbounded[out]; size == "" && whole != "" {
		return whole, i
	}
	return out + size, i
}

// units are those of intervals.
var units = map[string]bool{"YEAR": true, "MONTH": true, "DAY": true, "HOUR": true, "MINUTE": true, "SECOND": true}

// interval writes '5 minutes' as Weir has it.
func interval(s string) (string, bool) {
	parts := strings.Fields(s)
	if len(parts) != 2 || strings.Trim(parts[0], "0123456789") != "" {
		return "", false
	}
	unit := strings.TrimSuffix(strings.ToUpper(parts[1]), "S")
	if short := map[string]string{"MIN": "MINUTE", "SEC": "SECOND", "H": "HOUR", "D": "DAY"}[unit]; short != "" {
		unit = short
	}
	if unit == "WEEK" {
		return "INTERVAL '7' DAY * " + parts[0], true
	}
	return "INTERVAL '" + parts[0] + "' " + unit, units[unit]
}

// moments are the forms in which clients write times, the zone last.
var moments = []string{
	"2006-01-02T15:04:05.999999999Z07:00", "2006-01-02 15:04:05.999999999Z07:00", "2006-01-02 15:04:05.999999999Z07", "2006-01-02T15:04:05.999999999Z07",
	"2006-01-02T15:04:05.999999999", "2006-01-02T15:04",
}

// Moment writes a time as Weir reads it: as a clock of the zone shows it. What is none stays as it is.
func Moment(s string, zone *time.Location) string {
	if zone == nil {
		zone = time.UTC
	}
	for _, form := range moments {
		if at, err := time.ParseInLocation(form, strings.TrimSpace(s), zone); err == nil {
			return at.In(zone).Format("2006-01-02 15:04:05.999999")
		}
	}
	return s
}

// literal writes a text. One that is compared with a time, or cast to one, may have a zone.
func (w *writer) literal(i int) int {
	s, next := w.tokens[i].text, i+1
	near := w.near(i)
	if w.tokens[next].is("::") {
		name, behind := w.typeAt(next + 1)
		switch last := strings.ToLower(w.tokens[behind-1].text); {
		case name == "INTERVAL":
			if made, ok := interval(s); ok {
				w.put(i, made)
				return behind
			}
		case last == "regclass":
			w.put(i, w.numberOf(s))
			return behind
		}
		near = name
	}
	switch digits, isHex := strings.CutPrefix(s, `\x`); {
	case isHex && near == "BYTES":
		w.put(i, "X'"+digits+"'")
		return next
	case strings.HasPrefix(near, "TIMESTAMP"):
		s = Moment(s, w.world.Zone)
	case s != "" && strings.Trim(s, "0123456789") == "" && TypeOf(near).Category == "N":
		w.put(i, s)
		return next
	}
	w.put(i, Quote(s))
	return next
}

func (w *writer) parameter(i int) int {
	value := null
	if n := w.number(i); n < len(w.parameters) {
		value = w.parameters[n]
	}
	w.put(i, value)
	return i + 1
}

// number is that of a parameter, from 0.
func (s *Statement) number(i int) (n int) {
	for _, digit := range s.tokens[i].text {
		n = n*10 + int(digit-'0')
	}
	return n - 1
}

// Array stands behind the type of a parameter that is a list of such values.
const Array = "[]"

// ParameterTypes gives the types, in Weir's SQL, that parameters have where they stand;
// empty where that tells nothing.
func (s *Statement) ParameterTypes(w *World) []string {
	out := make([]string, s.Parameters)
	o := &writer{Statement: s, world: w}
	for i := range s.end() {
		if s.tokens[i].kind == parameter {
			if n := s.number(i); out[n] == "" {
				out[n] = o.near(i)
			}
		}
	}
	return out
}

var comparisons = map[string]bool{"=": true, "<>": true, "!=": true, "<": true, "<=": true, ">": true, ">=": true, "LIKE": true, "ILIKE": true, "BETWEEN": true, "+": true, "-": true}

// How far a value's type is looked for: behind BETWEEN, and in a list of IN.
const (
	mostNear   = 50
	mostListed = 2000
)

// near is the type of what a value is compared with: of a column, or of a cast.
func (w *writer) near(i int) string {
	before := i - 1
	if w.tokens[i+1].is("::") {
		name, _ := w.typeAt(i + 2)
		return name
	}
	if before < 0 {
		return ""
	}
	switch t := &w.tokens[before]; {
	case t.is("LIMIT"), t.is("OFFSET"):
		return "BIGINT"
	case t.is("AND"): // BETWEEN a AND b
		for before--; before > 0 && !w.tokens[before].is("BETWEEN"); before-- {
			if w.tokens[before].is("AND") || w.tokens[before].is("WHERE") || before < i-mostNear {
				return w.after(i)
			}
		}
	case t.is("(") || t.is(","):
		for before > 0 && !w.tokens[before].is("(") && before > i-mostListed {
			before--
		}
		if before--; before < 1 {
			return w.after(i)
		}
		if t := &w.tokens[before]; !t.is("IN") && !t.is("ANY") && !t.is("SOME") && !t.is("ALL") {
			return w.after(i)
		}
	case t.kind != symbol && t.kind != word || !comparisons[t.text] && !comparisons[t.upper]:
		return w.after(i)
	}
	if t := &w.tokens[before]; t.is("ANY") || t.is("SOME") || t.is("ALL") {
		kind := w.columnType(before - 2)
		if kind == "" {
			kind = "STRING"
		}
		return kind + Array
	}
	if before--; before > 0 && w.tokens[before].is("NOT") {
		before--
	}
	return w.columnType(before)
}

// after looks at what stands behind a comparison that a value begins.
func (w *writer) after(i int) string {
	next := &w.tokens[i+1]
	if next.kind != symbol || !comparisons[next.text] {
		return ""
	}
	i += 2
	for i+1 < len(w.tokens) && w.tokens[i+1].is(".") {
		i += 2
	}
	return w.columnType(i)
}

func (w *writer) columnType(i int) string {
	if i < 0 || i >= len(w.tokens) || w.world == nil || w.world.Type == nil {
		return ""
	}
	name, ok := w.tokens[i].name()
	if !ok {
		return ""
	}
	if i > 0 && w.tokens[i-1].is("::") {
		out, _ := w.typeAt(i)
		return out
	}
	return w.world.Type(name)
}
