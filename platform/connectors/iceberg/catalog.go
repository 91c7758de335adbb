package iceberg

import (
	"context"
	"errors"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// tableCatalog loads and updates the metadata of one table.
type tableCatalog interface {
	// load returns the current metadata, or errNoTable.
	load(ctx context.Context) (*metadata, error)
	// history is like load, but also returns the snapshots that are not the head of a branch or tag.
	history(ctx context.Context) (*metadata, error)
	// create creates the table. It also succeeds if another writer creates the table first.
	create(ctx context.Context, columns *apache.Schema, spec apache.PartitionSpec) error
	// commit applies a change that was computed from base. After errConflict, the table is unchanged. After any other
	// error, the outcome is unknown.
	commit(ctx context.Context, base *metadata, c table.TableCommit) error
}

var (
	errNoTable  = errors.New("table not found")
	errConflict = errors.New("the table was modified by a concurrent commit")
	errReplaced = errors.New("the table was dropped and recreated during the commit")
)
