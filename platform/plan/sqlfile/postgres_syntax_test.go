package sqlfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Package pgwire compares the results with PostgreSQL. These tests cover what PostgreSQL lacks.
func TestPostgresSyntaxWithWeirTypes(t *testing.T) {
	for sql, want := range map[string]string{
		`SELECT 'x' || PARSE_JSON('{"a": [7, "b"]}') -> 'a' ->> 1`:                              `"xb"`,
		"SELECT MAP['a', ARRAY[4, 5]] -> 'a' ->> -1":                                            `"5"`,
		"SELECT MAX_BY(MAP['k', i], i % 3)['k'] FROM GENERATE_SERIES(1, 9) AS i":                "2",
		"SELECT MAX_BY(NULLIF(i, 3), i) IS NULL FROM GENERATE_SERIES(1, 3) AS i":                "true",
		"SELECT CHAR_LENGTH(MAX_BY(REPEAT('x', 50000 + i), i)) FROM GENERATE_SERIES(1, 3) AS i": "50003",
		"SELECT at + max_by FROM (SELECT 1 at, 2 max_by) AS generate_series":                    "3",
	} {
		requireRows(t, sql, []string{want})
	}
}

func TestPostgresSyntaxDoesNotHideUDFs(t *testing.T) {
	for _, name := range []string{"max_by", "bool_or", "string_agg", "percentile_cont", "to_char", "date_bin", "generate_series"} {
		for kind, query := range map[string]string{"": "SELECT id, @(id) FROM events WHERE @(1) > 0", "AGGREGATE": "SELECT @(id), @(id ORDER BY at) FROM events"} {
			sql := strings.ReplaceAll("CREATE "+kind+" FUNCTION @(x INT) RETURNS INT LANGUAGE WASM AS 'm.wasm#f';\n"+query, "@", name)
			if _, problems := sqlfile.Parse("test", visitsTable+sql, nil); len(problems) > 0 {
				t.Errorf("%s: %v", sql, problems)
			}
		}
	}
}

func TestPostgresSyntaxErrorsInViews(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT * FROM GENERATE_SERIES(NOW() - INTERVAL '1' DAY, NOW(), '1 hour')": "cannot follow the current time",
		"SELECT GENERATE_SERIES(1, id) AS x FROM events":                           "call it in FROM",
		"SELECT at AT TIME ZONE 'Europe/Atlantis' AS x FROM events":                "Europe/Atlantis",
		"SELECT TO_CHAR(at, 'J') AS x FROM events":                                 `field "J" is not supported`,
		"SELECT BOOL_OR(id) AS x FROM events":                                      "must be BOOLEAN",
		"SELECT MAX_BY(id) AS x FROM events":                                       "MAX_BY(value, key)",
		"SELECT id FROM events WHERE BOOL_OR(id > 1)":                              "WHERE cannot contain",
	} {
		if _, problems := sqlfile.Parse("test", visitsTable+"CREATE MATERIALIZED VIEW v AS "+query, nil); !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("%s\ngot %v\nwant %q", query, problems, want)
		}
	}
}
