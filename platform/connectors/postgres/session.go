package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"
)

// A pooler in transaction mode lends a server session to another client after each transaction. Every statement therefore
// runs in a transaction that applies Weir's settings locally. Only replication connections, which cannot be shared, keep
// settings in their session.

// startupSettings are sent with the login. Poolers accept only a few settings there, and restore them for each client.
var startupSettings = map[string]string{"application_name": applicationName, "client_encoding": "UTF8", "DateStyle": "ISO, YMD", "TimeZone": "UTC"}

const applicationName = "weir"

// settings lists the overrides of those defaults of the server, database and role that would change values, omit rows or
// interrupt a long read. A setting that the server's version lacks is skipped.
//
// These settings are deliberately inherited:
//   - search_path and role, which resolve the user's table names and privileges.
//   - lc_monetary, which defines the unit of stored money values.
//   - default_transaction_read_only, row_security and session_replication_role, which are the administrator's policy.
const settings = `(VALUES
	('client_encoding', 'UTF8'), ('DateStyle', 'ISO, YMD'), ('TimeZone', 'UTC'),
	('IntervalStyle', 'postgres'), ('bytea_output', 'hex'), ('extra_float_digits', '3'), ('quote_all_identifiers', 'off'),
	('standard_conforming_strings', 'on'), ('array_nulls', 'on'), ('xmloption', 'content'), ('transform_null_equals', 'off'),
	('gin_fuzzy_search_limit', '0'), ('exit_on_error', 'off'), ('jit', 'off'),
	('default_transaction_isolation', 'read committed'), ('default_transaction_deferrable', 'off'),
	('lock_timeout', '0'), ('transaction_timeout', '0'), ('idle_in_transaction_session_timeout', '0'), ('idle_session_timeout', '0'),
	('wal_sender_timeout', '1min'),
	('synchronous_commit', CASE pg_catalog.current_setting('synchronous_commit') WHEN 'off' THEN 'local' END)
) AS settings (name, value) WHERE pg_catalog.current_setting(name, true) <> value`

// The statements that apply the settings. The timeout comes first, so that it does not interrupt the others.
const (
	sessionSettings = "SET statement_timeout = 0; SELECT pg_catalog.set_config(name, value, false) FROM " + settings
	localTimeout    = "SET LOCAL statement_timeout = 0"
	localSettings   = "SELECT pg_catalog.set_config(name, value, true) FROM " + settings
)

// keepIdleSession disables the one timeout that applies between transactions. It has no effect behind a pooler, because the
// process ID that a pooler announces at login is not that of a server session.
const keepIdleSession = "SELECT pg_catalog.set_config('idle_session_timeout', '0', false) " +
	"WHERE pg_catalog.pg_backend_pid() = %d AND pg_catalog.current_setting('idle_session_timeout', true) IS NOT NULL"

// The statements that open a transaction.
const (
	readCommitted  = "BEGIN ISOLATION LEVEL READ COMMITTED"
	repeatableRead = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"
	beginWrite     = readCommitted + "; " + localTimeout + "; " + localSettings
)

// beginRead returns the statements that open a read-only transaction with a new or an exported snapshot.
func beginRead(exported string) string {
	sql := repeatableRead + "; " + localTimeout
	if exported != "" {
		sql += "; SET TRANSACTION SNAPSHOT '" + exported + "'"
	}
	return sql + "; " + localSettings
}

// configure prepares a new connection.
func configure(ctx context.Context, c *pgconn.PgConn, replicates bool) error {
	if replicates {
		return run(ctx, c, sessionSettings)
	}
	return run(ctx, c, beginWrite+"; "+fmt.Sprintf(keepIdleSession, c.PID())+"; COMMIT")
}

// run runs commands that open a transaction or belong to the open one, and discards their rows.
func run(ctx context.Context, c *pgconn.PgConn, commands string) error {
	return c.Exec(ctx, commands).Close()
}

// noTransaction is the status of a connection between transactions.
const noTransaction = 'I'

// execute runs a statement in the open transaction. If there is none, it uses a transaction of its own, in one round trip.
func execute(ctx context.Context, c *pgconn.PgConn, sql string, values [][]byte, types []uint32, formats []int16) *pgconn.Result {
	if c.TxStatus() != noTransaction {
		return c.ExecParams(ctx, sql, values, types, formats, nil).Read()
	}
	results, err := executeAll(ctx, c, readCommitted, statement{sql, values, types, formats})
	if err != nil {
		return &pgconn.Result{Err: err}
	}
	return results[0]
}

// statement is a statement with its parameters.
type statement struct {
	sql     string
	values  [][]byte
	types   []uint32
	formats []int16
}

func batchOf(statements []statement) *pgconn.Batch {
	var all pgconn.Batch
	for _, s := range statements {
		all.ExecParams(s.sql, s.values, s.types, s.formats, nil)
	}
	return &all
}

// prologueStatements is the number of statements that transactionOf puts first.
const prologueStatements = 3

func transactionOf(begin string, statements ...statement) *pgconn.Batch {
	return batchOf(slices.Concat([]statement{{sql: begin}, {sql: localTimeout}, {sql: localSettings}}, statements, []statement{{sql: "COMMIT"}}))
}

// executeAll runs statements in one round trip, in the open transaction or else in a transaction that begin opens.
func executeAll(ctx context.Context, c *pgconn.PgConn, begin string, statements ...statement) ([]*pgconn.Result, error) {
	if c.TxStatus() != noTransaction {
		return c.ExecBatch(ctx, batchOf(statements)).ReadAll()
	}
	results, err := c.ExecBatch(ctx, transactionOf(begin, statements...)).ReadAll()
	if err == nil {
		return results[prologueStatements:][:len(statements)], nil
	}
	if c.TxStatus() != noTransaction {
		_ = run(ctx, c, "ROLLBACK") // fails only if the connection is lost
	}
	return nil, err
}

// query executes a statement with text parameters, and returns its rows as text. NULL is nil.
func query(ctx context.Context, c *pgconn.PgConn, sql string, parameters ...string) ([][][]byte, error) {
	values := make([][]byte, len(parameters))
	for i, p := range parameters {
		values[i] = []byte(p)
	}
	r := execute(ctx, c, sql, values, nil, nil)
	return r.Rows, r.Err
}

// inTransaction runs do in a transaction that begin opens, and commits it if do succeeds.
func inTransaction(ctx context.Context, c *pgconn.PgConn, begin string, do func() error) error {
	err := run(ctx, c, begin)
	if err == nil {
		err = do()
	}
	if err != nil {
		_ = run(ctx, c, "ROLLBACK") // fails only if the connection is lost
		return err
	}
	return run(ctx, c, "COMMIT")
}

// majorVersion returns the major version of the server.
func majorVersion(c *pgconn.PgConn) int {
	version, digits := c.ParameterStatus("server_version"), 0
	for digits < len(version) && version[digits] >= '0' && version[digits] <= '9' {
		digits++
	}
	major, _ := strconv.Atoi(version[:digits]) // 0 if it is unknown
	return major
}
