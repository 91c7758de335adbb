package pgwire_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// PostgreSQL rejects these arguments, so Flink's functions apply, as in release de01b096.
func TestFunctionsAcceptTheArgumentsOfFlink(t *testing.T) {
	conn := dial(t, weirURL(startWeir(t)))
	for sql, want := range map[string]string{
		"SELECT to_date('2024-02-03'), to_date('none')":          "2024-02-03|NULL",
		"SELECT decode(encode('é', 'ISO-8859-1'), 'ISO-8859-1')": "é",
		"SELECT left(sha256('a'::text), 8)":                      "ca978112",
		"SELECT array_prepend(ARRAY[1], 2)":                      "{2,1}",
	} {
		if got := run(t.Context(), conn, sql).String(); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", sql, got, want)
		}
	}
}

func TestEverySystemCatalogOfPostgreSQLCanBeQueried(t *testing.T) {
	names := postgrestest.Shared(t).Rows(t, `SELECT table_schema || '.' || table_name FROM information_schema.tables
		WHERE table_schema IN ('pg_catalog', 'information_schema') AND table_name !~ '^_|timezone'`)
	if len(names) < 150 {
		t.Fatalf("PostgreSQL lists only %d catalogs", len(names))
	}
	conn := dial(t, weirURL(startWeir(t)))
	for _, name := range names {
		if got := run(t.Context(), conn, "SELECT * FROM "+name); got.Err != nil {
			t.Errorf("%s: %v", name, got.Err)
		}
	}
}

// The expected labels, rows and SQLSTATEs are those of release 9edf33cb.
func TestQueriesOfTheLastReleaseKeepTheirResults(t *testing.T) {
	conn := dial(t, weirURL(startWeir(t)))
	t.Run("labels", func(t *testing.T) {
		for sql, want := range map[string]string{
			"SELECT NULL, true, FALSE, NULL::int, n ISNULL, n IS NULL, s ILIKE k FROM v":           "NULL true FALSE NULL ISNULL ?column? k",
			"SELECT ts + interval '1' day, ts - interval '1' HOURS, ts + interval '1 day' FROM v":  "day HOURS ?column?",
			"SELECT CURRENT_DATE, CURRENT_USER, timestamptz '2020-01-01', 1::int, json_array(1)":   "current_date current_user ?column? int4 json_array",
			"SELECT (count(*)), count(*), CAST(max(n) AS text), (SELECT 1), max(n) AS Most FROM v": "?column? count max ?column? most",
			"SELECT n IS DISTINCT FROM 1, abs(n) FROM v":                                           "EXPR$0 abs",
			"SELECT indrelid, NULL, a.b::text FROM pg_depend":                                      "indrelid NULL b",
			"SELECT ts::timestamp with local time zone, ts::timestamp with time zone, v.n FROM v":  "?column? ts n",
			"SELECT 1::dec, CAST(1 AS dec(3,1)), 1::decimal, n::dec FROM v":                        "text text numeric n",
			"SELECT CAST('{1}' AS int[][]), CAST('{1}' AS int[1]), CAST('{1}' AS int[])":           "?column? ?column? int4",
		} {
			rows := conn.ExecParams(t.Context(), sql, nil, nil, nil, nil)
			var labels []string
			for _, f := range rows.FieldDescriptions() {
				labels = append(labels, f.Name)
			}
			if _, err := rows.Close(); err != nil || strings.Join(labels, " ") != want {
				t.Errorf("%s\ngot  %v, %v\nwant %s", sql, labels, err, want)
			}
		}
	})
	t.Run("rows", func(t *testing.T) {
		for sql, want := range map[string]string{
			// PostgreSQL's precedence would make these queries invalid.
			"SELECT k FROM v WHERE s ~~ 'b' || '%'":                             "f",
			"SELECT k FROM v WHERE k OPERATOR(pg_catalog.=) 'a' || ''":          "a",
			"SELECT k FROM v WHERE n = 2 IN (true)":                             "b",
			"SELECT k FROM v WHERE n < 0 BETWEEN true AND true":                 "f",
			"SELECT k FROM v WHERE n IS DISTINCT FROM 1 = false":                "a",
			"SELECT k FROM v WHERE s ~~ '%!%' ESCAPE '!' AND s NOT ~~ 'b%'":     "a",
			"SELECT k FROM v WHERE n > 0 ORDER BY k DESC COLLATE \"C\" LIMIT 1": "d",

			"SELECT ts + interval '1' days, ts - interval '2' weeks FROM v WHERE k = 'f'":                    "2000-01-02 00:00:00|1999-12-18 00:00:00",
			"SELECT pg_catalog.date '2020-01-02', pg_catalog.current_date IS NULL":                           "2020-01-02|f",
			"SELECT CAST(1 AS bigint unsigned), CAST('a' AS text COLLATE \"C\"), CAST(NULL AS int NOT NULL)": "1|a|NULL",
			"SELECT n > 0 AS unknown, count(*) FROM v WHERE n < 0 GROUP BY unknown":                          "f|1",

			"SELECT indkey FROM pg_depend ORDER BY indkey[1:2] FETCH FIRST 1 ROW WITH TIES":               "",
			"SELECT indkey FROM pg_depend rows GROUP BY ROLLUP (a @> b) WINDOW w AS (GROUPS 1 PRECEDING)": "",
			"SELECT indkey FROM pg_depend JOIN v WHERE true":                                              "",
			"SELECT indkey FROM pg_depend JOIN v USING (v.k)":                                             "",
			"SELECT indkey FROM pg_depend LEFT SEMI JOIN v ON true":                                       "",
			"SELECT indkey FROM pg_depend NATURAL v":                                                      "",
			"SELECT indkey FROM v JOIN v w USING (k) AS j JOIN pg_depend ON true":                         "",
			"SELECT (SELECT indkey FROM pg_depend TABLESAMPLE system (1)) IS NULL":                        "t",
		} {
			if got := run(t.Context(), conn, sql).String(); got != want {
				t.Errorf("%s\ngot  %s\nwant %s", sql, got, want)
			}
		}
	})
	t.Run("parameters", func(t *testing.T) {
		if got := run(t.Context(), conn, "SELECT k FROM v WHERE s ~~ $1 || '%'", "ban").String(); got != "f" {
			t.Errorf("a pattern: got %s, want f", got)
		}
		if got := (result{conn.ExecParams(t.Context(), "SELECT k FROM v WHERE n IS $1", [][]byte{nil}, nil, nil, nil).Read()}).String(); got != "e" {
			t.Errorf("IS $1: got %s, want e", got)
		}
	})
	t.Run("SQLSTATEs", func(t *testing.T) {
		for sql, want := range map[string]string{
			"SELECT missing FROM v": "42703", "SELECT * FROM missing": "42P01", "SELECT missing(n) FROM v": "42883", "SELECT n +": "42601",
			"SELECT 1 FROM v JOIN v w": "42601", "SELECT 1 FROM v NATURAL v w": "42601", "SELECT 1 FROM v LEFT v w USING (k)": "42601",
			"SELECT s::jsonb FROM v": "42601", "SELECT CAST(s AS jsonb) FROM v": "42703", "SELECT CAST(s AS varchar(0)) FROM v": "42703",
			"SELECT current_time": "42703", "SELECT extract(day FROM 1)": "42883", "DESCRIBE missing": "42703", "SELECT k FROM v WHERE missing ~~ 'a' || 'b'": "42703",
		} {
			var failure *pgconn.PgError
			if got := run(t.Context(), conn, sql); !errors.As(got.Err, &failure) || failure.Code != want {
				t.Errorf("%s: got %s, want SQLSTATE %s", sql, got, want)
			}
		}
	})
}
