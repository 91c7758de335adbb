package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/redis/redistest"
)

func (e *editing) untilFailedWith(text string) {
	e.t.Helper()
	e.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetState() == "failed" })
	if status := e.describe("p").String(); !strings.Contains(status, text) {
		e.t.Fatalf("the status lacks %q: %s", text, status)
	}
}

func TestAForwardedKafkaChangelogWithoutKeysRequiresOnePartition(t *testing.T) {
	t.Parallel()
	e, broker := startEditing(t, "out"), kafkatest.Shared(t)
	topic, client := broker.Topic(t, 2), broker.Client(t)
	produce := func(partition int32, op string, id int) {
		record := &kgo.Record{Topic: topic, Partition: partition, Value: fmt.Appendf(nil, `{"op":%q,"data":{"id":%d}}`, op, id)}
		if err := client.ProduceSync(e.ctx, record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	const out = "CREATE TABLE o (id INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'out', 'format' = 'json');"
	produce(1, "+I", 1)
	produce(1, "+I", 2)
	produce(1, "-D", 1)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + out + fmt.Sprintf(`
CREATE TABLE changes (id INT) WITH ('connector' = 'kafka', 'brokers' = '%s', 'topic' = '%s', 'format' = 'changelog-json');
INSERT INTO o SELECT id FROM changes;`, broker.Address, topic)}, nil)
	e.until(out+"SELECT id FROM o", []string{"[2]"})
	produce(0, "-D", 2)
	e.untilFailedWith("has no record key")
}

func TestAnUpsertSinkFailsAfterKafkaPartitionsWereAdded(t *testing.T) {
	t.Parallel()
	e, broker := startEditing(t, "events"), kafkatest.Shared(t)
	topic, admin := broker.Topic(t, 1), kadm.NewClient(broker.Client(t))
	out := fmt.Sprintf(`CREATE TABLE o (k INT, n BIGINT, PRIMARY KEY (k) NOT ENFORCED)
WITH ('connector' = 'upsert-kafka', 'brokers' = '%s', 'topic' = '%s', 'bounded' = 'true', 'key.format' = 'json', 'value.format' = 'json');`, broker.Address, topic)
	e.publish("events", 1, `{"k":1,"v":5}`)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + eventsTable + out + "INSERT INTO o SELECT k, COUNT(*) FROM events GROUP BY k;"}, nil)
	e.until(out+"SELECT * FROM o", []string{"[1,1]"})
	e.stop("p")
	if _, err := admin.UpdatePartitions(e.ctx, 3, topic); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the topic has three partitions", func() bool {
		all, err := kadm.NewClient(broker.Client(t)).ListTopics(e.ctx, topic)
		return err == nil && len(all[topic].Partitions) == 3
	})
	e.publish("events", 1, `{"k":1,"v":5}`)
	if err := e.setDesired("p", "running"); err != nil {
		t.Fatal(err)
	}
	e.untilFailedWith("from 1 to 3")
}

func TestARedisLookupRejectsAMisnamedField(t *testing.T) {
	t.Parallel()
	e, redis := startEditing(t, "events"), redistest.Shared(t)
	redis.Ask(t, "HSET", "user:1", "firstName", "Ada")
	redis.Ask(t, "HSET", "user:2", "first_name", "Emmy")
	redis.Ask(t, "HSET", "user:3", "city", "Oslo")
	server, _, _ := strings.Cut(e.databaseOptions("redis", "redis://"+redis.Address(), "default", redistest.Password, ""), ", 'table'")
	for k := range 3 {
		e.publish("events", k, `{"k":%d}`, k+1)
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + fmt.Sprintf(`
CREATE TABLE events (k INT, at AS PROCTIME()) WITH ('connector' = 'topic', 'topic' = 'events');
CREATE TABLE users (id INT, first_name STRING, PRIMARY KEY (id) NOT ENFORCED) WITH (%s, 'hash_prefix' = 'user:');
CREATE MATERIALIZED VIEW names AS SELECT k, first_name FROM events JOIN users FOR SYSTEM_TIME AS OF events.at ON k = id;`, server)}, nil)
	e.until("SELECT * FROM names", []string{`[2,"Emmy"]`, `[3,null]`})
	e.untilDeadLetters(1)
}

func TestAWatchedFileThatMovesToAnotherSplitIsNotCountedTwice(t *testing.T) {
	t.Parallel()
	e, dir := startEditing(t), t.TempDir()
	const files = 20 // some of them move to another split
	name := func(i int) string { return filepath.Join(dir, fmt.Sprint(i)) }
	for i := range files {
		if err := os.WriteFile(name(i), fmt.Appendf(nil, "{\"id\":%d}\n", i), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := func(splits int) string {
		return editingSettings + fmt.Sprintf(`SET 'parallelism.default' = '2';
CREATE TABLE accounts (id INT) WITH ('connector' = 'file', 'path' = '%s', 'format' = 'json', 'watch' = '20 ms', 'min_file_age' = '0 s', 'splits' = '%d');`, dir, splits) + countedAccounts
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script(4)}, nil)
	e.until("SELECT * FROM n", []string{"[20]"})
	for i := range files {
		if err := os.Rename(name(i), name(files+i)); err != nil {
			t.Fatal(err)
		}
	}
	e.untilFailedWith("by another split")
	if err := os.WriteFile(name(99), []byte("{\"id\":99}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	e.applyAndResume(script(1))
	e.until("SELECT * FROM n", []string{"[21]"})
}
