package sqlfile_test

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// The parts of a table definition become options of its connector.
func TestKeysAndMetadataReachTheConnector(t *testing.T) {
	const events = `CREATE TABLE events (
  ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', city STRING, headers MAP<STRING, BYTES> METADATA, n INT, part INT METADATA FROM 'partition' VIRTUAL,
  WATERMARK FOR ts AS ts - INTERVAL '5' SECOND
) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
CREATE TABLE cities (city STRING, part BIGINT, n BIGINT, PRIMARY KEY (part, city) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'cities');
`
	for _, c := range []struct{ sql, columns, options string }{
		{"INSERT INTO cities SELECT city, part, COUNT(*) FROM events GROUP BY city, part", "city:utf8?,ts:timestamp?,part:int32?", `"metadata.part":"partition","metadata.ts":"timestamp"`},
		{"INSERT INTO events SELECT ts, city, headers, 1 FROM events", "city:utf8?,ts:timestamp?,headers:map<utf8,binary?>?", `"metadata.headers":"headers","metadata.ts":"timestamp"`},
		{"INSERT INTO cities SELECT 'x', part, 1 FROM events", "city:utf8?,ts:timestamp?,part:int32?", ``},
		{"INSERT INTO cities SELECT city, part + 1, n FROM cities", "city:utf8,part:int64,n:int64?", `"key":"part;city"`},
	} {
		script, problems := sqlfile.Parse("test", events+c.sql, nil)
		if len(problems) > 0 {
			t.Errorf("%s: %v", c.sql, problems)
			continue
		}
		p, problems := planner.Make(script.File, world{})
		if len(problems) > 0 {
			t.Errorf("%s: %v", c.sql, problems)
			continue
		}
		source := p.Graph.Stages[0].Operators[0]
		var configs string
		for i := range p.Graph.Stages {
			for _, op := range p.Graph.Stages[i].Operators {
				configs += string(op.Config) + "\n"
			}
		}
		if source.Outputs[0] != c.columns || !strings.Contains(configs, c.options) {
			t.Errorf("%s: the source has %s, want %s; want %s in\n%s", c.sql, source.Outputs[0], c.columns, c.options, configs)
		}
	}
	for _, c := range []struct{ table, want string }{
		{"a INT, k INT METADATA FROM 'key'", "line 1, column 24: metadata.k: metadata key has type BYTES or STRING"},
		{"a INT, k INT METADATA FROM 'kay'", `"kay" is not one of`},
		{"k BYTES METADATA FROM 'key'", "non-metadata column is required"},
	} {
		_, problems := sqlfile.Parse("test", "CREATE TABLE t ("+c.table+") WITH ('connector' = 'topic', 'topic' = 't');\nCREATE TABLE o (a INT) WITH ('connector' = 'print'); INSERT INTO o SELECT 1 FROM t", nil)
		if len(problems) != 1 || !strings.Contains(problems[0].Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.table, problems, c.want)
		}
	}
}
