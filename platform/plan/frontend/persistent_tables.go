package frontend

import (
	"bytes"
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
func WithDefinitions(text []byte, tables Tables, objects Objects, extra ...syntax.Object) []byte {
	statements, errs := syntax.Parse(string(text)) // including any byte order mark
	declared := &declarations{objects: objects, known: map[syntax.Object]bool{}}
	for _, s := range statements {
		if d := DefinitionOf(s); d.Kind != "" {
			declared.known[syntax.ObjectNamed(d.Kind, d.Name().Text)] = true
		} else if database, ok := s.(*syntax.Database); ok {
			declared.known[syntax.ObjectNamed(KindCatalog, database.Name.Text)] = true
		}
	}
	if declared.add(append(syntax.Mentions(string(text)), extra...)); len(declared.statements) > 0 {
		statements, errs = declared.parse(string(text))
	}
	if len(errs) > 0 {
		return text // the errors are reported when the script is compiled
	}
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
			more, _ := declared.parse(statement) // it was validated when it was created
			for _, s := range more {
				names = append(names, syntax.Reads(s)...)
			}
			found = append(found, statement)
		}
	}
	if found = append(found, declared.statements...); len(found) == 0 {
		return text
	}
	if createsDatabase(statements) {
		found = slices.Insert(found, 0, "USE "+syntax.DefaultDatabase)
	}
	return fmt.Appendf(bytes.Clone(text), "\n;\n%s\n%s;\n", sqlfile.PersistentHeading, strings.Join(found, ";\n"))
}

// UndeclaredTables returns the names of the tables and views that a SQL script uses but does not create.
func UndeclaredTables(text []byte) (names []string) {
	if !IsSQL(text) {
		return nil
	}
	statements, _ := syntax.Parse(string(text)) // the statements without errors suffice
	for _, s := range statements {
		names = append(names, syntax.Reads(s)...)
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

// AttributeProblems attributes problems in the appended definitions to their tables.
func AttributeProblems(text, completed []byte, problems []pipelinespec.Problem) []pipelinespec.Problem {
	if len(text) == len(completed) {
		return problems
	}
	own := bytes.Count(text, []byte("\n")) + 1
	lines := strings.Split(string(completed), "\n")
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
func OnlyCatalogDDL(before, text string) bool {
	earlier, _ := syntax.Parse(before)
	if createsDatabase(earlier) || slices.ContainsFunc(earlier, isCatalog) {
		return false
	}
	local := localTablesAfter(earlier)
	statements, errs := syntax.Parse(text)
	for _, s := range statements {
		switch s := s.(type) {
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
	return len(errs) == 0 && len(statements) > 0
}
