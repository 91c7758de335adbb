package server

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/twmb/franz-go/pkg/kgo"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// account is a row of the sources in these tests.
type account struct{ id, balance int }

// backfillSource is an external system from which a pipeline reads accounts.
type backfillSource struct {
	options string // of the table
	updates bool   // it has a primary key, and rows are updated and deleted
	bounded bool
	write   func(a account) // a negative balance deletes the row
}

func fileSource(e *editing, watch bool) backfillSource {
	dir, files := filepath.Join(e.dir, "in"), 0
	if err := os.Mkdir(dir, 0o755); err != nil {
		e.t.Fatal(err)
	}
	s := backfillSource{options: fmt.Sprintf("'connector' = 'file', 'path' = '%s/', 'format' = 'json'", dir), bounded: !watch}
	if watch {
		s.options += ", 'watch' = '100 ms', 'min_file_age' = '0 s'"
	}
	s.write = func(a account) {
		files++
		draft := filepath.Join(e.dir, "draft")
		err := os.WriteFile(draft, fmt.Appendf(nil, `{"id":%d,"balance":%d}`+"\n", a.id, a.balance), 0o644)
		if err = cmp.Or(err, os.Rename(draft, filepath.Join(dir, fmt.Sprintf("%d.json", files)))); err != nil {
			e.t.Fatal(err)
		}
	}
	return s
}

func kafkaSource(e *editing) backfillSource {
	broker := kafkatest.Shared(e.t)
	topic, client := broker.Topic(e.t, 2), broker.Client(e.t)
	return backfillSource{
		options: fmt.Sprintf("'connector' = 'kafka', 'brokers' = '%s', 'topic' = '%s', 'format' = 'json'", broker.Address, topic),
		write: func(a account) {
			record := &kgo.Record{Topic: topic, Partition: int32(a.id % 2), Value: fmt.Appendf(nil, `{"id":%d,"balance":%d}`, a.id, a.balance)}
			if err := client.ProduceSync(e.ctx, record).FirstErr(); err != nil {
				e.t.Fatal(err)
			}
		},
	}
}

// databaseOptions stores a password as a secret, and returns the options of a database table.
func (e *editing) databaseOptions(kind, url, user, password, table string) string {
	secret := &weirv1.SetSecretRequest{Name: "password", Value: []byte(password)}
	if _, err := weirv1connect.NewSecretServiceClient(http.DefaultClient, e.url).SetSecret(e.ctx, connect.NewRequest(secret)); err != nil {
		e.t.Fatal(err)
	}
	return fmt.Sprintf("'connector' = '%s', 'url' = '%s', 'username' = '%s', 'password' = '${secret:password}', 'table' = '%s'", kind, url, user, table)
}

// databaseSource captures the changes of a table. Each write is a transaction of two statements.
func databaseSource(e *editing, kind, url, user, password, table string, exec func(testing.TB, string)) backfillSource {
	return backfillSource{
		options: e.databaseOptions(kind, url, user, password, table), updates: true,
		write: func(a account) {
			insert := fmt.Sprintf("INSERT INTO %s VALUES (%d, %d);", table, a.id, a.balance)
			if a.balance < 0 {
				insert = ""
			}
			exec(e.t, fmt.Sprintf("BEGIN; DELETE FROM %s WHERE id = %d; %s COMMIT", table, a.id, insert))
		},
	}
}

const accountColumns = "id INT PRIMARY KEY, balance INT"

// A filter changes while the source is written to. The view and the sinks end up with exactly the rows of the new query.
func TestABackfillUpdatesSinksFromEveryKindOfSource(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*editing) backfillSource{
		"files":             func(e *editing) backfillSource { return fileSource(e, false) },
		"watched directory": func(e *editing) backfillSource { return fileSource(e, true) },
		"kafka":             kafkaSource,
		"postgres": func(e *editing) backfillSource {
			s := postgrestest.Shared(e.t)
			return databaseSource(e, "postgres-cdc", s.URL(), postgrestest.Admin, postgrestest.Password, s.Table(e.t, accountColumns), s.Exec)
		},
		"mysql": func(e *editing) backfillSource {
			s := mysqltest.Shared(e.t)
			return databaseSource(e, "mysql-cdc", s.URL(), mysqltest.Admin, mysqltest.Password, s.Table(e.t, accountColumns), s.Exec)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name == "postgres" {
				postgresForCDC(t)
			}
			e := startEditing(t, "changelog", "appended")
			if backfillFrom(e, open(e)); name == "postgres" {
				e.untilSlots(1) // those of the original pipeline and of its copy are dropped
			}
		})
	}
}

// untilSlots waits until the PostgreSQL server has n replication slots.
func (e *editing) untilSlots(n int) {
	e.t.Helper()
	for db := postgrestest.Shared(e.t); ; time.Sleep(50 * time.Millisecond) {
		slots := db.Rows(e.t, "SELECT slot_name FROM pg_replication_slots")
		if len(slots) == n {
			return
		}
		if e.ctx.Err() != nil {
			e.t.Fatalf("the replication slots are %v, want %d", slots, n)
		}
	}
}

func backfillFrom(e *editing, source backfillSource) {
	r, accounts, writes := rand.New(rand.NewPCG(1, 2)), map[int]int{}, 0
	write := func() {
		a := account{writes, r.IntN(100)}
		if writes++; source.updates {
			a = account{r.IntN(20), r.IntN(120) - 20}
		}
		source.write(a)
		if accounts[a.id] = a.balance; a.balance < 0 {
			delete(accounts, a.id)
		}
	}
	script := func(condition string) string {
		key, query := map[bool]string{true: ", PRIMARY KEY (id) NOT ENFORCED"}[source.updates], " SELECT id, CAST(balance AS BIGINT) AS a, CAST(0 AS BIGINT) AS b FROM accounts WHERE "+condition+";\n"
		text := editingSettings + e.sinkTables() + fmt.Sprintf("CREATE TABLE accounts (id INT, balance INT%s) WITH (%s);\n", key, source.options) +
			"CREATE MATERIALIZED VIEW v AS" + query + "INSERT INTO database_table" + query
		if source.updates {
			return text + "INSERT INTO changelog_topic" + query
		}
		return text + "INSERT INTO appended SELECT id FROM accounts;"
	}
	check := func(selects func(balance int) bool) {
		e.t.Helper()
		var rows, ids []string
		for id, balance := range accounts {
			if ids = append(ids, fmt.Sprintf("[%d]", id)); selects(balance) {
				rows = append(rows, fmt.Sprintf("[%d,%d,0]", id, balance))
			}
		}
		e.until("SELECT * FROM v", rows)
		e.untilSink("database_table", rows)
		if source.updates {
			e.untilSink("changelog_topic", rows)
		} else {
			e.untilSink("appended", ids)
		}
	}
	for range 20 {
		write()
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script("balance > 30")}, nil)
	check(func(balance int) bool { return balance > 30 })
	if source.updates { // it must not keep the original's replication slot
		savepoints := weirv1connect.NewSavepointServiceClient(http.DefaultClient, e.url)
		if _, err := savepoints.CreateSavepoint(e.ctx, connect.NewRequest(&weirv1.CreateSavepointRequest{Pipeline: "p"})); err != nil {
			e.t.Fatal(err)
		}
	}
	if source.bounded {
		write() // a file that the original pipeline has not read
		write = func() {}
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script("balance < 70"), Backfill: true}, write)
	write()
	check(func(balance int) bool { return balance < 70 })
}

const topicAccounts = "CREATE TABLE accounts (id INT, balance BIGINT) WITH ('connector' = 'topic', 'topic' = 'accounts');\n"

// A consumer that reads on through a backfill receives the rows that differ, and no others.
func TestAnExistingConsumerOfAKeyedTopicReceivesTheDifference(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "accounts", "keyed")
	for id, balance := range []int{10, 50, 90} {
		e.publish("accounts", id, `{"id":%d,"balance":%d}`, id, balance)
	}
	script := editingSettings + topicAccounts + e.sinkTables() + "INSERT INTO keyed_topic SELECT id, balance, 0 FROM accounts WHERE balance > 30;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	consumer := "SET 'pipeline.name' = 'consumer'; SET 'execution.checkpointing.interval' = '50 ms';" + e.sinkTables() + "CREATE MATERIALIZED VIEW seen AS SELECT * FROM keyed_topic;"
	if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: consumer})); err != nil {
		t.Fatal(err)
	}
	e.until("SELECT * FROM seen", []string{"[1,50,0]", "[2,90,0]"})
	e.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(script, "> 30", "< 70", 1), Backfill: true}, nil)
	e.until("SELECT * FROM seen", []string{"[0,10,0]", "[1,50,0]"})
	e.untilSink("keyed_topic", []string{"[0,10,0]", "[1,50,0]"})
	if again := e.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(script, "> 30", "< 70", 1)}, nil); !again.GetUnchanged() {
		t.Errorf("applying the file again returned %v", again)
	}
}

// One partition is empty, so the original pipeline closes the first window only because that partition is idle.
func TestAnAutomaticBackfillEmitsEachWindowOnce(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events", "appended")
	script := editingSettings + e.sinkTables() + `CREATE TABLE events (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'topic', 'topic' = 'events', 'scan.watermark.idle-timeout' = '200 ms');
INSERT INTO appended SELECT SUM(id) FROM TABLE(TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '1' HOUR)) GROUP BY window_start, window_end;`
	event := func(id int) { e.publish("events", 0, `{"id":%d,"ts":"2020-01-01 %02d:30:00"}`, id, id) }
	event(1)
	event(2)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilSink("appended", []string{"[1]"})
	answer := e.mustApply(&weirv1.ApplyPipelineRequest{File: script + "CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) AS n FROM events;"}, nil)
	if got := answer.GetDiff().GetBackfills(); !slices.Equal(got, []string{"view v"}) {
		t.Errorf("the backfilled results are %v", got)
	}
	event(3)
	e.until("SELECT n FROM v", []string{"[3]"})
	e.untilSink("appended", []string{"[1]", "[2]"})
}

func TestABackfillStopsIfHistoryIsGone(t *testing.T) {
	t.Parallel()
	e := startEditing(t)
	source := fileSource(e, true)
	source.write(account{1, 10})
	source.write(account{2, 20})
	script := editingSettings + fmt.Sprintf("CREATE TABLE accounts (id INT, balance INT) WITH (%s); CREATE MATERIALIZED VIEW ids AS SELECT id FROM accounts;", source.options)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM ids", []string{"[1]", "[2]"})
	source.write(account{3, 30}) // a checkpoint with its row lists the first file as complete
	e.until("SELECT * FROM ids", []string{"[1]", "[2]", "[3]"})
	if err := os.Remove(filepath.Join(e.dir, "in", "1.json")); err != nil {
		t.Fatal(err)
	}
	request := &weirv1.ApplyPipelineRequest{File: script + "CREATE MATERIALIZED VIEW total AS SELECT SUM(balance) AS n FROM accounts;"}
	for _, request.Backfill = range []bool{false, true} {
		if _, err := e.apply(request, nil); connect.CodeOf(err) != connect.CodeFailedPrecondition || !strings.Contains(fmt.Sprint(err), map[bool]string{false: "view total is new", true: "no longer exist"}[request.GetBackfill()]) {
			t.Errorf("with backfill %v, apply returned %v", request.GetBackfill(), err)
		}
	}
	request.AllowDroppedState = true
	if warnings := fmt.Sprint(e.mustApply(request, nil).GetWarnings()); !strings.Contains(warnings, "view ids is rebuilt from incomplete input") {
		t.Errorf("the warnings are %s", warnings)
	}
	e.until("SELECT * FROM total", []string{"[50]"})
}

// The stored rows of the table lack the new column, so its source starts over.
func TestAColumnIsAddedToAKeyedTableInPlace(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "accounts")
	e.publish("accounts", 1, `{"id":1,"balance":10,"credit":5}`)
	script := editingSettings + "CREATE TABLE accounts (id INT, balance INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'accounts'); CREATE MATERIALIZED VIEW v AS SELECT * FROM accounts;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM v", []string{"[1,10]"})
	request := &weirv1.ApplyPipelineRequest{File: strings.Replace(script, "balance INT", "balance INT, credit INT", 1), AllowDroppedState: true}
	e.mustApply(request, nil)
	e.until("SELECT * FROM v", []string{"[1,10,5]"})
	if again := e.mustApply(request, nil); !again.GetUnchanged() {
		t.Errorf("applying the file again returned %v", again)
	}
}

func TestEditsThatKeepStateNeedNoBackfill(t *testing.T) {
	t.Parallel()
	e := startEditing(t)
	source := fileSource(e, true)
	source.write(account{1, 10})
	script := editingSettings + fmt.Sprintf("CREATE TABLE accounts (id INT, balance INT) WITH (%s);", source.options) +
		"CREATE MATERIALIZED VIEW v AS SELECT id, MAX(-balance) AS low, COUNT(*) AS n, SUM(balance) AS total FROM accounts GROUP BY id;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM v", []string{"[1,-10,1,10]"})
	for i, edit := range []struct{ old, now, want string }{
		{"MAX(-balance) AS low, ", "", "[1,2,20]"},
		{"COUNT(*) AS n, SUM(balance) AS total", "SUM(balance) AS sum_, COUNT(*) AS n", "[1,30,3]"},
		{", COUNT(*) AS n", "", "[1,40]"},
	} {
		script = strings.Replace(script, edit.old, edit.now, 1)
		if answer := e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil); answer.GetPipeline().GetReplaces() != "" {
			t.Errorf("edit %d started a backfill", i)
		}
		if _, err := e.pipelines.RescalePipeline(e.ctx, connect.NewRequest(&weirv1.RescalePipelineRequest{Name: "p", Parallelism: uint32(2 + i%2)})); err != nil {
			t.Fatal(err)
		}
		source.write(account{1, 10})
		e.until("SELECT * FROM v", []string{edit.want})
	}
}

// COUNT(*) is also the row count of a group, which decides when a retraction deletes it.
func TestDroppingTheRowCountOverAnUpdatingInput(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "accounts")
	write := func(id, owner, balance int) {
		e.publish("accounts", id, `{"id":%d,"holder":%d,"balance":%d}`, id, owner, balance)
	}
	write(1, 1, 10)
	write(2, 2, 20)
	script := editingSettings + "CREATE TABLE accounts (id INT, holder INT, balance INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'accounts');" +
		"CREATE MATERIALIZED VIEW v AS SELECT holder, SUM(balance) AS total, COUNT(*) AS n FROM accounts GROUP BY holder;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM v", []string{"[1,10,1]", "[2,20,1]"})
	e.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(script, ", COUNT(*) AS n", "", 1)}, nil)
	write(3, 1, 1)
	write(2, 4, 20)
	e.until("SELECT * FROM v", []string{"[1,11]", "[4,20]"})
}
