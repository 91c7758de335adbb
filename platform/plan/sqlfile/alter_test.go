package sqlfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Flink's forms of ALTER TABLE, with the result of DESCRIBE after each.
func TestAlterTableInFlinkSyntax(t *testing.T) {
	const was = "id*,price,at~,total="
	for _, c := range []struct{ alter, want string }{
		{"ADD city STRING", was + ",city"},
		{"ADD COLUMN city STRING COMMENT 'where'", was + ",city"},
		{"ADD (city STRING FIRST, zip INT NOT NULL AFTER city)", "city,zip," + was},
		{"ADD twice AS price + price AFTER price", "id*,price,twice=,at~,total="},
		{"ADD price INT", "table orders already has a column named price; use MODIFY"},
		{"ADD PRIMARY KEY (price) NOT ENFORCED", "table orders already has a key; use MODIFY"},
		{"ADD WATERMARK FOR at AS at", "table orders already has a watermark; use MODIFY"},
		{"MODIFY price DECIMAL(12, 2) FIRST", "price,id*,at~,total="},
		{"MODIFY (PRIMARY KEY (price) NOT ENFORCED, WATERMARK FOR at AS at)", "id,price*,at~,total="},
		{"MODIFY city STRING", "table orders has no column city"},
		{"DROP total", "id*,price,at~"},
		{"DROP (total, price)", "id*,at~"},
		{"DROP price", "unknown column price"},
		{"DROP WATERMARK", "id*,price,at,total="},
		{"DROP PRIMARY KEY", "id,price,at~,total="},
		{"DROP CONSTRAINT pk", "id,price,at~,total="},
		{"RENAME id TO number", "number*,price,at~,total="},
		{"RENAME id TO price", "table orders already has a column named price"},
		{"RENAME price TO cost", "unknown column price"}, // total is computed from it
		{"SET ('topic' = 'others')", was},
		{"SET ('topc' = 'others')", "topc"},
		{"RESET ('format', 'topic')", "topic"},
		{"RESET ('topc')", "table orders has no option 'topc'"},
		{"TRUNCATE", "expected RENAME, ADD, MODIFY, DROP, SET or RESET"},
	} {
		got := ""
		script, problems := sqlfile.ParseOnce("test", orders+"ALTER TABLE orders "+c.alter+";\nDESCRIBE orders", nil)
		if len(problems) > 0 {
			got = strings.ReplaceAll(fmt.Sprint(problems), "\n", " ")
		} else {
			var columns []string
			for _, row := range script.Answer.Rows {
				columns = append(columns, row[0]+map[string]string{"key": "*", "event time": "~", "computed": "="}[row[2]])
			}
			got = strings.Join(columns, ",")
		}
		if got != c.want && (len(problems) == 0 || !strings.Contains(got, c.want)) {
			t.Errorf("%s: %s\nwant %s", c.alter, got, c.want)
		}
	}
	script, problems := sqlfile.ParseOnce("test", orders+"ALTER TABLE orders RENAME TO sales; ALTER TABLE IF EXISTS orders DROP id; SHOW TABLES", nil)
	if len(problems) > 0 || fmt.Sprint(script.Answer.Rows) != "[[sales]]" {
		t.Errorf("%v, %v", script, problems)
	}
}

// A definition can follow its use, but cannot reference itself.
func TestADefinitionCanFollowItsUse(t *testing.T) {
	for sql, want := range map[string]string{
		"DESCRIBE dear; CREATE VIEW dear AS SELECT id FROM orders; " + orders:                                   "[[id BIGINT NOT NULL]]",
		"DESCRIBE more; CREATE TABLE more (n INT) LIKE orders; " + orders:                                       "[[id BIGINT NOT NULL key] [price DECIMAL(10, 2) ] [at TIMESTAMP_LTZ(3) event time] [total DECIMAL(21, 2) computed] [n INT ]]",
		"CREATE VIEW v AS SELECT * FROM v; DESCRIBE v":                                                          "view v references itself",
		"CREATE VIEW a AS SELECT * FROM b; CREATE VIEW b AS SELECT * FROM a; DESCRIBE a":                        "unknown table a",
		orders + "CREATE VIEW v AS SELECT id FROM orders; ALTER VIEW v AS SELECT * FROM v; DESCRIBE v":          "view v references itself",
		orders + "CREATE VIEW v AS SELECT id FROM orders; ALTER VIEW v AS SELECT price FROM orders; DESCRIBE v": "[[price DECIMAL(10, 2)]]",
	} {
		script, problems := sqlfile.ParseOnce("test", sql, nil)
		got := fmt.Sprint(problems)
		if len(problems) == 0 {
			got = fmt.Sprint(script.Answer.Rows)
		}
		if got != want && (len(problems) == 0 || !strings.Contains(got, want)) {
			t.Errorf("%s: %s\nwant %s", sql, got, want)
		}
	}
}

// Each view reads the previous one twice, which would expand to a million queries.
func TestNestedViewsAreLimited(t *testing.T) {
	views, with := orders+"CREATE VIEW v0 AS SELECT id FROM orders;\n", orders+"WITH v0 AS (SELECT id FROM orders)"
	for i := range 20 {
		query := fmt.Sprintf("SELECT a.id FROM v%[1]d AS a JOIN v%[1]d AS b ON a.id = b.id", i)
		views += fmt.Sprintf("CREATE VIEW v%d AS %s;\n", i+1, query)
		with += fmt.Sprintf(", v%d AS (%s)", i+1, query)
	}
	for _, sql := range []string{views + "SELECT * FROM v20", with + " SELECT * FROM v20"} {
		if _, problems := sqlfile.ParseOnce("test", sql, nil); !strings.Contains(fmt.Sprint(problems), "more than 1000 references") {
			t.Errorf("%.200v", problems)
		}
	}
}

func TestALiteralSecretIsNotShown(t *testing.T) {
	for option, hidden := range map[string]bool{
		"'token' = 'hunter2'": true, "'token' = '${secret:pw}'": false, "'url' = 'http://me:hunter2@localhost'": true, "'headers.Authorization' = 'Basic hunter2'": true, "'url' = 'http://hunter2'": false,
	} {
		script, problems := sqlfile.ParseOnce("test", "CREATE TABLE t (a INT) WITH ('connector' = 'http', 'url' = 'http://localhost');\nALTER TABLE t SET ("+option+"); SHOW CREATE TABLE t", nil)
		if len(problems) > 0 {
			t.Errorf("%s: %v", option, problems)
			continue
		}
		if text := script.Answer.Rows[0][0]; strings.Contains(text, "'***'") != hidden || hidden && strings.Contains(text, "hunter2") {
			t.Errorf("%s is shown as %s", option, text)
		}
	}
}
