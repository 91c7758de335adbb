package mysql

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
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

// ProbeRows implements database.RowProber.
func (l *link) ProbeRows(ctx context.Context, name string) (database.TableContents, error) {
	rows, err := l.conn.all(ctx, fmt.Sprintf("SELECT EXISTS (SELECT 1 FROM %s WHERE writer = %s AND checkpoint > 0), EXISTS (SELECT 1 FROM %s)",
		l.marks(), text(database.Short(name, longestWriter)), l.table.name))
	if err != nil {
		return database.TableContents{}, l.cfg.Server.explain(err)
	}
	return database.TableContents{HadRows: string(rows[0][0]) == "1", HasRows: string(rows[0][1]) == "1"}, nil
}

// RecordRows implements database.RowProber.
func (l *link) RecordRows(ctx context.Context, name string, hasRows bool) error {
	return l.Run(ctx, fmt.Sprintf("INSERT INTO %s (writer, checkpoint) VALUES (%s, %t) ON DUPLICATE KEY UPDATE checkpoint = VALUES(checkpoint)",
		l.marks(), text(database.Short(name, longestWriter)), hasRows))
}

// IsReplica implements database.ReplicaChecker. Failover managers keep replicas read-only until they are promoted.
func (l *link) IsReplica(ctx context.Context) (bool, error) {
	set, err := globalVariables(ctx, l.conn, "read_only")
	return set["read_only"] != "" && set["read_only"] != "OFF", l.cfg.Server.explain(err)
}
