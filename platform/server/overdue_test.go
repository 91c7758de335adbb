package server

import (
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestARowThatIsLateBecauseItsPartitionWasIdleIsADeadLetter(t *testing.T) {
	t.Parallel()
	r := startIncompleteRig(t)
	r.cli("topic", "create", "sales", "--partitions", "2")
	r.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + `
CREATE TABLE sales (ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'sales');
CREATE MATERIALIZED VIEW w AS SELECT window_start, COUNT(*) AS n FROM TABLE(TUMBLE(TABLE sales, DESCRIPTOR(ts), INTERVAL '10' MINUTE))
GROUP BY window_start, window_end;`}, nil)
	const row, busy, quiet = `{"ts":"2020-01-01 00:%02d:00"}`, 0, 1 // keys of different partitions
	r.publish("sales", busy, row, 1)
	r.publish("sales", busy, row, 15)
	r.until("SELECT n FROM w", []string{"[1]"})

	r.publish("sales", busy, row, 2) // out of order
	r.await("w=0/1/0")
	r.publish("sales", quiet, row, 3)
	r.publish("sales", quiet, row, 12) // behind the watermark, but its window is open
	r.await("w=1/1/0")
	r.publish("sales", quiet, row, 25)
	r.publish("sales", busy, row, 25)
	r.until("SELECT n FROM w", []string{"[1]", "[2]"})
	r.untilDeadLetters(1)
}
