package sqlfile_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
)

// inferCopy infers and compiles a script whose tables have the columns id, n and d.
func inferCopy(t *testing.T, sql, previous string, exactAsText ...string) string {
	t.Helper()
	const catalogs = "CREATE CATALOG p WITH ('type' = 'postgres', 'url' = 'postgres://me@db/shop'); CREATE CATALOG m WITH ('type' = 'mysql', 'url' = 'mysql://me@db/shop');"
	inferred, problems := sqlfile.InferAfter(syntax.Parse(nil, catalogs+sql), syntax.Parse(nil, previous).Statements, false, func(string, json.RawMessage) (connector.Description, error) {
		return connector.Description{Columns: schema.MustParse("id:int32,n:decimal(38,18)?,d:date32?"), Key: []string{"id"}, ExactAsText: exactAsText}, nil
	})
	if len(problems) == 0 {
		_, problems = sqlfile.Parse("test", inferred, nil)
	}
	if len(problems) > 0 {
		t.Fatalf("%.200s: %v", sql, problems)
	}
	return inferred
}

func TestOnlyCopiedColumnsAreInferredAsText(t *testing.T) {
	const plain = "INSERT INTO p.b SELECT * FROM p.a;"
	for _, c := range []struct {
		sql  string
		want int
	}{
		{plain, 4},
		{"EXECUTE STATEMENT SET BEGIN " + plain + " END;", 4},
		{"INSERT INTO p.b (n, id) SELECT x.n, id FROM p.a x", 2},
		{plain + "INSERT INTO p.c SELECT * FROM p.a", 6},
		{plain + "INSERT INTO m.c SELECT * FROM p.a", 0},
		{plain + "INSERT INTO p.c SELECT * FROM p.a; CREATE TABLE p.c (id INT, n DOUBLE, d DATE, PRIMARY KEY (id) NOT ENFORCED)", 0},
		{plain + "CREATE MATERIALIZED VIEW v AS SELECT MAX(n) AS n FROM p.a", 0},
		{"INSERT INTO p.b SELECT id, n + 1, d FROM p.a", 0},
		{"INSERT INTO p.b SELECT id, id, d FROM p.a", 2},
		{"INSERT INTO p.b SELECT * FROM p.a WHERE n > 1", 0},
	} {
		if inferred := inferCopy(t, c.sql, "", "n", "d"); strings.Count(inferred, " STRING") != c.want {
			t.Errorf("want %d STRING columns: %s", c.want, inferred)
		}
	}
	for _, stored := range []string{inferCopy(t, plain, ""), inferCopy(t, plain, "", "n", "d")} {
		if again := inferCopy(t, plain, stored, "n", "d"); again != stored {
			t.Errorf("the stored script %s became %s", stored, again)
		}
	}
}

func TestAScriptCanCopyManyInferredTables(t *testing.T) {
	var sql strings.Builder
	for i := range 139 {
		fmt.Fprintf(&sql, "INSERT INTO p.b%d SELECT * FROM p.a%[1]d;", i)
	}
	inferCopy(t, sql.String(), "")
}
