package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector"
)

// generationOID identifies the expression of a generated column in pg_attribute.
const generationOID = "(SELECT oid FROM pg_attrdef WHERE attgenerated <> '' AND adrelid = attrelid AND adnum = attnum)"

// enumLabels selects the labels of a column or of its elements as JSON, given kindJoins.
const enumLabels = "(SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = COALESCE(e.oid, b.oid))"

// describeQueries are the queries of a survey that tableFrom reads.
var describeQueries = []string{
	"SELECT c.oid::int8, c.relkind, c.relreplident, " + relationSize + " / current_setting('block_size')::int8, " +
		"format('%I.%I', n.nspname, c.relname), GREATEST(c.reltuples, 0)::int8, c.relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid), " + rowSecurityApplies +
		", " + foreignKeysOf + ", (SELECT " + typeList + " FROM pg_attribute WHERE attnum > 0 AND attrelid = c.oid), c.relispartition" +
		" FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace WHERE c.oid = " + tableOID,
	"SELECT a.attname, a.attnum, a.attnotnull AND NOT a.atthasdef AND a.attidentity = '', a.attgenerated <> '', a.attidentity = 'a', " +
		"'numeric'::regtype IN (b.oid, e.oid) AND a.atttypmod < 0 AND t.typtypmod < 0, " +
		"b.typname = 'citext' OR EXISTS (SELECT FROM pg_collation WHERE oid = a.attcollation AND NOT collisdeterministic), GREATEST(a.atttypmod, t.typtypmod), a.attndims, format_type(a.atttypid, a.atttypmod), " +
		"format_type(b.oid, GREATEST(a.atttypmod, t.typtypmod)), " + generationOID + ", " + enumLabels + ", " + kindFields +
		" FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = a.atttypid " + kindJoins + " WHERE a.attrelid = " + tableOID + " AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum",
	"SELECT indkey::text, indnkeyatts, indisprimary, indisreplident FROM pg_index " +
		"WHERE indrelid = " + tableOID + " AND indisunique AND indimmediate AND indisvalid AND indpred IS NULL AND indexprs IS NULL",
}

var (
	errNoTable = errors.New("table not found")
	// errAltering is transient.
	errAltering error = &connector.Fault{Text: "the table is being altered"}
)

// describe looks up a table.
func (s *Server) describe(ctx context.Context, c *pgconn.PgConn, name Name) (*table, error) {
	return s.describeWith(ctx, c, name, awaitLocks)
}

func (s *Server) describeWith(ctx context.Context, c *pgconn.PgConn, name Name, locks lockPolicy) (*table, error) {
	found, _, err := survey{tables: []Name{name}, queries: describeQueries, locks: locks}.run(ctx, c)
	if err != nil {
		return nil, s.explain(err)
	}
	return s.tableFrom(name, found[0])
}

// tableFrom reads the results of describeQueries.
func (s *Server) tableFrom(name Name, found surveyed) (*table, error) {
	switch rows := found.results[0]; {
	case found.moved, found.oid != "" && (len(rows) == 0 || rows[0][3] == nil):
		return nil, errAltering
	case found.oid == "":
		return nil, connector.Permanentf(errNoTable, "table %[2]s does not exist in database %[3]q at %[4]s, or user %[1]q has no access to it; names are case-sensitive", s.User, name, s.Database, s.Address())
	}
	row := found.results[0][0]
	t := &table{id: number(row[0]), oid: string(row[0]), relation: row[1][0], identity: row[2][0], name: string(row[4])}
	t.inherited, t.rowSecurity, t.isPartition = isTrue(row[6]), isTrue(row[7]), isTrue(row[10])
	t.types, t.requested = string(row[9]), name
	if err := json.Unmarshal(row[8], &t.references); err != nil {
		return nil, fmt.Errorf("cannot read the foreign keys of table %s: %w", t.name, err)
	}
	t.pages, _ = strconv.ParseInt(string(row[3]), 10, 64)
	t.rows, _ = strconv.ParseInt(string(row[5]), 10, 64)
	for _, v := range found.results[1] {
		c := column{name: string(v[0]), number: int(number(v[1])), needed: isTrue(v[2]), made: isTrue(v[3]), ordered: isTrue(v[4]), anyScale: isTrue(v[5]),
			looseEquality: isTrue(v[6]), dimensions: int(number(v[8])), declared: string(v[9]), underlying: string(v[10]), generation: string(v[11]), kind: kindOf(v[13:])}
		c.modifier, _ = strconv.Atoi(string(v[7]))
		if v[12] != nil {
			if err := json.Unmarshal(v[12], &c.labels); err != nil {
				return nil, fmt.Errorf("cannot read the labels of column %s of table %s: %w", c.name, t.name, err)
			}
		}
		t.columns = append(t.columns, c)
	}
	for _, v := range found.results[2] {
		x := index{primary: isTrue(v[2]), identity: isTrue(v[3])}
		for _, n := range strings.Fields(string(v[0]))[:number(v[1])] {
			x.columns = append(x.columns, int(number([]byte(n))))
		}
		slices.Sort(x.columns)
		t.unique = append(t.unique, x)
	}
	return t, nil
}
