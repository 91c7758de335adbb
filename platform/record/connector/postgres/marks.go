package postgres

import (
	"context"
	"encoding/json"
	"strconv"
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

// IsReplica implements database.ReplicaChecker.
func (l *link) IsReplica(ctx context.Context) (bool, error) {
	rows, err := query(ctx, l.conn, "SELECT pg_is_in_recovery()")
	return err == nil && isTrue(rows[0][0]), l.cfg.Server.explain(err)
}
