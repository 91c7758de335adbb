package dialect

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

var world = &SessionValues{
	User: "ann", Database: "default",
	Setting: func(name string) string { return name + " of 15" },
	Type: func(column string) string {
		return map[string]string{"at": "TIMESTAMP_LTZ(3)", "n": "BIGINT", "city": "STRING"}[column]
	},
	Stored: func(name string) bool { return name == "city" || name == "userId" },
	Table:  func(name string) uint32 { return map[string]uint32{"revenue": 20000}[name] },
}

func resolve(t *testing.T, sql string) (*syntax.Parsed, *syntax.Error) {
	t.Helper()
	statements, err := Parse(sql)
	if err != nil || len(statements) != 1 {
		t.Fatalf("%s: %v, %v", sql, statements, err)
	}
	return statements[0].Resolve(world, []syntax.Argument{{Text: "1", Type: syntax.Type{Name: "INT"}}, {Text: "two"}})
}

// digest is equal for queries whose trees differ only in their positions.
func digest(s syntax.Statement) string {
	return syntax.Text(&syntax.Subquery{Query: s.(*syntax.Show).Query})
}

func TestResolvedQueriesEqualTheirFlinkForms(t *testing.T) {
	for in, flink := range map[string]string{
		`SELECT userId AS USERID, r.zipCode AS zipcode FROM t`:        "SELECT userId AS userid, r.zipCode AS zipcode FROM t",
		`SELECT n AS Total FROM t ORDER BY "Total"`:                   "SELECT n AS Total FROM t ORDER BY Total",
		`SELECT * FROM (SELECT extract(day FROM at) AS Day FROM t) x`: "SELECT * FROM (SELECT EXTRACT(DAY FROM at) AS day FROM t) x",
		`SELECT version(), current_user, 'revenue'::regclass::oid`:    "SELECT 'PostgreSQL server_version of 15', 'ann', 20000::BIGINT",
		`SELECT user FROM clicks`:                                     "SELECT user FROM clicks",
		`SELECT relname COLLATE pg_catalog.default`:                   "SELECT relname",
		`SELECT (SELECT d.adbin FROM pg_catalog.pg_attrdef d WHERE d.x = a.x), EXISTS(SELECT 1 FROM pg_depend) FROM pg_catalog.pg_attribute a`: "SELECT NULL, FALSE FROM pg_attribute a",
		`SELECT (SELECT string_agg(a, ',' ORDER BY a[1:2]) FROM pg_enum), pg_get_expr(a #> b)`:                                                 "SELECT NULL, CAST(NULL AS STRING)",
		`SELECT 1 FROM t LEFT JOIN (SELECT a ^ 2 AS b FROM pg_enum) e ON true`:                                                                 "SELECT 1 FROM t LEFT JOIN (SELECT CAST(NULL AS BIGINT) AS b WHERE FALSE) e ON TRUE",
		`SELECT 1 WHERE s IN (SELECT trim(s[1]) FROM string_to_array(current_setting('search_path'), ',') s)`:                                  "SELECT 1 WHERE s IN ('public')",
		`SELECT quote_ident(table_name) FROM information_schema.tables WHERE (parse_ident('a.b'))[1] = 'x'`:                                    "SELECT quote_ident(table_name) FROM `information_schema.tables` WHERE ARRAY['a', 'b'][1] = 'x'",
		`SELECT floor(x) AS "t", city, count(*) AS value FROM r GROUP BY 1, city, (a, b) ORDER BY 1`:                                           "SELECT floor(x) AS t, city, count(*) AS `value` FROM r GROUP BY floor(x), city, (a, b) ORDER BY 1",
		`SELECT x + 1 t, n + 1 AS n FROM (SELECT y, 1 FROM z GROUP BY 1) GROUP BY t, n`:                                                        "SELECT x + 1 t, n + 1 AS n FROM (SELECT y, 1 FROM z GROUP BY y) GROUP BY x + 1, n",
		`SELECT x + 1 AS rows FROM t GROUP BY rows`:                                                                                            "SELECT x + 1 AS `rows` FROM t GROUP BY x + 1",
		`SELECT 1 WHERE city = $2 AND n > $1 AND $3`:                                                                                           "SELECT 1 WHERE city = 'two' AND n > CAST('1' AS INT) AND NULL",
	} {
		script := syntax.Parse(nil, flink)
		want, errs := script.Statements, script.Errors
		if got, err := resolve(t, in); err != nil || len(errs) > 0 {
			t.Errorf("%s: %v, %v", in, err, errs)
		} else if digest(got.Statement) != digest(want[0]) {
			t.Errorf("%s\ndiffers from %s", in, flink)
		}
	}
}

// The mark § precedes the position of the error.
func TestSyntaxErrorsInRemainingPartsAreReported(t *testing.T) {
	for _, marked := range []string{
		`SELECT "ä", a §^ b FROM t`, `SELECT 1 + §FROM t`, `SELECT f(a §SEPARATOR b), c ^ d`, `SELECT count(*) §^ 2 FROM pg_depend`, `SELECT 1 FROM t x §y`,
		`SELECT (SELECT a ^ b FROM pg_depend), 1 LIMIT 1 §FOR UPDATE`, `SELECT 1 FROM a JOIN b ON a.x §@> b.x`, `SELECT §ARRAY(SELECT 1)`, `SELECT a::§`,
	} {
		if _, err := resolve(t, strings.Replace(marked, "§", "", 1)); err == nil || err.From != strings.Index(marked, "§") {
			t.Errorf("%s: got %#v", marked, err)
		}
	}
}

func TestRepetitionsInGroupByAreLimited(t *testing.T) {
	sql := "1"
	for range 20 {
		sql = "(SELECT " + sql + " GROUP BY 1, 1)"
	}
	if _, err := resolve(t, "SELECT "+sql); err == nil || !strings.Contains(err.Message, "exceed the limit") {
		t.Errorf("3^20 copies of an expression: got %v", err)
	}
}

func TestColumnsHavePostgresLabels(t *testing.T) {
	for in, want := range map[string]string{
		`SELECT total::text, count(*), 1+1, 'x', t.a, sum(n) AS "All", max(x) latest, CASE WHEN a THEN b END FROM t`: "total count ?column? ?column? a All latest case",
		`WITH x AS (SELECT 1) SELECT DISTINCT x.a::int, '1'::bigint, NOT a, extract(epoch FROM b) FROM x`:            "a int8 ?column? extract",
		`SELECT count(*)`: "count",
		`SELECT EXISTS (SELECT 1), ARRAY[1] UNION SELECT 1, 2`: "exists array",
	} {
		statements, err := Parse(in)
		if err != nil {
			t.Fatal(err)
		}
		unknown := slices.Repeat([]string{"EXPR$0"}, len(strings.Fields(want)))
		if got := strings.Join(statements[0].Labels(unknown), " "); got != want {
			t.Errorf("%s\ngives %s\nwant  %s", in, got, want)
		}
	}
	statements, _ := Parse("SELECT count(*), t.*, 1 FROM t")
	if got := statements[0].Labels([]string{"EXPR$0", "a", "b", "EXPR$1"}); !slices.Equal(got, []string{"count", "a", "b", "?column?"}) {
		t.Errorf("with a star: %q", got)
	}
}

func TestParameterTypesAreInferredFromContext(t *testing.T) {
	statements, err := Parse("SELECT $7::int FROM t WHERE n = $1 AND $2 > at AND at BETWEEN $3 AND $4 AND n NOT IN (1, $5) AND f($6) AND city = ANY($9) AND n <> ALL ($10) LIMIT $8")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"BIGINT", "TIMESTAMP_LTZ(3)", "TIMESTAMP_LTZ(3)", "TIMESTAMP_LTZ(3)", "BIGINT", "", "INT", "BIGINT", "STRING[]", "BIGINT[]"}
	if got, _ := statements[0].ParameterTypes(world); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestParametersInUnsupportedSyntaxHaveTypes(t *testing.T) {
	statements, err := Parse("SELECT f(a ORDER BY $1::int), g(a) FILTER (WHERE $4) FROM pg_depend WHERE (n = $2 AND a @> b OR at > $3)")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"INT", "BIGINT", "TIMESTAMP_LTZ(3)", "BOOLEAN"}
	if got, _ := statements[0].ParameterTypes(world); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCatalogsOfUnsupportedObjectsAreEmpty(t *testing.T) {
	for in, want := range map[string]bool{
		"SELECT pol.polname FROM pg_catalog.pg_policy pol WHERE pol.polrelid = '1'":                           true,
		"SELECT pubname FROM pg_publication p, pg_class c UNION SELECT pubname FROM pg_publication_rel":       true,
		"SELECT pubname FROM pg_publication p UNION SELECT relname FROM pg_class":                             false,
		"SELECT c.relname FROM pg_class c LEFT JOIN pg_catalog.pg_depend i ON i.indrelid = c.oid":             false,
		"SELECT c.relname FROM pg_class c JOIN pg_catalog.pg_depend i ON i.indrelid = c.oid":                  true,
		"SELECT a FROM (SELECT b FROM pg_class JOIN (SELECT c FROM pg_trigger) AS x ON true) AS y GROUP BY a": true,
		"SELECT DISTINCT ON (a) a[1:2], b ->> 'c' FROM pg_depend WHERE a @> b ORDER BY 1 USING < FOR UPDATE":  true,
		"SELECT a ^ 2 FROM pg_class, pg_constraint c WHERE true AND c.contype IN ('f', 'c')":                  true,
		"SELECT 1 FROM information_schema.table_constraints WHERE constraint_type = 'UNIQUE'":                 true,
		"SELECT 1 FROM pg_constraint WHERE contype IN ('f', 'p')":                                             false,
		"SELECT 1 FROM pg_constraint WHERE contype NOT IN ('f')":                                              false,
		"SELECT 1 FROM pg_constraint WHERE contype = 'f' OR true":                                             false,
		"SELECT 1 FROM pg_constraint c, orders o WHERE o.contype = 'f'":                                       false,
		"SELECT 1 FROM orders WHERE contype = 'f'":                                                            false,
		"SELECT count(*) ^ 2 FROM pg_depend":                                                                  false,
		"SELECT 1 FROM pg_depend LIMIT 1 FOR UPDATE UNION SELECT 1":                                           false,
		"SELECT count(*) FROM pg_depend":                                                                      false,
		"SELECT 1 FROM pg_depend RIGHT JOIN pg_class ON true":                                                 false,
		"SELECT * FROM pg_orders":                                           false,
		"SELECT 1 FROM revenue":                                             false,
		"SELECT (SELECT 1 FROM pg_depend) FROM pg_class":                    false,
		"SELECT extversion FROM pg_extension WHERE extname = 'timescaledb'": true,
	} {
		statements, err := Parse(in)
		if err != nil {
			t.Fatal(err)
		}
		if got := statements[0].Empty(); got != want {
			t.Errorf("%s: %t", in, got)
		}
	}
}

// Any input results in a tree or an error, and all positions are within the input.
func FuzzParse(f *testing.F) {
	for _, s := range []string{`SELECT "a"::int, E'\x41' FROM t WHERE b ~ '^(x)$' AND c IN ($1, '2')`, `CAST(x AS`, `a::`, `interval '5 min'`, `OPERATOR(`, `pg_catalog.`, `information_schema.`, `date_trunc('a',`, `COLLATE x.`,
		`SELECT a ^ b c, f(x ORDER BY y) FROM (SELECT * FROM pg_depend) i JOIN t ON a @> ANY($1) GROUP BY 1, c`, `DECLARE c CURSOR FOR SELECT $1`, `COPY t (a) TO STDOUT csv`,
		`SELECT unnest(indkey), (_pg_expandarray(a)).n, ARRAY(SELECT b ORDER BY 1), indrelid::regclass, pg_get_indexdef(c, 1, true) FROM pg_index, unnest(indkey, d) WHERE e = ANY(indkey)`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, in string) {
		statements, err := Parse(in)
		if err != nil {
			if err.From < 0 || err.From > len(in) {
				t.Fatalf("%q: an error at %d", in, err.From)
			}
			return
		}
		for _, s := range statements {
			parsed, err := s.Resolve(world, nil)
			if err == nil {
				err = Rewrite(parsed.Statement, "default")
			}
			if err != nil && (err.From < 0 || s.Offset+err.From > len(in)) {
				t.Fatalf("%q: an error at %d", in, s.Offset+err.From)
			}
			s.ParameterTypes(world)
			s.OnlyTable()
			s.NameAt(0)
			s.Empty()
			s.Labels([]string{"EXPR$0", "b"})
		}
	})
}
