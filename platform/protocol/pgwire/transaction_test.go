package pgwire_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func TestTransactionsRestoreSettingsLikePostgreSQL(t *testing.T) {
	url := fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", postgrestest.Admin, postgrestest.Password, postgrestest.Shared(t).Address(), postgrestest.Database)
	reference, weir := dial(t, url), dial(t, weirURL(startWeir(t)))
	const tokyo, oslo = " timezone = 'Asia/Tokyo';", " timezone = 'Europe/Oslo';"
	for _, script := range []string{
		"SET LOCAL" + tokyo,
		"SET" + tokyo + "SELECT 1 / 0;",
		"SET" + tokyo + "COMMIT; SELECT 1 / 0;",
		"SET" + tokyo + "BEGIN; ROLLBACK;",
		"SET" + tokyo + "DISCARD PLANS;",
		"BEGIN; SET LOCAL" + oslo + "SAVEPOINT a; SET" + tokyo + "ROLLBACK WORK TO SAVEPOINT a;",
		"BEGIN; SAVEPOINT a; SET" + oslo + "SAVEPOINT a; SET" + tokyo + "ROLLBACK TO a;",
		"BEGIN; SAVEPOINT a; SET" + oslo + "SAVEPOINT a; RELEASE a; ROLLBACK TO a;",
		"BEGIN; SET" + oslo + "ROLLBACK TO missing;",
	} {
		observe := func(conn *pgconn.PgConn) (seen string) {
			check(t, conn.Exec(t.Context(), "SET timezone = 'UTC'").Close())
			if results, err := conn.Exec(t.Context(), script+"SHOW timezone").ReadAll(); err == nil {
				seen = string(results[len(results)-1].Rows[0][0])
			}
			status := conn.TxStatus()
			check(t, conn.Exec(t.Context(), "COMMIT").Close())
			return fmt.Sprintf("%q with status %c, then %s", seen, status, conn.ParameterStatus("TimeZone"))
		}
		if got, want := observe(weir), observe(reference); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", script, got, want)
		}
	}
}
