package mysql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestGlobalDefaultsDoNotChangeRows(t *testing.T) {
	s := mysqltest.Shared(t)
	const definition = "n bigint PRIMARY KEY, s text"
	from, to := s.Table(t, definition), s.Table(t, definition)
	s.Exec(t, "INSERT INTO "+from+" VALUES (1, 'é'), (2, 'b'), (3, 'c')")
	at := server(t)
	at.User = "user_" + from // init_connect does not apply to administrators
	s.Exec(t, fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s'; GRANT ALL ON %s.* TO %[1]s; GRANT REPLICATION SLAVE, REPLICATION CLIENT, RELOAD ON *.* TO %[1]s", at.User, mysqltest.Password, mysqltest.Database))
	admin := server(t)
	c, err := admin.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.hangUp()
	run := func(sql string) {
		if _, err := c.run(t.Context(), sql); err != nil {
			t.Errorf("%s: %v", sql, err)
		}
	}
	timeout := "max_execution_time"
	if s.Maria() {
		timeout = "max_statement_time"
	}
	defer run("SET GLOBAL init_connect = ''")
	run("SET GLOBAL init_connect = " + text("SET NAMES latin1, sql_select_limit = 1, max_join_size = 1, sql_safe_updates = 1, autocommit = 0, completion_type = 'RELEASE', "+
		"sql_mode = 'ANSI', time_zone = '+09:00', "+timeout+" = 3600; SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED"))

	run("START TRANSACTION")
	run("INSERT INTO " + from + " VALUES (0, 'uncommitted')")
	d, err := at.infer(t.Context(), Name(from))
	if err != nil || d.Columns.Len() != 2 {
		t.Fatalf("got the columns %v and error %v", d.Columns, err)
	}
	rows := []string{`{"n":1,"s":"é"}`, `{"n":2,"s":"b"}`, `{"n":3,"s":"c"}`}
	scan := databasetest.Follow(t, NewScan(ScanConfig{Server: at, Table: Name(from), Schema: databasetest.Schema, Splits: 1}), nil)
	databasetest.Same(t, scan.Take(3), strings.Fields("+"+strings.Join(rows, " +")))
	run("ROLLBACK")

	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Server: at, Table: Name(from)}), nil)
	replica := databasetest.Replica{}
	replica.Await(f, rows...)
	run("DELETE FROM " + from + " WHERE n = 3")
	replica.Await(f, rows[:2]...)

	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		sink := sinkOf(t, SinkConfig{Server: at, Table: Name(to), Key: []string{"n"}, Guarantee: guarantee, Marks: Name("marks_" + to)})
		databasetest.Put(t, sink, 1, databasetest.Made(t, databasetest.Schema, rows...))
		databasetest.Put(t, sink, 2, databasetest.Made(t, databasetest.Schema, `-{"n":3}`))
		databasetest.Same(t, s.Rows(t, "SELECT * FROM "+to+" ORDER BY n"), []string{"1 é", "2 b"})
		run("DELETE FROM " + to)
	}

	reader, err := at.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer reader.hangUp()
	if got, err := reader.all(t.Context(), "SELECT @@"+timeout+" = 0, @@autocommit = 1"); err != nil || fmt.Sprintf("%s", got) != "[[1 1]]" {
		t.Errorf("got the settings %s and error %v", got, err)
	}
}
