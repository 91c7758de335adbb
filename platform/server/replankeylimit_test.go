package server

import (
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestAReplanDoesNotRetractRowsThatExceededTheKeyLimit(t *testing.T) {
	t.Parallel()
	for _, deletes := range []bool{false, true} {
		r := startIncompleteRig(t)
		const script = editingSettings + `CREATE TABLE events (s STRING) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'changelog-json');
CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) AS n, COUNT(DISTINCT s) AS d FROM events;`
		change := func(op string, size int) {
			r.publish("events", 0, `{"op":%q,"data":{"s":%q}}`, op, strings.Repeat("x", size))
		}
		r.mustApply(&weirv1.ApplyPipelineRequest{File: script + "SET 'pipeline.plan-version' = '2';"}, nil)
		change("+I", 5000)
		change("+I", 1)
		r.until("SELECT * FROM v", []string{"[1,1]"})
		if r.untilDeadLetters(1); deletes {
			r.cli("deadletter", "delete", "p", "--up-to", "999999999")
		}
		r.mustApply(&weirv1.ApplyPipelineRequest{File: script, Replan: true}, nil)
		r.until("SELECT * FROM v", []string{"[2,2]"})
		change("-D", 5000)
		r.until("SELECT * FROM v", []string{"[1,1]"})
	}
}
