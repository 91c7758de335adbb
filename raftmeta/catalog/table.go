package catalog

import (
	"cmp"
	"iter"
)

// Limits on persistent tables and views.
const (
	MaxTables     = 1000     // per namespace, including views
	MaxTableBytes = 64 << 10 // the maximum size of a definition, including the columns that a view records
	// formerTableBytes applies before firstTableFormat.
	formerTableBytes = 16 << 10
)

// Table is a persistent SQL table or view. Only its defining statement is stored, and readers interpret it. The script of
// a pipeline contains a copy, so a change set changes both together.
type Table struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	View      bool   `json:"view,omitempty"`
	Statement string `json:"statement"`
	Created   int64  `json:"created"`
	Changed   uint64 `json:"changed"`
	// Kind is "function", "model", "catalog" or "schedule" for those objects, each of which has its own names. It is empty otherwise.
	// The statement of a schedule is a JSON object.
	Kind string `json:"kind,omitempty"`
	// Format is the catalog's format when the statement was written, or 0 before firstTableFormat.
	Format int `json:"format,omitempty" format:"48"`
}

const firstTableFormat = 48

func definitionKey(namespace, kind, name string) string {
	if kind != "" {
		name = kind + ":" + name
	}
	return Key(namespace, name)
}

// DefineTables atomically creates, alters and drops tables in a namespace.
type DefineTables struct {
	At        int64         `json:"at"`
	Namespace string        `json:"namespace"`
	Tables    []TableChange `json:"tables"`
}

// TableChange is the change to one table.
type TableChange struct {
	Name string `json:"name"`
	View bool   `json:"view,omitempty"`
	// Statement is the new definition. An empty statement drops the table.
	Statement string `json:"statement,omitempty"`
	// Was is the Changed value of the table that is replaced, or 0 if there is none.
	Was  uint64 `json:"was,omitempty"`
	Kind string `json:"kind,omitempty"`
}

func (c *DefineTables) apply(tx *txn) error {
	if err := tx.requireNamespace("define tables", c.Namespace); err != nil {
		return err
	}
	for i := range c.Tables {
		if err := tx.defineTable(c.At, c.Namespace, &c.Tables[i]); err != nil {
			return err
		}
	}
	count := 0
	for range tx.Tables(c.Namespace) {
		count++
	}
	if count > MaxTables {
		return refuse(ErrTooLarge, "cannot define the tables: namespace %s would have %d tables, but the limit is %d; drop some, or use another namespace", c.Namespace, count, MaxTables)
	}
	return nil
}

func (tx *txn) defineTable(at int64, namespace string, c *TableChange) error {
	if err := checkName(cmp.Or(c.Kind, "table"), c.Name); err != nil {
		return err
	}
	what, key := "define table "+c.Name, definitionKey(namespace, c.Kind, c.Name)
	old, ok := tx.tables.get(key)
	if ok != (c.Was != 0) || ok && old.Changed != c.Was {
		return refuse(ErrStale, "%s: the table was changed concurrently; retry", what)
	}
	limit := MaxTableBytes
	if tx.Settings.Level < firstTableFormat {
		limit = formerTableBytes
	}
	if len(c.Statement) > limit {
		return refuse(ErrTooLarge, "%s: the table definition is %d bytes long, but the limit is %d; declare only the columns that are used", what, len(c.Statement), limit)
	}
	switch {
	case c.Statement == "" && !ok, ok && old.Statement == c.Statement && old.View == c.View:
		return nil
	case c.Statement == "":
		tx.tables = tx.tables.without(key)
		tx.deleted(KindTable, key)
		return nil
	}
	next := &Table{Namespace: namespace, Name: c.Name, Kind: c.Kind, View: c.View, Statement: c.Statement, Created: at, Changed: tx.Revision}
	if ok {
		next.Created = old.Created
	}
	if tx.Settings.Level >= firstTableFormat {
		next.Format = tx.Settings.Level
	}
	tx.tables = tx.tables.with(key, next)
	tx.changed(KindTable, key)
	return nil
}

// Table returns a persistent table or view.
func (s *State) Table(namespace, name string) (*Table, bool) {
	return s.Definition(namespace, "", name)
}

// Definition returns the persistent object with a Table.Kind and a name.
func (s *State) Definition(namespace, kind, name string) (*Table, bool) {
	if t, ok := s.tables.get(definitionKey(namespace, kind, name)); ok && t.Kind == kind {
		return t, true
	}
	return nil, false
}

// Tables yields a namespace's definitions of all kinds; an empty namespace means all.
func (s *State) Tables(namespace string) iter.Seq[*Table] {
	return values(s.tables, prefix(namespace))
}
