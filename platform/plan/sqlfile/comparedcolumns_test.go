package sqlfile

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

func TestACDCSourceIsGivenTheComparedColumns(t *testing.T) {
	const table = `CREATE TABLE t (id INT PRIMARY KEY NOT ENFORCED, plain STRING, ci STRING COMMENT 'database type: citext',
  my STRING COMMENT 'database type: text COLLATE utf8mb4_0900_bin') WITH ('connector' = 'postgres-cdc', 'url' = 'postgres://u@db/shop', 'table' = 't');
CREATE MATERIALIZED VIEW v AS `
	for _, c := range []struct {
		sql, want string
		stored    bool
	}{
		{sql: "SELECT * FROM t WHERE id > 0"},
		{sql: "SELECT id FROM t WHERE LOWER(plain) = 'a' AND CAST(ci AS BYTES) = x'61'"},
		{sql: "SELECT id FROM t WHERE LOWER(my) = 'a'", want: `{"my":{"type":"text COLLATE utf8mb4_0900_bin"}}`},
		{sql: "SELECT MAX(plain) FROM t GROUP BY ci", want: `{"ci":{"type":"citext"},"plain":{"ordered":true}}`},
		{sql: "SELECT MAX(plain) FROM t GROUP BY ci", stored: true, want: `{"ci":{"type":"citext"}}`},
		{sql: "SELECT a.id FROM t a JOIN (SELECT COALESCE(ci, 'a') AS c FROM t) b ON a.ci = b.c", want: `{"ci":{"type":"citext"}}`},
	} {
		request := Request{Name: "p", SQL: syntax.Parse(nil, table+c.sql)}
		if c.stored {
			request.Defaults = map[string]string{pipelinespec.CheckCollationsDefault: "false"}
		}
		script, problems, err := Compile(budget.New(t.Context(), nil), request)
		if err != nil || len(problems) > 0 {
			t.Fatal(problems, err)
		}
		var options struct{ Collations string }
		if err := json.Unmarshal(script.File.Sources[0].Options, &options); err != nil || options.Collations != c.want {
			t.Errorf("%+v: got %s, %v", c, options.Collations, err)
		}
	}
}
