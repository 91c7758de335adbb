package boundaries

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// toasted is a string that is too large and too random to be stored in its row.
const toasted = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 300) AS n)"

// postgresLiterals has values of the types that have no generated values, and additional ones for the others.
var postgresLiterals = map[string]string{
	"numeric": "0|1.50|-0.000000000000000001|0.1234567890123456789|99999999999999999999|1e20|NaN|Infinity", "numeric(50, 10)": "0|-1e39|1e-10|NaN",
	"numeric(6, 1)": "0|1.25|-0.04", "time(0)": "12:00:00.5", "timestamp(0)": "2024-02-29 23:59:59.5", "interval second(1)": "1.25 s",
	"numeric(3, -2)": "0|99900|-150", "numeric(2, 5)": "0|-0.00099", "money": "0|-92233720368547758.08|1234.5",
	"char(5)": "|a| a |日本語", "varchar(5)": "|a |日本語", "name": "|a b|é", `"char"`: "|a|\\377",
	"date": "infinity|-infinity|0001-12-31 BC|10000-01-01", "time(6)": "24:00:00", "timetz": "00:00:00+15:59|23:59:59.999999-00:00:01",
	"timestamp(6)": "infinity|0001-12-31 23:59:59 BC|294276-12-31 23:59:59", "timestamptz(6)": "-infinity|0001-01-01 00:00:00+01|1800-01-01 12:00:00 Europe/Amsterdam",
	"interval": "0|-1 year 2 mons -3 days 04:05:06.000007|-1 day -01:00:00|178000000 years|100:00:00", "interval year to month": "-1-2",
	"uuid": "00000000-0000-0000-0000-000000000000|A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11", "json": `null|{"a" : 1.0, "a": "\u00e9"}| [] `,
	"jsonb": `null|"a"|1e30|{"b": [], "a": "\n\"😀"}`, "jsonpath": `$.a[*] ? (@ > 1)`, "xml": `<a b="c">&lt;é</a>|text`,
	"inet": "10.0.0.1|10.0.0.1/8|::ffff:1.2.3.4", "cidr": "10/8|::/0", "macaddr": "08-00-2B-01-02-03", "macaddr8": "08:00:2b:01:02:03",
	"bit(5)": "00000|10101", "varbit": "|0|000000001", "point": "(0.1,-1e300)", "line": "{1,0.1,3}", "lseg": "[(0,0),(0.1,1)]", "box": "(0,0),(1,0.1)",
	"path": "[(0,0),(1,1)]|((0,0),(1,1))", "polygon": "((0,0),(1,1),(1,0))", "circle": "<(0,0),0.1>", "tsvector": "|a:1A 'b c':2", "tsquery": "a & !b:*",
	"int4range": "empty|[1,2]|(,)", "int8range": "[-9223372036854775808,0)", "numrange": "(1.50,2]", "daterange": "[2024-02-01,infinity)",
	"tsrange": "[2024-02-01 12:00,)", "tstzrange": "[2024-02-01 12:00+01,2025-01-01)", "int4multirange": "{}|{[1,2],[5,6]}", "int8multirange": "{[1,2]}",
	"nummultirange": "{(1.5,2]}", "datemultirange": "{[2024-02-01,)}", "tsmultirange": "{[2024-02-01,)}", "tstzmultirange": "{[2024-02-01,)}",
	"oid": "0|4294967295", "xid": "1", "xid8": "18446744073709551615", "cid": "1", "tid": "(1,2)", "pg_lsn": "FFFFFFFF/0", "pg_snapshot": "10:20:10,14", "txid_snapshot": "10:20:",
	"int2vector": "|1 2", "oidvector": "1 2", "refcursor": "a", "regclass": "pg_class",
	"mood": "|NULL|a,b|😀", "pair": `(,)|(1,"")|(1,"a ""b\\")`, "hstore": `|a=>NULL, "b c"=>"\""`, "citext": "aB", "ltree": "|a.b",
}

var (
	postgresWithoutEquality = []string{"json", "jsonpath", "xml", "point", "polygon", "pg_snapshot", "txid_snapshot", "refcursor"}
	// internalPostgresTypes cannot be entered as text, or only name objects of the catalog, as regclass does.
	internalPostgresTypes = `^(gtsvector|aclitem|reg.*|pg_(node_tree|ndistinct|dependencies|mcv_list|brin_.*))$`
)

func postgresColumns(g sample.Generator) (columns []nativeColumn) {
	values := map[string][]string{}
	for ddl, texts := range postgresLiterals {
		values[ddl] = literals(texts)
	}
	for _, kind := range model.Kinds {
		t := g.Type(kind)
		if t.Is(model.Time, model.Timestamp, model.TimestampLTZ) {
			t.Precision = 6
		}
		if ddl := strings.ToLower(sample.PostgresType(t)); !sample.IsNested(t) {
			values[ddl] = append(values[ddl], generatedValues(g, "postgres", t, func(v model.Value) string { return literal(sample.PostgresText(t, v)) })...)
		}
	}
	for _, ddl := range slices.Sorted(maps.Keys(values)) {
		columns = append(columns, nativeColumn{ddl: ddl, values: values[ddl], noLookup: slices.Contains(postgresWithoutEquality, ddl)})
	}
	return append(columns,
		nativeColumn{ddl: "text", values: []string{toasted}}, nativeColumn{ddl: "bytea", values: []string{toasted + "::bytea"}},
		nativeColumn{ddl: "jsonb", values: []string{"to_jsonb(" + toasted + ")"}}, nativeColumn{ddl: "text[]", values: []string{"ARRAY[" + toasted + "]"}, noLookup: true})
}

func TestPostgresTypes(t *testing.T) {
	t.Parallel()
	eachSeed(t, full, func(t *testing.T, g sample.Generator) {
		db := postgres(t, g)
		db.run(`DO $$ BEGIN
			CREATE TYPE mood AS ENUM ('', 'NULL', 'a,b', '😀'); CREATE TYPE pair AS (n int, s text);
			CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION ltree;
			EXCEPTION WHEN duplicate_object THEN NULL; END $$`)
		columns := postgresColumns(g)
		for _, c := range columns {
			if g.OneIn(4) || c.ddl == "mood" { // a domain over an enum has no operators
				domain := uniqueName()
				db.run("CREATE DOMAIN " + domain + " AS " + c.ddl)
				columns = append(columns, nativeColumn{ddl: domain + " /* " + c.ddl + " */", values: c.values, noLookup: c.noLookup})
			}
			if !strings.HasSuffix(c.ddl, "[]") {
				columns = append(columns, postgresArray(g, c))
			}
		}
		checkNativeTypes(t, g, db, columns)
		for _, row := range db.run(`SELECT typname FROM pg_type WHERE typnamespace = 'pg_catalog'::regnamespace AND typtype IN ('b', 'r', 'm')
			AND typname !~ '^_' AND typname !~ $1 AND oid NOT IN (SELECT atttypid FROM pg_attribute WHERE attrelid::regclass::text ~ '^b\d+_rows$')`, internalPostgresTypes) {
			t.Errorf("no column has the type %s; add it to postgresLiterals", *row[0])
		}
	})
}

func postgresArray(g sample.Generator, c nativeColumn) nativeColumn {
	array := nativeColumn{ddl: c.ddl + "[]", values: []string{"'{}'"}, noLookup: true}
	for range 3 {
		array.values = append(array.values, fmt.Sprintf("ARRAY[%s::%s, NULL, %s::%[2]s]", sample.Pick(g, c.values...), c.ddl, sample.Pick(g, c.values...)))
	}
	// A cast to text would change some types, such as char(n) and inet. The function format prints values as they are.
	array.output = "(SELECT coalesce(json_agg(CASE WHEN num_nulls(%[1]s[i]) = 0 THEN format('%%s', %[1]s[i]) END ORDER BY i), '[]') FROM generate_subscripts(%[1]s, 1) AS i)"
	return array
}
