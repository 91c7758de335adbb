package sqlfile_test

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestInsertingColumnsInAnotherOrderCausesAWarning(t *testing.T) {
	const tables = `CREATE TABLE s (a INT, b INT) WITH ('connector' = 'topic', 'topic' = 's', 'format' = 'json');
		CREATE TABLE t (B INT, A INT) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json');`
	for insert, want := range map[string]int{"SELECT *": 1, "SELECT a, b": 1, "SELECT b, a": 0, "(B, A) SELECT a, b": 0, "SELECT a, 1": 0} {
		s, problems := sqlfile.Parse("test", tables+"INSERT INTO t "+insert+" FROM s", nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		if len(s.File.Warnings) != want {
			t.Errorf("%s: got the warnings %v, want %d", insert, s.File.Warnings, want)
		}
	}
}
