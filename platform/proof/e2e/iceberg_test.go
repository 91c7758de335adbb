package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
)

// The HAVING clause makes the query delete rows as well as update them.
const icebergSQL = `SET 'execution.checkpointing.interval' = '200 ms';
SET 'parallelism.default' = '3';
CREATE TABLE numbers (k BIGINT NOT NULL, n BIGINT) WITH ('connector' = 'kafka', 'properties.bootstrap.servers' = '%s', 'topic-pattern' = '%s-\d+',
  'scan.topic-partition-discovery.interval' = '100 ms', 'format' = 'json');
CREATE TABLE totals (k BIGINT, total BIGINT, PRIMARY KEY (k) NOT ENFORCED)
WITH ('connector' = 'iceberg', 'path' = '%s', 'commit_interval' = '0s', 'snapshot_retention' = '1s', 'write.upsert.enabled' = 'true');
INSERT INTO totals SELECT k, SUM(n) FROM numbers GROUP BY k HAVING MOD(SUM(n), 3) <> 0;
`

// Each new topic sorts before the earlier ones, so that the index of every partition changes.
func TestTopicsOfAPatternAreAggregatedIntoIcebergThroughKills(t *testing.T) {
	testseed.SkipUnlessFull(t)
	broker, w := kafkatest.Shared(t), alone(t)
	prefix, table, file := fmt.Sprint("lake", time.Now().UnixNano()), filepath.Join(t.TempDir(), "totals"), filepath.Join(t.TempDir(), "totals.sql")
	if err := os.WriteFile(file, fmt.Appendf(nil, icebergSQL, broker.Address, prefix, table), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := w.setup.Weir(t.Context(), nil, "pipeline", "apply", file); err != nil {
		t.Fatal(err)
	}
	c, totals, fed := broker.Client(t), make([]int, 100), 0
	var topics []string
	addTopic := func() {
		topics = append(topics, fmt.Sprint(prefix, "-", 99-len(topics)))
		if err := broker.Make(t.Context(), topics[len(topics)-1], 2); err != nil {
			t.Fatal(err)
		}
	}
	feed := func() {
		var records []*kgo.Record
		for i := range 30 {
			fed++
			k := fed * 7 % len(totals)
			totals[k] += fed
			records = append(records, &kgo.Record{Topic: topics[fed%len(topics)], Partition: int32(i / 15), Value: fmt.Appendf(nil, `{"k":%d,"n":%d}`, k, fed)})
		}
		if err := c.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	const patience = 2 * time.Minute
	for _, place := range []string{failpoint.SinkPrepared, failpoint.SinkBeforePublish, failpoint.SinkChunkPublished, failpoint.SinkAckLost, failpoint.SinkPublished} {
		w.process.Kill()
		p, err := w.setup.Start(t.Context(), failpoint.EnvVar+"="+place+":5:kill")
		if w.process = p; err != nil && p == nil {
			t.Fatal(err)
		}
		addTopic()
		for ctx, dead := within(t, patience), false; !dead; {
			feed()
			select {
			case <-p.Ended():
				dead = true
			case <-ctx.Done():
				t.Fatalf("the server did not reach %s", place)
			case <-time.After(200 * time.Millisecond):
			}
		}
		if !p.Killed() {
			t.Fatalf("the server exited by itself at %s", place)
		}
	}
	var err error
	if w.process, err = w.setup.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	addTopic()
	feed()
	want := "k,total\n"
	for k, total := range totals {
		if total%3 != 0 {
			want += fmt.Sprintf("%d,%d\n", k, total)
		}
	}
	query := fmt.Sprintf("CREATE TEMPORARY TABLE lake WITH ('connector' = 'iceberg', 'path' = '%s'); SELECT * FROM lake ORDER BY k;", table)
	for ctx := within(t, patience); ; time.Sleep(500 * time.Millisecond) {
		got, err := w.setup.Weir(t.Context(), strings.NewReader(query), "sql", "-o", "csv") // fails if its snapshot expires
		if got == want {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("got\n%s\nwant\n%s\nerror: %v", got, want, err)
		}
	}
}
