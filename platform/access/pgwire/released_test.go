package pgwire_test

import (
	"testing"

	"github.com/weirstream/weir/platform/record/connector/postgres/postgrestest"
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
