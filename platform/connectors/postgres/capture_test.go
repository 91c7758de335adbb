package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func captureOf(t testing.TB, cfg CaptureConfig) *Capture {
	t.Helper()
	if cfg.Server.Dial == nil {
		cfg.Server = server(t)
	}
	if cfg.Schema == nil {
		cfg.Schema = databasetest.Schema
	}
	if cfg.Key == nil {
		cfg.Key = []string{"n"}
	}
	if cfg.Start == "" {
		cfg.Start = Initial
	}
	if cfg.Slot == "" {
		cfg.Slot = "slot_" + string(cfg.Table)
	}
	if cfg.Publication == "" {
		cfg.Publication = cfg.Slot
	}
	t.Cleanup(func() {
		postgrestest.Shared(t).Exec(t, "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = '"+cfg.Slot+"' AND active")
	})
	return NewCapture(cfg)
}

func TestTheInitialSnapshotPrecedesChanges(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "s text, n bigint PRIMARY KEY")
	other := s.Table(t, "n int")
	s.Exec(t, "INSERT INTO "+name+" (n, s) VALUES (2, 'b'), (1, 'a')")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name("public." + name), Slot: "first"}), nil)
	s.Exec(t, "BEGIN; INSERT INTO "+name+" (n, s) VALUES (3, 'c'); UPDATE "+name+" SET s = NULL WHERE n = 1; INSERT INTO "+other+" VALUES (1); COMMIT")
	s.Exec(t, "BEGIN; DELETE FROM "+name+"; ROLLBACK; UPDATE "+name+" SET n = 4 WHERE n = 2; DELETE FROM "+name+" WHERE n = 3")
	databasetest.Same(t, f.Take(7), []string{`+{"n":1,"s":"a"}`, `+{"n":2,"s":"b"}`, `+{"n":3,"s":"c"}`, `~{"n":1,"s":null}`, `-{"n":2,"s":null}`, `~{"n":4,"s":"b"}`, `-{"n":3,"s":null}`})
	for !f.Last.Drained {
		if more := f.Changes(); more != nil {
			t.Errorf("more has come: %q", more)
		}
	}
}

func TestATableIsTheSameAfterAnyInterruptions(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, "ALTER TABLE "+name+" ALTER s SET STORAGE EXTERNAL")
	s.Exec(t, "INSERT INTO "+name+" SELECT n, repeat(n::text, 3000) FROM generate_series(1, 300) AS n")
	databasetest.Mirror(t, captureOf(t, CaptureConfig{Table: Name(name)}), func(random *rand.Rand) {
		var sql strings.Builder
		for range 1 + random.IntN(20) {
			n := 1 + random.IntN(400)
			switch random.IntN(5) {
			case 0:
				fmt.Fprintf(&sql, "DELETE FROM %s WHERE n = %d;", name, n)
			case 1:
				fmt.Fprintf(&sql, "UPDATE %s SET n = -n WHERE n = %d AND NOT EXISTS (SELECT FROM %s WHERE n = -%d);", name, n, name, n)
			case 2: // unchanged TOAST values are preserved
				fmt.Fprintf(&sql, "UPDATE %s SET n = n WHERE n > %d AND n < %d;", name, n, n+5)
			default:
				fmt.Fprintf(&sql, "INSERT INTO %s VALUES (%d, repeat('%d', %d)) ON CONFLICT (n) DO UPDATE SET s = EXCLUDED.s;", name, n, random.IntN(1000), 1+random.IntN(4000))
			}
		}
		s.Exec(t, sql.String())
	}, func(n int, text string) {
		s.Exec(t, fmt.Sprintf("INSERT INTO %s VALUES (%d, '%s') ON CONFLICT (n) DO UPDATE SET s = EXCLUDED.s", name, n, text))
	}, func() []string { return s.Rows(t, "SELECT n, s FROM "+name) })
}

func TestValuesOfAllTypesAreReadLosslessly(t *testing.T) {
	s := postgrestest.Shared(t)
	columns := schema.MustParse("id:int64,b:bool?,i:int16?,f:float64?,d:decimal(38,10)?,whole:utf8?,u:utf8?,j:utf8?,o:struct<a:int32,l:list<utf8>>?,raw:binary?,day:date32?,at:timestamp?,wall:datetime?," +
		"clock:time?,ns:list<int32?>?,ts:list<utf8?>?,deep:list<list<int32>>?,raws:list<binary>?,m:map<utf8,int32>?")
	name := s.Table(t, "id bigint PRIMARY KEY, b bool, i smallint, f float8, d numeric, whole numeric, u uuid, j jsonb, o jsonb, raw bytea, day date, at timestamptz, wall timestamp, clock time, ns int[], ts text[], deep int[], raws bytea[], m json")
	value := `true, -5, 0.1, 1234567890123456789012345678.0123456789, 1e40, 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{"x": [1, 2.50]}', '{"a":1,"l":["q"],"more":null}', '\x00ff', '2024-02-29', ` +
		`'2024-02-29 23:59:59.999999+00', '2024-02-29 23:59:59.5', '01:02:03', '{1,NULL,3}', ARRAY['a b','NULL','',NULL,'"\{,'], '{{1,2},{3,4}}', ARRAY['\x00ff'::bytea], '{"k":1}')`
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, "+value)
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Schema: columns, Key: []string{"id"}}), nil)
	s.Exec(t, "INSERT INTO "+name+" VALUES (2, "+value+"; INSERT INTO "+name+" VALUES (3); INSERT INTO "+name+" (id, d) VALUES (4, 'NaN'); INSERT INTO "+name+" (id, day) VALUES (5, 'infinity'); INSERT INTO "+name+" (id, ts) VALUES (6, '{}')")
	row := `,"b":true,"i":-5,"f":0.1,"d":1234567890123456789012345678.0123456789,"whole":"10000000000000000000000000000000000000000","u":"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11","j":"{\"x\": [1, 2.50]}",` +
		`"o":{"a":1,"l":["q"]},"raw":"AP8=","day":"2024-02-29","at":"2024-02-29T23:59:59.999999Z","wall":"2024-02-29T23:59:59.5","clock":"01:02:03","ns":[1,null,3],` +
		`"ts":["a b","NULL","",null,"\"\\{,"],"deep":[[1,2],[3,4]],"raws":["AP8="],"m":{"k":1}}`
	nulls := strings.ReplaceAll(`"b":null,"i":null,"f":null,"d":null,"whole":null,"u":null,"j":null,"o":null,"raw":null,"day":null,"at":null,"wall":null,"clock":null,"ns":null,"ts":null,"deep":null,"raws":null,"m":null}`, " ", "")
	var got []string
	var rejected []connector.Rejected
	for len(got) < 4 {
		got = append(got, f.Changes()...)
		rejected = append(rejected, f.Last.Rejected...)
	}
	databasetest.Same(t, got, []string{`+{"id":1` + row, `+{"id":2` + row, `+{"id":3,` + nulls, `+{"id":6,` + strings.Replace(nulls, `"ts":null`, `"ts":[]`, 1)})
	if len(rejected) != 2 || !strings.Contains(rejected[0].Reason, `column d: "NaN"`) || !strings.Contains(string(rejected[1].Record.Value), `"day":"infinity"`) {
		t.Errorf("rejected: %+v", rejected)
	}
}

func TestAPositionWhoseWALIsGoneIsDataLoss(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	source := captureOf(t, CaptureConfig{Table: Name(name), Slot: "forgetful"})
	f := databasetest.Follow(t, source, nil)
	old := f.Position()
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 'a')")
	f.Take(1)
	for !f.Last.Drained {
		f.Changes()
	}
	if err := source.Inform(t.Context(), map[string]connector.Position{changesSplit: f.Position()}); err != nil {
		t.Fatal(err)
	}
	at, _, err := parsePlace(f.Position())
	if err != nil {
		t.Fatal(err)
	}
	readUntil(t, f, func() bool {
		return s.Rows(t, "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'forgetful'")[0] == at.LSN
	})
	refuses := func(want string) {
		t.Helper()
		var lost *connector.DataLost
		if _, err := source.Open(t.Context(), connector.Split{ID: changesSplit}, old); !errors.As(err, &lost) || !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	refuses("has advanced")
	anew := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Slot: "forgetful", OnDataLost: connector.SkipLoss}), old)
	databasetest.Replica{"gone": "a row that the table lacks"}.Await(anew, `{"n":1,"s":"a"}`)
	if err := anew.Close(); err != nil {
		t.Error(err)
	}
	for s.Rows(t, "SELECT active FROM pg_replication_slots WHERE slot_name = 'forgetful'")[0] == "t" {
	}
	s.Exec(t, "SELECT pg_drop_replication_slot('forgetful')")
	refuses("the replication slot no longer exists")

	skip := captureOf(t, CaptureConfig{Table: Name(name), Slot: "forgetful", OnDataLost: connector.SkipLoss})
	f = databasetest.Follow(t, skip, old)
	databasetest.Replica{}.Await(f, `{"n":1,"s":"a"}`)
	if f.Skipped == nil {
		t.Error("nobody is told of what was lost")
	}
	for !f.Last.Drained { // after this, the table itself is no longer read
		f.Changes()
	}
	s.Exec(t, "TRUNCATE "+name+"; INSERT INTO "+name+" VALUES (2, 'b')")
	databasetest.Same(t, f.Take(1), []string{`+{"n":2,"s":"b"}`})
	if f.Skipped == nil || !strings.Contains(f.Skipped.Reason, "TRUNCATE") {
		t.Errorf("a TRUNCATE is told as %v", f.Skipped)
	}
}

// A source that starts from another source's position gets its own slot, and both continue.
func TestASourceResumesFromAnotherSourcesPosition(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	one, two := captureOf(t, CaptureConfig{Table: Name(name)}), captureOf(t, CaptureConfig{Table: Name(name)})
	one.cfg.Slot, two.cfg.Slot = "", ""
	one.Own(connector.Owner("p1-71348a55", "Orders"))
	two.Own(connector.Owner("p2", strings.Repeat("long.", 30)))
	if one.cfg.Slot != "weir_p1_71348a55_orders_"+one.cfg.Slot[len(one.cfg.Slot)-8:] || !slotName.MatchString(two.cfg.Slot) {
		t.Errorf("the slots are %s and %s", one.cfg.Slot, two.cfg.Slot)
	}
	first := databasetest.Follow(t, one, nil)
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 'a')")
	first.Take(1)
	for !first.Last.Drained {
		first.Changes()
	}
	second := databasetest.Follow(t, two, first.Position())
	s.Exec(t, "INSERT INTO "+name+" VALUES (2, 'b')")
	for _, f := range []*databasetest.Follower{first, second} {
		databasetest.Same(t, f.Take(1), []string{`+{"n":2,"s":"b"}`})
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
	for _, c := range []*Capture{one, two} {
		if err := c.cfg.Server.dropSlot(t.Context(), c.cfg.Slot); err != nil {
			t.Error(err)
		}
	}
}

func TestAServerRestartIsTolerated(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name)}), nil)
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 'a')")
	f.Take(1)
	scan := databasetest.Follow(t, NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: databasetest.Schema, Splits: 1}), nil)
	sink := sinkOf(t, SinkConfig{Table: Name(name), Guarantee: connector.AtLeastOnce})
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: "restart"})
	if err != nil {
		t.Fatal(err)
	}
	write := func(n int) {
		t.Helper()
		b := databasetest.Rows(n, 1)
		defer b.Release()
		if err := errors.Join(w.Write(b), w.Flush(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	write(5)
	databasetest.Same(t, f.Take(1), []string{`+{"n":5,"s":"text 5"}`})
	s.Kill()
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	write(6)
	databasetest.Same(t, f.Take(1), []string{`+{"n":6,"s":"text 6"}`})

	// A CDC source does not prevent the server from shutting down.
	seven := make(chan []string)
	go func() { seven <- f.Take(1) }()
	if !s.Shut() {
		t.Error("the server waits for us")
		s.Kill()
	}
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	s.Exec(t, "INSERT INTO "+name+" VALUES (7, 'g')")
	databasetest.Same(t, <-seven, []string{`+{"n":7,"s":"g"}`})
	databasetest.Same(t, scan.Take(4), []string{`+{"n":1,"s":"a"}`, `+{"n":5,"s":"text 5"}`, `+{"n":6,"s":"text 6"}`, `+{"n":7,"s":"g"}`})
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}

func TestChangedColumnsAreNamedInErrors(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n int PRIMARY KEY, gone int, s text")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Start: Latest}), nil)
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 1, 'a'); ALTER TABLE "+name+" DROP gone, ADD more text, ALTER n TYPE bigint; INSERT INTO "+name+" VALUES (3000000000, 'b', 'c')")
	databasetest.Same(t, f.Take(2), []string{`+{"n":1,"s":"a"}`, `+{"n":3000000000,"s":"b"}`})
	for !f.Last.Drained {
		f.Changes()
	}
	s.Exec(t, "ALTER TABLE "+name+" RENAME s TO text; INSERT INTO "+name+" VALUES (2, 'c')")
	_, err := f.Next(f.Ctx)
	for err == nil && f.Ctx.Err() == nil { // Next also returns when only the WAL position advances
		_, err = f.Next(f.Ctx)
	}
	if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), `has no column "s"; its columns are n, text, more`) {
		t.Errorf("%v", err)
	}
}

// An idle table does not retain the WAL of other tables.
func TestThePositionAdvancesWithTheWALOfOtherTables(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Start: Latest}), nil)
	for !f.Last.Drained {
		f.Changes()
	}
	before := f.Position()
	s.Exec(t, "SELECT pg_logical_emit_message(false, 'test', repeat('x', 1000000)) FROM generate_series(1, 20)")
	if more := f.Changes(); more != nil || string(f.Last.After) == string(before) || !f.Last.Advanced {
		t.Errorf("%q, behind %s: %+v", more, before, f.Last)
	}
}

func TestUncapturableTablesAreRejectedWithAHint(t *testing.T) {
	s := postgrestest.Shared(t)
	s.Exec(t, "DROP ROLE IF EXISTS watcher; CREATE ROLE watcher LOGIN PASSWORD 'watcher'")
	plain, keyed := s.Table(t, "n bigint, s text"), s.Table(t, "n bigint PRIMARY KEY, s text UNIQUE NOT NULL")
	s.Exec(t, "CREATE PUBLICATION foreign_one FOR TABLE "+plain+"; GRANT SELECT ON "+keyed+" TO watcher")
	for _, c := range []struct {
		want string
		cfg  CaptureConfig
	}{
		{"no non-deferrable primary key or unique index whose columns are exactly (n)", CaptureConfig{Table: Name(plain)}},
		{"REPLICA IDENTITY FULL", CaptureConfig{Table: Name(keyed), Key: []string{"s"}}},
		{"ADD TABLE public." + keyed, CaptureConfig{Table: Name(keyed), Publication: "foreign_one"}},
		{"have the table's owner run: CREATE PUBLICATION", CaptureConfig{Table: Name(keyed), Slot: "w", Server: Server{database.Server{User: "watcher"}}}},
		{"replication slot nowhere does not exist", CaptureConfig{Table: Name(keyed), Slot: "nowhere", Start: AtSlot}},
	} {
		if c.cfg.Server.User != "" {
			c.cfg.Server = server(t)
			c.cfg.Server.User, c.cfg.Server.Password = "watcher", "watcher"
		}
		if _, err := captureOf(t, c.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, nil); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}

// BenchmarkCapture reads changes that are already in the WAL: one row each, 1,000 per transaction.
func BenchmarkCapture(b *testing.B) {
	s := postgrestest.Shared(b)
	name := s.Table(b, "id bigint PRIMARY KEY, customer text, amount numeric(10,2), at timestamptz, note text")
	columns := schema.MustParse("id:int64,customer:utf8,amount:decimal(10,2),at:timestamp,note:utf8?")
	source := captureOf(b, CaptureConfig{Table: Name(name), Schema: columns, Key: []string{"id"}, Start: Latest})
	r, err := source.Open(b.Context(), connector.Split{ID: changesSplit}, nil)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	for from := 0; from < b.N; from += 1000 {
		s.Exec(b, fmt.Sprintf("INSERT INTO %s SELECT n, 'customer ' || n %% 1000, n / 100.0, now(), repeat('x', 40) FROM generate_series(%d, %d) AS n", name, from, min(from+1000, b.N)-1))
	}
	b.ResetTimer()
	for n := 0; n < b.N; {
		f, err := r.Next(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		if f.Batch != nil {
			n += f.Batch.Len()
			f.Batch.Release()
		}
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "changes/s")
}

func BenchmarkPublish(b *testing.B) {
	s := postgrestest.Shared(b)
	for _, key := range [][]string{nil, {"n"}} {
		b.Run(fmt.Sprint("key=", key), func(b *testing.B) {
			name := s.Table(b, "n bigint PRIMARY KEY, s text")
			sink := sinkOf(b, SinkConfig{Table: Name(name), Key: key})
			w, err := sink.Open(b.Context(), connector.WriterID{Pipeline: name})
			if err != nil {
				b.Fatal(err)
			}
			b.ResetTimer()
			for from, checkpoint := 0, uint64(1); from < b.N; from, checkpoint = from+50_000, checkpoint+1 {
				for at := from; at < min(from+50_000, b.N); at += 4096 {
					made := databasetest.Rows(at, min(4096, min(from+50_000, b.N)-at))
					err := w.Write(made)
					made.Release()
					if err != nil {
						b.Fatal(err)
					}
				}
				txn, err := w.Prepare(b.Context(), checkpoint)
				if err := errors.Join(err, sink.Publish(b.Context(), txn)); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}

// Changes to partitions are reported as changes to their table.
func TestAPartitionedTableIsCapturedAsOneTable(t *testing.T) {
	s := postgrestest.Shared(t)
	s.Exec(t, "CREATE TABLE parts (n bigint PRIMARY KEY, s text) PARTITION BY RANGE (n); CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (10); CREATE TABLE high PARTITION OF parts FOR VALUES FROM (10) TO (20);"+
		"INSERT INTO parts VALUES (1, 'a'), (11, 'b')")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: "parts"}), nil)
	s.Exec(t, "UPDATE parts SET s = 'c' WHERE n = 11; INSERT INTO low VALUES (2, 'd')")
	databasetest.Same(t, f.Take(4), []string{`+{"n":1,"s":"a"}`, `+{"n":11,"s":"b"}`, `~{"n":11,"s":"c"}`, `+{"n":2,"s":"d"}`})
}

// readUntil reads a source until a condition holds, and closes it.
func readUntil(t *testing.T, f *databasetest.Follower, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithCancel(f.Ctx)
	ended := make(chan struct{})
	var err error
	go func() {
		defer close(ended)
		for err == nil {
			var fetch connector.Fetch
			fetch, err = f.Next(ctx)
			databasetest.Lines(fetch.Batch)
		}
	}()
	defer func() {
		cancel()
		<-ended
		_ = f.Close()
	}()
	for !done() {
		select {
		case <-ended:
			t.Fatal(err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func TestASourceWithoutSnapshotsFailsAtARewrite(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	source := captureOf(t, CaptureConfig{Table: Name(name), Start: Latest})
	f := databasetest.Follow(t, source, nil)
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 'a')")
	f.Take(1)
	s.Exec(t, "ALTER TABLE "+name+" ALTER s TYPE text USING upper(s)")
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := source.Open(t.Context(), connector.Split{ID: changesSplit}, f.Last.After); !errors.As(err, new(*connector.DataLost)) {
		t.Errorf("got the error %v, want data_lost", err)
	}
}
