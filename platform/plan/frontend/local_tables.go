package frontend

import (
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// localTable identifies a table or a view of a script. A script can have one of each with the same name.
type localTable struct {
	name string
	view bool
}

// localTables contains the tables and views that exist at one point of a script, with the statements that created them.
// They hide the persistent objects of the same names.
type localTables map[localTable]syntax.Statement

// localTablesAfter returns the tables and views that exist at the end of a script.
func localTablesAfter(statements []syntax.Statement) localTables {
	l := localTables{}
	for _, s := range statements {
		l.apply(s)
	}
	return l
}

func (l localTables) apply(s syntax.Statement) {
	switch s := s.(type) {
	case *syntax.CreateTable:
		l[localTable{made(s), false}] = s
	case *syntax.CreateView:
		l[localTable{made(s), true}] = s
	case *syntax.Drop:
		if s.What == "TABLE" || s.What == "VIEW" {
			delete(l, localTable{changed(s), s.What == "VIEW"})
		}
	case *syntax.Alter:
		old := localTable{changed(s), s.View}
		if rename, ok := s.Change.(*syntax.Rename); ok && rename.Column == nil && l[old] != nil {
			created := l[old]
			delete(l, old)
			l[localTable{rename.To.Text, s.View}] = created
		}
	}
}

func (l localTables) has(name string) bool {
	return l[localTable{name, false}] != nil || l[localTable{name, true}] != nil
}

// changed returns the name of the table or view that a statement alters or drops, unless it says PERSISTENT.
func changed(s syntax.Statement) string {
	switch s := s.(type) {
	case *syntax.Alter:
		return s.Name[len(s.Name)-1].Text
	case *syntax.Drop:
		if s.What == "TABLE" || strings.HasSuffix(s.What, "VIEW") {
			return s.Name[len(s.Name)-1].Text
		}
	}
	return ""
}

// outerReads returns the names that a script uses where it neither has such a table or view, nor creates one later.
func outerReads(statements []syntax.Statement) (names []string) {
	local, ahead := localTables{}, map[string]int{}
	for _, s := range statements {
		ahead[made(s)]++
	}
	for _, s := range statements {
		for _, name := range syntax.Reads(s) {
			if !local.has(name) && ahead[name] == 0 {
				names = append(names, name)
			}
		}
		ahead[made(s)]--
		local.apply(s)
	}
	return names
}

// WithSessionDrops replaces DROP MATERIALIZED VIEW by DROP VIEW if the statements in before have created that view. No
// pipeline maintains it, so it is a plain view.
func (s *Script) WithSessionDrops(before *Script) *Script {
	text, local := s.SQL.Text, localTablesAfter(before.SQL.Statements)
	var out strings.Builder
	copied := 0
	for _, statement := range s.SQL.Statements {
		drop, isDrop := statement.(*syntax.Drop)
		view, _ := local[localTable{changed(statement), true}].(*syntax.CreateView)
		if isDrop && drop.What == "MATERIALIZED VIEW" && view != nil && view.Materialized {
			out.WriteString(text[copied:drop.From] + "DROP VIEW " + text[drop.Name[0].From:drop.Name[len(drop.Name)-1].To])
			copied, statement = drop.To, &syntax.Drop{What: "VIEW", Name: drop.Name}
		}
		local.apply(statement)
	}
	return s.edited(out.String() + text[copied:])
}
