package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

// mirrorFollower reads the events of a schema. In its SQL, @ stands for that schema.
type mirrorFollower struct {
	t        *testing.T
	ctx      context.Context //nolint:containedctx // bounds the test
	schema   string
	source   connector.Source
	reader   connector.LogReader
	forward  func(mirror.Event) // can be nil
	requests []connector.ResyncRequest
	events   []string // each is the action, the table and the native type of its last column
}

func followMirror(t *testing.T, sql string) *mirrorFollower {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), databasetest.Deadline)
	f := &mirrorFollower{t: t, ctx: ctx, schema: postgrestest.Shared(t).Table(t, "")}
	f.exec("CREATE SCHEMA @; " + sql)
	f.restart("")
	t.Cleanup(func() {
		cancel()
		at := server(t)
		if err := errors.Join(f.reader.Close(), f.source.Close(), at.dropSlot(context.WithoutCancel(ctx), slotOf(f.schema))); err != nil {
			t.Error(err)
		}
	})
	return f
}

func (f *mirrorFollower) exec(sql string) {
	postgrestest.Shared(f.t).Exec(f.t, strings.ReplaceAll(sql, "@", f.schema))
}

// hold runs statements in a transaction that stays open until release or the end of the test.
func (f *mirrorFollower) hold(sql string) (release func()) {
	at := server(f.t)
	c, err := at.connect(f.ctx, nil)
	if f.t.Cleanup(func() { hangUp(c) }); err == nil {
		err = run(f.ctx, c, "BEGIN; "+strings.ReplaceAll(sql, "@", f.schema))
	}
	if err != nil {
		f.t.Fatal(err)
	}
	return func() { hangUp(c) }
}

func (f *mirrorFollower) restart(options string) {
	var after connector.Position
	if f.reader != nil {
		after = f.reader.Progress().Positions()[0]
		_, _ = f.reader.Close(), f.source.Close()
	}
	at := server(f.t)
	v, err := mirrorSourceSpec.Read(fmt.Appendf(nil, `{%s "url": %q, "username": %q, "password": %q, "schema_name": %q}`, options, postgrestest.Shared(f.t).URL(), at.User, at.Password, f.schema))
	if err == nil {
		f.source, err = mirrorSource.Open(f.ctx, connector.Env{Dial: at.Dial, Log: at.Log}, v, mirror.Events)
	}
	if err == nil {
		connector.SourceHooksOf(f.source).Own(f.schema)
		connector.SourceHooksOf(f.source).RequestResync(f.requests)
		f.reader, err = connector.SourceHooksOf(f.source).OpenLog(f.ctx, []connector.LogTable{{After: after}})
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// await reads until a checkpoint could contain an event, and returns the events since the last call.
func (f *mirrorFollower) await(event string) []string {
	f.t.Helper()
	for f.events = nil; !slices.Contains(f.events, event) || f.reader.Progress().InTransaction; {
		fetch, err := f.reader.Next(f.ctx)
		if err == nil && len(fetch.Tables) > 0 && fetch.Tables[0].Batch != nil {
			err = new(mirror.Decoder).Each(fetch.Tables[0].Batch, func(e mirror.Event) error {
				f.events = append(f.events, fmt.Sprintf("%s %s %s", e.Action, e.Table.Name, e.Table.Columns[len(e.Table.Columns)-1].Native))
				if f.forward != nil {
					f.forward(e)
				}
				return nil
			})
		}
		if fetch.Release(); err != nil {
			f.t.Fatalf("waiting for %q after %q: %v", event, f.events, err)
		}
	}
	return f.events
}

func TestAMigrationOfAMirroredTableWaitsForNoOtherTable(t *testing.T) {
	f := followMirror(t, "CREATE TABLE @.a (id int PRIMARY KEY, s character(1)); CREATE TABLE @.b (id int PRIMARY KEY)")
	f.await("sweep b integer")
	f.hold("SELECT txid_current()")
	f.exec("ALTER TABLE @.a ALTER s TYPE character(2); INSERT INTO @.a VALUES (1, 'ab')")
	if events := f.await("sweep a character(2)"); slices.Contains(events, "change a character(1)") {
		t.Errorf("a wide value has the narrow definition: %q", events)
	}
	f.exec("ALTER TABLE @.a ADD n int")
	f.hold("LOCK @.a")
	f.await("mark a integer")
	f.exec("INSERT INTO @.b VALUES (1)")
	f.await("change b integer")
}

func TestAMirrorKeepsItsSourceWritable(t *testing.T) {
	f := followMirror(t, "CREATE TABLE @.a (id int) PARTITION BY LIST (id); ALTER TABLE @.a REPLICA IDENTITY FULL; CREATE TABLE @.b (id int PRIMARY KEY)")
	f.await("sweep b integer")
	f.exec("CREATE TABLE @.a1 PARTITION OF @.a FOR VALUES IN (1)")
	f.restart("")
	f.exec("INSERT INTO @.a VALUES (1); DELETE FROM @.a")
	f.await("change a integer")
	f.restart(`"exclude": "a", "destination": "another",`)
	f.exec("CREATE TABLE @.a2 PARTITION OF @.a DEFAULT; INSERT INTO @.a VALUES (2); DELETE FROM @.a")
	if events := f.await("sweep b integer"); slices.Contains(events, "drop a integer") {
		t.Errorf("an excluded table counts as dropped: %q", events)
	}
}

func TestAMirrorOfARestoredDumpRequiresAResync(t *testing.T) {
	f, at := followMirror(t, "CREATE TABLE @.a (id int PRIMARY KEY)"), server(t)
	f.await("sweep a integer")
	tables := []connector.LogTable{{After: f.reader.Progress().Positions()[0]}}
	if err := errors.Join(f.reader.Close(), at.dropSlot(f.ctx, slotOf(f.schema))); err != nil {
		t.Fatal(err)
	}
	f.exec("DROP TABLE @.a; CREATE TABLE @.a (id int PRIMARY KEY)")
	if _, err := connector.SourceHooksOf(f.source).OpenLog(f.ctx, tables); !errors.As(err, new(*connector.DataLost)) {
		t.Fatalf("got the error %v", err)
	}
	connector.SourceHooksOf(f.source).RequestResync([]connector.ResyncRequest{{ID: 1}})
	reader, err := connector.SourceHooksOf(f.source).OpenLog(f.ctx, tables)
	if err != nil {
		t.Fatal(err)
	}
	f.reader = reader
	f.await("sweep a integer")
}

func TestALockedOrUnfinishedTableDoesNotStopAMirror(t *testing.T) {
	f := followMirror(t, "CREATE TABLE @.a (id int PRIMARY KEY, s text); ALTER TABLE @.a ALTER s SET STORAGE EXTERNAL; INSERT INTO @.a VALUES (1, repeat('x', 9000)); "+
		"CREATE TABLE @.k (id int); ALTER TABLE @.k REPLICA IDENTITY FULL; CREATE TABLE @.z (id int PRIMARY KEY)")
	f.await("sweep z integer")
	f.exec("UPDATE @.a SET id = 2; INSERT INTO @.z VALUES (1)")
	release := f.hold("LOCK @.a")
	f.await("change z integer")
	if release(); !slices.Contains(f.await("sweep a text"), "change a text") {
		t.Errorf("the skipped update was not repaired: %q", f.events)
	}

	release = f.hold("INSERT INTO @.k VALUES (1)")
	f.requests = []connector.ResyncRequest{{ID: 1, Table: "k"}}
	f.restart("")
	for range 3 {
		f.exec("UPDATE @.z SET id = id + 1")
		f.await("change z integer")
	}
	release()
	f.await("sweep k integer")
}

func TestTheResyncOfATableWithoutAKeyYieldsToDDL(t *testing.T) {
	f := followMirror(t, "CREATE TABLE @.k (id int); ALTER TABLE @.k REPLICA IDENTITY FULL; INSERT INTO @.k SELECT generate_series(1, 150000); ANALYZE @.k")
	f.await("sweep k integer")
	f.requests = []connector.ResyncRequest{{ID: 1}}
	f.restart("")
	f.await("truncate k integer")
	f.exec("ALTER TABLE @.k ALTER id SET DEFAULT 0") // while the reader is not being called
	if events := f.await("sweep k integer"); !slices.Contains(events, "truncate k integer") {
		t.Errorf("the snapshot has not started over: %q", events)
	}
}

func TestAMirrorAppliesTheLastChangesOfADroppedTableOrColumn(t *testing.T) {
	const long = "repeat('x', 9000)"
	f := followMirror(t, "CREATE TABLE @.a (id int PRIMARY KEY, n int, b bytea, v varchar(3)); CREATE TABLE @.b (id int PRIMARY KEY, n int, s text); ALTER TABLE @.b ALTER s SET STORAGE EXTERNAL;"+
		"CREATE TABLE @.c (n int); ALTER TABLE @.c REPLICA IDENTITY FULL; CREATE TABLE @.d (id int PRIMARY KEY, s varchar(1)); INSERT INTO @.b VALUES (1, 0, "+long+")")
	f.await("sweep d character varying(1)")
	changes := map[string][]string{}
	f.forward = func(e mirror.Event) {
		lines := []string{string(e.Action)}
		if e.Rows != nil {
			lines = databasetest.Changes(e.Rows.Retain())
		}
		for _, line := range lines {
			if e.Action != mirror.Relax {
				changes[e.Table.Name] = append(changes[e.Table.Name], strings.ReplaceAll(line, strings.Repeat("x", 9000), "long"))
			}
		}
		changes[e.Table.Name] = slices.Compact(changes[e.Table.Name])
	}
	for _, sql := range []string{
		`INSERT INTO @.a VALUES (1, 1, '\x01', 'abc'); ALTER TABLE @.a ADD other int; UPDATE @.a SET n = 2; DROP TABLE @.a`,
		"UPDATE @.b SET n = 5", "ALTER TABLE @.b DROP n; INSERT INTO @.b VALUES (2, 'new')",
		"INSERT INTO @.c VALUES (7), (8); DELETE FROM @.c WHERE n = 7; ALTER TABLE @.c RENAME TO renamed; DELETE FROM @.renamed; DROP TABLE @.renamed",
		"INSERT INTO @.d VALUES (1, 'a'); ALTER TABLE @.d ALTER s TYPE varchar(2); INSERT INTO @.d VALUES (2, 'ab'); DROP TABLE @.d",
	} {
		f.exec(sql)
	}
	f.restart("")
	f.await("sweep b text")
	for table, want := range map[string][]string{
		"a": {`+{"id":1,"n":1,"b":"AQ==","v":"abc"}`, `~{"id":1,"n":2,"b":"AQ==","v":"abc"}`, "drop"},
		"b": {`~{"id":1,"n":5,"s":"long"}`, "mark", `+{"id":1,"s":"long"}`, `+{"id":2,"s":"new"}`, "sweep"},
		"c": {`+{"n":7}`, `+{"n":8}`, `-{"n":7}`, "drop"},
		"d": {`+{"id":1,"s":"a"}`, "drop"},
	} {
		databasetest.Same(t, changes[table], want)
	}
}
