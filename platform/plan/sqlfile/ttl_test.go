package sqlfile_test

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/changelognormalize"
)

func TestUnchangedUpsertsAreForwardedIfStateExpires(t *testing.T) {
	const (
		table = "CREATE TABLE t (id INT, v INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 't', 'format' = 'json');"
		ttl   = "SET 'table.exec.state.ttl' = '1 h';"
		view  = "CREATE MATERIALIZED VIEW v AS SELECT * FROM t"
	)
	for script, want := range map[string]bool{
		view:       false,
		ttl + view: true,
		"SET 'pipeline.plan-version' = '1';" + ttl + view:                    false,
		"SELECT /*+ STATE_TTL('t' = '1 h') */ v, COUNT(*) FROM t GROUP BY v": true,
	} {
		_, o, found := graphOf(t, table+script, 1).Operator("table.t")
		var c changelognormalize.Config
		if !found || json.Unmarshal(o.Config, &c) != nil || c.ForwardUnchanged != want {
			t.Errorf("%s: operator %+v, want ForwardUnchanged = %t", script, o, want)
		}
	}
}
