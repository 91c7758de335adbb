package postgres

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
)

// foreignKeysOf is the JSON list of the database.ForeignKey values of table c in schema n. It includes the foreign keys that
// only its partitions have.
const foreignKeysOf = `(SELECT COALESCE(json_agg(json_build_object(
	'Child', format('%I.%I', n.nspname, c.relname), 'Parent', format('%I.%I', pn.nspname, p.relname), 'Cascades', k.confdeltype IN ('c', 'n', 'd'),
	'Nullable', EXISTS (SELECT FROM pg_attribute WHERE attrelid = k.conrelid AND attnum = ANY (k.conkey) AND NOT attnotnull),
	'Columns', (SELECT string_agg(quote_ident(attname), ', ' ORDER BY array_position(k.conkey, attnum)) FROM pg_attribute WHERE attrelid = k.conrelid AND attnum = ANY (k.conkey)),
	'ParentColumns', (SELECT string_agg(quote_ident(attname), ', ' ORDER BY array_position(k.confkey, attnum)) FROM pg_attribute WHERE attrelid = k.confrelid AND attnum = ANY (k.confkey))
) ORDER BY k.oid), '[]') FROM pg_constraint AS k JOIN pg_class AS p ON p.oid = k.confrelid JOIN pg_namespace AS pn ON pn.oid = p.relnamespace
	WHERE k.conrelid = ANY (c.oid || ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid))) AND (k.conrelid = c.oid OR k.conparentid = 0) AND k.contype = 'f')`

func (t *table) foreignKeys() database.Relation {
	return database.Relation{Name: t.name, ForeignKeys: t.references}
}

// ForeignKeys implements database.Joiner.
func (l *link) ForeignKeys(ctx context.Context) (keys []database.ForeignKey, err error) {
	rows, err := query(ctx, l.conn, "SELECT "+foreignKeysOf+" FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace WHERE c.oid = to_regclass($1)", l.table.name)
	if err != nil || len(rows) == 0 {
		return nil, l.cfg.Server.explain(err)
	}
	err = json.Unmarshal(rows[0][0], &keys)
	return keys, err
}

// Referenced implements database.ReferenceChecker.
func (s *statements) Referenced(ctx context.Context, b *batch.Batch, rows []int32, by database.ForeignKey) (bool, error) {
	found, err := s.count(ctx, fmt.Sprintf("SELECT FROM %s WHERE (%s) IN (SELECT %s FROM (SELECT t.* FROM %s AS t, %s) AS deleted) LIMIT 1",
		by.Child, by.Columns, by.ParentColumns, by.Parent, s.byKey), b, s.key, rows)
	return found > 0, err
}

// Detach implements database.Detacher.
func (s *statements) Detach(ctx context.Context, b *batch.Batch, rows []int32) error {
	upserts, deletes := database.SplitDeletes(b, rows, nil, nil)
	columns, err := s.clearable(ctx)
	if err == nil {
		err = s.setNull(ctx, b, deletes, columns)
	}
	if err != nil {
		return err
	}
	s.detached = columns
	defer func() { s.detached = nil }()
	return s.Write(ctx, b, upserts)
}

// DeferConstraints implements database.Deferrer.
func (l *link) DeferConstraints(ctx context.Context) error {
	return l.Run(ctx, "SET CONSTRAINTS ALL DEFERRED")
}

// CheckConstraints implements database.Deferrer.
func (l *link) CheckConstraints(ctx context.Context) error {
	return l.Run(ctx, "SET CONSTRAINTS ALL IMMEDIATE")
}
