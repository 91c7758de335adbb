package mysql

import "context"

// sessionSettings overrides the global defaults, and the effects of init_connect, that would change values, omit rows or
// interrupt a long read. Each server skips the versioned comments that are meant for the other one.
//
// NO_BACKSLASH_ESCAPES must stay off: MySQL parses the stored expressions of generated columns and defaults in the mode
// of the session that opens the table, and they contain backslash escapes. max_sort_length exceeds the longest InnoDB
// key, so that a scan can resume in key order.
//
// transaction_read_only, foreign_key_checks and sql_log_bin are the administrator's policy, so they are inherited. So
// are the lock wait timeouts, after which a statement is retried.
const sessionSettings = `SET NAMES utf8mb4 COLLATE utf8mb4_general_ci, time_zone = '+00:00', lc_messages = 'en_US',
	sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION', sql_quote_show_create = 1, sql_auto_is_null = 0,
	sql_select_limit = 18446744073709551615, sql_big_selects = 1, sql_safe_updates = 0, max_sort_length = 4096,
	autocommit = 1, completion_type = 'NO_CHAIN', unique_checks = 1, net_write_timeout = 86400, net_read_timeout = 60, wait_timeout = 86400
	/*!50708 , max_execution_time = 0 */
	/*!80030 , show_gipk_in_create_table_and_information_schema = 1 */
	/*M!100300 , max_statement_time = 0, idle_transaction_timeout = 0, idle_readonly_transaction_timeout = 0, idle_write_transaction_timeout = 0 */`

// The isolation levels of sessions.
const (
	// readIsolation is the only level at which START TRANSACTION WITH CONSISTENT SNAPSHOT takes a snapshot.
	readIsolation = "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"
	// writeIsolation locks existing rows but not the gaps between them, which other tasks fill.
	writeIsolation = "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"
)

// configure applies the settings of every new connection.
func (c *conn) configure(ctx context.Context) error {
	_, err := c.run(ctx, sessionSettings)
	if err == nil {
		_, err = c.run(ctx, readIsolation)
	}
	return err
}
