package mysql

import (
	"context"
	"database/sql/driver"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

const (
	// minPrefetchTables is the number of tables from which a prefetch saves more round trips than its connection takes.
	minPrefetchTables = 3
	// maxPrefetchTables keeps a request below the smallest default of max_allowed_packet.
	maxPrefetchTables = 1000
)

// prefetch reads the definitions of tables in one round trip, and lets c answer from them until forget is called. It uses
// another connection, so that no other accepts several statements. After an error, c runs the remaining queries itself.
func (s *Server) prefetch(ctx context.Context, c *conn, names []Name) (forget func()) {
	if forget = func() { c.prefetched = nil }; len(names) < minPrefetchTables {
		return forget
	}
	bulk, err := database.Connect(ctx, &s.Server, func(one database.Server) (*conn, error) { return (&Server{one}).connectHost(ctx, true) })
	defer bulk.hangUp()
	c.prefetched = map[string][][][]byte{}
	for some := range slices.Chunk(names, maxPrefetchTables) {
		if err == nil {
			err = bulk.allOf(ctx, s.definitionQueries(some), c.prefetched)
		}
	}
	return forget
}

func (s *Server) definitionQueries(names []Name) (all []string) {
	for _, name := range names {
		if t, err := s.named(name); err == nil {
			all = append(all, t.tableQuery(), t.columnsQuery(), t.indexesQuery(), t.foreignKeysQuery(), t.cascadesQuery(), t.createQuery())
		}
	}
	return all
}

// allOf runs queries together, and stores their results.
func (c *conn) allOf(ctx context.Context, queries []string, results map[string][][][]byte) error {
	a, err := c.ask(ctx, strings.Join(queries, ";"))
	for i := 0; err == nil && i < len(queries); i++ {
		var rows [][][]byte
		if rows, err = c.answerOf(a.rows).rest(); err != nil {
			return err
		}
		if results[queries[i]] = rows; i == len(queries)-1 {
			return a.rows.Close()
		}
		err = a.rows.(driver.RowsNextResultSet).NextResultSet()
	}
	return err
}

// prefetch applies Server.prefetch to tables of the log.
func (l *logReader) prefetch(ctx context.Context, c *conn, tables []*tableReader) (forget func()) {
	names := make([]Name, len(tables))
	for i, r := range tables {
		names[i] = r.cfg.Table
	}
	return l.server.prefetch(ctx, c, names)
}
