package server

import (
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestAMisnamedJSONFieldIsADeadLetter(t *testing.T) {
	t.Parallel()
	for format, record := range map[string]string{"json": `%s`, "debezium-json": `{"op":"c","after":%s}`} {
		e := startEditing(t, "events")
		for k, row := range []string{`{"k":0,"Total":2}`, `{"k":1,"Total":3,"total":4}`, `{"k":2,"other":{"Total":5}}`, `{"k":3,"to_tal":6}`} {
			e.publish("events", k, record, row)
		}
		e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + "CREATE TABLE t (k INT, total INT, PRIMARY KEY (k) NOT ENFORCED) " +
			"WITH ('connector' = 'topic', 'topic' = 'events', 'format' = '" + format + "'); CREATE MATERIALIZED VIEW v AS SELECT * FROM t"}, nil)
		e.untilDeadLetters(2)
		e.until("SELECT * FROM v", []string{"[1,4]", "[2,null]"})
	}
}
