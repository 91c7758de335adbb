package sqlfile_test

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestMetadataOfAChangelogWithoutAKeyCausesAWarning(t *testing.T) {
	const script = `CREATE TABLE s (id INT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', src STRING METADATA FROM 'topic'%s)
		WITH ('connector' = 'topic', 'topic' = 's', 'format' = '%s'); SELECT id, %s FROM s`
	for _, c := range []struct {
		key, format, column string
		warnings            int
	}{
		{"", "debezium-json", "ts", 1},
		{"", "debezium-json", "src", 0},
		{"", "json", "ts", 0},
		{"", "debezium-json', 'scan.startup.mode' = 'latest-offset", "src", 1},
		{"", "debezium-json', 'scan.startup.mode' = 'earliest-offset", "src", 0},
		{", PRIMARY KEY (id) NOT ENFORCED", "debezium-json", "ts", 0},
	} {
		s, problems := sqlfile.Parse("test", fmt.Sprintf(script, c.key, c.format, c.column), nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		if len(s.File.Warnings) != c.warnings {
			t.Errorf("%+v: got the warnings %v", c, s.File.Warnings)
		}
	}
}

func TestADebeziumAvroTableWithoutAKeyCausesAWarning(t *testing.T) {
	const script = `CREATE TABLE s (id INT%s) WITH ('connector' = 'kafka', 'brokers' = 'unused:9092', 'topic' = 's',
		'%s' = 'debezium-avro-confluent', 'registry' = 'http://unused'); SELECT id FROM s`
	for want, key := range []string{", PRIMARY KEY (id) NOT ENFORCED", ""} {
		for _, option := range []string{"format", "value.format"} {
			s, problems := sqlfile.Parse("test", fmt.Sprintf(script, key, option), nil)
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			if len(s.File.Warnings) != want {
				t.Errorf("%s%s: got the warnings %v", option, key, s.File.Warnings)
			}
		}
	}
}
