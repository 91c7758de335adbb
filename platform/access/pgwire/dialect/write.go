package dialect

import (
	"strings"
)

// writer writes a statement in Weir's dialect.
type writer struct {
	*Statement
	world      *World
	parameters []string
	out        strings.Builder
	places     []place
	groupings  int  // GROUP BYs so far
	repeats    bool // a column is written again, for GROUP BY
}

// put writes a piece that stands for a token.
func (w *writer) put(at int, s string) {
	if w.out.Len() > 0 {
		w.out.WriteByte(' ')
	}
	w.places = append(w.places, place{w.out.Len(), w.tokens[at].from})
	w.out.WriteString(s)
}

func (w *writer) tokensTo(from, to int) {
	for i := from; i < to; {
		i = w.one(i)
	}
}

// one writes what begins at a token and gives the next one.
func (w *writer) one(i int) int {
	t, next := &w.tokens[i], &w.tokens[i+1]
	switch t.kind {
	case atEnd:
		return i + 1
	case quoted:
		if next := w.alike(i); next > 0 {
			return next
		}
		if schema := strings.ToLower(t.text); next.is(".") && schemas[schema] {
			return w.inSchema(i, schema)
		}
		w.put(i, quoteName(t.text))
		return i + 1
	case text:
		return w.literal(i)
	case parameter:
		return w.parameter(i)
	case number:
		w.put(i, t.text)
		return i + 1
	case symbol:
		return w.symbol(i)
	}
	if schema := strings.ToLower(t.text); next.is(".") && schemas[schema] {
		return w.inSchema(i, schema)
	}
	if next := w.alike(i); next > 0 {
		return next
	}
	switch {
	case t.upper == "GROUP" && next.is("BY"):
		return w.groups(i)
	case t.upper == "AS" && next.kind == word && !w.tokens[i+2].is("("): // any word may be a name there
		w.put(i, "AS")
		w.put(i+1, quoteName(next.text))
		return i + 2
	case t.upper == "VALUE": // no name in Weir, without quotes
		w.put(i, quoteName(t.text))
		return i + 1
	case t.upper == "OPERATOR" && next.is("(") && next.match > 0:
		return w.operator(next.match-1, next.match+1)
	case t.upper == "COLLATE":
		for i++; w.tokens[i+1].is("."); i += 2 {
			continue
		}
		return i + 1
	case t.upper == "CAST" && next.is("(") && next.match > 0:
		return w.cast(i)
	case t.upper == "EXISTS" && next.is("(") && w.nothing(i+1):
		w.put(i, "FALSE")
		return next.match + 1
	case t.upper == "INTERVAL" && next.kind == text:
		if s, ok := interval(next.text); ok && !units[strings.TrimSuffix(w.tokens[i+2].upper, "S")] {
			w.put(i, s)
			return i + 2
		}
	case next.is("(") && next.match > 0:
		if at := w.call(i); at > 0 {
			return at
		}
	case niladic[t.upper] != "" && !w.readsTables():
		w.put(i, w.fixed(niladic[t.upper]))
		return i + 1
	}
	w.put(i, t.text)
	return i + 1
}

// schemas are those of the server itself; others are passed on, and Weir passes over them.
var schemas = map[string]bool{"pg_catalog": true, "information_schema": true}

// inSchema writes a name of the server's own schemas: those of pg_catalog need no schema.
func (w *writer) inSchema(i int, schema string) int {
	if name, ok := w.tokens[i+2].name(); ok && schema == "information_schema" {
		w.put(i, quoteName(schema+"."+strings.ToLower(name)))
		return i + 3
	}
	return i + 2
}

func (w *writer) symbol(i int) int {
	t := &w.tokens[i]
	switch {
	case t.text == "::":
		name, next := w.typeAt(i + 1)
		w.put(i, ":: "+name)
		return next
	case t.text == "(" && w.nothing(i):
		w.put(i, null)
		return t.match + 1
	case t.text == "(" && w.tokens[i+1].is("SELECT") && w.selects(i+2, "typcollation"): // of one type, which Weir's query cannot know
		w.put(i, "0")
		return t.match + 1
	case t.text == "(" && w.tokens[i+1].is("SELECT") && w.mentions(i, "search_path"):
		w.put(i, "("+Quote(publicSchema)+")")
		return t.match + 1
	case strings.Contains(t.text, "~"):
		return w.operator(i, i+1)
	}
	if next := w.anyOf(i); next > 0 {
		return next
	}
	w.put(i, t.text)
	return i + 1
}

// alike writes column ILIKE pattern, which begins at a token; 0: that is none.
func (w *writer) alike(i int) int {
	end := i + 1
	for w.tokens[end].is(".") {
		end += 2
	}
	if i > 0 && w.tokens[i-1].is(".") {
		return 0
	}
	like := end
	if w.tokens[like].is("::") {
		_, like = w.typeAt(like + 1)
	}
	not := w.tokens[like].is("NOT")
	if not {
		like++
	}
	if t := &w.tokens[like]; !t.is("ILIKE") && !t.is("~~*") {
		return 0
	}
	w.put(i, "LOWER(")
	for ; i < end; i++ {
		if name, ok := w.tokens[i].name(); ok {
			w.put(i, quoteName(name))
		} else {
			w.put(i, ".")
		}
	}
	w.put(like, ")")
	if not {
		w.put(like, "NOT")
	}
	w.put(like, "LIKE LOWER(")
	i = w.one(like + 1)
	w.put(like, ")")
	return i
}

// anyOf writes = ANY (list) as IN, and <> ALL (list) as NOT IN; 0: it is neither.
func (w *writer) anyOf(i int) int {
	in, open := "", i+2
	switch t, how := &w.tokens[i], &w.tokens[i+1]; {
	case t.is("=") && (how.is("ANY") || how.is("SOME")):
		in = "IN"
	case (t.is("<>") || t.is("!=")) && how.is("ALL"):
		in = "NOT IN"
	}
	if in == "" || !w.tokens[open].is("(") || w.tokens[open].match < 0 {
		return 0
	}
	end, first := w.tokens[open].match, open+1
	w.put(i, in+" (")
	switch list := &w.tokens[first]; {
	case list.is("(") && list.match == end-1: // SQLAlchemy's brackets
		first++
		fallthrough
	case w.tokens[first].is("ARRAY") && w.tokens[first+1].is("["):
		if open := &w.tokens[first+1]; open.is("[") && open.match > first+2 {
			w.tokensTo(first+2, open.match)
			break
		}
		w.put(first, null)
	case list.kind == text:
		w.put(first, List(Elements(list.text)))
	case list.kind == parameter:
		w.parameter(first)
	default:
		w.tokensTo(first, end)
	}
	w.put(end, ")")
	return end + 1
}

// Elements reads an array as Postgres writes it: {a,"b c"}.
func Elements(s string) (out []string) {
	s = strings.TrimSuffix(strings.TrimPrefix(s, "{"), "}")
	for s != "" {
		var b strings.Builder
		inQuotes := false
		i := 0
		for ; i < len(s) && (inQuotes || s[i] != ','); i++ {
			switch {
			case s[i] == '"':
				inQuotes = !inQuotes
			case s[i] == '\\' && i+1 < len(s):
				i++
				fallthrough
			default:
				b.WriteByte(s[i])
			}
		}
		out = append(out, b.String())
		s = s[min(i+1, len(s)):]
	}
	return out
}

// List writes texts between the brackets of IN.
func List(values []string) string {
	if len(values) == 0 {
		return null
	}
	quoted := make([]string, len(values))
	for i, v := range values {
		quoted[i] = Quote(v)
	}
	return strings.Join(quoted, ", ")
}

const (
	null         = "CAST(NULL AS STRING)"
	publicSchema = "public"
)

// mentions tells whether a text stands between brackets.
func (w *writer) mentions(open int, s string) bool {
	for i := open; i < w.tokens[open].match; i++ {
		if w.tokens[i].kind == text && w.tokens[i].text == s {
			return true
		}
	}
	return false
}

// selects tells whether a query has a column alone; its list begins at a token.
func (w *writer) selects(i int, column string) bool {
	for w.tokens[i+1].is(".") {
		i += 2
	}
	return w.tokens[i].text == column && w.tokens[i+1].is("FROM")
}

// cast writes CAST(value AS type).
func (w *writer) cast(i int) int {
	end := w.tokens[i+1].match
	as := end
	for at := i + 2; at < end; at++ {
		if w.tokens[at].match > at {
			at = w.tokens[at].match
		} else if w.tokens[at].is("AS") {
			as = at
		}
	}
	if name := w.tokens[end-1].text; as == end-2 && as == i+3 && w.tokens[i+2].kind == text && strings.EqualFold(name, "regclass") {
		w.put(i, w.numberOf(w.tokens[i+2].text))
		return end + 1
	}
	w.put(i, "CAST(")
	w.tokensTo(i+2, as)
	if as < end {
		name, _ := w.typeAt(as + 1)
		w.put(as, "AS "+name)
	}
	w.put(end, ")")
	return end + 1
}

// operator writes one whose symbol stands at a token; the patterns of ~ become those of LIKE
// where they say no more.
func (w *writer) operator(at, next int) int {
	symbol, pattern := w.tokens[at].text, &w.tokens[next]
	not := ""
	if strings.HasPrefix(symbol, "!") && symbol != "!=" {
		not, symbol = "NOT ", symbol[1:]
	}
	switch {
	case symbol == "~~":
		w.put(at, not+"LIKE")
		return next
	case symbol == "~" && pattern.kind == text:
		if like, ok := likeOf(pattern.text); ok {
			w.put(at, not+"LIKE "+Quote(like))
			return next + 1
		}
	}
	w.put(at, w.tokens[at].text)
	return next
}

// likeOf makes a pattern of LIKE of a regular expression, if there is one without ESCAPE.
func likeOf(s string) (string, bool) {
	rest, begins := strings.CutPrefix(s, "^")
	rest, ends := strings.CutSuffix(rest, "$")
	if inner, ok := strings.CutPrefix(rest, "("); ok {
		if rest, ok = strings.CutSuffix(inner, ")"); !ok {
			return "", false
		}
	}
	var b strings.Builder
	if !begins {
		b.WriteByte('%')
	}
	for i := 0; i < len(rest); i++ {
		switch c := rest[i]; {
		case strings.HasPrefix(rest[i:], ".*"):
			b.WriteByte('%')
			i++
		case c == '.':
			b.WriteByte('_')
		case c == '\\' && i+1 < len(rest) && strings.IndexByte("$.-", rest[i+1]) >= 0:
			i++
			b.WriteByte(rest[i])
		case strings.IndexByte(`\[](){}|*+?^$%`, c) >= 0:
			return "", false
		default:
			b.WriteByte(c) // _ would match more, and names that differ in it alone are rare
		}
	}
	if !ends {
		b.WriteByte('%')
	}
	return b.String(), true
}

// readsTables tells whether the statement has a FROM of its own: then words are columns.
func (w *writer) readsTables() bool {
	for i := range w.tokens {
		if w.tokens[i].is("FROM") {
			return true
		}
	}
	return false
}
