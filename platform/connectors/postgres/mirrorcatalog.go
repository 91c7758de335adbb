package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
	"github.com/weirstream/weir/platform/record/connector"
)

// layoutOf is the mirrorsink.Layout of table c with the primary key k.
const layoutOf = `json_build_object('Identity', c.oid::text, 'KeyName', k.conname,
	'Key', ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (k.conkey)),
	'Columns', ARRAY(SELECT json_build_object('Name', attname, 'Type',
			CASE typtype WHEN 'd' THEN format_type(typbasetype, typtypmod) ELSE format_type(atttypid, atttypmod) END,
			'Attributes', CASE WHEN attidentity <> '' THEN 'identity' END, 'Generated', attgenerated <> '')
		FROM pg_attribute JOIN pg_type AS t ON t.oid = atttypid WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum))`

func (s *mirrorSession) regclass(table string) string {
	return "to_regclass(" + stringLiteral(s.qualified(table)) + ")"
}

func (s *mirrorSession) Inspect(ctx context.Context, table string) (layout *mirrorsink.Layout, _ error) {
	rows, err := s.Query(ctx, "SELECT "+layoutOf+" FROM pg_class AS c LEFT JOIN pg_constraint AS k ON k.conrelid = c.oid AND k.contype = 'p' WHERE c.oid = "+s.regclass(table))
	if len(rows) > 0 {
		err = json.Unmarshal(rows[0][0], &layout)
	}
	return layout, err
}

func (s *mirrorSession) Referencing(ctx context.Context, table string) (names []string, _ error) {
	rows, err := s.Query(ctx, "SELECT DISTINCT relname FROM pg_constraint JOIN pg_class AS c ON c.oid = COALESCE(pg_partition_root(conrelid)::oid, conrelid) "+
		"WHERE confrelid = "+s.regclass(table)+" AND relnamespace = to_regnamespace("+stringLiteral(quote(s.options.Schema))+")")
	for _, row := range rows {
		names = append(names, string(row[0]))
	}
	return names, err
}

// rowChangers lists the ordinary row triggers and the cascading foreign keys of a table and its partitions.
const rowChangers = `WITH tree AS (SELECT %s::oid AS id UNION SELECT relid::oid FROM pg_partition_tree(%[1]s))
	SELECT format('trigger %%I of table %%s', tgname, tgrelid::regclass) FROM pg_trigger JOIN tree ON id = tgrelid
		WHERE NOT tgisinternal AND tgenabled = 'O' AND tgtype & 1 = 1
	UNION ALL SELECT format('foreign key %%I of table %%s', conname, conrelid::regclass) FROM pg_constraint JOIN tree ON id IN (conrelid, confrelid)
		WHERE confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd') ORDER BY 1 LIMIT 1`

// checkTriggers returns an error if the destination would change rows only because the user lacks a privilege.
func (s *mirrorSession) checkTriggers(ctx context.Context, name database.Name) error {
	table, err := name.Quoted(quote)
	if err != nil || s.asReplica || s.options.EnforceForeignKeys {
		return err
	}
	found, err := s.Query(ctx, fmt.Sprintf(rowChangers, "to_regclass("+stringLiteral(table)+")"))
	if len(found) == 0 {
		return err
	}
	return connector.Permanentf(nil, "%s can change rows in the destination; drop it, set 'enforce_foreign_keys' = 'true' to accept its effects, "+
		"or connect as a superuser; from PostgreSQL 15 on, an administrator can instead run: GRANT SET ON PARAMETER session_replication_role TO %s", found[0][0], quote(s.cfg.Server.User))
}

// formattedType matches the results of format_type, but nothing that could extend a statement.
var formattedType = lazyregexp.New(`^(\w+|("[^"\x00]*")+)(\.(\w+|("[^"\x00]*")+))?( (varying|precision|year|month|day|hour|minute|second|to))*` +
	`(\(\w+(, ?-?\w+)?\))?( with(out)? time zone)?(\[\])*$`)

func (s *mirrorSession) ColumnTypes(ctx context.Context, t *mirror.Table) ([]string, error) {
	rows, err := t.Schema()
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	types := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		if types[i] = createdType(&rows.Fields[i].Type); t.Dialect != "postgres" || !formattedType.MatchString(c.Native) {
			continue
		}
		exists, known := s.builtIn[c.Native]
		if !known {
			found, err := s.Query(ctx, "SELECT to_regtype("+stringLiteral(c.Native)+") IS NOT NULL")
			if err != nil {
				return nil, err
			}
			if exists = isTrue(found[0][0]); !c.Custom {
				s.builtIn[c.Native] = exists
			}
		}
		if exists {
			types[i] = c.Native
		}
	}
	return types, nil
}

func (*mirrorSession) TableOptions(string) string { return "" }

func (s *mirrorSession) RenameStatement(table, to string) string {
	return "ALTER TABLE " + s.qualified(table) + " RENAME TO " + quote(to)
}

func (s *mirrorSession) AlterStatements(table string, l *mirrorsink.Layout, a *mirrorsink.Alteration) (all []string) {
	alter := func(format string, args ...any) {
		all = append(all, "ALTER TABLE "+s.qualified(table)+" "+fmt.Sprintf(format, args...))
	}
	if a.DropKey {
		alter("DROP CONSTRAINT %s", quote(l.KeyName))
	}
	for _, name := range a.Drop {
		alter("DROP COLUMN %s", quote(name))
	}
	for i, c := range a.Change {
		if c.DropExpression {
			alter("ALTER COLUMN %s DROP EXPRESSION", quote(c.From.Name))
		}
		if c.Type != "" {
			alter("ALTER COLUMN %s TYPE %s", quote(c.From.Name), c.Type)
		}
		if c.AllowNull && c.From.Attributes != "identity" {
			alter("ALTER COLUMN %s DROP NOT NULL", quote(c.From.Name))
		}
		if c.Name != c.From.Name {
			alter("RENAME COLUMN %s TO weir_renamed_%d", quote(c.From.Name), i)
		}
	}
	for i, c := range a.Change {
		if c.Name != c.From.Name {
			alter("RENAME COLUMN weir_renamed_%d TO %s", i, quote(c.Name))
		}
	}
	for _, c := range a.Add {
		alter("ADD COLUMN %s %s", quote(c.Name), c.Type)
	}
	if len(a.AddKey) > 0 {
		alter("ADD PRIMARY KEY (%s)", quoteAll(a.AddKey))
	}
	return all
}

var typeModifiers = lazyregexp.New(`\((\d+)(?:, ?(-?\d+))?\)`)

// capacityOf describes a result of format_type or createdType.
func capacityOf(declared string) mirrorsink.Capacity {
	if element, ok := strings.CutSuffix(declared, "[]"); ok {
		c := capacityOf(element)
		c.Family += "[]"
		return c
	}
	c := mirrorsink.Capacity{Family: strings.TrimSuffix(typeModifiers.ReplaceAllString(declared, ""), " without time zone"), Size: mirrorsink.Unlimited}
	if m := typeModifiers.FindStringSubmatch(declared); m != nil {
		c.Size, _ = strconv.ParseInt(m[1], 10, 64)
		c.Scale, _ = strconv.ParseInt(m[2], 10, 64) // it is optional
	}
	switch c.Family {
	case "smallint":
		return mirrorsink.Integer(5)
	case "integer":
		return mirrorsink.Integer(10)
	case "bigint":
		return mirrorsink.Integer(19)
	case "numeric":
		if c.Size == mirrorsink.Unlimited {
			const maxIntegerDigits, maxScale = 131072, 16383
			return mirrorsink.Decimal(maxIntegerDigits+maxScale, maxScale)
		}
		return mirrorsink.Decimal(c.Size, c.Scale)
	case "real":
		c.Family, c.Size = "double precision", 4
	case "character varying":
		c.Family = "text"
	case "timestamptz":
		c.Family = "timestamp with time zone"
	case "bit", "vector": // the length is exact
		c.Family = declared
	}
	return c
}
