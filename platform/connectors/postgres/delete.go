package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/record/batch"
)

var errDeleteNotPermitted = errors.New("row-level security prevents the sink from deleting the row; add a policy FOR DELETE")

// onlyPoliciesKeepRows is true for the OID of a table that has row-level security, but no rule or BEFORE DELETE trigger.
// Those keep rows on purpose, as in a soft delete.
const onlyPoliciesKeepRows = "(SELECT row_security_active(oid) AND NOT relhasrules AND " +
	"NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = %[1]d AND tgtype & 11 = 11) FROM pg_class WHERE oid = %[1]d)"

// deleteRows deletes rows by key. PostgreSQL skips a row that no policy allows it to delete, and reports no error.
func (s *statements) deleteRows(ctx context.Context, b *batch.Batch, rows []int32) error {
	deleted, err := s.count(ctx, s.remove, b, s.key, rows)
	if err != nil || deleted >= int64(len(rows)) || s.key == nil {
		return err
	}
	t := s.link.table
	remaining := "SELECT FROM " + t.name + " AS t, " + s.byKey + " AND " + fmt.Sprintf(onlyPoliciesKeepRows, t.id) + " LIMIT 1"
	if found, err := s.count(ctx, remaining, b, s.key, rows); err != nil || found == 0 {
		return err
	}
	return errDeleteNotPermitted
}
