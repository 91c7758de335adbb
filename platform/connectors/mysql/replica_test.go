package mysql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func awaitRows(t *testing.T, s *mysqltest.Server, query, want string) {
	t.Helper()
	for deadline := time.Now().Add(databasetest.Deadline); strings.Join(s.Rows(t, query), ",") != want; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s: got %q, want %s", query, s.Rows(t, query), want)
		}
	}
}

// replicate makes a server a replica from the current end of the primary's binlog.
func replicate(t *testing.T, replica, primary *mysqltest.Server) {
	status, change := "SHOW BINARY LOG STATUS", "CHANGE REPLICATION SOURCE TO GET_SOURCE_PUBLIC_KEY = 1, SOURCE_HOST = '127.0.0.1', SOURCE_PORT = %d, SOURCE_USER = '%s', "+
		"SOURCE_PASSWORD = '%s', SOURCE_LOG_FILE = '%s', SOURCE_LOG_POS = %s; START REPLICA"
	if primary.Maria() {
		status, change = "SHOW MASTER STATUS", strings.NewReplacer("REPLICATION SOURCE TO GET_SOURCE_PUBLIC_KEY = 1,", "MASTER TO", "SOURCE", "MASTER").Replace(change)
	}
	end := strings.Fields(primary.Rows(t, status)[0])
	replica.Exec(t, fmt.Sprintf(change, primary.Port, mysqltest.Admin, mysqltest.Password, end[0], end[1]))
}

func TestChangesThatABinlogOmitsStopTheSource(t *testing.T) {
	const columns = "n bigint PRIMARY KEY, s text"
	primary := mysqltest.Shared(t)
	table := primary.Table(t, columns)
	replica := mysqltest.New(t, "--server-id=2", "--log-slave-updates=OFF", "--replicate-wild-ignore-table=shop.local%")
	replica.Exec(t, fmt.Sprintf("CREATE TABLE %s (%s); CREATE TABLE local_rows (%[2]s)", table, columns))
	at := server(t)
	at.Port = replica.Port
	source, local := captureOf(t, CaptureConfig{Server: at, Table: Name(table)}), captureOf(t, CaptureConfig{Server: at, Table: "local_rows"})
	restart := func(flags ...string) {
		t.Helper()
		replica.Exec(t, "STOP REPLICA; FLUSH LOGS")
		replica.Kill()
		replica.Flags = append(replica.Flags, append(flags, "--skip-slave-start")...)
		if err := replica.Start(); err != nil {
			t.Fatal(err)
		}
	}

	// The server becomes a replica while it is being read.
	f := databasetest.Follow(t, source, nil)
	databasetest.Replica{}.CatchUp(f)
	before := f.Position()
	replicate(t, replica, primary)
	primary.Exec(t, "INSERT INTO "+table+" VALUES (1, 'a')")
	f.Fails("has replicated changes while log_")
	awaitRows(t, replica, "SELECT n FROM "+table, "1")
	_, err := source.Open(t.Context(), connector.Split{ID: changesSplit}, nil)
	databasetest.Permanent(t, err, "_updates = OFF")

	// A table that is not replicated can be read.
	own := databasetest.Follow(t, local, nil)
	replica.Exec(t, "INSERT INTO local_rows VALUES (1, 'a')")
	databasetest.Replica{}.Await(own, `{"n":1,"s":"a"}`)
	_ = own.Close()

	// After a promotion, a new snapshot is valid, but the old position is not.
	replica.Exec(t, "STOP REPLICA")
	databasetest.Follow(t, source, before).Fails("has replicated changes while log_")
	f, rows := databasetest.Follow(t, source, nil), databasetest.Replica{}
	replica.Exec(t, "INSERT INTO "+table+" VALUES (2, 'b')")
	rows.Await(f, `{"n":1,"s":"a"}`, `{"n":2,"s":"b"}`)

	// Enabling the setting does not bring the changes back, but lets a new source read the replica.
	restart("--log-slave-updates=ON")
	databasetest.Follow(t, source, before).Fails("has replicated changes while log_")
	f, rows = databasetest.Follow(t, source, nil), databasetest.Replica{}
	replicate(t, replica, primary)
	primary.Exec(t, "INSERT INTO "+table+" VALUES (3, 'c')")
	rows.Await(f, `{"n":1,"s":"a"}`, `{"n":2,"s":"b"}`, `{"n":3,"s":"c"}`)

	// A filter is added while the source is running.
	restart("--binlog-ignore-db=" + mysqltest.Database)
	f.Fails("does not write changes in database shop to the binlog")
}

func TestReplicationFilters(t *testing.T) {
	for filters, want := range map[string]bool{
		"": true, "do_db=a,shop": true, "do_db=SHOP": true, "do_db=shops": false, "ignore_db=shop": false, "ignore_db=SHOP": true, "do_db=shop ignore_db=shop": true,
		"do_table=shop.my_orders": true, "do_table=shop.other": false, "do_db=a do_table=shop.my_orders": false, "ignore_table=shop.my_orders": false,
		`wild_do_table=sh%.my\_%`: true, "wild_do_table=shop.m_": false, "wild_ignore_table=%.my%": false, "wild_ignore_table=other.%": true,
		"do_table=shop.my_orders wild_ignore_table=%.%": true,
	} {
		channel := map[string]string{}
		for filter := range strings.FieldsSeq(filters) {
			name, value, _ := strings.Cut(filter, "=")
			channel["replicate_"+name] = value
		}
		if passesFilters(channel, "shop", "my_orders") != want {
			t.Errorf("%q: got %t", filters, !want)
		}
	}
}

func TestTheSourceIsNotASemisynchronousReplica(t *testing.T) {
	s := mysqltest.Shared(t)
	if !s.Maria() {
		t.Skip("MySQL requires a plugin")
	}
	table := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, "SET GLOBAL rpl_semi_sync_master_wait_no_slave = OFF, GLOBAL rpl_semi_sync_master_enabled = ON")
	defer s.Exec(t, "SET GLOBAL rpl_semi_sync_master_enabled = OFF")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(table)}), nil)
	databasetest.Replica{}.CatchUp(f)
	s.Exec(t, "INSERT INTO "+table+" VALUES (1, 'a')")
	databasetest.Same(t, f.Take(1), []string{`+{"n":1,"s":"a"}`})
	databasetest.Same(t, s.Rows(t, "SHOW STATUS WHERE Variable_name IN ('Rpl_semi_sync_master_clients', 'Rpl_semi_sync_master_yes_tx')"),
		[]string{"Rpl_semi_sync_master_clients 0", "Rpl_semi_sync_master_yes_tx 0"})
}
