package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/service/verify"
)

func TestVerifyReadsEachSource(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*editing) backfillSource{
		"files":             func(e *editing) backfillSource { return fileSource(e, false) },
		"watched directory": func(e *editing) backfillSource { return fileSource(e, true) },
		"kafka":             kafkaSource,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, r := postgrestest.Shared(t), startShadowRig(t, Options{})
			source, table := open(r.editing), db.Table(t, "k INT PRIMARY KEY, v INT")
			for id := 1; id <= 4; id++ {
				source.write(account{id, 10 * id})
			}
			r.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + fmt.Sprintf(`
CREATE TABLE accounts (id INT, balance INT) WITH (%s); CREATE TABLE o (k INT, v INT, PRIMARY KEY (k) NOT ENFORCED) WITH (%s);
CREATE MATERIALIZED VIEW pairs AS SELECT a.id, COUNT(b.id) AS n FROM accounts a LEFT JOIN accounts b ON a.id = b.id + 1 GROUP BY a.id;
INSERT INTO o SELECT MOD(id, 2), SUM(balance) FROM accounts GROUP BY MOD(id, 2);`,
				source.options, r.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, table))}, nil)
			sums := "SELECT v FROM " + table + " ORDER BY k"
			if r.untilRows(db, sums, "60", "40"); source.bounded {
				r.untilFinished()
			}
			db.Exec(t, "UPDATE "+table+" SET v = 0 WHERE k = 1")
			r.expectResults(r.repair(nil, nil), `DIFFERENT {"k":1} repaired=1`, "EQUAL")
			r.untilRows(db, sums, "60", "40")
			r.server.controller().services.verifier.Dispatch = func(ctx context.Context, job *verify.Job, release func()) ([]*verify.Outcome, error) {
				source.write(account{5, 50}) // it follows the checkpoint
				return r.server.controller().dispatchVerification(ctx, job, release)
			}
			response, err := r.server.controller().services.verifier.Verify(r.ctx, &weirv1.VerifyPipelineRequest{Name: "p"})
			r.must(response, err)
			r.expectResults(response.GetVerification(), "EQUAL", "EQUAL")
		})
	}
}

func TestVerifyCreatesNoTable(t *testing.T) {
	t.Parallel()
	eachDatabase(t, func(r *shadowRig, db testDatabase, options func(string) string) {
		table, file := db.Table(r.t, "k INT"), filepath.Join(r.dir, "results.db")
		r.mustApply(&weirv1.ApplyPipelineRequest{File: verifiedTables + r.sinkTables() + "CREATE TABLE o (k INT) WITH ('create_table' = 'true', " + options(table) +
			"); INSERT INTO o SELECT k FROM events; INSERT INTO database_table SELECT k, v, s FROM events;"}, nil)
		r.publish("events", 1, `{"k":1,"v":1,"s":1}`)
		r.untilRows(db, "SELECT k FROM "+table, "1")
		r.stop("p")
		r.expectResults(r.verify(), "EQUAL", "EQUAL")
		db.Exec(r.t, "DROP TABLE "+table)
		r.must(nil, os.Truncate(file, 0))
		r.expectResults(r.verify(), "INCONCLUSIVE.*table results does not exist", "INCONCLUSIVE")
		db.Exec(r.t, "CREATE TABLE "+table+" (k INT)") // fails if it exists
		r.must(nil, os.Remove(file))
		r.expectResults(r.verify("database_table"), "INCONCLUSIVE.*file .* does not exist")
	})
}
