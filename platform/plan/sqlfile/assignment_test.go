package sqlfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestInsertChecksNestedTypes(t *testing.T) {
	const script = `CREATE TABLE s (v %s) WITH ('connector' = 'topic', 'topic' = 's'); CREATE TABLE o (v %s) WITH ('connector' = 'blackhole');
		INSERT INTO o SELECT * FROM s`
	for _, c := range []struct{ from, to, want string }{
		{"ARRAY<ARRAY<INT>>", "ARRAY<INT>", "cannot be cast"},
		{"ARRAY<DATE>", "ARRAY<INT>", "cannot be cast"},
		{"ROW<a INT, b INT>", "ROW<a INT>", "cannot be cast"},
		{"ARRAY<ROW<a INT>>", "ARRAY<ROW<a INT, b INT>>", "cannot be cast"},
		{"ARRAY<ARRAY<STRING>>", "ARRAY<STRING>", "converts ARRAY<STRING> to STRING"},
		{"MAP<BIGINT, INT>", "MAP<INT, INT>", ""},
		{"ROW<lat INT, lon INT>", "ROW<lon INT, lat INT>", "field lat is written to field lon"},
		{"ARRAY<ROW<lat INT, lon INT>>", "ARRAY<ROW<LON INT, LAT INT>>", "field lat is written to field LON"},
		{"ARRAY<ROW<a INT>>", "ARRAY<ROW<b BIGINT>>", ""},
	} {
		s, problems := sqlfile.Parse("test", fmt.Sprintf(script, c.from, c.to), nil)
		if len(problems) == 0 {
			problems = s.File.Warnings
		}
		if !strings.Contains(fmt.Sprint(problems), c.want) || c.want == "" && len(problems) > 0 {
			t.Errorf("%+v: got %v", c, problems)
		}
	}
}

// The model is the same cast outside a nested value.
func TestANestedCastEqualsTheCastOfItsElements(t *testing.T) {
	values := map[string]string{
		"BOOLEAN": "TRUE", "TINYINT": "7", "BIGINT": "5000000000", "FLOAT": "1.5", "DECIMAL(20, 2)": "2.55", "STRING": "'1'", "CHAR(2)": "'0'", "BYTES": "x'31'",
		"DATE": "'2020-01-02'", "TIME(3)": "'01:02:03.456'", "TIMESTAMP(3)": "'2020-01-02 03:04:05.678'", "TIMESTAMP_LTZ(0)": "'2020-01-02 03:04:05'",
		"ARRAY<INT>": "ARRAY[1]", "MAP<INT, INT>": "MAP[1, 2]", "ROW<a INT>": "ROW(1)", "ROW<a INT, b INT>": "ROW(1, 2)",
	}
	outcome := func(expression string) string {
		got, err := run(t, "SET 'table.local-time-zone' = 'Asia/Tokyo'; SELECT "+expression+" AS v")
		switch {
		case err != nil && strings.Contains(err.Error(), "cannot be cast"):
			return "rejected"
		case err != nil && strings.Contains(err.Error(), "invalid value"), err == nil && len(got.dead) > 0:
			return "failed"
		case err != nil:
			t.Fatalf("%s: %v", expression, err)
		}
		return fmt.Sprint(got.rows)
	}
	for from, literal := range values {
		for to := range values {
			value := "CAST(" + literal + " AS " + from + ")"
			want := outcome("CAST(" + value + " AS " + to + ")")
			if got := outcome("CAST(MAP['k', ARRAY[" + value + "]] AS MAP<STRING, ARRAY<" + to + ">>)['k'][1]"); got != want {
				t.Errorf("%s to %s: got %s, want %s", from, to, got, want)
			}
		}
	}
}

func TestASinkIsGivenItsPaddedKeyColumns(t *testing.T) {
	script, problems, err := sqlfile.Compile(budget.New(t.Context(), nil), sqlfile.Request{Name: "p", SQL: syntax.Parse(nil, `
CREATE TABLE t (code STRING COMMENT 'database type: char(3)', s STRING) WITH ('connector' = 'postgres', 'url' = 'postgres://u@db/shop', 'table' = 't');
CREATE TABLE o (copied STRING, declared CHAR(3), computed STRING, PRIMARY KEY (copied, declared, computed) NOT ENFORCED)
WITH ('connector' = 'postgres', 'url' = 'postgres://u@db/shop', 'table' = 'o');
INSERT INTO o SELECT code, s, CONCAT(s, code) FROM t`)})
	if err != nil || len(problems) > 0 {
		t.Fatal(problems, err)
	}
	if got := string(script.File.Sinks[0].Options); !strings.Contains(got, `"padded_columns":"copied;declared"`) {
		t.Errorf("got the options %s", got)
	}
}
