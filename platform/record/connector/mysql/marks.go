package mysql

import (
	"context"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/connector/database"
)

// ReadMarks implements database.MarkReader.
func (l *link) ReadMarks(ctx context.Context, writers []string) (map[string]uint64, error) {
	byStoredName, literals := make(map[string]string, len(writers)), make([]string, len(writers))
	for i, writer := range writers {
		stored := database.Short(writer, longestWriter)
		byStoredName[stored], literals[i] = writer, text(stored)
	}
	rows, err := l.conn.all(ctx, "SELECT writer, checkpoint FROM "+l.marks()+" WHERE writer IN ("+strings.Join(literals, ", ")+")")
	if numberOf(err) == noSuchTable {
		return nil, nil
	}
	found := make(map[string]uint64, len(rows))
	for i := 0; err == nil && i < len(rows); i++ {
		found[byStoredName[string(rows[i][0])]], err = strconv.ParseUint(string(rows[i][1]), 10, 64)
	}
	return found, l.cfg.Server.explain(err)
}

// IsReplica implements database.ReplicaChecker. Failover managers keep replicas read-only until they are promoted.
func (l *link) IsReplica(ctx context.Context) (bool, error) {
	set, err := globalVariables(ctx, l.conn, "read_only")
	return set["read_only"] != "" && set["read_only"] != "OFF", l.cfg.Server.explain(err)
}
