package server

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// postgresCatalog returns the statement that creates the catalog c.
func (e *editing) postgresCatalog(db *postgrestest.Server, moreOptions string) string {
	_, options, _ := strings.Cut(e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, ""), ", ")
	options, _, _ = strings.Cut(options, ", 'table'")
	return "CREATE CATALOG c WITH ('type' = 'postgres', " + options + moreOptions + ");\n"
}

func (e *editing) untilPostgresRows(db *postgrestest.Server, table string, want ...string) {
	e.t.Helper()
	eventually(e.t, fmt.Sprintf("%s contains %q", table, want), func() bool { return slices.Equal(db.Rows(e.t, "SELECT * FROM "+table+" ORDER BY 1"), want) })
}

func (e *editing) untilPendingRows(shown bool) {
	e.t.Helper()
	eventually(e.t, fmt.Sprint("the status shows pending rows: ", shown), func() bool {
		got, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "p"}))
		return err == nil && strings.Contains(fmt.Sprint(got.Msg.GetStatus().GetWarnings()), "pending rows") == shown
	})
}

func TestPendingRowsSurviveABackfill(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	e := startEditing(t)
	parents, children, parentCopy := db.Table(t, "id INT PRIMARY KEY"), db.Table(t, "id INT PRIMARY KEY, parent INT"), db.Table(t, "id INT PRIMARY KEY")
	childCopy := db.Table(t, "id INT PRIMARY KEY, parent INT REFERENCES "+parentCopy)
	db.Exec(t, "INSERT INTO "+children+" VALUES (1, 7), (2, 8)")
	script := editingSettings + e.postgresCatalog(db, "") +
		fmt.Sprintf("INSERT INTO c.public.%s SELECT * FROM c.public.%s; INSERT INTO c.public.%s SELECT * FROM c.public.%s", childCopy, children, parentCopy, parents)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.untilPendingRows(true)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script + " WHERE id > 0", Backfill: true}, nil)
	db.Exec(t, "INSERT INTO "+parents+" VALUES (7)")
	db.Exec(t, "INSERT INTO "+parentCopy+" VALUES (8)") // by another writer
	e.untilPostgresRows(db, childCopy, "1 7", "2 8")
	e.untilPendingRows(false)
}

func TestPendingRowsEndWithTheErrorPolicy(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	const bounded, fail, timeout = "SET 'execution.runtime-mode' = 'batch';", "SET 'pipeline.errors' = 'fail';", ", 'conflict_timeout' = '1ms'"
	for _, c := range []struct{ settings, options, state string }{
		{"", timeout, "running"}, {fail, timeout, "failed"}, {bounded, "", "finished"}, {bounded + fail, "", "failed"},
	} {
		e := startEditing(t)
		parent, source := db.Table(t, "id INT PRIMARY KEY"), db.Table(t, "id INT PRIMARY KEY")
		child := db.Table(t, "id INT PRIMARY KEY REFERENCES "+parent)
		db.Exec(t, "INSERT INTO "+source+" VALUES (1)")
		script := editingSettings + c.settings + e.postgresCatalog(db, c.options) + fmt.Sprintf("INSERT INTO c.public.%s SELECT * FROM c.public.%s", child, source)
		if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: script})); err != nil {
			t.Fatal(err)
		}
		e.untilStatus("p", func(p *weirv1.Pipeline) bool {
			return p.GetState() == c.state && (c.state != "failed" || strings.Contains(p.GetError(), "foreign key"))
		})
		if c.state == "failed" {
			db.Exec(t, "INSERT INTO "+parent+" VALUES (1)")
			if _, err := e.pipelines.ResumePipeline(e.ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "p"})); err != nil {
				t.Fatal(err)
			}
			e.untilPostgresRows(db, child, "1")
			continue
		}
		eventually(t, "the orphan is a dead letter", func() bool {
			listed, err := e.pipelines.ListDeadLetters(e.ctx, connect.NewRequest(&weirv1.ListDeadLettersRequest{Name: "p"}))
			return err == nil && listed.Msg.GetTotal() > 0
		})
	}
}

func TestPendingRowsAreDiscardedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	e := startEditing(t, "events")
	parent := db.Table(t, "id INT PRIMARY KEY")
	child, other := db.Table(t, "id INT PRIMARY KEY REFERENCES "+parent), db.Table(t, "id INT")
	const events = "CREATE TABLE events (id INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');"
	script := func(options string, tables ...string) *weirv1.ApplyPipelineRequest {
		file := editingSettings + e.postgresCatalog(db, options) + events
		for _, table := range tables {
			file += "INSERT INTO c.public." + table + " SELECT id FROM events;"
		}
		return &weirv1.ApplyPipelineRequest{File: file}
	}
	e.mustApply(script("", child, other), nil)
	e.publish("events", 0, `{"id":1}`)
	e.publish("events", 0, `{"id":2}`)
	e.untilPostgresRows(db, other, "1", "2")

	for name, r := range map[string]*weirv1.ApplyPipelineRequest{
		"remove the sink": script("", other), "change checkpoint_table": script(", 'checkpoint_table' = '"+other+"_marks'", child, other),
	} {
		if _, err := e.apply(r, nil); err == nil || !strings.Contains(err.Error(), "2 pending rows of sink") {
			t.Fatalf("%s: %v", name, err)
		}
	}
	e.mustApply(script(", 'conflict_timeout' = '2h'", child, other), nil)
	expectFailure(t, e.url, "2 pending rows of sink", "pipeline", "delete", "p")
	db.Exec(t, "INSERT INTO "+parent+" VALUES (1)")
	e.untilPostgresRows(db, child, "1")
	expectFailure(t, e.url, "1 pending row of sink", "pipeline", "delete", "p")
	accepted := script("", other)
	accepted.AllowDroppedState = true
	e.mustApply(accepted, nil)
	if _, stderr, exit := weir(t, e.url, "pipeline", "delete", "p"); exit != 0 {
		t.Errorf("deleting a pipeline without pending rows: %s", stderr)
	}
}

func TestDroppingAPipelineWithPendingRowsRequiresCascade(t *testing.T) {
	t.Parallel()
	db := postgresForCDC(t)
	e := startEditing(t, "events")
	child := db.Table(t, "id INT PRIMARY KEY REFERENCES "+db.Table(t, "id INT PRIMARY KEY"))
	define := func(sql string) error {
		_, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, e.url).DefineTables(e.ctx, connect.NewRequest(&weirv1.DefineTablesRequest{Sql: sql}))
		return err
	}
	if err := define("CREATE PERSISTENT TABLE source (id INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');" +
		"CREATE PERSISTENT TABLE child (id INT, PRIMARY KEY (id) NOT ENFORCED) WITH (" + e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, child) + ");" +
		"CREATE PIPELINE p AS INSERT INTO child SELECT id FROM source"); err != nil {
		t.Fatal(err)
	}
	e.publish("events", 0, `{"id":1}`)
	e.untilPendingRows(true)
	if err := define("DROP PIPELINE p"); err == nil || !strings.Contains(err.Error(), "1 pending row of sink") {
		t.Fatalf("without CASCADE: %v", err)
	}
	if err := define("DROP PIPELINE p CASCADE"); err != nil {
		t.Fatal(err)
	}
	expectFailure(t, e.url, "no such pipeline", "pipeline", "status", "p")
}

func TestAProjectKeepsTheRowsThatBecomePendingAtItsDrop(t *testing.T) {
	t.Parallel()
	db, dir := postgresForCDC(t), t.TempDir()
	e := startEditing(t, "events")
	child := db.Table(t, "id INT PRIMARY KEY REFERENCES "+db.Table(t, "id INT PRIMARY KEY"))
	os.WriteFile(filepath.Join(dir, "p.sql"), []byte("SET 'execution.checkpointing.interval' = '1 h'; SET 'pipeline.sleep' = 'never';"+
		"CREATE TEMPORARY TABLE source (id INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');"+
		"CREATE TEMPORARY TABLE child (id INT, PRIMARY KEY (id) NOT ENFORCED) WITH ("+e.databaseOptions("postgres", db.URL(), postgrestest.Admin, postgrestest.Password, child)+");"+
		"INSERT INTO child SELECT id FROM source"), 0o600)
	apply := func(files string) string {
		os.WriteFile(filepath.Join(dir, "weir-project.yaml"), []byte("project: shop\nfiles: ["+files+"]"), 0o600)
		stdout, stderr, _ := weir(t, e.url, "apply", dir)
		return stdout + stderr
	}
	t.Log(apply("p.sql"))
	if _, stderr, exit := weir(t, e.url, "savepoint", "create", "p"); exit != 0 { // the first checkpoint ignores the interval
		t.Fatal(stderr)
	}
	e.publish("events", 0, `{"id":1}`)
	eventually(t, "the sink has the row", func() bool {
		got, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "p"}))
		return err == nil && slices.ContainsFunc(got.Msg.GetStatus().GetOperators(), func(o *weirv1.OperatorStatus) bool { return o.GetRecordsIn() > 0 })
	})
	if out := apply(""); !strings.Contains(out, "cannot delete pipeline p, because that would discard 1 pending row") { // the final checkpoint makes it pending
		t.Fatal(out)
	}
	expectFailure(t, e.url, "1 pending row of sink", "pipeline", "delete", "p")
	if _, stderr, exit := weir(t, e.url, "pipeline", "delete", "p", "--accept-data-loss"); exit != 0 {
		t.Fatal(stderr)
	}
}
