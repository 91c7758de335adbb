package sqlfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

func TestTimeZoneAsAnOffset(t *testing.T) {
	for text, hours := range map[string]int{"GMT+08:00": 8, "GMT-11:00": -11, "GMT+00:00": 0, "GMT+10:00": 10, "GMT-13:00": -13, "UTC+2": 2} {
		zone, err := timezone.Load(zoneName(text))
		if err != nil {
			t.Fatal(err)
		}
		if _, offset := time.Unix(0, 0).In(zone).Zone(); offset != hours*3600 {
			t.Errorf("%s has an offset of %d s", text, offset)
		}
	}
}

func TestFlinkSettingsAndOptionsReachThePipeline(t *testing.T) {
	s, problems := Parse("p", `SET 'execution.checkpointing.timeout' = '10 min'; SET 'table.dml-sync' = 'true';
		CREATE TABLE a (n INT NULL, r ROW<x INT 'a description'>, tags ARRAY<STRING>, m INT)
		WITH ('connector' = 'datagen', 'fields.m.kind' = 'sequence', 'fields.m.end' = '3');
		CREATE TABLE b (tag STRING) WITH ('connector' = 'blackhole', 'sink.parallelism' = '2');
		EXECUTE INSERT INTO b SELECT tag FROM a CROSS JOIN UNNEST(tags) AS tag`, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if f := s.File; f.Checkpoint.Timeout != 10*time.Minute || f.Sinks[0].Parallelism != 2 || len(s.File.Warnings) != 1 {
		t.Errorf("checkpoint settings %+v, sink parallelism %d, warnings %v", f.Checkpoint, f.Sinks[0].Parallelism, s.File.Warnings)
	}
	if columns := s.File.Sources[0].Columns.Value; columns != "tags:list<utf8?>?,m:int32?" {
		t.Errorf("the source reads %s, want the selected column and the one that ends it", columns)
	}
}

func TestOrderByOnAnUnboundedInput(t *testing.T) {
	const tables = `CREATE TABLE a (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'a');
		CREATE TABLE o (id INT) WITH ('connector' = 'blackhole'); INSERT INTO o SELECT id FROM a `
	s, problems := Parse("p", tables+"ORDER BY ts, id DESC", nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	var sorts []string
	for _, o := range s.File.Operators {
		if o.Kind.Value == "over" && o.Parallelism == 1 {
			sorts = append(sorts, string(o.Config))
		}
	}
	if want := `{"time":"ts","then":[{"column":"id","descending":true}],"rows":true,"preceding":-1}`; !slices.Equal(sorts, []string{want}) {
		t.Errorf("sort operators %v, want %s", sorts, want)
	}
	for clause, want := range map[string]string{"ORDER BY id": "time attribute", "ORDER BY ts DESC": "ascending", "OFFSET 1 ROWS": "OFFSET without LIMIT"} {
		if _, problems := Parse("p", tables+clause, nil); len(problems) != 1 || !strings.Contains(problems[0].Message, want) {
			t.Errorf("%s: %v, want an error about %s", clause, problems, want)
		}
	}
}

func TestFlinkOptionsAreImplementedIgnoredOrRejected(t *testing.T) {
	const kafka = "'connector' = 'kafka', 'topic' = 't', 'properties.bootstrap.servers' = 'broker:9092', 'value.format' = 'csv', "
	for _, c := range []struct{ setting, options, want string }{
		{"SET 'pipeline.errors' = 'fail'", "", "errors fail"},
		{"SET 'pipeline.errors' = 'skip'", "", "pipeline.errors"},
		{"", "'connector' = 'jdbc', 'url' = 'jdbc:mysql://db/shop?serverTimezone=GMT%2B8', 'username' = 'u', 'table-name' = 't'", `"time_zone":"GMT+8"`},
		{"", "'connector' = 'jdbc', 'url' = 'jdbc:mysql://db/shop?serverTimezone=Mars', 'username' = 'u', 'table-name' = 't'", "unknown server time zone"},
		{"SET state.backend = rocksdb", "", "backend disk"},
		{"SET 'pipeline.name' = 'Daily report'", "", "name Daily-report"},
		{"SET 'pipeline.auto-watermark-interval' = '200 ms'", "", "warning 'pipeline.auto-watermark-interval' has no effect"},
		{"SET 'table.exec.sink.type-length-enforcer' = 'IGNORE'", "", "name p"},
		{"SET 'table.exec.sink.type-length-enforcer' = 'TRIM_PAD'", "", "is not supported"},
		{"", "'connector' = 'datagen'", `"fields.k.length":5`},
		{"", kafka + "'properties.fetch.min.bytes' = '1'", "warning 'properties.fetch.min.bytes' has no effect"},
		{"", kafka + "'properties.interceptor.classes' = 'x'", "unknown option"},
		{"", kafka + "'value.csv.field-delimiter' = ';'", `"delimiter":";"`},
		{"", kafka + "'value.csv.allow-comments' = 'true'", "is not supported"},
		{"", kafka + "'key.fields' = 'k', 'key.format' = 'avro', 'value.fields-include' = 'EXCEPT_KEY'", `"fields":"n;m",`},
		{"", kafka + "'key.fields' = 'k', 'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY'", `"key_columns":"k"`},
		{"", kafka + "'value.fields-include' = 'EXCEPT_KEY'", "requires key columns"},
		{"", kafka + "'properties.group.id' = 'g'", "warning table t has no 'scan.startup.mode'"},
		{"", kafka + "'properties.auto.offset.reset' = 'latest'", "table t has no 'scan.startup.mode'"},
		{"", kafka + "'scan.startup.timestamp-millis' = '5'", "has no effect without a startup mode"},
		{"", kafka + "'scan.startup.specific-offsets' = 'partition:0,offset:2'", "has no effect without a startup mode"},
		{"", kafka + "'key' = 'k'", "name p"},
		{"", "'connector' = 'filesystem', 'path' = 'file:///out', 'format' = 'csv', 'sink.rolling-policy.file-size' = '1MB'", `sink {"header":"no","roll_bytes":"1MB"}`},
	} {
		options := cmp.Or(c.options, "'connector' = 'topic', 'topic' = 't'")
		target := "t"
		if strings.Contains(options, "datagen") {
			target = "discard"
		}
		s, problems := Parse("p", c.setting+`; CREATE TABLE t (k VARCHAR(5), n INT, m INT) WITH (`+options+`);
			CREATE TABLE discard WITH ('connector' = 'blackhole') LIKE t (EXCLUDING OPTIONS);
			INSERT INTO `+target+" SELECT k, n, 0 FROM t", nil)
		got := fmt.Sprint(problems)
		if len(problems) == 0 {
			f := s.File
			got = fmt.Sprintf("errors %s name %s backend %s source %s sink %s", f.Errors, f.Name.Value, f.State.Backend.Value, f.Sources[0].Options, f.Sinks[0].Options)
			for _, w := range s.File.Warnings {
				got += " warning " + w.Message
			}
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s %s: %s, want %s", c.setting, c.options, got, c.want)
		}
	}
}

func TestASinkRejectsWhatItWouldNotWrite(t *testing.T) {
	const kafka = " WITH ('connector' = 'kafka', 'topic' = 't', 'brokers' = 'broker:9092', 'format' = 'debezium-json'"
	for table, want := range map[string]string{
		"(k INT, t TIMESTAMP_LTZ(3) METADATA FROM 'timestamp')" + kafka + ")":                    "cannot write the metadata 'timestamp'",
		"(k INT PRIMARY KEY NOT ENFORCED, t TIMESTAMP_LTZ(3))" + kafka + ", 'key.fields' = 't')": "differs from its primary key",
	} {
		_, problems := Parse("p", "CREATE TABLE o "+table+"; INSERT INTO o VALUES (1, TO_TIMESTAMP_LTZ(5, 3))", nil)
		if len(problems) != 1 || !strings.Contains(problems[0].Message, want) {
			t.Errorf("%s: got the problems %v", table, problems)
		}
	}
}
