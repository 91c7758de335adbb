package frontend

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// WithViewTables appends a table for each materialized view that a script reads without declaring it. It calls tables only
// for names that would otherwise be errors, so the text of a valid script does not change.
func (s *Script) WithViewTables(tables Tables) *Script {
	return s.withUndeclaredTables(viewsHeading, tables)
}

// WithTopicTables appends a table for each topic that a script reads without declaring it. It considers only the names in
// own, the user's part of the text: a persistent view whose table was dropped must not read a topic of that name instead.
func (s *Script) WithTopicTables(own *Script, isTopic func(name string) bool) *Script {
	return s.withUndeclaredTables(topicsHeading, func(name string) string {
		if !isTopic(name) {
			return ""
		}
		if !slices.ContainsFunc(own.SQL.Statements, func(statement syntax.Statement) bool { return slices.Contains(syntax.Scans(statement), name) }) {
			return ""
		}
		return sqlfile.TopicTable(name)
	})
}

func (s *Script) withUndeclaredTables(heading string, tables Tables) *Script {
	if len(s.SQL.Errors) > 0 {
		return s // the errors are reported when the script is compiled
	}
	known := map[string]bool{}
	for _, statement := range s.SQL.Statements {
		known[made(statement)] = true
		if alter, ok := statement.(*syntax.Alter); ok {
			if rename, ok := alter.Change.(*syntax.Rename); ok && rename.Column == nil {
				known[rename.To.Text] = true
			}
		}
		if c, ok := statement.(*syntax.Catalog); ok {
			for _, t := range c.Tables {
				known[t.Flat] = true
			}
		}
	}
	var found []string
	for _, statement := range s.SQL.Statements {
		for _, name := range syntax.Scans(statement) {
			if known[name] {
				continue
			}
			known[name] = true
			if table := tables(name); table != "" {
				found = append(found, table)
			}
		}
	}
	return s.withStatements(heading, found)
}
