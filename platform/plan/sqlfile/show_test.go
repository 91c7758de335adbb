package sqlfile_test

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

const orders = "CREATE TABLE orders (id BIGINT, price DECIMAL(10, 2), at TIMESTAMP_LTZ(3), total AS price * 2, PRIMARY KEY (id) NOT ENFORCED,\n" +
	"WATERMARK FOR at AS at - INTERVAL '5' SECOND) WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');\n"

func answer(t *testing.T, sql string) *sqlfile.Answer {
	t.Helper()
	script, problems := sqlfile.ParseOnce("test", orders+sql, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return script.Answer
}

func TestTablesAreShownAndDescribed(t *testing.T) {
	var lines []string
	for _, row := range answer(t, "DESCRIBE orders").Rows {
		lines = append(lines, strings.Join(row, "|"))
	}
	want := "id|BIGINT NOT NULL|key\nprice|DECIMAL(10, 2)|\nat|TIMESTAMP_LTZ(3)|event time\ntotal|DECIMAL(21, 2)|computed"
	if got := strings.Join(lines, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if a := answer(t, "SHOW TABLES"); len(a.Rows) != 1 || a.Rows[0][0] != "orders" {
		t.Errorf("%v", a.Rows)
	}
	if a := answer(t, "CREATE VIEW dear AS SELECT id FROM orders; SHOW VIEWS"); len(a.Rows) != 1 || a.Rows[0][0] != "dear" {
		t.Errorf("views: %v", a.Rows)
	}
	if a := answer(t, "SHOW FUNCTIONS"); len(a.Rows) < 150 {
		t.Errorf("%d functions", len(a.Rows))
	}
}

// The output of SHOW CREATE TABLE parses to the same table.
func TestShowCreateTableRoundTrips(t *testing.T) {
	text := answer(t, "SHOW CREATE TABLE orders").Rows[0][0]
	again, problems := sqlfile.ParseOnce("test", text+"\nDESCRIBE orders", nil)
	if len(problems) > 0 {
		t.Fatalf("%s\n%v", text, problems)
	}
	if rows := again.Answer.Rows; len(rows) != 4 || rows[1][1] != "DECIMAL(10, 2)" || rows[2][2] != "event time" || rows[3][2] != "computed" {
		t.Errorf("%s\n%v", text, rows)
	}
}

// Several errors are reported together, each with its position and, if there is one, the nearest name.
func TestAllErrorsAreReportedWithPositions(t *testing.T) {
	_, problems := sqlfile.ParseOnce("test", orders+"INSERT INTO ordrs SELECT id FROM orders;\nSELECT prise FROM orders;\nDESCRIBE orders;\nSELECT /*+ STATE_TTL('o' = '1 d') */ id FROM orders", nil)
	var got []string
	for _, p := range problems {
		got = append(got, p.Error())
	}
	for _, want := range []string{"line 3, column 13: unknown table ordrs", "line 4, column 8: unknown column prise; did you mean", "line 6, column 22: STATE_TTL refers to"} {
		if !strings.Contains(strings.Join(got, "\n"), want) {
			t.Errorf("want %q in\n%s", want, strings.Join(got, "\n"))
		}
	}
}
