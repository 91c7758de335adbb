package postgres

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// ReadMarks implements database.MarkReader.
func (l *link) ReadMarks(ctx context.Context, writers []string) (map[string]uint64, error) {
	list, err := json.Marshal(writers)
	if err != nil {
		return nil, err
	}
	rows, err := query(ctx, l.conn, "SELECT writer, checkpoint FROM "+l.marks+" WHERE writer = ANY (ARRAY(SELECT json_array_elements_text($1::json)))", string(list))
	if codeOf(err) == undefinedTable {
		return nil, nil
	}
	found := make(map[string]uint64, len(rows))
	for i := 0; err == nil && i < len(rows); i++ {
		found[string(rows[i][0])], err = strconv.ParseUint(string(rows[i][1]), 10, 64)
	}
	return found, l.cfg.Server.explain(err)
}

// ProbeRows implements database.RowProber.
func (l *link) ProbeRows(ctx context.Context, name string) (database.TableContents, error) {
	rows, err := query(ctx, l.conn, "SELECT EXISTS (SELECT FROM "+l.marks+" WHERE writer = $1 AND checkpoint > 0), EXISTS (SELECT FROM "+l.table.name+")", name)
	if err != nil {
		return database.TableContents{}, l.cfg.Server.explain(err)
	}
	return database.TableContents{HadRows: isTrue(rows[0][0]), HasRows: isTrue(rows[0][1])}, nil
}

// RecordRows implements database.RowProber.
func (l *link) RecordRows(ctx context.Context, name string, hasRows bool) error {
	_, err := query(ctx, l.conn, "INSERT INTO "+l.marks+" (writer, checkpoint) VALUES ($1, $2::bool::int) "+
		"ON CONFLICT (writer) DO UPDATE SET checkpoint = EXCLUDED.checkpoint, at = now()", name, strconv.FormatBool(hasRows))
	return l.cfg.Server.explain(err)
}

// IsReplica implements database.ReplicaChecker.
func (l *link) IsReplica(ctx context.Context) (bool, error) {
	rows, err := query(ctx, l.conn, "SELECT pg_is_in_recovery()")
	return err == nil && isTrue(rows[0][0]), l.cfg.Server.explain(err)
}
