package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector"
)

// The WAL does not contain the text of DDL. For error messages, the statements are derived from the difference between the
// catalog and the state in the position.

// tableDDL returns the name of the table with the OID $1, the clause of ALTER TABLE that took the name $2 from it, and the
// clause that removed its replica identity or its primary key with the OID $3.
const tableDDL = "SELECT format('%I.%I', nspname, relname), CASE WHEN to_regclass($2) = c.oid THEN NULL " +
	"WHEN relname = (parse_ident($2))[cardinality(parse_ident($2))] THEN format('SET SCHEMA %I', nspname) ELSE format('RENAME TO %I', relname) END, " +
	"CASE WHEN $3 NOT IN ('', COALESCE(k.oid::text, '')) THEN 'DROP CONSTRAINT <primary key>' || COALESCE(', ADD ' || pg_get_constraintdef(k.oid), '') " +
	"WHEN relreplident = 'n' THEN 'REPLICA IDENTITY NOTHING' END " +
	"FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace LEFT JOIN pg_constraint AS k ON conrelid = c.oid AND contype = 'p' WHERE c.oid = $1::int8::oid"

// columnDDL returns the clause of ALTER TABLE that changed the column with the number $2, the name $3 and the type $4.
const columnDDL = "SELECT CASE WHEN attisdropped THEN format('DROP COLUMN %I', $3::text) || COALESCE((SELECT format(', ADD COLUMN %I %s', attname, format_type(atttypid, atttypmod)) || " +
	"CASE WHEN attgenerated <> '' THEN ' GENERATED ALWAYS AS (...)' ELSE '' END FROM pg_attribute WHERE attrelid = a.attrelid AND attname = $3::text AND attnum > a.attnum), '') " +
	"WHEN attname <> $3::text THEN format('RENAME COLUMN %I TO %I', $3::text, attname) " +
	"WHEN COALESCE((SELECT oid::text FROM pg_type WHERE oid = atttypid AND typcategory <> 'S'), '') <> $4 THEN format('ALTER COLUMN %I TYPE %s', attname, format_type(atttypid, atttypmod)) END " +
	"FROM pg_attribute AS a WHERE attrelid = $1::int8::oid AND attnum = $2::int2"

// withDDL adds the table's schema changes since the last catalog check, if there are any, to an error that stops the source.
func (r *tableReader) withDDL(ctx context.Context, cause error) error {
	if !errors.Is(cause, connector.ErrPermanent) || r.at.Catalog == nil {
		return cause
	}
	c, err := r.log.aside(ctx)
	if err != nil {
		return cause
	}
	statements, err := r.deriveDDL(ctx, c)
	if err != nil || len(statements) == 0 {
		return cause
	}
	return fmt.Errorf(`%w; the latest schema change is equivalent to "%s": undo the incompatible change, or adapt the query`, cause, strings.Join(statements, "; "))
}

// deriveDDL returns statements that have the effect of the schema changes since the last catalog check.
func (r *tableReader) deriveDDL(ctx context.Context, c *pgconn.PgConn) (statements []string, err error) {
	quoted, err := r.cfg.Table.Quoted(quote)
	if err != nil {
		return nil, err
	}
	old := r.at.Catalog
	rows, err := query(ctx, c, tableDDL, r.at.Table, quoted, old.Key)
	if err != nil || len(rows) == 0 {
		return []string{"DROP TABLE " + string(r.cfg.Table)}, err
	}
	table, renaming, keyChange := string(rows[0][0]), rows[0][1], rows[0][2]
	if renaming != nil {
		return []string{"ALTER TABLE " + string(r.cfg.Table) + " " + string(renaming)}, nil
	}
	for _, name := range slices.Sorted(maps.Keys(old.Columns)) {
		column := old.Columns[name]
		if rows, err = query(ctx, c, columnDDL, r.at.Table, strconv.Itoa(column.Number), name, column.Type); err != nil {
			return nil, err
		}
		if len(rows) > 0 && rows[0][0] != nil {
			statements = append(statements, "ALTER TABLE "+table+" "+string(rows[0][0]))
		}
	}
	if keyChange != nil && statements == nil { // altering a key column also recreates the primary key
		statements = append(statements, "ALTER TABLE "+table+" "+string(keyChange))
	}
	return statements, nil
}
