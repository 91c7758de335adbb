// Package mirrorsink applies the events of a mirror to a SQL database. It must not depend on any specific database.
//
// A publication reads the events of a checkpoint in order, and collects their rows by table. It first writes them with
// pipelined statements, and falls back on database.WriteTables if the database rejects any. The state of each table is stored
// in the destination, in the same transaction as its rows, so it is also rolled back and repaired together with them.
package mirrorsink

import (
	"context"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/batch"
)

// The metadata tables in the destination schema.
const (
	reservedPrefix = "weir_mirror_"
	// StateTable has the columns table_name, which is its key, and state.
	StateTable = reservedPrefix + "tables"
	// KeyTable has the columns table_name and key_hash, which are its key. It lists the rows that a running snapshot has seen.
	KeyTable = reservedPrefix + "keys"
)

// Dialect describes the SQL of a database.
type Dialect struct {
	Quote, Literal func(string) string
	// SameName compares column names.
	SameName func(a, b string) bool
	// StoredName returns the name of a table as the database truncates it. It is nil if the database rejects long names.
	StoredName func(string) string
	// Widens reports whether a column can be converted to another type without losing information.
	Widens func(from, to string) bool
	// Upsert returns the clause of an INSERT that replaces a column of the row with the same key.
	Upsert func(key, column string) string
	// BeforeDDL are the statements that limit the wait for a lock, because new readers queue behind waiting DDL.
	// The timeout must be a transient error, so that the publication releases its other locks and is retried.
	BeforeDDL     []string
	IsLockTimeout func(error) bool
	// TransactionalDDL is set if DDL can be rolled back, and a failed statement requires a rollback to a savepoint.
	TransactionalDDL bool
}

// Session is the connection of a mirror sink. Its Open also creates the schema and the metadata tables, and its Begin also waits
// for other sessions that write the schema. Any method may send queued statements and return their error.
type Session interface {
	database.Link
	Catalog
	// Unlock ends the effect of Begin on other sessions, after the last transaction of a publication.
	Unlock(ctx context.Context)
	// Queue executes a statement no later than the next Sync, Run or Query.
	Queue(ctx context.Context, sql string) error
	Sync(ctx context.Context) error
	// Query returns rows as text, with nil for NULL.
	Query(ctx context.Context, sql string) ([][][]byte, error)
	// EnforcesForeignKeys reports whether the order of the tables matters.
	EnforcesForeignKeys() bool
	// IsTableError reports whether a statement has failed because of its table or its rows, so that retrying cannot help.
	IsTableError(err error) bool
	// PlanTable returns the writer of an existing table.
	PlanTable(ctx context.Context, name database.Name, rows *schema.Schema, key []string) (TableWriter, error)
}

// Catalog describes the tables of the destination schema, and generates DDL for them. Names are unqualified and unquoted.
type Catalog interface {
	// Inspect returns nil if the table does not exist.
	Inspect(ctx context.Context, table string) (*Layout, error)
	// Referencing returns the tables that have a foreign key to a table.
	Referencing(ctx context.Context, table string) ([]string, error)
	// ColumnTypes returns the type of each column of a new table.
	ColumnTypes(ctx context.Context, t *mirror.Table) ([]string, error)
	// TableOptions follow the columns in CREATE TABLE. Without transactional DDL, they must make token the table's identity.
	TableOptions(token string) string
	RenameStatement(table, to string) string
	// AlterStatements must return a single statement without transactional DDL.
	AlterStatements(table string, l *Layout, a *Alteration) []string
}

// Layout is the actual definition of a destination table.
type Layout struct {
	// Identity changes if the table is dropped and created again. It can be empty if Weir did not create the table.
	Identity string
	Columns  []StoredColumn
	Key      []string // the primary key
	KeyName  string   // of its constraint
}

// StoredColumn is a column of a Layout.
type StoredColumn struct {
	Name, Type string
	Attributes string // for dialects that must repeat them to alter the column
	Generated  bool
}

// TableWriter writes the rows of one definition. Rows have distinct keys. If the table has no key, a delete removes one equal row.
type TableWriter interface {
	// Direct returns the table for database.WriteTables, without rows. The session must be synchronized before it is used.
	Direct() database.TableChanges
	// Queue writes rows like Session.Queue.
	Queue(ctx context.Context, b *batch.Batch, rows []int32) error
	// RecordKeys adds the stored rows that have the keys of these rows to KeyTable.
	RecordKeys(ctx context.Context, table string, b *batch.Batch, rows []int32) error
	// From returns the table for a FROM clause, and the expression for the key_hash of its rows.
	From() (table, keyHash string)
	// Trim frees buffers, which would add up over many tables.
	Trim()
}

// Copier is a TableWriter with a faster way to insert rows, which fails if any of their keys exists.
type Copier interface {
	Copy(ctx context.Context, batches []*batch.Batch) error
}

// Prefetcher is a Session whose statements do not detect an altered table, so that tables are planned again periodically.
type Prefetcher interface {
	// Prefetch lets PlanTable run without round trips for some tables, until forget is called.
	Prefetch(ctx context.Context, tables []database.Name) (forget func())
}
