package sqlfile_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/jsonsample"
)

func sampleOf(record string) sqlfile.Describer {
	return func(string, json.RawMessage) (connector.Description, error) {
		var sample jsonsample.Sample
		sample.Add([]byte(record))
		columns, err := sample.Columns()
		return connector.Description{Sampled: columns}, err
	}
}

func TestSampledColumnsSurviveOtherSamples(t *testing.T) {
	stored := ""
	for _, step := range []struct{ topic, record, want string }{
		{"one", `{"a":1,"b":"x"}`, "(a BIGINT, b STRING)"},
		{"one", `{"c":true,"a":0.5}`, "(a BIGINT, b STRING, c BOOLEAN)"},
		{"one", "", "(a BIGINT, b STRING, c BOOLEAN)"},
		{"two", `{"a":0.5}`, "(a DOUBLE)"},
	} {
		sql := "CREATE TABLE t WITH ('connector' = 'topic', 'format' = 'json', 'topic' = '" + step.topic + "'); SELECT * FROM t"
		inferred, problems := sqlfile.InferAfter(syntax.Parse(nil, sql), syntax.Parse(nil, stored).Statements, false, sampleOf(step.record))
		script, more := sqlfile.Parse("test", inferred, nil)
		if len(problems)+len(more) > 0 {
			t.Fatal(step, problems, more)
		}
		if !strings.Contains(fmt.Sprint(script.File.Warnings), step.want) {
			t.Errorf("%v: got %v", step, script.File.Warnings)
		}
		stored = inferred
	}
}

func TestTheSchemaOfAnAppendedTableIsReportedAtItsUse(t *testing.T) {
	sql, _ := sqlfile.Infer(syntax.Parse(nil, "\nSELECT * FROM t;\n\n"+sqlfile.TopicTable("t")), sampleOf(`{"a":1}`))
	script, problems := sqlfile.Parse("test", sql, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if w := script.File.Warnings; len(w) != 1 || w[0].Pos.Line != 2 {
		t.Errorf("got %v, expected one warning on line 2", w)
	}
}

func TestSinksAndTablesOfMetadataAreNotSampled(t *testing.T) {
	const with = " WITH ('connector' = 'topic', 'format' = 'json', 'topic' = 't');"
	for _, sql := range []string{
		"CREATE TABLE t" + with + "INSERT INTO t VALUES (1)",
		"CREATE TABLE t (at TIMESTAMP_LTZ(3) METADATA FROM 'timestamp')" + with + "SELECT * FROM t",
	} {
		if got, problems := sqlfile.Infer(syntax.Parse(nil, sql), sampleOf(`{"a":1}`)); got != sql {
			t.Errorf("got %s and %v, want %s", got, problems, sql)
		}
	}
}

func FuzzSampledFieldNamesStayIdentifiers(f *testing.F) {
	for _, name := range []string{"a", "a` INT); DROP TABLE t; --", "'\n/*", "\\", "${secret:x}"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		name = string([]rune(name)) // JSON replaces invalid UTF-8 in the same way
		record, _ := json.Marshal(map[string]int{name: 1})
		sql, _ := sqlfile.Infer(syntax.Parse(nil, sqlfile.TopicTable("t")+"; SELECT * FROM t"), sampleOf(string(record)))
		script, problems := sqlfile.Parse("test", sql, nil)
		if name == "a" && len(problems) > 0 { // other names can be rejected
			t.Fatal(problems)
		}
		if len(problems) == 0 && (len(script.Result) != 1 || script.Result[0].Name != name) {
			t.Errorf("the field %q gives the columns %v", name, script.Result)
		}
	})
}
