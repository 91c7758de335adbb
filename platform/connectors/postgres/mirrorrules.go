package postgres

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
)

// The expressions in this file describe table c, and take no locks.

// partitionTree has the OIDs of the table and its partitions, with their parents.
const partitionTree = "(WITH RECURSIVE tree(id, parent) AS (SELECT c.oid, 0::oid UNION ALL " +
	"SELECT inhrelid, inhparent FROM tree JOIN pg_inherits ON inhparent = id WHERE c.relkind = 'p') TABLE tree) AS tree"

// enumColumns has the columns a whose type is an enum e, or a domain or an array of one.
const enumColumns = "pg_attribute AS a JOIN pg_type AS t ON t.oid = atttypid JOIN pg_type AS e ON e.oid IN (t.oid, t.typbasetype, t.typelem) " +
	"WHERE attrelid = c.oid AND attnum > 0 AND atttypid >= 16384 AND e.typtype = 'e'"

const sortedLabels = "ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = e.oid ORDER BY enumsortorder)"

// partitionScheme is mirror.Partition.Scheme for table p.
const partitionScheme = "(SELECT partstrat::text || ARRAY(SELECT attname FROM unnest(partattrs::int2[]) WITH ORDINALITY AS k(number, n) " +
	"LEFT JOIN pg_attribute ON attrelid = p.oid AND attnum = number ORDER BY n)::text FROM pg_partitioned_table WHERE partrelid = p.oid)"

// rulesOf is mirror.Rules. Signatures omit OIDs, which REINDEX and ALTER COLUMN TYPE change.
const rulesOf = `jsonb_build_object('origin', c.oid::text,
	'nullable', ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attnotnull AND NOT attisdropped ORDER BY attnum),
	'constraints', (SELECT jsonb_object_agg(left(md5(regexp_replace(signature, ':location -?\d+', '', 'g')), 16), name ORDER BY name DESC) FROM (
		SELECT concat(contype, conkey, confrelid, conbin), conname FROM pg_constraint WHERE conrelid = c.oid AND contype IN ('c', 'f', 'x') UNION ALL
		SELECT concat(indkey, indexprs, indpred), (SELECT relname FROM pg_class WHERE oid = indexrelid) FROM pg_index WHERE indrelid = c.oid AND indisunique AND NOT indisprimary) AS k(signature, name)),
	'labels', (SELECT jsonb_object_agg(attname, ` + sortedLabels + `) FROM ` + enumColumns + `),
	'partitions', CASE c.relkind WHEN 'p' THEN ARRAY(SELECT jsonb_build_object('name', k.relname, 'parent', p.relname, 'scheme', ` + partitionScheme + `, 'bound', pg_get_expr(k.relpartbound, 0))
		FROM ` + partitionTree + ` JOIN pg_class AS k ON k.oid = id JOIN pg_class AS p ON p.oid = parent ORDER BY id) END)`

const tableRules = "SELECT " + rulesOf + " FROM pg_class AS c WHERE oid = " + tableOID

// storedRules are the rules of a destination table, with the names that DDL requires.
type storedRules struct {
	mirror.Rules
	Required   []string          `json:"required"`   // the NOT NULL columns
	Enums      map[string]string `json:"enums"`      // quoted types, by column
	Schemes    map[string]string `json:"schemes"`    // by partitioned table
	Statements map[string]string `json:"statements"` // that drop a constraint or a unique index, by its name
}

const storedRulesOf = rulesOf + ` || jsonb_build_object(
	'required', ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND attnotnull),
	'enums', (SELECT jsonb_object_agg(attname, format_type(e.oid, NULL)) FROM ` + enumColumns + `),
	'schemes', (SELECT jsonb_object_agg(p.relname, ` + partitionScheme + `) FROM ` + partitionTree + ` JOIN pg_class AS p ON p.oid = id WHERE p.relkind = 'p' AND p.relnamespace = c.relnamespace),
	'statements', (SELECT jsonb_object_agg(name, sql ORDER BY priority) FROM (
		SELECT 1, relname, format('DROP INDEX %s', oid::regclass) FROM pg_index JOIN pg_class ON oid = indexrelid WHERE indrelid = c.oid AND indisunique AND NOT indisprimary UNION ALL
		SELECT 2, conname, format('ALTER TABLE %s DROP CONSTRAINT %I', c.oid::regclass, conname) FROM pg_constraint WHERE conrelid = c.oid AND contype <> 'p') AS k(priority, name, sql)))`

// partitionBound matches bounds that consist of literals, so that the source cannot make the destination call a function.
var partitionBound = lazyregexp.New(`^(DEFAULT|FOR VALUES( (IN|FROM|TO|WITH) \(('[^'\x00]*'|-?\d|[., ]|NULL|M(IN|AX)VALUE|true|false|modulus|remainder)+\))+)$`)

// RelaxStatements implements mirrorsink.Relaxer.
func (s *mirrorSession) RelaxStatements(ctx context.Context, table string, rules *mirror.Rules, dropped []string) (all [][]string, commit bool, _ error) {
	rows, err := s.Query(ctx, "SELECT "+storedRulesOf+" FROM pg_class AS c WHERE c.oid = "+s.regclass(table))
	if len(rows) == 0 {
		return nil, false, err
	}
	var stored storedRules
	if err := json.Unmarshal(rows[0][0], &stored); err != nil {
		return nil, false, err
	}
	all = stored.addLabels(rules)
	commit = len(all) > 0
	for _, name := range dropped {
		if sql := stored.Statements[name]; sql != "" {
			all = append(all, []string{sql + " CASCADE"}) // only foreign keys can depend on it
		}
	}
	for _, name := range stored.Required {
		if slices.Contains(rules.Nullable, name) {
			all = append(all, []string{fmt.Sprintf("ALTER TABLE %s ALTER %s DROP NOT NULL", s.qualified(table), quote(name))})
		}
	}
	exists := map[[2]string]bool{}
	for _, p := range stored.Partitions {
		exists[[2]string{p.Parent, p.Bound}] = true
	}
	for _, p := range rules.Partitions {
		if scheme, ok := stored.Schemes[p.Parent]; ok && scheme == p.Scheme && !exists[[2]string{p.Parent, p.Bound}] && partitionBound.MatchString(p.Bound) {
			all = append(all, s.createPartition(p))
		}
	}
	return all, commit, nil
}

// createPartition returns alternatives, because the destination keeps the tables and partitions that the source has dropped.
// Those can have the name of the partition, or overlap it.
func (s *mirrorSession) createPartition(p mirror.Partition) []string {
	create := func(name, bound string) string {
		const maxName = 63
		return fmt.Sprintf("CREATE TABLE %s PARTITION OF %s %s", s.qualified(database.Short(name, maxName)), s.qualified(p.Parent), bound)
	}
	return []string{create(p.Name, p.Bound), create(fmt.Sprintf("%s_%.4x", p.Name, sha256.Sum256([]byte(p.Bound))), p.Bound), create(p.Parent+"_weir_default", "DEFAULT")}
}

// addLabels returns the statements that add missing enum labels at their positions.
func (s *storedRules) addLabels(rules *mirror.Rules) (all [][]string) {
	for _, column := range slices.Sorted(maps.Keys(s.Enums)) {
		position := ""
		for _, label := range slices.Backward(rules.Labels[column]) {
			if !slices.Contains(s.Labels[column], label) {
				all = append(all, []string{"ALTER TYPE " + s.Enums[column] + " ADD VALUE IF NOT EXISTS " + stringLiteral(label) + position})
			}
			position = " BEFORE " + stringLiteral(label)
		}
	}
	return all
}
