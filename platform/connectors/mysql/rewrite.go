package mysql

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// rewritten returns the captured columns whose values an ALTER TABLE can have changed.
func (r *tableReader) rewritten(e effect, strict bool) []string {
	lossy := !strict || e.ignoresErrors
	names := slices.Clone(e.filled)
	for _, name := range slices.Sorted(maps.Keys(e.retyped)) {
		if at := indexOf(r.at.Columns, name); at < 0 || lossy || !keepsValues(&r.at.Columns[at], e.retyped[name]) {
			names = append(names, name)
		}
	}
	// The stored definition can be unknown, and the server's can be newer than the statement.
	columns := slices.Concat(r.at.Columns, r.table.definitions())
	for _, d := range columns {
		if e.converted && lossy && d.Charset != "" {
			names = append(names, d.Name)
		}
	}
	captured := r.cfg.Schema.Names()
	return slices.DeleteFunc(append(names, e.recomputed(columns)...), func(name string) bool { return !hasName(captured, name) })
}

// recomputed returns the generated columns that depend on a column that the statement redefines. One pass is enough,
// because a generated column can only use the generated columns that precede it.
func (e *effect) recomputed(columns []definition) (names []string) {
	for _, d := range columns {
		uses := func(name string) bool { // the server quotes every column name in an expression
			return strings.Contains(strings.ToLower(d.Expression), strings.ToLower(quote(name)))
		}
		if d.Expression != "" && (e.converted || slices.ContainsFunc(e.redefined, uses) || slices.ContainsFunc(names, uses)) {
			names = append(names, d.Name)
		}
	}
	return names
}

// losslessFamilies are groups of types between which a strict ALTER TABLE either keeps a value or fails.
var losslessFamilies = [][]string{
	{"tinyint", "smallint", "mediumint", "int", "integer", "bigint"},
	{"varchar", "tinytext", "text", "mediumtext", "longtext"},
	{"varbinary", "tinyblob", "blob", "mediumblob", "longblob"},
}

// keepsValues reports whether a strict ALTER TABLE that changes a column's definition leaves its values as they are.
func keepsValues(was *definition, now definition) bool {
	oldType, _, _ := strings.Cut(was.Type, " ")
	oldKind := was.Kind
	if isZerofill(was.Type) {
		oldType += " zerofill"
	}
	switch {
	case now.AutoIncrement && !was.AutoIncrement: // renumbers zero and NULL
		return false
	case now.Kind == "timestamp": // NOT NULL, which can be implicit, replaces NULL with the current time
		return false
	case now.Kind == "enum" && was.Kind == "enum": // labels are matched without regard to case
		return !slices.ContainsFunc(labels(was.Type), func(label string) bool { return !slices.Contains(labels(now.Type), label) })
	case oldType == now.Type, now.Kind == "char" && was.Kind == "char":
		return true
	case now.capacity() < was.capacity(): // trailing spaces that do not fit are dropped
		return false
	case was.Kind == "char", was.Kind == "enum": // the other direction drops trailing spaces
		oldKind = "varchar"
	}
	return slices.ContainsFunc(losslessFamilies, func(f []string) bool { return slices.Contains(f, oldKind) && slices.Contains(f, now.Kind) })
}

// capacity returns the length of a string type, or 0 for other types.
func (d *definition) capacity() int64 {
	size := map[string]int64{"tinytext": 1<<8 - 1, "text": 1<<16 - 1, "mediumtext": 1<<24 - 1, "longtext": 1<<32 - 1}[d.Kind]
	if d.Kind == "varchar" || d.Kind == "text" {
		_, _ = fmt.Sscanf(d.Type, d.Kind+"(%d)", &size) // it is optional for text
	}
	return size
}

// mayDropRows reports whether the statement reorganizes LIST partitions, which deletes any row whose value is not
// listed. The server rejects a reorganization that narrows RANGE partitions.
func (e *effect) mayDropRows() bool {
	all := slices.Concat(e.clauses...)
	_, rest, _ := all.cut("REORGANIZE")
	return slices.ContainsFunc(rest, func(t token) bool { return t.is("IN") })
}

// createsKey reports whether the statement makes the key unique. Before it, different rows can have shared a key.
func (e *effect) createsKey(key []string) bool {
	return slices.ContainsFunc(e.clauses, func(ts tokens) bool {
		before, rest, unique := ts.cut("PRIMARY", "UNIQUE")
		if !unique || ts.accept("DROP") {
			return false
		}
		isKey := func(t token) bool { return hasName(key, t.text) }
		open := slices.IndexFunc(rest, func(t token) bool { return t.is("(") })
		if open < 0 { // a column attribute
			return len(key) == 1 && slices.ContainsFunc(before, isKey)
		}
		n := 0
		for rest = rest[open+1:]; len(rest) > 0; _, rest, _ = rest.cut(",") {
			if n++; !isKey(rest[0]) {
				return false
			}
		}
		return n == len(key)
	})
}
