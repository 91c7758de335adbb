// Package mirror copies all tables of a database schema. One source emits the changes of all tables as events that carry their
// table's definition, and one sink applies them, so neither a new table nor a new column changes the job graph. It must not
// depend on any specific database.
package mirror

import (
	"fmt"

	"github.com/weirstream/weir/abi/schema"
)

// Table is the definition of a mirrored table. It is stored in checkpoints, and a value is never modified.
type Table struct {
	Name    string   `json:"name"`    // unqualified and unquoted
	Dialect string   `json:"dialect"` // the name of the source database's connector
	Columns []Column `json:"columns"`
	// Key is empty for a table without a key. Its rows are a multiset: a delete has all columns, and removes one equal row.
	Key []string `json:"key,omitempty"`
}

// Column is a column of a mirrored table.
type Column struct {
	// ID is positive and stays the same if the column is renamed. The source does not reuse the ID of a dropped column.
	ID   int    `json:"id"`
	Name string `json:"name"`
	// Type is the type of the values in events, in the syntax of schema.ParseType.
	Type string `json:"type"`
	// Native is the type in the source's dialect, with its length, precision and character set. Domains are resolved.
	Native string `json:"native"`
	// Custom is set if Native is not built into the database, like a PostgreSQL enum. Its values are strings.
	Custom bool `json:"custom,omitempty"`
	// Generation identifies the expression of a generated column.
	Generation string `json:"generation,omitempty"`
}

// Schema returns the schema of the table's rows. Only key columns are not nullable.
func (t *Table) Schema() (*schema.Schema, error) {
	fields := make([]schema.Field, len(t.Columns))
	for i, c := range t.Columns {
		typ, err := schema.ParseType(c.Type)
		if err != nil {
			return nil, fmt.Errorf("column %s of table %s: %w", c.Name, t.Name, err)
		}
		fields[i] = schema.Field{Name: c.Name, Type: typ}
	}
	return schema.New(fields...)
}
