package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/batch"
)

// deleteHasEffects is true if deleting a row does more than remove it: a foreign key references the table, or it has a DELETE trigger.
const deleteHasEffects = "SELECT EXISTS (SELECT FROM pg_constraint WHERE confrelid = $1::int8::oid) OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = $1::int8::oid AND NOT tgisinternal AND tgtype & 8 <> 0)"

// Conditions on the rows of pg_attribute for the table $1.
const (
	inForeignKey = "attname IN (SELECT a.attname FROM pg_constraint JOIN pg_attribute AS a ON a.attrelid = conrelid AND a.attnum = ANY (conkey) WHERE contype = 'f' AND " +
		"conrelid = ANY ($1::int8::oid || ARRAY(SELECT relid::oid FROM pg_partition_tree($1::int8::oid))))"
	unreferenced = "NOT attisdropped AND NOT EXISTS (SELECT FROM pg_constraint WHERE confrelid = attrelid AND attnum = ANY (confkey))"
)

// uniqueColumns lists the columns on which each unique index or exclusion constraint depends, also through an expression or
// a predicate, and whether NULL frees their value. The columns that are best suited for vacating come first.
const uniqueColumns = `SELECT indexrelid, attname, NOT attnotnull AND (to_jsonb(i) ->> 'indnullsnotdistinct') IS DISTINCT FROM 'true',
	CASE WHEN NOT ` + inForeignKey + ` THEN (SELECT b.typname FROM pg_type AS d JOIN pg_type AS b ON b.oid = COALESCE(NULLIF(d.typbasetype, 0), d.oid) WHERE d.oid = atttypid) END
FROM pg_index AS i JOIN pg_attribute ON attrelid = indrelid AND (attnum = ANY (indkey[0:indnkeyatts - 1]) OR attnum <> ALL (indkey) AND
	EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = indexrelid AND refobjid = attrelid AND refobjsubid = attnum))
WHERE indrelid = $1::int8::oid AND (indisunique OR indisexclusion) AND attidentity <> 'a' AND attgenerated = '' AND ` + unreferenced + `
ORDER BY atttypid = 'bool'::regtype, attnum <> ALL (indkey), strpos(COALESCE(pg_get_expr(indexprs, indrelid), ''), attname) = 0, 3 DESC, attnum DESC`

// placeholders are the formats of expressions that turn a positive number into an unlikely value of a type.
var placeholders = map[string]string{
	"int2": "32767 - %s", "int4": "2147483647 - %s", "int8": "9223372036854775807 - %s",
	"numeric": "-%s", "float4": "-%s", "float8": "-%s",
	"text": "'~' || %s", "varchar": "'~' || %s", "bpchar": "'~' || %s", "citext": "'~' || %s",
	"bool": "%s < 0", // FALSE takes the row out of an index such as UNIQUE (owner) WHERE is_default
	"uuid": "md5('weir' || %s)::uuid", "bytea": "int8send(-%s)",
	"date": "DATE '9999-01-01' - %s::int4", "timestamp": "DATE '9999-01-01' - %s::int4", "timestamptz": "DATE '9999-01-01' - %s::int4",
}

// Vacate implements database.Vacater. It deletes the rows if writing them again restores them completely, and otherwise
// sets one column of each unique index to NULL or to a placeholder.
func (s *statements) Vacate(ctx context.Context, b *batch.Batch, rows []int32, offset int) error {
	l := s.link
	found, err := query(ctx, l.conn, deleteHasEffects, l.table.oid)
	if err != nil {
		return l.cfg.Server.explain(err)
	}
	complete := !slices.ContainsFunc(l.table.columns, func(c column) bool { return !c.made && b.Schema.Index(c.name) < 0 })
	if complete && !isTrue(found[0][0]) {
		return s.run(ctx, s.remove, b, s.key, rows)
	}
	set, err := s.vacatingAssignments(ctx, fmt.Sprintf("(%d + r.ordinality)", offset))
	if err != nil || len(set) == 0 {
		return err
	}
	return s.update(ctx, b, rows, set)
}

func (s *statements) vacatingAssignments(ctx context.Context, number string) (set []string, err error) {
	found, err := query(ctx, s.link.conn, uniqueColumns, s.link.table.oid)
	indexes, columns := map[string]bool{}, map[string]bool{}
	for _, v := range found {
		index, name, nullable, placeholder := string(v[0]), string(v[1]), isTrue(v[2]), placeholders[string(v[3])]
		at := s.schema.Index(name)
		if indexes[index] || at < 0 || slices.Contains(s.key, at) || !nullable && placeholder == "" {
			continue
		}
		value := "NULL"
		if !nullable {
			value = fmt.Sprintf(placeholder, number)
		}
		if !columns[name] {
			set = append(set, quote(name)+" = "+value)
		}
		indexes[index], columns[name] = true, true
	}
	return set, s.link.cfg.Server.explain(err)
}

// clearable returns the nullable foreign key columns of the schema, except for the key and the referenced columns.
func (s *statements) clearable(ctx context.Context) (columns []int, err error) {
	found, err := query(ctx, s.link.conn, "SELECT attname FROM pg_attribute WHERE attrelid = $1::int8::oid AND NOT attnotnull AND "+unreferenced+" AND "+inForeignKey, s.link.table.oid)
	for _, v := range found {
		if at := s.schema.Index(string(v[0])); at >= 0 && !slices.Contains(s.key, at) {
			columns = append(columns, at)
		}
	}
	return columns, s.link.cfg.Server.explain(err)
}

// setNull clears columns of the stored rows with these keys.
func (s *statements) setNull(ctx context.Context, b *batch.Batch, rows []int32, columns []int) error {
	if len(columns) == 0 || len(rows) == 0 {
		return nil
	}
	set := make([]string, len(columns))
	for i, at := range columns {
		set[i] = quote(s.schema.Fields[at].Name) + " = NULL"
	}
	return s.update(ctx, b, rows, set)
}

func (s *statements) update(ctx context.Context, b *batch.Batch, rows []int32, set []string) error {
	return s.run(ctx, "UPDATE "+s.link.table.name+" AS t SET "+strings.Join(set, ", ")+" FROM "+s.byKey, b, s.key, rows)
}
