package sqlfile

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// database applies CREATE DATABASE, DROP DATABASE or USE. The parser has checked that the database exists.
func (r *reader) database(s *syntax.Database) *syntax.Error {
	name := s.Name.Text
	switch s.Action {
	case "USE":
		r.currentDatabase = name
	case "CREATE":
		if name != syntax.DefaultDatabase && !slices.Contains(r.databases, name) {
			r.databases = append(r.databases, name)
		}
	case "DROP":
		for _, table := range slices.Concat(slices.Collect(maps.Keys(r.tables)), slices.Collect(maps.Keys(r.views))) {
			if r.databaseOf(table) != name {
				continue
			}
			if !s.Cascade {
				return refuse(s, "add CASCADE", "database %s is not empty", name)
			}
			r.forget(table)
			delete(r.views, table)
		}
		r.databases = slices.DeleteFunc(r.databases, func(other string) bool { return other == name })
	}
	return nil
}

// databaseOf returns the database to which a flat table name belongs.
func (r *reader) databaseOf(table string) string {
	found := ""
	for _, name := range r.databases {
		if strings.HasPrefix(table, syntax.FlatName(name, "")) && len(name) > len(found) {
			found = name
		}
	}
	return cmp.Or(found, syntax.DefaultDatabase)
}

// inCurrentDatabase returns the short names of the tables that belong to the current database.
func (r *reader) inCurrentDatabase(tables []string) (names []string) {
	current := cmp.Or(r.currentDatabase, syntax.DefaultDatabase)
	for _, table := range tables {
		if r.databaseOf(table) == current {
			names = append(names, strings.TrimPrefix(table, syntax.FlatName(current, "")))
		}
	}
	return names
}

// showDatabases answers SHOW DATABASES and SHOW CURRENT DATABASE.
func (r *reader) showDatabases(onlyCurrent bool) *Answer {
	names := []string{cmp.Or(r.currentDatabase, syntax.DefaultDatabase)}
	if !onlyCurrent {
		names = slices.Sorted(slices.Values(append([]string{syntax.DefaultDatabase}, r.databases...)))
	}
	return &Answer{Columns: []string{"database"}, Rows: slices.Collect(slices.Chunk(names, 1))}
}
