package postgres

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/changerow"
)

// sharedSlot returns a function that creates sources of one slot, which is dropped after the test.
func sharedSlot(t *testing.T, rows *schema.Schema, edit func(*CaptureConfig)) func(table string) connector.Source {
	t.Helper()
	at := server(t)
	t.Cleanup(func() {
		if err := at.dropSlot(context.WithoutCancel(t.Context()), slotOf(t.Name())); err != nil {
			t.Error(err)
		}
	})
	return func(table string) connector.Source {
		cfg := CaptureConfig{Server: at, Table: Name(table), Schema: rows, Key: []string{"n"}, Start: Initial, Publication: "weir_" + table, DefaultPublication: true}
		if edit != nil {
			edit(&cfg)
		}
		s := NewCapture(cfg)
		s.Own(t.Name())
		return s
	}
}

const balances = "n bigint PRIMARY KEY, v int"

func TestSharedSlotIsConsistentThroughKillsAndDDL(t *testing.T) {
	databasetest.Bank(t, databasetest.BankCase{
		Server: postgrestest.Shared(t), Source: sharedSlot(t, databasetest.Balances, nil),
		Widen: "ALTER TABLE %s ALTER v TYPE bigint", Rewrite: "ALTER TABLE %s ALTER v TYPE bigint USING v + (n = 0)::int",
	})
}

// The slot never reports a change that was made before its table was published, even if it commits afterward.
func TestAddedTableWaitsForEarlierWriters(t *testing.T) {
	s, source := postgrestest.Shared(t), sharedSlot(t, databasetest.Balances, nil)
	first, added := s.Table(t, balances), s.Table(t, balances)
	r := databasetest.NewLogReplica(t, source(first))
	for !r.Consistent() {
		r.Read()
	}
	r.Checkpoint()
	at := server(t)
	writer, err := at.connect(t.Context(), nil)
	if err == nil {
		defer hangUp(writer)
		err = run(t.Context(), writer, "BEGIN; INSERT INTO "+added+" VALUES (1, 10)")
	}
	if err != nil {
		t.Fatal(err)
	}
	r.Restart(source(added))
	s.Exec(t, "INSERT INTO "+first+" VALUES (2, 20)")
	for !r.Equals(0, []string{"2 20"}) {
		r.Read()
	}
	if !strings.Contains(r.Snapshot, "waiting for earlier transactions") {
		t.Errorf("the progress is %q", r.Snapshot)
	}
	if err := run(t.Context(), writer, "COMMIT"); err != nil {
		t.Fatal(err)
	}
	for !r.Consistent() {
		r.Read()
	}
	if !r.Equals(1, []string{"1 10"}) {
		t.Errorf("the added table has %v", r.Tables[1])
	}
	s.Exec(t, "INSERT INTO "+added+" VALUES (3, 30)")
	for !r.Equals(1, []string{"1 10", "3 30"}) {
		r.Read()
	}
}

func TestReplacedTableDoesNotRestartTheSlot(t *testing.T) {
	s, source := postgrestest.Shared(t), sharedSlot(t, databasetest.Balances, func(c *CaptureConfig) { c.OnDataLost = connector.SkipLoss })
	kept, replaced := s.Table(t, balances), s.Table(t, balances)
	s.Exec(t, "INSERT INTO "+kept+" VALUES (1, 1)")
	r := databasetest.NewLogReplica(t, source(kept), source(replaced))
	for !r.Consistent() {
		r.Read()
	}
	r.Checkpoint()
	r.Kill()
	s.Exec(t, fmt.Sprintf("DELETE FROM %s; DROP TABLE %[2]s; CREATE TABLE %[2]s (%s); INSERT INTO %[2]s VALUES (2, 2)", kept, replaced, balances))
	for r.Restart(); r.InTransaction; { // no checkpoint precedes the new snapshot
		r.Read()
	}
	if !r.Equals(0, nil) || !r.Equals(1, []string{"2 2"}) {
		t.Errorf("got %v", r.Tables)
	}
}

func TestSharedSlotUsesThePublicationsOfTheOwner(t *testing.T) {
	s := postgrestest.Shared(t)
	a, b := s.Table(t, balances), s.Table(t, balances)
	s.Exec(t, fmt.Sprintf("CREATE ROLE reader_%[1]s LOGIN REPLICATION PASSWORD '%[3]s'; GRANT SELECT ON %[1]s, %[2]s TO reader_%[1]s; "+
		"CREATE PUBLICATION weir_%[1]s FOR TABLE %[1]s; CREATE PUBLICATION weir_%[2]s FOR TABLE %[2]s", a, b, postgrestest.Password))
	source := sharedSlot(t, databasetest.Balances, func(c *CaptureConfig) { c.Server.User = "reader_" + a })
	r := databasetest.NewLogReplica(t, source(a), source(b))
	s.Exec(t, "INSERT INTO "+a+" VALUES (1, 5); INSERT INTO "+b+" VALUES (1, -5)")
	for !r.Equals(0, []string{"1 5"}) || !r.Equals(1, []string{"1 -5"}) || !r.Consistent() {
		r.Read()
	}
	r.Checkpoint()
	r.Kill()
	s.Exec(t, "UPDATE "+a+" SET v = 6") // the slot replays this from before the next publication exists
	added := s.Table(t, balances)
	s.Exec(t, fmt.Sprintf("INSERT INTO %[1]s VALUES (1, 1); GRANT SELECT ON %[1]s TO reader_%[2]s; CREATE PUBLICATION weir_%[1]s FOR TABLE %[1]s", added, a))
	for r.Restart(source(added)); !r.Equals(0, []string{"1 6"}) || !r.Equals(2, []string{"1 1"}) || !r.Consistent(); {
		r.Read()
	}
	s.Exec(t, "UPDATE "+added+" SET v = 2")
	for !r.Equals(2, []string{"1 2"}) {
		r.Read()
	}
}

func TestUnchangedToastValuesAreNotReadFromTheTable(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text, v int")
	s.Exec(t, "ALTER TABLE "+name+" ALTER s SET STORAGE EXTERNAL; INSERT INTO "+name+" VALUES (1, repeat('a', 3000), 0)")
	source := sharedSlot(t, schema.MustParse("n:int64,s:utf8?,v:int32?"), nil)(name)
	l, err := connector.SourceHooksOf(source).OpenLog(t.Context(), []connector.LogTable{{Source: source, StoredValues: true}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	s.Exec(t, "UPDATE "+name+" SET v = 1")
	s.Exec(t, "UPDATE "+name+" SET s = 'later'")
	var got []string
	for len(got) < 3 {
		f, err := l.Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range f.Tables {
			got = append(got, databasetest.Changes(part.Batch)...)
		}
	}
	databasetest.Same(t, got[1:], []string{`~{"n":1,"s":"` + changerow.Placeholder + `","v":1}`, `~{"n":1,"s":"later","v":1}`})
}

func TestToastValuesAreReadFromTheTableAfterADeadLetter(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text, v bigint")
	const outOfRange = "3000000000"
	s.Exec(t, "ALTER TABLE "+name+" ALTER s SET STORAGE EXTERNAL; INSERT INTO "+name+" VALUES (1, repeat('a', 3000), "+outOfRange+"), (2, 'old', 0), (3, 'old', 0)")
	source := sharedSlot(t, schema.MustParse("n:int64,s:utf8?,v:int32?"), nil)(name)
	source.(*Capture).RejectsNullIn([]int{2})
	var at connector.Position
	read := func(sql string, want ...string) { // with a new reader each time
		t.Helper()
		l, err := connector.SourceHooksOf(source).OpenLog(t.Context(), []connector.LogTable{{Source: source, After: at, StoredValues: true}})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = l.Close() }()
		s.Exec(t, strings.ReplaceAll(sql, "@", name))
		var got []string
		for len(got) < len(want) {
			f, err := l.Next(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, part := range f.Tables {
				got = append(got, databasetest.Changes(part.Batch)...)
			}
			at = f.Positions()[0]
		}
		databasetest.Same(t, got, want)
	}
	row := func(n int, s string, v int) string { return fmt.Sprintf(`~{"n":%d,"s":%q,"v":%d}`, n, s, v) }
	outdated := func(n int) string { return fmt.Sprintf(`-{"n":%d,"s":null,"v":null}`, n) }
	spoil := "UPDATE @ SET s = repeat('b', 3000), v = " + outOfRange + " WHERE n = "
	read(spoil+"2; UPDATE @ SET v = 1 WHERE n = 3", `+{"n":2,"s":"old","v":0}`, `+{"n":3,"s":"old","v":0}`, outdated(2), row(3, "old", 1))
	read("UPDATE @ SET v = 2 WHERE n = 1; UPDATE @ SET v = 2 WHERE n = 2; "+spoil+"3; UPDATE @ SET v = 2 WHERE n = 3",
		row(1, strings.Repeat("a", 3000), 2), row(2, strings.Repeat("b", 3000), 2), outdated(3), row(3, strings.Repeat("b", 3000), 2))
	read("UPDATE @ SET v = 3 WHERE n = 2", row(2, changerow.Placeholder, 3))
	read("UPDATE @ SET s = repeat('c', 3000), v = NULL WHERE n = 2; UPDATE @ SET v = 4 WHERE n = 2",
		`~{"n":2,"s":"`+strings.Repeat("c", 3000)+`","v":null}`, row(2, strings.Repeat("c", 3000), 4))
}

func TestANewSnapshotDeletesTheKeysThatAMigrationRemoved(t *testing.T) {
	s := postgrestest.Shared(t)
	databasetest.Migrations(t, s, sharedSlot(t, databasetest.Balances, nil), s.Table(t, balances),
		"ALTER TABLE %s ALTER n TYPE bigint USING n + 100",
		"CREATE TABLE %[1]s_new (LIKE %[1]s INCLUDING ALL); INSERT INTO %[1]s_new SELECT n + 5, 1 FROM %[1]s; ALTER TABLE %[1]s RENAME TO %[1]s_old; ALTER TABLE %[1]s_new RENAME TO %[1]s")
}

func TestTruncatingAPartitionedTableDeletesItsRows(t *testing.T) {
	s := postgrestest.Shared(t)
	table := s.Table(t, balances)
	s.Exec(t, fmt.Sprintf("DROP TABLE %s; CREATE TABLE %[1]s (%s) PARTITION BY RANGE (n); CREATE TABLE %[1]s_low PARTITION OF %[1]s FOR VALUES FROM (0) TO (1010); "+
		"CREATE TABLE %[1]s_rest PARTITION OF %[1]s DEFAULT", table, balances))
	databasetest.Migrations(t, s, sharedSlot(t, databasetest.Balances, nil), table,
		"TRUNCATE %s_low", "TRUNCATE %s; INSERT INTO %[1]s SELECT generate_series(1, 5000), 1")
}

func TestAServerWithoutFreeSlotsIsReported(t *testing.T) {
	s := postgrestest.Shared(t)
	t.Cleanup(func() {
		s.Exec(t, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_type = 'physical'")
	})
	s.Exec(t, "SELECT pg_create_physical_replication_slot('filler_' || n) FROM generate_series(1, current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots)) AS n")
	source := sharedSlot(t, databasetest.Balances, nil)(s.Table(t, balances))
	_, err := connector.SourceHooksOf(source).OpenLog(t.Context(), []connector.LogTable{{Source: source}})
	databasetest.Permanent(t, err, "has no free replication slot")
}

func TestCheckpointsWaitForASnapshotWithForeignKeys(t *testing.T) {
	databasetest.SnapshotWithForeignKeys(t, postgrestest.Shared(t), sharedSlot(t, databasetest.Balances, nil))
}

func TestANewSnapshotAfterALostSlotDeletesRows(t *testing.T) {
	s, source := postgrestest.Shared(t), sharedSlot(t, databasetest.Balances, func(c *CaptureConfig) { c.OnDataLost = connector.SkipLoss })
	table := s.Table(t, balances)
	s.Exec(t, "INSERT INTO "+table+" VALUES (1, 1), (2, 2)")
	r, at := databasetest.NewLogReplica(t, source(table)), server(t)
	err := r.CatchUp()
	if err == nil {
		err = at.dropSlot(t.Context(), slotOf(t.Name()))
	}
	if s.Exec(t, "DELETE FROM "+table+" WHERE n = 1"); err == nil {
		err = r.CatchUp()
	}
	if err != nil || !r.Equals(0, []string{"2 2"}) {
		t.Errorf("got %v and the error %v", r.Tables, err)
	}
}

func TestARenamedSlotIsDroppedAfterACheckpoint(t *testing.T) {
	s, source := postgrestest.Shared(t), sharedSlot(t, databasetest.Balances, nil)
	table := s.Table(t, balances)
	c := source(table).(*Capture)
	r := databasetest.NewLogReplica(t, c)
	slots := func() []string {
		return s.Rows(t, fmt.Sprintf("SELECT slot_name FROM pg_replication_slots WHERE slot_name IN ('%s', 'a_%s', 'b_%[2]s')", c.own, table))
	}
	for n, slot := range []string{"a_" + table, "b_" + table, c.own} {
		r.Checkpoint()
		r.Kill()
		s.Exec(t, fmt.Sprintf("INSERT INTO %s VALUES (%d, 1)", table, n))
		c.cfg.Slot = slot
		if r.Restart(); len(slots()) != 2 {
			t.Fatalf("before a checkpoint, the slots are %v", slots())
		}
		for range 2 { // the second reader starts from a checkpoint
			if err := r.CatchUp(); err != nil {
				t.Fatal(err)
			}
		}
		if databasetest.Same(t, slots(), []string{slot}); r.Total(1) != int64(n+1) {
			t.Errorf("got %v", r.Tables)
		}
	}
}

func TestAPartitionIsNotReadAsItsParent(t *testing.T) {
	s := postgrestest.Shared(t)
	table := s.Table(t, balances)
	s.Exec(t, fmt.Sprintf("DROP TABLE %s; CREATE TABLE %[1]s (%s) PARTITION BY RANGE (n); CREATE TABLE %[1]s_all PARTITION OF %[1]s DEFAULT", table, balances))
	source := sharedSlot(t, databasetest.Balances, func(c *CaptureConfig) { c.DefaultPublication = false })
	parent := source(table)
	_, err := connector.SourceHooksOf(parent).OpenLog(t.Context(), []connector.LogTable{{Source: parent}, {Source: source(table + "_all")}})
	databasetest.Permanent(t, err, "only as part of its parent table")
}
