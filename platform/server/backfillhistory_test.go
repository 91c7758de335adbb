package server

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

const countedAccounts = "CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM accounts;"

// requiresConsent checks that a script is rejected both without a flag and with --backfill.
func (e *editing) requiresConsent(script, reason string) {
	e.t.Helper()
	if _, err := e.apply(&weirv1.ApplyPipelineRequest{File: script}, nil); connect.CodeOf(err) != connect.CodeFailedPrecondition {
		e.t.Fatalf("without a flag, apply returned %v", err)
	}
	if _, err := e.apply(&weirv1.ApplyPipelineRequest{File: script, Backfill: true}, nil); err == nil || !strings.Contains(err.Error(), reason) {
		e.t.Fatalf("got %v, want an error that contains %q", err, reason)
	}
}

// The previous query cannot reproduce the rows of a sink after another pipeline has rebuilt its input.
func TestABackfillFromARebuiltTopicRequiresConsent(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events", "accounts")
	e.publish("events", 1, `{"k":1,"v":5}`)
	produce := func(offset int, backfill bool) {
		script := fmt.Sprintf("SET 'pipeline.name' = 'producer'; SET 'execution.checkpointing.interval' = '50 ms'; %s%s INSERT INTO accounts SELECT k + %d, v FROM events", eventsTable, topicAccounts, offset)
		request := &weirv1.ApplyPipelineRequest{File: script, Backfill: backfill}
		_, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(request))
		if request.Cascade = strings.Contains(fmt.Sprint(err), "would keep the results of the old records"); request.Cascade {
			_, err = e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(request))
		}
		if err != nil || request.Cascade != backfill {
			t.Fatalf("got %v; --cascade was required: %t", err, request.Cascade)
		}
		e.until(topicAccounts+"SELECT id FROM accounts", []string{fmt.Sprintf("[%d]", 1+offset)})
	}
	produce(1, false)
	script := editingSettings + topicAccounts + e.sinkTables() + "INSERT INTO database_table SELECT id, balance, 0 FROM accounts;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilSink("database_table", []string{"[2,5,0]"})
	produce(2, true)
	e.requiresConsent(script+countedAccounts, "was rebuilt")
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script + countedAccounts, Backfill: true, AllowDroppedState: true}, nil)
	e.untilSink("database_table", []string{"[2,5,0]", "[3,5,0]"})
}

func TestABackfillFromACompactedKafkaTopicRequiresConsent(t *testing.T) {
	t.Parallel()
	e, broker := startEditing(t), kafkatest.Shared(t)
	topic, client := broker.Topic(t, 1), broker.Client(t)
	admin := kadm.NewClient(client)
	if _, err := admin.AlterTopicConfigs(e.ctx, []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, topic); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(e.ctx, &kgo.Record{Topic: topic, Key: []byte("1"), Value: []byte(`{"id":1}`)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	script := editingSettings + fmt.Sprintf("CREATE TABLE accounts (id INT) WITH ('connector' = 'kafka', 'brokers' = '%s', 'topic' = '%s', 'format' = 'json');", broker.Address, topic) + countedAccounts
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM n", []string{"[1]"})
	e.requiresConsent(script+"CREATE MATERIALIZED VIEW ids AS SELECT id FROM accounts;", "is compacted")

	keyed := strings.NewReplacer("id INT", "id INT PRIMARY KEY NOT ENFORCED", "'json'", "'json', 'key_format' = 'raw'", countedAccounts, "").Replace(script) +
		"CREATE MATERIALIZED VIEW n AS SELECT COUNT(*) AS n FROM TO_CHANGELOG(input => TABLE accounts);"
	e = startEditing(t)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: keyed}, nil)
	e.until("SELECT * FROM n", []string{"[1]"})
	e.mustReject(&weirv1.ApplyPipelineRequest{File: keyed, Backfill: true}, "is compacted")
}

func TestABackfillReportsThatSavepointsCanNoLongerBeRestored(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "accounts")
	e.publish("accounts", 1, `{"id":1}`)
	script := editingSettings + topicAccounts + countedAccounts
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM n", []string{"[1]"})
	savepoints := weirv1connect.NewSavepointServiceClient(http.DefaultClient, e.url)
	if _, err := savepoints.CreateSavepoint(e.ctx, connect.NewRequest(&weirv1.CreateSavepointRequest{Pipeline: "p"})); err != nil {
		t.Fatal(err)
	}
	const warning = "cannot select the existing savepoints"
	script += "CREATE MATERIALIZED VIEW ids AS SELECT id FROM accounts;"
	if diff, err := e.pipelines.DiffPipeline(e.ctx, connect.NewRequest(&weirv1.DiffPipelineRequest{File: script})); err != nil || !strings.Contains(fmt.Sprint(diff.Msg.GetGraph()), warning) {
		t.Errorf("diff returned %v, %v", diff, err)
	}
	if warnings := fmt.Sprint(e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil).GetWarnings()); !strings.Contains(warnings, warning) {
		t.Errorf("the warnings are %s", warnings)
	}
	_, err := savepoints.RestorePipeline(e.ctx, connect.NewRequest(&weirv1.RestorePipelineRequest{Pipeline: "p", At: timestamppb.Now(), DryRun: true}))
	if err == nil || !strings.Contains(err.Error(), "before it was backfilled") {
		t.Errorf("restore returned %v", err)
	}
}

// groupedCDC runs an aggregation of a PostgreSQL table into a keyed sink. The returned script declares its column v as given.
func groupedCDC(t *testing.T, moreOptions ...string) (e *editing, alter func(statements string), script func(column, columnType string) string) {
	db := postgresForCDC(t)
	e = startEditing(t)
	table := db.Table(t, "id INT PRIMARY KEY, k INT, v INT")
	alter = func(statements string) { db.Exec(t, strings.ReplaceAll(statements, "$t", table)) }
	alter("INSERT INTO $t VALUES (1, 1, 1), (2, 2, 2)")
	options := e.databaseOptions("postgres-cdc", db.URL(), postgrestest.Admin, postgrestest.Password, table)
	script = func(column, columnType string) string {
		return editingSettings + e.sinkTables() + fmt.Sprintf(`CREATE TABLE t (id INT, k INT, %s %s, PRIMARY KEY (id) NOT ENFORCED) WITH (%s);
INSERT INTO database_table SELECT k, SUM(CAST(%[1]s AS BIGINT)), COUNT(*) FROM t GROUP BY k;`, column, columnType, strings.Join(append(moreOptions, options), ", "))
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script("v", "INT")}, nil)
	e.untilSink("database_table", []string{"[1,1,1]", "[2,2,1]"})
	return e, alter, script
}

// untilStatus waits until the status of a pipeline satisfies a condition.
func (e *editing) untilStatus(name string, done func(*weirv1.Pipeline) bool) {
	e.t.Helper()
	for start, last := time.Now(), (*weirv1.Pipeline)(nil); !done(last); pause(start) {
		got, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: name}))
		if err != nil {
			e.t.Fatalf("%v; last status: %v", err, last)
		}
		last = got.Msg.GetStatus().GetPipeline()
	}
}

// The sink contains the group of a row whose update became a dead letter. No snapshot contains that group.
func TestABackfillAfterCDCDeadLettersDoesNotFinishSilently(t *testing.T) {
	t.Parallel()
	e, alter, script := groupedCDC(t)
	alter("ALTER TABLE $t ALTER v TYPE BIGINT; UPDATE $t SET v = 5000000000, k = 2 WHERE id = 1")
	eventually(t, "the update is a dead letter", func() bool {
		listed, err := e.pipelines.ListDeadLetters(e.ctx, connect.NewRequest(&weirv1.ListDeadLettersRequest{Name: "p"}))
		return err == nil && listed.Msg.GetTotal() > 0
	})
	widened := script("v", "BIGINT")
	e.requiresConsent(widened, "became dead letters")
	eventually(t, "a backfill starts after the dead letters are deleted", func() bool {
		_, err := e.pipelines.DeleteDeadLetters(e.ctx, connect.NewRequest(&weirv1.DeleteDeadLettersRequest{Name: "p", UpTo: math.MaxInt64}))
		if err == nil {
			_, err = e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: widened, Backfill: true}))
		}
		return err == nil
	})
	e.untilStatus("p-next", func(p *weirv1.Pipeline) bool { return strings.Contains(p.GetError(), "5000000000") })
	for _, name := range []string{"p-next", "p"} {
		e.stop(name)
		if _, err := e.pipelines.DeletePipeline(e.ctx, connect.NewRequest(&weirv1.DeletePipelineRequest{Name: name})); err != nil {
			t.Fatal(err)
		}
	}
	e.untilSlots(0)
}

func (e *editing) stop(name string) {
	e.t.Helper()
	if _, err := e.pipelines.StopPipeline(e.ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: name})); err != nil {
		e.t.Fatal(err)
	}
	e.untilStatus(name, func(p *weirv1.Pipeline) bool { return p.GetState() == "stopped" })
}

func TestAnUpdateAfterARenamedColumnWarnsOfDeletedRows(t *testing.T) {
	t.Parallel()
	e, alter, script := groupedCDC(t)
	alter("ALTER TABLE $t RENAME v TO w; UPDATE $t SET w = 3")
	e.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetState() == "failed" })
	answer := e.mustApply(&weirv1.ApplyPipelineRequest{File: script("w", "INT"), AllowDroppedState: true}, nil)
	if warnings := fmt.Sprint(answer.GetWarnings()); !strings.Contains(warnings, "keeps the rows that were deleted") {
		t.Errorf("the warnings are %s", warnings)
	}
}
