package frontend

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Tables returns the statement that creates a persistent table or view, or an empty string.
type Tables func(name string) string

// WithDefinitions appends the current definitions of the persistent objects that a script uses, and those of extra, so later
// catalog changes do not affect it. Positions in the script do not change.
func (s *Script) WithDefinitions(tables Tables, objects Objects, extra ...syntax.Object) *Script {
	declared := &declarations{objects: objects, known: map[syntax.Object]bool{}}
	for _, statement := range s.SQL.Statements {
		if d := DefinitionOf(statement); d.Kind != "" {
			declared.known[syntax.ObjectNamed(d.Kind, d.Name().Text)] = true
		} else if database, ok := statement.(*syntax.Database); ok {
			declared.known[syntax.ObjectNamed(KindCatalog, database.Name.Text)] = true
		}
	}
	resolved := s // catalogs determine which names are those of tables
	if declared.add(append(s.SQL.Mentions(), extra...)); len(declared.statements) > 0 {
		resolved = s.Append(declared.suffix())
	}
	if resolved.SQL.Stopped != nil {
		return resolved
	}
	if len(resolved.SQL.Errors) > 0 {
		return s // the errors are reported when the script is compiled
	}
	statements := resolved.SQL.Statements
	local, seen := localTablesAfter(statements), map[string]bool{}
	var found []string
	for names := outerReads(statements); len(names) > 0; names = names[1:] {
		name := names[0]
		if seen[name] || local.has(name) {
			continue
		}
		seen[name] = true
		if statement := tables(name); statement != "" {
			declared.add(syntax.Mentions(statement))
			for _, definition := range syntax.Parse(nil, statement+declared.suffix()).Statements { // it was validated when it was created
				names = append(names, syntax.Reads(definition)...)
			}
			found = append(found, statement)
		}
	}
	return s.withStatements(sqlfile.PersistentHeading, append(found, declared.statements...))
}

// withStatements appends statements of the default database after a comment.
func (s *Script) withStatements(comment string, statements []string) *Script {
	if len(statements) == 0 {
		return s
	}
	if createsDatabase(s.SQL.Statements) {
		statements = slices.Insert(statements, 0, "USE "+syntax.DefaultDatabase)
	}
	return s.Append("\n;\n" + comment + "\n" + strings.Join(statements, ";\n") + ";\n")
}

// UndeclaredTables returns the names of the tables and views that a SQL script uses but does not create.
func (s *Script) UndeclaredTables() (names []string) {
	statements := s.SQL.Statements // those without errors suffice
	for _, statement := range statements {
		names = append(names, syntax.Reads(statement)...)
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(statements, func(s syntax.Statement) bool { return made(s) == name })
	})
}

// made returns the name of the object that a statement creates.
func made(s syntax.Statement) string {
	switch s := s.(type) {
	case *syntax.CreateTable:
		return s.Name[len(s.Name)-1].Text
	case *syntax.CreateView:
		return s.Name[len(s.Name)-1].Text
	}
	return ""
}

func createsDatabase(statements []syntax.Statement) bool {
	return slices.ContainsFunc(statements, func(s syntax.Statement) bool {
		d, ok := s.(*syntax.Database)
		return ok && d.Action == "CREATE"
	})
}

func isCatalog(s syntax.Statement) bool {
	_, ok := s.(*syntax.Catalog)
	return ok
}

// heading matches the start of a statement that creates a persistent object.
var heading = lazyregexp.New("^(?:CREATE|DECLARE)(?: AGGREGATE)? (TABLE|VIEW|FUNCTION|MODEL|CATALOG) `?([\\w-]+)")

// AttributeProblems attributes problems in the definitions that completed has appended to s to their tables.
func (s *Script) AttributeProblems(completed *Script, problems []pipelinespec.Problem) []pipelinespec.Problem {
	if len(s.SQL.Text) == len(completed.SQL.Text) {
		return problems
	}
	own := strings.Count(s.SQL.Text, "\n") + 1
	lines := strings.Split(completed.SQL.Text, "\n")
	for i := range problems {
		p := &problems[i]
		if p.Pos.Line <= own {
			continue
		}
		for at := min(p.Pos.Line, len(lines)); at > own; at-- {
			if m := heading.FindStringSubmatch(lines[at-1]); m != nil {
				p.Message = fmt.Sprintf("persistent %s %s: %s", strings.ToLower(m[1]), m[2], p.Message)
				break
			}
		}
		p.Pos = pipelinespec.Pos{Line: 1, Column: 1}
	}
	return problems
}

// OnlyCatalogDDL reports whether a script only creates, alters and drops persistent tables and views.
// before contains the preceding statements, whose tables are local. After CREATE DATABASE or
// CREATE CATALOG, all tables are.
func (s *Script) OnlyCatalogDDL(before *Script) bool {
	earlier := before.SQL.Statements
	if createsDatabase(earlier) || slices.ContainsFunc(earlier, isCatalog) {
		return false
	}
	local := localTablesAfter(earlier)
	for _, statement := range s.SQL.Statements {
		switch s := statement.(type) {
		case *syntax.CreateTable:
			if s.Temporary || s.Query != nil {
				return false
			}
		case *syntax.CreateView:
			if s.Temporary || s.Materialized {
				return false
			}
		case *syntax.Alter:
			if local.has(changed(s)) {
				return false
			}
		case *syntax.Drop:
			if s.What != "TABLE" && s.What != "VIEW" || s.Temporary || local.has(changed(s)) {
				return false
			}
		default:
			return false
		}
	}
	return len(s.SQL.Errors) == 0 && len(s.SQL.Statements) > 0
}
