package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// A sink's statements cast each value to the type that its column had when they were planned. After ALTER COLUMN TYPE, that
// would silently round or truncate values, so each statement first checks the types and fails if they have changed.

// typeList is an aggregate over pg_attribute that identifies the types of a table's columns. It contains only numbers and
// separators.
const typeList = "string_agg(attnum || ':' || atttypid || ':' || atttypmod, ',' ORDER BY attnum)"

// typeCheck returns a condition that is true, or fails because of an unknown setting if the table's column types have changed.
func (t *table) typeCheck() string {
	return fmt.Sprintf("(SELECT current_setting(CASE WHEN %s = '%s' THEN 'server_version' ELSE 'weir_table_changed' END) "+
		"FROM pg_attribute WHERE attnum > 0 AND attrelid = to_regclass('%s')) IS NOT NULL", typeList, t.types, strings.ReplaceAll(t.name, "'", "''"))
}

// redefinitionCodes are the errors of a statement that was planned for another table definition: that of typeCheck, a cast that
// does not fit the column, a missing comparison operator, and a missing unique index.
var redefinitionCodes = []string{"42704", "42804", "42883", "42P10"}

// checkRedefinition turns the error of a statement that may be outdated into a request to repeat the transaction.
func (s *statements) checkRedefinition(err error) error {
	if !slices.Contains(redefinitionCodes, codeOf(err)) || s.replanned {
		s.replanned = false
		return err
	}
	s.outdated = true
	return fmt.Errorf("table %s was altered: %w", s.link.table.name, database.ErrTransactionConflict)
}

// replan plans outdated statements again.
func (s *statements) replan(ctx context.Context) error {
	l := s.link
	t, err := l.lookUp(ctx, l.conn)
	if err != nil {
		return err
	}
	l.table = t
	fresh, err := newStatements(l, s.schema, l.cfg.Key)
	if err != nil {
		return err
	}
	*s = *fresh
	s.replanned = true
	return nil
}
