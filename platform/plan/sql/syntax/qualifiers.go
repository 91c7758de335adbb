package syntax

import (
	"cmp"
	"strings"
)

// Namespaces describes where a script runs. The zero value is for a run without a server.
type Namespaces struct {
	Current string
	Exists  func(name string) bool
	IsTopic func(name string) bool // in the current namespace
}

// CheckQualifiers returns an error for the first table name whose qualifier cannot be ignored, because it names another
// namespace, starts the name of a topic, distinguishes two tables, or is only in the destination of an INSERT. Others are accepted,
// so that scripts written for Flink's catalogs work.
func (s *Script) CheckQualifiers(namespaces Namespaces) *Error {
	c := &qualifierCheck{Namespaces: namespaces, qualified: map[string][]Name{}, definitions: map[string][]Name{}}
	statement := 0
	for _, name := range s.state.tableNames {
		if name.statement != statement {
			statement, c.target = name.statement, nil
		}
		if c.add(name.path, name.use); c.err != nil {
			break
		}
	}
	return c.err
}

// tableName is an occurrence of a table's name that no catalog or database of the script resolves.
type tableName struct {
	path      []Name
	use       tableUse
	statement int // the offset of its statement
}

// tableUse is what a statement does with a table.
type tableUse uint8

const (
	referenced tableUse = iota
	created
	written
)

// qualifierCheck receives the table names of a script.
type qualifierCheck struct {
	Namespaces
	qualified   map[string][]Name // the longest qualified name of each table
	definitions map[string][]Name // the name with which each table was created
	target      []Name            // the table that the current statement writes
	err         *Error
}

func (c *qualifierCheck) add(path []Name, use tableUse) {
	table := path[len(path)-1].Text
	undeclared := use != created && c.definitions[table] == nil
	for _, q := range path[:len(path)-1] {
		if c.canonical(q) != "" && undeclared && c.IsTopic != nil && c.IsTopic(dotted(path)) {
			c.err = &Error{Span: path[0].to(path[len(path)-1].Span), Message: "the name of topic " + dotted(path) + " must be quoted, because it contains a dot",
				Hint: "quote the whole name, or remove the qualifier to use table " + table}
			return
		}
		if c.canonical(q) != "" && c.Exists != nil && (c.Exists(q.Text) || c.Exists(c.canonical(q))) {
			c.err = &Error{Span: q.Span, Message: "cannot access " + dotted(path) + " from namespace " + c.Current + ": cross-namespace references are not supported",
				Hint: "select the namespace with --namespace " + q.Text + ", or remove the qualifier to use the table in " + c.Current}
			return
		}
	}
	if len(path) > 1 {
		if c.requireSame(c.qualified[table], path); len(path) > len(c.qualified[table]) {
			c.qualified[table] = path
		}
	}
	// An unqualified name can abbreviate any qualified one, unless the script treats them as two tables.
	switch {
	case use == created:
		c.requireSame(c.definitions[table], path)
		c.definitions[table] = path
	case use == written && c.err == nil && c.database(path) != "" && (undeclared || c.database(c.definitions[table]) == ""):
		database := path[len(path)-2]
		c.err = &Error{Span: database.Span, Message: "cannot write to " + dotted(path) + ": database " + database.Text + " not found",
			Hint: "remove the qualifier to write to table " + table + ", or declare the database with CREATE DATABASE"}
	case use == written:
		c.target = path
	case c.target != nil && c.target[len(c.target)-1].Text == table:
		c.requireSame(c.target, path)
	}
}

// requireSame records an error if two names of a table have different databases or catalogs. earlier can be nil.
func (c *qualifierCheck) requireSame(earlier, path []Name) {
	const withCatalog = 3
	if earlier == nil || c.database(earlier) == c.database(path) && (min(len(earlier), len(path)) < withCatalog || c.canonical(earlier[0]) == c.canonical(path[0])) {
		return
	}
	c.err = &Error{Span: path[0].to(path[len(path)-1].Span), Message: dotted(earlier) + " and " + dotted(path) + " would be the same table, because the script does not create their databases",
		Hint: "declare each database with CREATE DATABASE, rename one of the tables, or use the same qualifier for both"}
}

func (c *qualifierCheck) database(path []Name) string {
	if len(path) == 1 {
		return ""
	}
	return c.canonical(path[len(path)-2])
}

// canonical returns a qualifier in lowercase, or an empty string if it stands for the current namespace.
func (c *qualifierCheck) canonical(qualifier Name) string {
	name := strings.ToLower(qualifier.Text)
	if IsDefaultQualifier(name) || strings.EqualFold(name, cmp.Or(c.Current, "default")) {
		return ""
	}
	return name
}

func dotted(path []Name) string {
	parts := make([]string, len(path))
	for i, part := range path {
		parts[i] = part.Text
	}
	return strings.Join(parts, ".")
}
