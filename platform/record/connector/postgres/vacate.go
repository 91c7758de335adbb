package postgres

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/batch"
)

// deleteHasEffects is true if deleting a row does more than remove it: a foreign key references the table, or it has a DELETE trigger.
const deleteHasEffects = "SELECT EXISTS (SELECT FROM pg_constraint WHERE confrelid = $1::int8::oid) OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = $1::int8::oid AND NOT tgisinternal AND tgtype & 8 <> 0)"

// clearableColumns finds the nullable columns of unique indexes that no foreign key references.
const clearableColumns = "SELECT attname FROM pg_attribute WHERE attrelid = $1::int8::oid AND NOT attnotnull AND NOT attisdropped " +
	"AND EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisunique AND attnum = ANY (indkey)) " +
	"AND NOT EXISTS (SELECT FROM pg_constraint WHERE confrelid = attrelid AND attnum = ANY (confkey))"

// Vacate implements database.Vacater. It deletes the rows if writing them again restores them completely,
// and otherwise sets their unique columns to NULL.
func (s *statements) Vacate(ctx context.Context, b *batch.Batch, rows []int32) error {
	l := s.link
	found, err := query(ctx, l.conn, deleteHasEffects, l.table.oid)
	if err != nil {
		return l.cfg.Server.explain(err)
	}
	complete := !slices.ContainsFunc(l.table.columns, func(c column) bool { return !c.made && b.Schema.Index(c.name) < 0 })
	if complete && !isTrue(found[0][0]) {
		return s.run(ctx, s.remove, b, s.key, rows)
	}
	if found, err = query(ctx, l.conn, clearableColumns, l.table.oid); err != nil {
		return l.cfg.Server.explain(err)
	}
	var set []string
	for _, v := range found {
		if at := b.Schema.Index(string(v[0])); at >= 0 && !slices.Contains(s.key, at) {
			set = append(set, quote(string(v[0]))+" = NULL")
		}
	}
	if len(set) == 0 {
		return nil
	}
	return s.run(ctx, "UPDATE "+l.table.name+" AS t SET "+strings.Join(set, ", ")+" FROM "+s.byKey, b, s.key, rows)
}
