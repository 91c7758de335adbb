package mysql

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// tableID is the database and the name of a table.
type tableID [2]string

// cascadeGraph contains some tables, and all others whose changes can cascade to them.
type cascadeGraph struct {
	tables    map[tableID]*cascadeTable
	foldsCase bool
}

type cascadeTable struct {
	id       tableID
	columns  []string // as in row events; nil if the user cannot see the definition
	children []*keyAction
	readers  []*tableReader
}

// keyAction is a foreign key with CASCADE or SET NULL.
type keyAction struct {
	child                  *cascadeTable
	parent                 tableID
	columns, parentColumns []string
	onDelete, onUpdate     bool
	deletes                bool // ON DELETE CASCADE
}

func (g *cascadeGraph) fold(id tableID) tableID {
	if g.foldsCase {
		return tableID{strings.ToLower(id[0]), strings.ToLower(id[1])}
	}
	return id
}

// find accepts a nil graph, and returns nil for a table that causes no cascades.
func (g *cascadeGraph) find(id tableID) *cascadeTable {
	if g == nil {
		return nil
	}
	return g.tables[g.fold(id)]
}

// readCascadeGraph reads the definitions of the readers' tables, and then those of each generation of parents.
func (s *Server) readCascadeGraph(ctx context.Context, c *conn, readers []*tableReader) (*cascadeGraph, error) {
	g := &cascadeGraph{tables: map[tableID]*cascadeTable{}, foldsCase: readers[0].table.foldsCase}
	var unread []Name
	add := func(id tableID) *cascadeTable {
		if g.find(id) == nil {
			g.tables[g.fold(id)], unread = &cascadeTable{id: id}, append(unread, database.Qualify(id[:]...))
		}
		return g.find(id)
	}
	for _, r := range readers {
		t := add(r.table.id())
		t.readers = append(t.readers, r)
	}
	for generation := unread; len(generation) > 0; generation = unread {
		unread = nil
		forget := s.prefetch(ctx, c, generation)
		for _, name := range generation {
			named, err := s.named(name)
			if err != nil {
				return nil, err
			}
			rows, err := c.all(ctx, named.createQuery())
			if n := numberOf(err); n == tableDenied || n == databaseDenied || n == noSuchTable || n == noSuchDatabase {
				continue
			} else if err != nil {
				return nil, err
			}
			for _, action := range g.find(named.id()).parse(string(rows[0][1])) {
				parent := add(action.parent)
				parent.children = append(parent.children, action)
			}
		}
		forget()
	}
	return g, nil
}

func (t *table) id() tableID { return tableID{t.schema, t.bare} }

// parse sets the columns from the result of SHOW CREATE TABLE, and returns the table's own actions.
func (t *cascadeTable) parse(create string) (actions []*keyAction) {
	for line := range strings.Lines(create) {
		ts := tokenize(line)
		switch first := ts.next(); {
		case first.quoted:
			t.columns = append(t.columns, first.text)
		case first.is("UNIQUE") && slices.ContainsFunc(ts, func(t token) bool { return t.is("HASH") }): // a hidden column of MariaDB
			t.columns = append(t.columns, "")
		case first.is("CONSTRAINT"):
			if a := t.parseAction(ts); a.onDelete || a.onUpdate {
				actions = append(actions, a)
			}
		}
	}
	return actions
}

func (t *cascadeTable) parseAction(ts tokens) *keyAction {
	ts.next() // the name
	columns, rest, _ := ts.cut("REFERENCES")
	a := &keyAction{child: t, columns: identifiers(columns), parent: tableID{t.id[0], rest.next().text}}
	if rest.accept(".") {
		a.parent = tableID{a.parent[1], rest.next().text}
	}
	for a.parentColumns = identifiers(rest); len(rest) > 0; {
		_, rest, _ = rest.cut("ON")
		if on, action := rest.next(), rest.next(); on.is("DELETE") {
			a.onDelete, a.deletes = action.is("CASCADE", "SET"), action.is("CASCADE")
		} else if on.is("UPDATE") {
			a.onUpdate = action.is("CASCADE", "SET")
		}
	}
	return a
}

func identifiers(ts tokens) (names []string) {
	for _, t := range ts {
		if t.quoted {
			names = append(names, t.text)
		}
	}
	return names
}
