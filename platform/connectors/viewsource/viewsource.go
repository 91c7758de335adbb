// Package viewsource is the connector that reads a materialized view as a changelog.
//
// It subscribes to the view at the leading controller. A subscription can restart with a snapshot at any time, so the source
// does not emit the table's rows, but Updates that state the current rows of each key. The planner places a mirror operator
// after it, which stores them and emits what has actually changed.
package viewsource

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/connector"
)

// Name identifies the connector in job graphs.
const Name = "view"

// Server is the value of connector.Env.Ours. It sets the request's namespace and streams a view until ctx ends or it fails.
type Server func(ctx context.Context, r *weirv1.FollowViewRequest, receive func(*weirv1.FollowViewResponse) error) error

const doc = "Reads a materialized view of another pipeline as a changelog. The source emits the view's current rows, followed by each committed change."

// Connector describes the connector.
var Connector = connector.Connector{
	Name: Name,
	Doc:  doc,
	Example: `CREATE TABLE revenue (city STRING, total DECIMAL(38, 2), PRIMARY KEY (city) NOT ENFORCED)
WITH ('connector' = 'view', 'view' = 'revenue');

SELECT COUNT(*) FROM revenue WHERE total > 1000;`,
	Source: &connector.SourceKind{
		Spec: connector.Spec{Kind: "view source", Doc: "Each declared column must exist in the view and have the same type.", Fields: []connector.Field{
			{Name: "view", Type: connector.Text, Role: connector.RoleLocation, Public: true, Required: true, Doc: "The name of a materialized view in the same namespace."},
			{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The view's key columns, in order. In SQL, this option is derived from the primary key."},
		}},
		About: func(v connector.Values, columns *schema.Schema) (connector.SourceTraits, error) {
			if columns == nil {
				return connector.SourceTraits{}, errors.New("the columns of a view source must be declared")
			}
			return connector.SourceTraits{Mode: connector.Retract, Needs: connector.KeyColumns(v.Text("key"), columns)}, nil
		},
		Open:         open,
		LogKey:       func(connector.Values) string { return "leader" },
		Capabilities: connector.SourceCapabilities{Replay: connector.ReplayCheckpoint},
	},
}

// The columns of Updates.
const (
	// BucketColumn is the bucket of the key.
	BucketColumn = iota
	// KeyColumn is the key of a view's row. NULL marks the end of a snapshot: the bucket's keys from other snapshots are gone.
	KeyColumn
	// RowsColumn contains the key's current rows in the format of weirv1.ViewEntry.
	RowsColumn
	// SnapshotColumn is a random number that identifies the snapshot, and 0 outside of one.
	SnapshotColumn
	// TableColumn is always NULL. Its type is a struct of the table's columns.
	TableColumn
)

// buckets is the number of state keys over which a mirror spreads the rows. It is part of the stored state.
const buckets = 4096

// Updates returns the schema of the source's batches for a table.
func Updates(table *schema.Schema) (*schema.Schema, error) {
	return schema.New(
		schema.Field{Name: "bucket", Type: schema.Of(schema.Int32)},
		schema.Field{Name: "key", Type: schema.Of(schema.Binary).Null()},
		schema.Field{Name: "rows", Type: schema.Of(schema.Binary)},
		schema.Field{Name: "snapshot", Type: schema.Of(schema.Int64)},
		schema.Field{Name: "table", Type: schema.StructOf(table.Fields...).Null()},
	)
}

// Table is the inverse of Updates.
func Table(updates *schema.Schema) (*schema.Schema, error) {
	if updates.Len() != TableColumn+1 || updates.Fields[TableColumn].Type.Kind != schema.Struct {
		return nil, fmt.Errorf("invalid columns for a view source: %s", updates)
	}
	return schema.New(updates.Fields[TableColumn].Type.Fields...)
}

type source struct {
	server  Server
	view    string
	key     []string
	updates *schema.Schema
	table   *schema.Schema

	bound    *string // the cursor at which reading stops; nil if there is none
	canSleep atomic.Bool
}

func open(_ context.Context, env connector.Env, v connector.Values, updates *schema.Schema) (connector.Source, error) {
	server, _ := env.Ours.(Server)
	if server == nil {
		return nil, connector.InvalidConfig(errors.New("the view connector requires a server; run the pipeline with weir pipeline apply"))
	}
	table, err := Table(updates)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return &source{server: server, view: v.Text("view"), key: connector.KeyColumns(v.Text("key"), table), updates: updates, table: table}, nil
}

const splitID = "changes"

// position is the stored position of the only split.
type position struct {
	Cursor string `json:"cursor"`
	// Columns are those that were read. With others, the mirror's rows must be read again.
	Columns string `json:"columns"`
}

// Hooks implements connector.HookProvider.
func (s *source) Hooks() connector.SourceHooks {
	return connector.SourceHooks{OpenLog: s.OpenLog}
}

// Splits implements connector.Source.
func (*source) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: splitID}}, nil
}

// Open implements connector.Source.
func (s *source) Open(ctx context.Context, _ connector.Split, after connector.Position) (connector.Reader, error) {
	at, err := s.resume(after)
	if err != nil {
		return nil, err
	}
	return newReader(ctx, s, at), nil
}

// resume returns the position from which the source can continue.
func (s *source) resume(after connector.Position) (at position, err error) {
	if after != nil {
		if err := json.Unmarshal(after, &at); err != nil {
			return at, fmt.Errorf("cannot parse the read position for view %s: %w", s.view, err)
		}
	}
	if at.Columns != s.table.String() {
		at = position{Columns: s.table.String()}
	}
	return at, nil
}

func (s *source) request(at position) *weirv1.FollowViewRequest {
	return &weirv1.FollowViewRequest{View: s.view, Columns: s.table.String(), Key: s.key, Cursor: at.Cursor, Bound: s.bound}
}

// Close implements connector.Source.
func (*source) Close() error { return nil }
