package migrate

import (
	"strings"
	"testing"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/heavy"
	"github.com/weirstream/weir/platform/plan/frontend"
)

func init() { connectors.Include(heavy.Connectors) }

func TestTextRewritesOnlyOptionsAndSettings(t *testing.T) {
	const table = "CREATE TABLE t (a INT) WITH "
	for stored, want := range map[string]string{
		"SET 'pipeline.plan-version' = '2' ;\nSELECT 1":          "SELECT 1",
		"-- SET 'pipeline.plan-version' = '2';\nSELECT 1":        "",
		"SELECT a ||| '|||' /* ||| */ FROM t":                    "SELECT a || '|||' /* ||| */ FROM t",
		"SELECT 'after' = s, 'every' FROM t WHERE ('poll' = s)":  "",
		"SELECT * FROM t /*+ OPTIONS('settle' = 'settle') */":    "SELECT * FROM t /*+ OPTIONS('min_file_age' = 'settle') */",
		table + "('marks' = 'm', 'connector' = 'redis')":         table + "('checkpoint_prefix' = 'm', 'connector' = 'redis')",
		table + "('connector' = 'sqlite', /* x */ 'marks'='m')":  table + "('connector' = 'sqlite', /* x */ 'checkpoint_table'='m')",
		table + "('connector' = 'jdbc', 'url' = 'mysql://db/a')": table + "('connector' = 'jdbc', 'url' = 'mysql://db/a', 'sslmode' = 'prefer')",

		table + "('connector' = 'postgres', 'url' = 'postgres://localhost,127.0.0.2:1,[::1]/a')": "",
		table + "('connector' = 'postgres', 'url' = 'postgres://db/a?sslmode=require')":          "",
		table + "('connector' = 'postgres-cdc', 'hostname' = 'db', 'sslmode' = 'disable')":       "",
		table + "('connector' = 'mysql-cdc', 'hostname' = '::1', 'server_time_zone' = 'CET')":    table + "('connector' = 'mysql-cdc', 'hostname' = '::1', 'server-time-zone' = 'CET')",
		"CREATE CATALOG c WITH ('type' = 'postgres', 'url' = 'postgres://localhost,db/a')":       "CREATE CATALOG c WITH ('type' = 'postgres', 'url' = 'postgres://localhost,db/a', 'sslmode' = 'prefer')",

		"pipeline: p\noperators:\n    f: {function: f, config: {options: {every: 1}}}\n":               "",
		"pipeline: p\noperators:\n  t: {kind: top, config: {place: n}} # why\n":                        "pipeline: p\noperators:\n  t: {kind: top, config: {rank_column: n}} # why\n",
		"pipeline: p\nsources:\n  s: {file: in/, options: {settle: 1s}}\n":                             "pipeline: p\nsources:\n  s: {file: in/, options: {min_file_age: 1s}}\n",
		"pipeline: p\nsources:\n  s: {connector: mysql-cdc, options: {server_time_zone: CET, url: u}}": "pipeline: p\nsources:\n  s: {connector: mysql-cdc, options: {url: u, sslmode: prefer}}\n",
	} {
		if want == "" {
			want = stored
		}
		got := Text([]byte(stored))
		if again := Text(got); string(got) != want || string(again) != want {
			t.Errorf("%s\nbecomes %s\n and then %s", stored, got, again)
		}
	}
}

func TestFormerOptionNamesAreErrorsAndTheirReplacementsExist(t *testing.T) {
	for former := range renamedOptions {
		exists := false
		for _, kind := range strings.Fields("file http kafka kinesis mqtt nats postgres rabbitmq redis") {
			source, _ := connectors.SourceSpec(kind)
			sink, _ := connectors.SinkSpec(kind)
			name := optionName(kind, former)
			exists = exists || source.Has(name) || sink.Has(name)
			if name == former {
				t.Errorf("connector %s still has the option %s", kind, former)
			}
		}
		if !exists {
			t.Errorf("no connector has the replacement of %s", former)
		}
	}
	script := "SET 'pipeline.name' = 'p'; SET 'pipeline.plan-version' = '3'; CREATE MATERIALIZED VIEW v AS SELECT 1 AS n"
	if _, problems := frontend.Parse(nil, []byte(script)).Pipeline(); len(problems) != 1 || !strings.Contains(problems[0].Message, "pipeline.plan-version") {
		t.Errorf("the removed setting causes the problems %v", problems)
	}
}

func FuzzText(f *testing.F) {
	f.Add("SET 'pipeline.plan-version' = '1'; CREATE TABLE t (a INT) WITH ('connector' = 'mysql', 'marks' = 'm'); SELECT * FROM t /*+ OPTIONS('poll' = '1s') */")
	f.Add("pipeline: p\nsources:\n  s: &s {connector: http, options: {every: 1s}}\n  t: *s\n")
	f.Fuzz(func(t *testing.T, stored string) {
		if once := Text([]byte(stored)); string(Text(once)) != string(once) {
			t.Errorf("a second migration changes %q", once)
		}
	})
}
