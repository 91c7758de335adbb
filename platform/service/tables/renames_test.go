package tables_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var indexOperator = regexp.MustCompile(`index\.\w+`)

// indexOperators returns the IDs under which a pipeline stores the entries of its indexes.
func (u *user) indexOperators(pipeline string) []string {
	return slices.Compact(slices.Sorted(slices.Values(indexOperator.FindAllString(u.weir("pipeline", "status", pipeline, "-o", "json"), -1))))
}

func TestARenamedIndexKeepsItsEntries(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "sold")
	u.publish(`{"city":"Oslo","cents":5}`, `{"city":"Oslo","cents":20}`, `{"city":"Rome","cents":7}`)
	const best = "SELECT city, total FROM revenue ORDER BY total DESC LIMIT 1"
	u.wants(sales+"CREATE MATERIALIZED VIEW revenue AS SELECT city, SUM(cents) AS total FROM sales GROUP BY city; CREATE INDEX best ON revenue (total DESC)", "created index best")
	u.await(best, "Oslo 25")
	u.await("SHOW INDEXES", "ready")
	before := u.indexOperators("revenue")

	// A stopped pipeline cannot build an index.
	u.weir("pipeline", "stop", "revenue")
	u.wants("ALTER INDEX best RENAME TO top", "renamed index best to top")
	u.wants("SHOW INDEXES", "top revenue total DESC ready\n1 row")
	u.wants(best, "Oslo 25", "from index top")
	u.weir("pipeline", "resume", "revenue")
	u.publish(`{"city":"Rome","cents":30}`)
	u.await(best, "Rome 37")
	u.wants(best, "from index top")
	if after := u.indexOperators("revenue"); len(before) != 1 || !slices.Equal(before, after) {
		t.Errorf("the index was stored as %q, and is stored as %q", before, after)
	}

	// The previous name is free, also for the same columns.
	u.wants("CREATE INDEX best ON revenue (total DESC)", "created index best")
	u.await("SHOW INDEXES", "top revenue total DESC ready\nbest revenue total DESC ready")
	for statement, want := range map[string]string{
		"ALTER INDEX best RENAME TO top":            "index top already exists",
		"ALTER INDEX best RENAME TO `a b`":          `invalid index name "a b"`,
		"ALTER INDEX nope RENAME TO x":              "index nope does not exist",
		"ALTER INDEX other.best RENAME TO x":        "database other not found",
		"ALTER INDEX best SET ('a' = 'b')":          "expected RENAME TO",
		"ALTER INDEX best RENAME TO x; SELECT 1":    "cannot be part of a query",
		"ALTER TABLE revenue RENAME city TO town":   "revenue is a materialized view",
		"ALTER TABLE IF EXISTS nope RENAME TO x":    "table nope does not exist",
		"ALTER TABLE nope RENAME TO x":              "persistent table nope does not exist",
		"ALTER TABLE revenue RENAME TO sales":       "already exists",
		"ALTER INDEX IF EXISTS sales RENAME TO new": "index sales does not exist",
	} {
		u.wants(statement, want)
	}
	u.wants("DROP INDEX top", "dropped index top")
	u.wants(best, "Rome 37", "from index best")
}

// PostgreSQL accepts the same statements, and returns the same tags.
func TestAlterTableRenamesAnyRelation(t *testing.T) {
	t.Parallel()
	u, s := start(t, t.TempDir())
	defer s.Close()
	u.weir("topic", "create", "sold")
	u.publish(`{"city":"Oslo","cents":5}`)
	u.wants(sales+"CREATE VIEW v AS SELECT city FROM sales; CREATE MATERIALIZED VIEW m AS SELECT city FROM v; CREATE INDEX x ON m (city)", "created index x")
	conn := connectTo(t, s.PostgresAddress())
	for _, statement := range []string{
		"ALTER INDEX public.x RENAME TO x1", `ALTER INDEX IF EXISTS x1 RENAME TO "X2"`, "ALTER INDEX IF EXISTS x RENAME TO x1", `ALTER TABLE "X2" RENAME TO x3`,
		"ALTER TABLE v RENAME TO v1", "ALTER TABLE IF EXISTS public.m RENAME TO m1",
	} {
		results, err := conn.Exec(t.Context(), statement).ReadAll()
		if err != nil || !strings.HasPrefix(statement, results[0].CommandTag.String()+" ") {
			t.Fatalf("%s: %v, %v", statement, results, err)
		}
	}
	u.wants("SHOW FULL TABLES", "m1 materialized view\nsales table\nsold topic\nv1 view")
	u.wants("SHOW INDEXES", "x3 m1 city")
	u.await("SELECT city FROM m1", "Oslo")

	// A table or view hides an index of the same name, also if the script has just created it.
	u.wants("CREATE VIEW x3 AS SELECT 1 AS one; ALTER TABLE x3 RENAME TO one; ALTER TABLE one RENAME TO two", "renamed view x3 to one\nrenamed view one to two")
	u.wants("SHOW INDEXES", "x3 m1 city")
}
