package frontend

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// WithViewTables appends a table for each materialized view that a script reads without declaring it. It calls tables only
// for names that would otherwise be errors, so the text of a valid script does not change.
func WithViewTables(text []byte, tables Tables) []byte {
	return withUndeclaredTables(text, "materialized views", tables)
}

// WithTopicTables appends a table for each topic that a script reads without declaring it. It considers only the names in
// own, the user's part of the text: a persistent view whose table was dropped must not read a topic of that name instead.
func WithTopicTables(own, text []byte, isTopic func(name string) bool) []byte {
	return withUndeclaredTables(text, "topics", func(name string) string {
		if !isTopic(name) {
			return ""
		}
		statements, _ := syntax.Parse(string(own)) // the whole text has been parsed
		if !slices.ContainsFunc(statements, func(s syntax.Statement) bool { return slices.Contains(syntax.Scans(s), name) }) {
			return ""
		}
		return sqlfile.TopicTable(name)
	})
}

func withUndeclaredTables(text []byte, kind string, tables Tables) []byte {
	statements, errs := syntax.Parse(string(text))
	if len(errs) > 0 {
		return text // the errors are reported when the script is compiled
	}
	known := map[string]bool{}
	for _, s := range statements {
		known[made(s)] = true
		if alter, ok := s.(*syntax.Alter); ok {
			if rename, ok := alter.Change.(*syntax.Rename); ok && rename.Column == nil {
				known[rename.To.Text] = true
			}
		}
		if c, ok := s.(*syntax.Catalog); ok {
			for _, t := range c.Tables {
				known[t.Flat] = true
			}
		}
	}
	var found []string
	for _, s := range statements {
		for _, name := range syntax.Scans(s) {
			if known[name] {
				continue
			}
			known[name] = true
			if statement := tables(name); statement != "" {
				found = append(found, statement)
			}
		}
	}
	if len(found) == 0 {
		return text
	}
	if createsDatabase(statements) {
		found = slices.Insert(found, 0, "USE "+syntax.DefaultDatabase)
	}
	return fmt.Appendf(bytes.Clone(text), "\n;\n-- The %s that this script reads:\n%s;\n", kind, strings.Join(found, ";\n"))
}
