package tables_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// applyFile deploys a materialized view as a file, or a plain one as a statement.
func (s *statementTrial) applyFile(v *modelView, flags ...string) {
	if !v.materialized {
		s.run(v.statement(""), "view "+v.name)
		return
	}
	s.t.Log(v.statement(""), flags)
	if out := s.apply(v.name+".sql", strings.Replace(v.statement(""), "OR REPLACE ", "", 1), flags...); strings.Contains(out, "error") {
		s.t.Fatal(out)
	}
}

func TestGeneratedCommandsKeepTheirDependentsCorrect(t *testing.T) {
	u, address := withSales(t)
	s := &statementTrial{user: u, Rand: rand.New(rand.NewPCG(testseed.Next(t), 0)), conn: connectWithCache(t, address)}
	u.wants(soldTable, "created")
	settle := func() {
		for _, v := range s.views {
			s.awaitValue(v)
		}
	}
	for len(s.views) < 5 {
		v := &modelView{name: s.newName(), sqlType: "BIGINT", constant: 1, materialized: len(s.views) == 0 || s.IntN(3) > 0}
		if len(s.views) > 0 {
			v.input = s.views[s.IntN(len(s.views))]
		}
		s.views = append(s.views, v)
		s.applyFile(v)
		settle()
	}
	s.slack = 1
	for range testseed.Size(6, 100) {
		v := s.views[s.IntN(len(s.views))]
		before := *v
		v.constant, v.sqlType = v.constant+1, []string{"BIGINT", "DOUBLE", "INT"}[s.IntN(3)]
		s.applyFile(v, "--backfill")
		if settle(); v.materialized && s.IntN(2) == 0 {
			*v = before
			s.t.Log("rollback", v.name)
			s.expect(s.weir("pipeline", "rollback", v.name), "backfilling")
			settle()
		}
	}
}

func TestTheReadersOfAFileFollowOrRefuseTheChange(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable, "created")
	lower := func(columns string) string {
		return "CREATE MATERIALIZED VIEW totals AS SELECT " + columns + " FROM sales"
	}
	u.contains(u.apply("lower.sql", lower("SUM(net) AS n")), "applied")
	u.wants("CREATE MATERIALIZED VIEW halves AS SELECT n / 4 AS n FROM totals; CREATE VIEW rounded AS SELECT ROUND(n, 0) AS n FROM totals", "created view rounded")
	u.await("SELECT * FROM halves", "n\n27\n")

	u.contains(u.apply("lower.sql", lower("SUM(net) > 0 AS n, COUNT(*) AS k"), "--backfill"), "would break", "view rounded", "pipeline halves", "--cascade")
	double := lower("CAST(SUM(net) AS DOUBLE) AS n")
	u.contains(u.apply("lower.sql", double, "--allow-dropped-state"), "would break pipeline halves", "requires --backfill")
	dir := t.TempDir()
	writeProject(t, dir, "lower.sql", double)
	u.contains(u.weir("pipeline", "diff", dir+"/lower.sql"), "pipeline halves reads a changed view, and is rebuilt too")
	u.wants("SELECT * FROM halves", "n\n27\n")
	u.contains(u.apply("lower.sql", double, "--backfill"), "pipeline halves reads a changed view, and is rebuilt too")
	u.await("SELECT * FROM halves", "n\n27.5\n")

	// A view that is already invalid does not prevent later changes.
	u.wants("DROP MATERIALIZED VIEW halves", "dropped")
	u.contains(u.apply("lower.sql", lower("SUM(net) AS m"), "--backfill", "--cascade"), "view rounded is invalid until you replace it")
	u.await("SELECT * FROM totals", "m\n110\n")
	u.contains(u.apply("lower.sql", lower("SUM(net) AS m, COUNT(*) AS k"), "--backfill"), "backfilling")
}

func TestACommandCreatesASavepointBeforeItDiscardsState(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable, "created")
	u.apply("p.sql", "CREATE MATERIALIZED VIEW total AS SELECT SUM(net) AS n FROM sales")
	u.await("SELECT * FROM total", "n\n110")
	u.contains(u.apply("p.sql", "CREATE MATERIALIZED VIEW cities AS SELECT DISTINCT city FROM sales", "--allow-dropped-state"), "applied")
	u.contains(u.weir("savepoint", "list"), "\ns1 ")
}

func TestAViewDoesNotReadATopicInPlaceOfADeletedView(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable, "created")
	u.apply("p.sql", "CREATE MATERIALIZED VIEW sold AS SELECT MAX(gross) AS net FROM sales", "--stopped")
	u.wants("CREATE VIEW nets AS SELECT SUM(net) AS n FROM sold", "created")
	u.contains(u.weir("pipeline", "delete", "p", "--yes"), "view nets reads view sold")
	u.wants("SELECT * FROM nets", "sold no longer exists")
	u.apply("p.sql", "CREATE MATERIALIZED VIEW sold AS SELECT MIN(gross) AS net FROM sales")
	u.await("SELECT * FROM nets", "n\n12\n")
}

func TestAnAutomaticRollbackDoesNotRemoveAViewThatHasAReader(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable, "created")
	const total = "SET 'pipeline.errors' = 'fail'; CREATE MATERIALIZED VIEW total AS SELECT SUM(net) AS n FROM sales;"
	u.apply("p.sql", total)
	u.await("SELECT * FROM total", "n\n110")
	u.contains(u.apply("p.sql", total+"CREATE MATERIALIZED VIEW ratio AS SELECT MAX(1 / net) AS n FROM sales", "--allow-dropped-state", "--stopped"), "applied")
	u.await("SHOW PIPELINES", "stopped")
	u.wants("CREATE MATERIALIZED VIEW reader AS SELECT MAX(n) AS n FROM ratio", "created")
	u.publish(`{"net":0}`)
	u.weir("pipeline", "resume", "p")
	u.await("SHOW PIPELINES LIKE 'p'", "failed")
	u.wants("SHOW MATERIALIZED VIEWS", "ratio")
}
