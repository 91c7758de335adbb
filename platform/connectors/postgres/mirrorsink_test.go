package postgres

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink/mirrorsinktest"
	"github.com/weirstream/weir/platform/record/batch"
)

func mirrorDestination(t testing.TB) mirrorsinktest.Database {
	return mirrorsinktest.Database{Server: postgrestest.Shared(t), Address: server(t).Server, Dialect: "postgres", NewSink: newMirrorSink}
}

func TestMirrorSinkScenarios(t *testing.T) { mirrorsinktest.Scenarios(t, mirrorDestination(t)) }

func TestMirrorSinkEqualsItsModel(t *testing.T) {
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { mirrorsinktest.Model(t, mirrorDestination(t), seed, 14) })
	}
}

func TestMirrorSinkWritesARestoredSchema(t *testing.T) {
	h := mirrorsinktest.New(t, mirrorDestination(t))
	h.Exec(`CREATE TABLE @.t (id int PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, j json, g int GENERATED ALWAYS AS (id + 1) STORED) PARTITION BY RANGE (id);
		CREATE TABLE @.t1 PARTITION OF @.t DEFAULT;
		CREATE FUNCTION @.touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.j = NULL; RETURN NEW; END';
		CREATE TRIGGER touch BEFORE INSERT OR UPDATE ON @.t FOR EACH ROW EXECUTE FUNCTION @.touch()`)
	table := h.Table("t", "id", "1 id int32 integer", "2 n int32 integer", "3 j utf8 json", "4 g int32 integer", "5 x utf8 numeric", "6 at utf8 timestamp(3) with time zone[]")
	var rows []string
	for i := range 200 {
		rows = append(rows, fmt.Sprintf(`{"id":%d,"n":70,"j":"[]","x":"1.0","at":"{infinity}"}`, i))
	}
	h.Snapshot(table, rows...)
	h.Commit()
	h.Send(mirror.Change, table, rows...) // COPY fails
	h.Commit()
	rows[0], rows[1] = strings.Replace(rows[0], "1.0", "1.00", 1), strings.Replace(rows[1], "70", "71", 1)
	h.Snapshot(table, rows...)
	h.Commit()
	h.ExpectStale()
	h.Expect("SELECT id, n, j, g, x + 0, at[1] FROM @.t WHERE NOT xmin = (SELECT xmin FROM @.t WHERE id = 9)", "0 70 [] 1 1.00 infinity", "1 71 [] 2 1.0 infinity")
}

func TestMirrorSinkWithFewPrivileges(t *testing.T) {
	h := mirrorsinktest.New(t, mirrorDestination(t))
	h.Exec("DROP SCHEMA @ CASCADE; CREATE ROLE @ LOGIN PASSWORD 'p'; CREATE SCHEMA @ AUTHORIZATION @; CREATE TABLE @.denied (id int PRIMARY KEY); GRANT SELECT ON @.denied TO @")
	h.Config.Server.User, h.Config.Server.Password = h.Config.Schema, "p"
	h.Restart()
	for _, name := range []string{"a.B'", "denied", `x"y`} {
		h.Snapshot(h.Table(name, "id", "1 id int32 integer"), `{"id":1}`)
	}
	h.Commit()
	h.ExpectStale("denied")
	h.Expect(`SELECT * FROM @."a.B'", @."x""y"`, "1 1")
}

func TestMirrorSinkDoesNotMergeTablesWithLongNames(t *testing.T) {
	h, long := mirrorsinktest.New(t, mirrorDestination(t)), strings.Repeat("я", 32)
	for year := range 2 {
		h.Snapshot(h.Table(fmt.Sprint(long, year), "id", "1 id int32 integer"), fmt.Sprintf(`{"id":%d}`, year))
		h.Commit()
	}
	h.ExpectStale(long + "1")
	h.Expect(`SELECT * FROM @."`+long+`"`, "0")
}

// turnCounter counts the writes that follow a read.
type turnCounter struct {
	net.Conn
	turns    *atomic.Int64
	answered atomic.Bool
}

func (c *turnCounter) Read(p []byte) (int, error) {
	defer c.answered.Store(true)
	return c.Conn.Read(p)
}

func (c *turnCounter) Write(p []byte) (int, error) {
	if c.answered.Swap(false) {
		c.turns.Add(1)
	}
	return c.Conn.Write(p)
}

func TestMirrorSinkWritesManyTablesInThreeRoundTrips(t *testing.T) {
	var turns atomic.Int64
	db := mirrorDestination(t)
	db.Address.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		return &turnCounter{Conn: c, turns: &turns}, err
	}
	h := mirrorsinktest.New(t, db)
	table := func(i int) *mirror.Table {
		return h.Table(fmt.Sprint("t", i), "id", "1 id int32 integer", "2 v int32 integer")
	}
	const tables = 210 // more than one transaction creates
	for i := range tables {
		h.Snapshot(table(i), `{"id":1}`)
	}
	h.Commit()
	turns.Store(0)
	for i := range tables {
		h.Send(mirror.Change, table(i), `-{"id":1}`, `{"id":2}`)
	}
	rows := make([]string, minBulkUpdates) // only one of them exists
	for i := range rows {
		rows[i] = fmt.Sprintf(`{"id":%d,"v":2}`, i)
	}
	columns, _ := table(1).Schema()
	h.Write(mirror.Event{Action: mirror.Change, Table: table(1), Rows: databasetest.Made(t, columns, rows...)})
	if h.Commit(); turns.Load() > 3 {
		t.Errorf("a checkpoint took %d round trips", turns.Load())
	}
	h.Expect("SELECT t0.id, t209.id, (SELECT sum(v) FROM @.t1) FROM @.t0, @.t209", fmt.Sprint("2 2 ", 2*minBulkUpdates))
}

// BenchmarkMirrorSink copies b.N rows, and then updates, deletes and resynchronizes them.
func BenchmarkMirrorSink(b *testing.B) {
	const eventRows, checkpointRows = 2000, 200_000
	h := mirrorsinktest.New(b, mirrorDestination(b))
	table := h.Table("t", "n", "1 n int64 bigint", "2 s utf8 text")
	columns, _ := table.Schema()
	send := func(phase, value string, kind batch.Kind) {
		start, builder := time.Now(), batch.NewBuilder(columns)
		for n := 1; n <= b.N; n++ {
			builder.Column(0).AppendInt64(int64(n))
			builder.Column(1).AppendString(value)
			if builder.EndChange(0, kind); n%eventRows == 0 || n == b.N {
				rows := builder.Finish("", 0)
				h.Write(mirror.Event{Action: mirror.Change, Table: table, Rows: rows})
				rows.Release()
			}
			if n%checkpointRows == 0 {
				h.Commit()
			}
		}
		h.Send(mirror.Sweep, table)
		h.Commit()
		b.ReportMetric(float64(time.Since(start))/float64(b.N), "ns/"+phase)
	}
	h.Send(mirror.Mark, table)
	send("copy", strings.Repeat("a", 60), batch.Insert)
	send("update", strings.Repeat("b", 60), batch.UpdateAfter)
	h.Send(mirror.Mark, table)
	send("resync", strings.Repeat("b", 60), batch.Insert)
	send("delete", "", batch.Delete)
	h.Expect("SELECT count(*) FROM @.t", "0")
}

func TestMirrorSinkLimitsTheLockWaitOfDDL(t *testing.T) {
	s := server(t)
	c, err := s.connect(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	mirrorsinktest.BlockedDDL(mirrorsinktest.New(t, mirrorDestination(t)), func(sql string) error {
		_, err := c.Exec(t.Context(), sql).ReadAll()
		return err
	})
}

func TestMirrorSinkStopsAtTriggersThatItCannotSkip(t *testing.T) {
	h := mirrorsinktest.New(t, mirrorDestination(t))
	h.Exec(`CREATE TABLE @.parent (id int PRIMARY KEY); CREATE TABLE @.child (id int PRIMARY KEY REFERENCES @.parent ON DELETE CASCADE);
		CREATE TABLE @.plain (id int PRIMARY KEY REFERENCES @.plain);
		CREATE TABLE @.t (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE @.t1 PARTITION OF @.t DEFAULT;
		CREATE TRIGGER skip BEFORE UPDATE ON @.t1 FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
		CREATE ROLE @ LOGIN PASSWORD 'p'; GRANT ALL ON SCHEMA @ TO @; GRANT ALL ON ALL TABLES IN SCHEMA @ TO @`)
	h.Config.Server.User, h.Config.Server.Password = h.Config.Schema, "p"
	resync := func(enforce bool, stale ...string) {
		h.Config.EnforceForeignKeys = enforce
		h.Restart()
		for _, name := range []string{"parent", "child", "plain", "t"} {
			h.Snapshot(h.Table(name, "id", "1 id int32 integer"), `{"id":1}`)
		}
		h.Commit()
		h.ExpectStale(stale...)
	}
	resync(false, "child", "parent", "t")
	resync(true)
	h.Exec("GRANT SET ON PARAMETER session_replication_role TO @")
	resync(false)
}

func TestMirrorSinkFollowsTheRulesOfItsSource(t *testing.T) {
	const schema = "CREATE TYPE @.size AS ENUM ('m'); CREATE TABLE @.t (id int PRIMARY KEY, size @.size NOT NULL, n int CHECK (n > 0), UNIQUE (id, n)) PARTITION BY LIST (id)"
	h := mirrorsinktest.New(t, mirrorDestination(t))
	h.Exec(schema + "; ALTER TABLE @.t ALTER n TYPE smallint, ADD g int GENERATED ALWAYS AS (id) STORED, ADD CONSTRAINT own CHECK (n <> 9)")
	h.Config.Exclusive = true
	h.Restart()
	f := followMirror(t, schema+"; ALTER TABLE @.t ADD g int DEFAULT 7")
	f.forward = h.Write
	f.restart(`"types": "native", "destination": "d",`)
	f.await("sweep t integer")
	for _, step := range [][2]string{
		{"CREATE TABLE @.p PARTITION OF @.t FOR VALUES IN (-1, 2, 3, 4)", "-1, 'm', 100000"},
		{"ALTER TYPE @.size ADD VALUE 's' BEFORE 'm'", "2, 's', 1"},
		{"ALTER TABLE @.t ALTER size DROP NOT NULL; ALTER TABLE @.t RENAME CONSTRAINT t_n_check TO positive; ALTER INDEX @.t_id_n_key RENAME TO pair", "3, NULL, 1"},
		{"ALTER TABLE @.t DROP CONSTRAINT positive", "4, 'm', 0"},
	} {
		f.exec(step[0])
		f.exec("INSERT INTO @.t VALUES (" + step[1] + ")")
		if slices.Contains(f.await("change t integer"), "mark t integer") {
			t.Errorf("%s has caused a snapshot", step[0])
		}
		h.Commit()
	}
	h.Expect("SELECT string_agg(id::text, ' ' ORDER BY size, id) FROM @.t WHERE g = 7", "2 -1 4 3")
	h.Expect("SELECT conname FROM pg_constraint WHERE conrelid = '@.t'::regclass AND contype <> 'n' ORDER BY 1", "own", "t_id_n_key", "t_pkey")
}

func TestOnlyLiteralPartitionBoundsAreCopied(t *testing.T) {
	for bound, want := range map[string]bool{
		"FOR VALUES FROM ('2026-01-01', MINVALUE) TO ('it''s', 1.5)": true, "FOR VALUES WITH (modulus 4, remainder 0)": true, "DEFAULT": true,
		"FOR VALUES IN (random())": false, "FOR VALUES IN (1) TABLESPACE other": false, "FOR VALUES IN (--'\nrandom()--')": false,
	} {
		if partitionBound.MatchString(bound) != want {
			t.Errorf("%s: want %t", bound, want)
		}
	}
}

func TestAnUndecodableUpdateDeletesTheMirroredRow(t *testing.T) {
	h := mirrorsinktest.New(t, mirrorDestination(t))
	f := followMirror(t, "CREATE TABLE @.t (id int PRIMARY KEY, day date); INSERT INTO @.t VALUES (1, '2026-01-01'), (2, '2026-01-02')")
	f.forward = h.Write
	f.await("sweep t date")
	for _, step := range [][]string{
		{"UPDATE @.t SET day = 'infinity' WHERE id = 1", "2 2026-01-02"},
		{"UPDATE @.t SET day = '2026-01-03' WHERE id = 1", "1 2026-01-03", "2 2026-01-02"},
	} {
		f.exec(step[0])
		f.await("change t date")
		h.Commit()
		h.Expect("SELECT id, day::text FROM @.t", step[1:]...)
	}
}
