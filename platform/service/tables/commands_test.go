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
	out := u.apply("p.sql", "CREATE MATERIALIZED VIEW cities AS SELECT DISTINCT city FROM sales", "--allow-dropped-state")
	if u.contains(out, "applied"); !strings.Contains(out, "has completed no checkpoint within") { // on an overloaded machine
		u.contains(u.weir("savepoint", "list"), "\ns1 ")
	}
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

func TestAReaderDoesNotLoseItsHistoryByFollowing(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable, "created")
	u.apply("lower.sql", "CREATE MATERIALIZED VIEW totals AS SELECT city, SUM(net) AS n FROM sales GROUP BY city")
	u.await("SELECT SUM(n) AS n FROM totals", "n\n110\n")
	u.apply("history.sql", "CREATE MATERIALIZED VIEW history AS SELECT op, city, n FROM TO_CHANGELOG(input => TABLE totals)")
	u.await("SELECT COUNT(*) AS n FROM history", "n\n2\n")
	u.contains(u.apply("lower.sql", "CREATE MATERIALIZED VIEW totals AS SELECT city, SUM(net * 1.5) AS n FROM sales GROUP BY city", "--backfill"),
		"would break pipeline history", "only the latest version of each row")
}

func TestCommandsNameTheReadersThatTheyConcern(t *testing.T) {
	u, _ := withSales(t, fewSlots)
	dir := t.TempDir()
	lower := func(columns string) string {
		return "CREATE MATERIALIZED VIEW totals AS SELECT city, " + columns + " FROM sales GROUP BY city"
	}
	u.wants(soldTable, "created")
	u.apply("lower.sql", lower("SUM(net) AS n, COUNT(*) AS k"))
	u.wants("CREATE MATERIALIZED VIEW cities AS SELECT city FROM totals; CREATE MATERIALIZED VIEW joined AS SELECT city, n FROM totals JOIN cities USING (city)", "created materialized view joined")
	u.await("SELECT SUM(n) AS n FROM joined", "n\n110\n")
	decimal := lower("SUM(net * 1.5) AS n")
	writeProject(t, dir, "lower.sql", decimal)
	u.contains(u.weir("pipeline", "diff", dir+"/lower.sql"), "pipeline joined reads a changed view", "pipeline cities reads a changed view")

	u.apply("joined-next.sql", "CREATE MATERIALIZED VIEW unrelated AS SELECT MAX(net) AS n FROM sales", "--stopped")
	u.contains(u.apply("lower.sql", decimal, "--backfill"), "joined-next", "already exists")

	u.contains(u.apply("lower.sql", tooWide+lower("SUM(net + 1) AS n"), "--backfill"), "backfilling")
	u.wants("CREATE VIEW counts AS SELECT k FROM totals", "when the backfill of pipeline lower completes")
	u.wants("CREATE VIEW sums AS SELECT n FROM totals", "created view sums")

	u.weir("pipeline", "delete", "lower-next", "--yes")
	u.weir("pipeline", "delete", "lower", "--yes")
	u.contains(u.apply("lower.sql", decimal), "pipeline joined cannot read the new view")
}
