package postgres

import (
	"cmp"
	"context"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector"
)

// A survey reads the catalog entries of any number of tables in one round trip. Each of its queries is written for one table,
// and runs as a lateral subquery.

// Placeholders in the queries of a survey.
const (
	tableOID        = "$1::int8::oid"
	publicationName = "arg.publication"
	relationSize    = "pg_relation_size(c.oid)"
)

// sizeUnlessLocked is NULL instead of waiting for DDL.
const sizeUnlessLocked = "CASE WHEN c.oid NOT IN (SELECT relation FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND locktype = 'relation' AND " +
	"database = (SELECT oid FROM pg_database WHERE datname = current_database())) THEN " + relationSize + " END"

const shortLockTimeout = "SET LOCAL lock_timeout = '100ms'"

// textRows are the rows of a result. NULL is nil.
type textRows = [][][]byte

// lockPolicy selects how a survey treats a table that DDL has locked. Only reading its size requires a lock.
type lockPolicy int

const (
	awaitLocks lockPolicy = iota
	skipLocked            // the table gets errAltering
	omitSizes             // no table counts as empty
)

// survey is a request for catalog entries.
type survey struct {
	tables       []Name
	publications []string // by table; optional
	queries      []string
	once         string // an optional query that concerns no table
	locks        lockPolicy
}

// surveyed is the result for one table.
type surveyed struct {
	oid     string     // empty if the table does not exist
	results []textRows // by query
	moved   bool       // the name has referred to different tables during the survey
}

func (s survey) run(ctx context.Context, c *pgconn.PgConn) (tables []surveyed, once textRows, err error) {
	names := make([]string, len(s.tables))
	for i, name := range s.tables {
		if names[i], err = name.Quoted(quote); err != nil {
			return nil, nil, connector.Permanentf(err, "%v", err)
		}
	}
	var all []statement
	if s.locks == skipLocked {
		all = append(all, statement{sql: shortLockTimeout})
	}
	all = append(all, statement{sql: cmp.Or(s.once, "SELECT")})
	first, values := len(all), [][]byte{arrayText(names), arrayText(s.publications)}
	for i := 0; len(names) > 0 && i < len(s.queries); i++ {
		all = append(all, statement{sql: s.lateral(s.queries[i]), values: values})
	}
	results, err := executeAll(ctx, c, repeatableRead, all...)
	if err != nil {
		return nil, nil, err
	}
	tables = make([]surveyed, len(names))
	for q, result := range results[first:] {
		for _, row := range result.Rows {
			t := &tables[number(row[0])-1]
			if t.results == nil {
				t.oid, t.results = string(row[1]), make([]textRows, len(s.queries))
			}
			if t.moved = t.moved || t.oid != string(row[1]); row[2] != nil {
				t.results[q] = append(t.results[q], row[3:])
			}
		}
	}
	return tables, results[first-1].Rows, nil
}

// lateral returns a query whose rows start with the table's number, its OID, and NULL if the table has no rows in the result.
func (s survey) lateral(sql string) string {
	if sql = strings.ReplaceAll(sql, tableOID, "arg.id"); s.locks == skipLocked {
		sql = strings.ReplaceAll(sql, relationSize, sizeUnlessLocked)
	} else if s.locks == omitSizes {
		sql = strings.ReplaceAll(sql, relationSize, "1")
	}
	return "SELECT arg.ordinal, arg.id, found.* FROM (SELECT ordinal, to_regclass(name)::oid AS id, publication FROM unnest($1::text[], $2::text[]) " +
		"WITH ORDINALITY AS u(name, publication, ordinal) OFFSET 0) AS arg LEFT JOIN LATERAL (SELECT 1, q.* FROM (" + sql + ") AS q OFFSET 0) AS found ON true"
}

// arrayText returns the text of an array of strings.
func arrayText[S string | []byte](values []S) []byte {
	text := []byte{'{'}
	for i, value := range values {
		if i > 0 {
			text = append(text, ',')
		}
		text = appendQuoted(text, []byte(value))
	}
	return append(text, '}')
}

// appendQuoted appends an element of an array or a record.
func appendQuoted(text, value []byte) []byte {
	text = append(text, '"')
	for _, b := range value {
		if b == '"' || b == '\\' {
			text = append(text, '\\')
		}
		text = append(text, b)
	}
	return append(text, '"')
}
