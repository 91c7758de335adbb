package frontend

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// The comments that start the sections which are appended to a stored script, next to sqlfile.PersistentHeading.
const (
	viewsHeading   = "-- The materialized views that this script reads:"
	topicsHeading  = "-- The topics that this script reads:"
	recordsHeading = "-- The columns that this script was created with:"
)

// section is a part of a stored script that was appended to the user's text.
type section struct {
	heading    string
	from       int
	statements []syntax.Statement
}

// sections returns the appended parts of a stored script, in order.
func (s *Script) sections() (all []section) {
	for _, heading := range []string{sqlfile.PersistentHeading, viewsHeading, topicsHeading, recordsHeading} {
		for from, start := 0, "\n;\n"+heading+"\n"; ; from += len(start) {
			next := strings.Index(s.SQL.Text[from:], start)
			if next < 0 {
				break
			}
			from += next
			all = append(all, section{heading: heading, from: from})
		}
	}
	slices.SortFunc(all, func(a, b section) int { return a.from - b.from })
	for _, statement := range s.SQL.Statements {
		if after, _ := slices.BinarySearchFunc(all, statement.At().From, func(c section, at int) int { return c.from - at }); after > 0 {
			all[after-1].statements = append(all[after-1].statements, statement)
		}
	}
	return all
}

// Object returns the persistent object that a CREATE statement would define, or an empty one.
func (d *Definition) Object() catalog.Object {
	switch d.Kind {
	case KindTable, KindView, KindMaterializedView:
		return catalog.ObjectOf(catalog.ObjectTable, d.Name().Text)
	case KindFunction, KindModel, KindCatalog:
		return catalog.ObjectOf(d.Kind, syntax.ObjectNamed(d.Kind, d.Name().Text).Name)
	}
	return ""
}

// Copies returns the persistent tables, views, functions, models and catalogs whose definitions a stored script contains.
func (s *Script) Copies() (objects []catalog.Object) {
	for _, c := range s.sections() {
		for _, statement := range c.statements {
			if d := DefinitionOf(statement); c.heading == sqlfile.PersistentHeading && d.Object() != "" && len(d.Path) == 1 {
				objects = append(objects, d.Object())
			}
		}
	}
	return objects
}

// UsesSameNames reports whether each statement of two stored scripts refers to the same objects.
func (s *Script) UsesSameNames(other *Script) bool {
	names := func(script *Script) (all []string) {
		for _, statement := range script.SQL.Statements {
			if d := DefinitionOf(statement); d.Kind != "" {
				all = append(all, fmt.Sprint(d.Kind, " ", d.Name().Text, syntax.Scans(statement)))
			}
		}
		slices.Sort(all)
		return all
	}
	return slices.Equal(names(s), names(other))
}

// WithoutCopies returns a stored script as its author would submit it for the current catalog. Unlike the original text, it records
// the columns that its statements have seen, so that they keep their meaning. It keeps the copies of the objects that did not
// exist, and of topics, whose names can belong to tables by now. renames contains the new names of tables by their old ones.
func (s *Script) WithoutCopies(meter *budget.Meter, existed func(catalog.Object) bool, renames map[string]string) (*Script, error) {
	sections, columns := s.sections(), sqlfile.NewColumnRecords()
	if len(sections) == 0 {
		return s, nil
	}
	// Problems are reported when the result is compiled.
	if _, _, err := sqlfile.Compile(meter, sqlfile.Request{SQL: s.SQL, Observer: sqlfile.Observer{Columns: columns}}); err != nil {
		return nil, err
	}
	own := s.WithMeter(meter).edited(s.SQL.Text[:sections[0].from])
	local, applied := localTablesAfter(own.SQL.Statements), maps.Clone(renames)
	maps.DeleteFunc(applied, func(name, _ string) bool { return local.has(name) })
	renamed, err := own.SQL.WithRenamedTables(applied, local.has)
	if err != nil {
		return nil, problem.Refuse(catalog.ErrInUse, "%w", err)
	}
	out := own.edited(renamed)
	reads, writes := map[string][]string{}, map[string][]string{}
	for _, c := range sections {
		var kept []string
		for _, statement := range c.statements {
			switch d, at := DefinitionOf(statement), statement.At(); {
			case c.heading == recordsHeading || d.Verb == "CREATE" && d.Kind == "" && !d.Local() || len(d.Path) > 1: // these are added again
			case d.Local() || c.heading == topicsHeading || c.heading != viewsHeading && !existed(d.Object()):
				kept = append(kept, s.SQL.Text[at.From:at.To])
			default:
				name := d.Name().Text
				if seen, ok := columns.Reads[name]; ok {
					reads[cmp.Or(renames[name], name)] = seen
				}
				if written, ok := columns.Writes[name]; ok {
					writes[cmp.Or(renames[name], name)] = written
				}
			}
		}
		out = out.withStatements(c.heading, kept)
	}
	var settings []string
	for _, o := range append(syntax.Records(syntax.ReadsPrefix, reads), syntax.Records(syntax.WritesPrefix, writes)...) {
		settings = append(settings, "SET "+o.String())
	}
	return out.withStatements(recordsHeading, settings), nil
}

// Uses returns the persistent objects and materialized views that a script may use directly. It can include names that do not exist.
func (s *Script) Uses() (objects []catalog.Object) {
	own := map[catalog.Object]bool{}
	for _, statement := range s.SQL.Statements {
		own[DefinitionOf(statement).Object()] = true
		names := syntax.Scans(statement)
		switch s := statement.(type) {
		case *syntax.Insert:
			names = append(names, s.Into[len(s.Into)-1].Text)
		case *syntax.CreateTable:
			if view := sqlfile.ViewOf(s); view != "" {
				delete(own, catalog.ObjectOf(catalog.ObjectTable, view)) // the table can have the name of its view
				names = append(names, view)
			}
			if s.Like != nil {
				names = append(names, s.Like[len(s.Like)-1].Text)
			}
		}
		for _, name := range names {
			objects = append(objects, catalog.ObjectOf(catalog.ObjectTable, name))
		}
	}
	for _, o := range s.SQL.Mentions() {
		objects = append(objects, catalog.ObjectOf(o.Kind, o.Name))
	}
	slices.Sort(objects)
	return slices.DeleteFunc(slices.Compact(objects), func(o catalog.Object) bool { return own[o] })
}

// MaterializedViews returns the names of the materialized views that a script creates.
func (s *Script) MaterializedViews() (names []string) {
	for _, statement := range s.SQL.Statements {
		if d := DefinitionOf(statement); d.Verb == "CREATE" && d.Kind == KindMaterializedView {
			names = append(names, d.Name().Text)
		}
	}
	return names
}
