package mysql

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"
)

// A source that is behind several schema changes cannot ask the server for the definitions in between. It derives them
// from the statements, as far as they leave no doubt.

// columnEdit is a clause of ALTER TABLE that adds, drops or modifies a column.
type columnEdit struct {
	from, to string // from is empty for a new column, and to for a dropped one
	body     tokens // the type and attributes; nil if the column is only renamed
	first    bool
	after    string
}

// parseEdits returns the column edits among the clauses of ALTER TABLE, or false if another clause affects the columns.
func parseEdits(clauses []tokens) (edits []columnEdit, ok bool) {
	for _, ts := range clauses {
		if setsCharset(ts) {
			return nil, false
		}
		verb := ts.next()
		if !verb.is("ADD", "DROP", "MODIFY", "CHANGE", "RENAME") || ts.accept(notColumns...) {
			continue
		}
		if named := ts.accept("COLUMN"); !named && (verb.is("RENAME") || ts.accept("PERIOD", "SYSTEM", "VECTOR")) {
			return nil, false
		}
		ts.skip("IF", "NOT", "EXISTS")
		if verb.is("ADD") && ts.accept("(") {
			for list := ts[:max(len(ts)-1, 0)]; len(list) > 0; {
				if ts, list, _ = list.cut(","); !ts.accept(notColumns...) {
					name := ts.next().text
					edits = append(edits, columnEdit{to: name, body: ts})
				}
			}
			continue
		}
		name := ts.next().text
		e := columnEdit{from: name, to: name}
		switch {
		case verb.is("ADD"):
			e.from = ""
		case verb.is("DROP"):
			e.to, ts = "", nil
		case verb.is("CHANGE", "RENAME"):
			ts.skip("TO")
			e.to = ts.next().text
		}
		body, place, moved := ts.cut("FIRST", "AFTER")
		switch {
		case !moved:
		case len(place) == 0:
			e.first = true
		case len(place) == 1:
			e.after = place[0].text
		default:
			return nil, false
		}
		if len(body) > 0 {
			e.body = body
		}
		edits = append(edits, e)
	}
	return edits, true
}

// setsCharset reports whether a clause of ALTER TABLE changes the table's default character set.
func setsCharset(clause tokens) bool {
	_, _, found := clause.cut("CHARACTER", "CHAR", "CHARSET", "COLLATE")
	return found && !clause.accept("ADD", "MODIFY", "CHANGE", "ALTER")
}

// restatesCharset reports whether a clause sets the table's default character set to its current value.
func restatesCharset(clause tokens, charset string) bool {
	name, _ := namedCharset(clause)
	return setsCharset(clause) && !clause.accept("CONVERT") && name != "" && name == charset
}

// namedCharset returns the character set of the first CHARACTER SET or COLLATE option.
func namedCharset(ts tokens) (name string, found bool) {
	_, rest, found := ts.cut("CHARACTER", "CHAR", "CHARSET", "COLLATE")
	rest.skip("SET", "=")
	value := rest.next()
	name, _, _ = strings.Cut(strings.ToLower(cmp.Or(value.literal, value.text)), "_")
	return name, found
}

// applyTo returns the definitions after a statement, or nil if they are unknown.
func (e effect) applyTo(columns []definition) []definition {
	switch {
	case e.altered && e.clauses != nil:
		return replay(columns, e.clauses)
	case e.reshaped:
		return nil
	}
	return columns
}

// replay returns the definitions after the clauses of ALTER TABLE, or nil if they are unknown. The given definitions may
// already include the clauses, unless these reshape the table. Like the server, it first applies all edits in place, and
// then adds and moves columns in the order of the clauses.
func replay(columns []definition, clauses []tokens) (out []definition) {
	charset := ""
	if at := slices.IndexFunc(columns, func(d definition) bool { return d.Inherits }); at >= 0 {
		charset = columns[at].Charset
	}
	edits, ok := parseEdits(slices.DeleteFunc(slices.Clone(clauses), func(clause tokens) bool { return restatesCharset(clause, charset) }))
	if !ok || columns == nil {
		return nil
	}
	for _, d := range columns {
		at := slices.IndexFunc(edits, func(e columnEdit) bool { return strings.EqualFold(e.from, d.Name) })
		switch {
		case at < 0:
		case edits[at].to == "":
			continue
		case edits[at].body == nil:
			d.Name = edits[at].to
		default:
			d = edits[at].define(d, charset)
		}
		out = append(out, d)
	}
	for _, e := range edits {
		at := indexOf(out, e.to)
		switch {
		case e.from == "" && at >= 0, e.from != "" && indexOf(columns, e.from) < 0: // IF [NOT] EXISTS, or already included
			continue
		case e.from == "":
			at, out = len(out), append(out, e.define(definition{}, charset))
		}
		if !e.first && e.after == "" {
			continue
		}
		if at < 0 {
			return nil
		}
		moved := out[at]
		out = slices.Delete(out, at, at+1)
		if at = indexOf(out, e.after); at < 0 && !e.first {
			return nil
		}
		out = slices.Insert(out, at+1, moved)
	}
	return out
}

// reversible returns the column edits of a statement if the captured columns have the same order and definition before it.
// Such a statement can still rename or modify other columns, append columns, and change the default character set.
func (s *subject) reversible(e effect) (edits []columnEdit, ok bool) {
	if e.clauses == nil || e.converted || e.unlogged || e.versioned {
		return nil, false
	}
	edits, ok = parseEdits(slices.DeleteFunc(slices.Clone(e.clauses), setsCharset))
	return edits, ok && !slices.ContainsFunc(edits, func(c columnEdit) bool {
		return c.to == "" || c.first || c.after != "" || s.captures(c.from) || s.captures(c.to)
	})
}

// rewind restores the names that the columns had before reversible statements. The default character set is then unknown.
func rewind(columns []definition, statements [][]columnEdit) []definition {
	for _, edits := range slices.Backward(statements) {
		for i := range columns {
			d := &columns[i]
			d.Inherits = false
			if at := slices.IndexFunc(edits, func(e columnEdit) bool { return e.from != "" && strings.EqualFold(e.to, d.Name) }); at >= 0 {
				d.Name = edits[at].from
			}
		}
	}
	return columns
}

var (
	typeSynonyms = map[string]string{"integer": "int", "bool": "tinyint", "boolean": "tinyint", "numeric": "decimal", "dec": "decimal"}
	stringKinds  = []string{"char", "varchar", "tinytext", "text", "mediumtext", "longtext", "enum", "set"}
)

// define returns the column that an edit declares. Its Kind is empty if the statement does not show how to decode its
// values. was is the column's previous definition, and charset is the table's default if that is known.
func (e *columnEdit) define(was definition, charset string) definition {
	unknown, d := definition{Name: e.to}, columnType(e.body)
	if synonym := typeSynonyms[d.Kind]; synonym != "" {
		d.Kind, d.Type = synonym, synonym+d.Type[len(d.Kind):]
	}
	attributes := e.body[min(len(e.body), 1):]
	if _, _, unusual := attributes.cut("AS", "ZEROFILL", "BINARY", "BYTE", "ASCII", "UNICODE", "COMPRESSED"); unusual {
		return unknown
	}
	if _, _, unsigned := attributes.cut("UNSIGNED"); unsigned {
		d.Type += " unsigned"
	}
	d.Name = e.to
	if !slices.Contains(stringKinds, d.Kind) {
		if class, known := classes[d.Kind]; d.Kind != "json" && (!known || class == shapes) {
			return unknown
		}
		return d
	}
	if d.Charset = charset; (d.Kind == "enum" || d.Kind == "set") && !hasPlainLabels(attributes, was) {
		return unknown
	}
	if name, explicit := namedCharset(attributes); explicit {
		if d.Charset = name; name != was.Charset && name != charset && name != "utf8mb4" { // others can require the server's mapping
			return unknown
		}
	}
	if d.Inherits = d.Charset == charset; d.Charset == "" {
		return unknown
	}
	return d
}

// hasPlainLabels reports whether the labels of an ENUM or a SET are stored as they are written, regardless of the session's
// character set and SQL mode.
func hasPlainLabels(attributes tokens, was definition) bool {
	for attributes.skip("("); len(attributes) > 0; {
		label := attributes.next()
		unusual := strings.ContainsFunc(label.literal, func(r rune) bool { return r < ' ' || r >= utf8.RuneSelf }) || label.escaped
		if !label.is("'") || strings.HasSuffix(label.literal, " ") || unusual && !slices.Contains(labels(was.Type), label.literal) {
			return false
		}
		if !attributes.accept(",") {
			return attributes.accept(")")
		}
	}
	return false
}
