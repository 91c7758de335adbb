package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	plainTable       = "CREATE TABLE @ (n bigint PRIMARY KEY, s text)"
	partitionedTable = "CREATE TABLE @ (n bigint PRIMARY KEY, s text) PARTITION BY RANGE (n); " +
		"CREATE TABLE @_low PARTITION OF @ FOR VALUES FROM (0) TO (10); CREATE TABLE @_high PARTITION OF @ FOR VALUES FROM (10) TO (20)"
	rowOne    = `{"n":1,"s":"a"}`
	rowEleven = `{"n":11,"s":"b"}`
)

// scenario is a captured table with two rows. In its SQL, @ stands for the table and slot_@ for the publication.
type scenario struct {
	t       *testing.T
	name    string
	cfg     CaptureConfig
	replica databasetest.Replica
}

func newScenario(t *testing.T, create string) *scenario {
	t.Helper()
	name := postgrestest.Shared(t).Table(t, "") + "_audited"
	s := &scenario{t: t, name: name, cfg: CaptureConfig{Table: Name(name)}, replica: databasetest.Replica{}}
	s.exec(create + "; INSERT INTO @ VALUES (1, 'a'), (11, 'b')")
	admin := server(t)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), databasetest.Deadline)
		defer cancel()
		if err := admin.dropSlot(ctx, "slot_"+name); err != nil {
			t.Error(err)
		}
	})
	return s
}

func (s *scenario) exec(sql string) {
	s.t.Helper()
	for part := range strings.SplitSeq(sql, ";;") {
		postgrestest.Shared(s.t).Exec(s.t, strings.ReplaceAll(part, "@", s.name))
	}
}

// change reads the table, runs SQL while the reader is open or closed, and returns the reader that continues.
func (s *scenario) change(sql string, stopped bool) *databasetest.Follower {
	s.t.Helper()
	f := databasetest.Follow(s.t, captureOf(s.t, s.cfg), nil)
	s.replica.Await(f, rowEleven, rowOne)
	s.replica.CatchUp(f)
	if stopped {
		_ = f.Close()
	}
	s.exec(sql)
	readerOf(f).log.nextAudit = time.Time{}
	return f
}

func TestChangesMissingFromTheWALStopTheSource(t *testing.T) {
	for _, c := range []struct{ name, create, change, want string }{
		{"table replaced", plainTable, "CREATE TABLE @_new (LIKE @ INCLUDING ALL); DROP TABLE @; ALTER TABLE @_new RENAME TO @", "replaced by another table"},
		{"child table", plainTable, "CREATE TABLE @_child () INHERITS (@)", "INHERITS"},

		{"partition truncated", partitionedTable, "TRUNCATE @_low; INSERT INTO @ VALUES (2, 'c');; ANALYZE @", "_low was emptied by TRUNCATE"},
		{"partition dropped", partitionedTable, "DROP TABLE @_high", "_high was dropped or detached"},
		{"partition detached", partitionedTable, "ALTER TABLE @ DETACH PARTITION @_high", "_high was dropped or detached"},
		{"short-lived partition", partitionedTable, "CREATE TABLE @_more PARTITION OF @ DEFAULT;; INSERT INTO @ VALUES (99, 'c');; DROP TABLE @_more", "_more was dropped or detached"},
		{"unpublished truncate", plainTable + "; CREATE PUBLICATION slot_@ FOR TABLE @ WITH (publish = 'insert, update, delete')", "TRUNCATE @", "emptied by TRUNCATE"},
		{"publication restored", plainTable, "ALTER PUBLICATION slot_@ DROP TABLE @;; DELETE FROM @;; ALTER PUBLICATION slot_@ ADD TABLE @", "was altered or recreated"},
		{"operations restored", plainTable, "ALTER PUBLICATION slot_@ SET (publish = 'insert');; ALTER PUBLICATION slot_@ SET (publish = 'insert, update, delete')", "was altered or recreated"},
		{"row filter", plainTable, "ALTER PUBLICATION slot_@ SET TABLE @ WHERE (n > 5)", "row filter (n > 5)"},
		{"column list", plainTable, "ALTER PUBLICATION slot_@ SET TABLE @ (n)", "omits column s"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScenario(t, c.create)
			f := s.change(c.change, false)
			f.Fails(c.want)
			_, err := captureOf(t, s.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, f.Position())
			databasetest.Permanent(t, err, c.want)
		})
	}
}

func TestChangesMissingFromTheWALAreCorrectedByASnapshot(t *testing.T) {
	for _, c := range []struct {
		name, create, change string
		want                 []string
	}{
		{"USING", plainTable, "UPDATE @ SET s = 'c' WHERE n = 1;; ALTER TABLE @ ALTER s TYPE text USING upper(s)", []string{`{"n":11,"s":"B"}`, `{"n":1,"s":"C"}`}},
		{"USING with partitions", partitionedTable, "ALTER TABLE @ ALTER s TYPE text USING upper(s)", []string{`{"n":11,"s":"B"}`, `{"n":1,"s":"A"}`}},
		{"column replaced", plainTable, "ALTER TABLE @ DROP s, ADD s text DEFAULT 'x'", []string{`{"n":11,"s":"x"}`, `{"n":1,"s":"x"}`}},
		{"label renamed", "CREATE TYPE @_e AS ENUM ('a', 'b'); CREATE TABLE @ (n bigint PRIMARY KEY, s @_e)", "ALTER TYPE @_e RENAME VALUE 'a' TO 'z'", []string{rowEleven, `{"n":1,"s":"z"}`}},
		{"columns swapped and restored", "CREATE TABLE @ (n bigint PRIMARY KEY, s text, w text)", "ALTER TABLE @ RENAME s TO x; ALTER TABLE @ RENAME w TO s; UPDATE @ SET x = 'r' WHERE n = 1; " +
			"ALTER TABLE @ RENAME s TO w; ALTER TABLE @ RENAME x TO s", []string{rowEleven, `{"n":1,"s":"r"}`}},
		{"columns swapped and restored after a drop", "CREATE TABLE @ (n bigint PRIMARY KEY, gone int, s text, w text); ALTER TABLE @ DROP gone",
			"ALTER TABLE @ RENAME s TO x; ALTER TABLE @ RENAME w TO s; UPDATE @ SET x = 'r' WHERE n = 1; ALTER TABLE @ RENAME s TO w; ALTER TABLE @ RENAME x TO s", []string{rowEleven, `{"n":1,"s":"r"}`}},
		{"column renamed twice", plainTable, "ALTER TABLE @ RENAME s TO x; UPDATE @ SET x = 'r' WHERE n = 1; ALTER TABLE @ RENAME x TO s", []string{rowEleven, `{"n":1,"s":"r"}`}},
		{
			"duplicate key while there is no primary key", plainTable + "; ALTER TABLE @ REPLICA IDENTITY FULL",
			"ALTER TABLE @ DROP CONSTRAINT @_pkey; INSERT INTO @ VALUES (1, 'x'), (2, 'c'); DELETE FROM @ WHERE s = 'x'; ALTER TABLE @ ADD PRIMARY KEY (n)",
			[]string{rowEleven, rowOne, `{"n":2,"s":"c"}`},
		},
		{"partition attached", partitionedTable, "CREATE TABLE @_more (LIKE @); INSERT INTO @_more VALUES (99, 'c'); ALTER TABLE @ ATTACH PARTITION @_more DEFAULT", []string{rowEleven, rowOne, `{"n":99,"s":"c"}`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScenario(t, c.create)
			at := s.change(c.change, true).Position()
			s.replica.Await(databasetest.Follow(t, captureOf(t, s.cfg), at), c.want...)
		})
	}
}

func TestALabelThatIsAddedAndRenamedBetweenTwoChecksIsCorrected(t *testing.T) {
	s := newScenario(t, "CREATE TYPE @_e AS ENUM ('a', 'b'); CREATE TABLE @ (n bigint PRIMARY KEY, s @_e)")
	at := s.change("ALTER TYPE @_e ADD VALUE 'c';; UPDATE @ SET s = 'c' WHERE n = 1;; ALTER TYPE @_e RENAME VALUE 'c' TO 'z'", true).Position()
	s.replica.Await(databasetest.Follow(t, captureOf(t, s.cfg), at), rowEleven, `{"n":1,"s":"z"}`)
}

func TestAKeyChangeOutsideTheReplicaIdentityStopsTheSource(t *testing.T) {
	const other = "ALTER TABLE @ ALTER s SET NOT NULL; CREATE UNIQUE INDEX @_u ON %[1]s (s); ALTER TABLE %[1]s REPLICA IDENTITY USING INDEX @_u; UPDATE @ SET n = 2 WHERE n = 1"
	newScenario(t, plainTable).change(fmt.Sprintf(other, "@")+"; ALTER TABLE @ REPLICA IDENTITY DEFAULT", false).Fails("did not contain the key")
	newScenario(t, partitionedTable).change(fmt.Sprintf(other, "@_low"), false).Fails("_low did not contain the key")
}

func TestAToastValueSurvivesAKeyChangeInAPartition(t *testing.T) {
	s := newScenario(t, partitionedTable+"; ALTER TABLE @ ALTER s SET STORAGE EXTERNAL; ALTER TABLE @ REPLICA IDENTITY FULL")
	f := s.change("UPDATE @ SET s = repeat('x', 9000) WHERE n = 1;; UPDATE @ SET n = 2 WHERE n = 1", false)
	s.replica.Await(f, rowEleven, `{"n":2,"s":"`+strings.Repeat("x", 9000)+`"}`)
}

func TestMaintenanceNeitherStopsTheSourceNorRepeatsTheSnapshot(t *testing.T) {
	s := newScenario(t, partitionedTable+"; CREATE TABLE @_idle PARTITION OF @ FOR VALUES FROM (20) TO (30)")
	f := s.change("VACUUM FULL @;; ALTER TABLE @ ADD more int; CREATE TABLE @_more PARTITION OF @ DEFAULT;; INSERT INTO @ VALUES (99, 'c')", false)
	databasetest.Same(t, f.Take(1), []string{`+{"n":99,"s":"c"}`})
	if at := readerOf(f).at; at.SnapshotAfter != 0 || at.Copying || f.Warning != "" {
		t.Errorf("position %+v, warning %q", at, f.Warning)
	}
}

func TestSkipContinuesWithAReplacedTable(t *testing.T) {
	s := newScenario(t, plainTable)
	s.cfg.OnDataLost = connector.SkipLoss
	f := s.change("CREATE TABLE @_new (LIKE @ INCLUDING ALL); INSERT INTO @_new VALUES (1, 'c'); DROP TABLE @; ALTER TABLE @_new RENAME TO @", false)
	s.replica.Await(f, `{"n":1,"s":"c"}`)
	s.exec("DELETE FROM @")
	if s.replica.Await(f); f.Skipped == nil {
		t.Error("the loss is not reported")
	}
}

func TestAPositionWithoutCatalogStateIsResumed(t *testing.T) {
	s := newScenario(t, partitionedTable)
	at, _, err := parsePlace(s.change("INSERT INTO @ VALUES (2, 'c')", true).Position())
	if err != nil {
		t.Fatal(err)
	}
	released := fmt.Sprintf(`{"system":%q,"table":%q,"slot":%q,"lsn":%q}`, at.System, at.Table, at.Slot, at.LSN)
	databasetest.Same(t, databasetest.Follow(t, captureOf(t, s.cfg), connector.Position(released)).Take(1), []string{`+{"n":2,"s":"c"}`})
}

func TestRowSecurityIsRejectedUnlessItAllowsEveryRow(t *testing.T) {
	s := newScenario(t, plainTable+"; ALTER TABLE @ ENABLE ROW LEVEL SECURITY; CREATE ROLE @ LOGIN REPLICATION PASSWORD 'p'; GRANT SELECT ON @ TO @; CREATE PUBLICATION slot_@ FOR TABLE @")
	s.cfg.Server = server(t)
	s.cfg.Server.User, s.cfg.Server.Password = s.name, "p"
	_, err := captureOf(t, s.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, nil)
	databasetest.Permanent(t, err, "BYPASSRLS")
	s.exec("CREATE POLICY everything ON @ TO @ USING (true)")
	f := s.change("DROP POLICY everything ON @", false)
	for !strings.Contains(f.Warning, "row-level security") {
		f.Changes()
	}
	s.exec("ALTER TABLE @ ALTER s SET STORAGE EXTERNAL; INSERT INTO @ VALUES (2, repeat('a', 3000)); UPDATE @ SET n = 3 WHERE n = 2")
	for len(f.Last.Rejected) == 0 { // the query for the omitted value cannot see the row
		f.Changes()
	}
}

func TestAScanIncludesChildTables(t *testing.T) {
	s := newScenario(t, plainTable+"; CREATE TABLE @_child () INHERITS (@); INSERT INTO @_child VALUES (5, 'c')")
	scan := NewScan(ScanConfig{Server: server(t), Table: Name(s.name), Schema: databasetest.Schema, Key: []string{"n"}, Splits: 1})
	databasetest.Same(t, databasetest.Follow(t, scan, nil).Take(3), []string{"+" + rowOne, `+{"n":5,"s":"c"}`, "+" + rowEleven})
}

func TestAnUnconstrainedNumericIsRoundedLikeACast(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n serial PRIMARY KEY, d numeric")
	s.Exec(t, "INSERT INTO "+name+" (d) VALUES (1 / 3.0), (-2 / 3.0), (99.995), (-0.005), (0.004999), (7), (1.5)")
	f := databasetest.Follow(t, NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: schema.MustParse("d:decimal(5,2)"), Splits: 1}), nil)
	databasetest.Same(t, f.Changes(), s.Rows(t, `SELECT '+{"d":' || d::numeric(5, 2) || '}' FROM `+name+" ORDER BY n"))
}

func TestAPublicationIsDroppedWithItsLastSlot(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	options, err := json.Marshal(map[string]string{"url": s.URL(), "username": postgrestest.Admin, "password": postgrestest.Password, "table": name, "key": "n"})
	if err != nil {
		t.Fatal(err)
	}
	v, err := captureSpec.Read(options)
	if err != nil {
		t.Fatal(err)
	}
	env := connector.Env{Dial: new(net.Dialer).DialContext, Log: slog.New(slog.DiscardHandler)}
	owners := []string{name + "/first", name + "/second"}
	for _, owner := range owners {
		source, err := openCapture(t.Context(), env, v, databasetest.Schema)
		if err != nil {
			t.Fatal(err)
		}
		connector.SourceHooksOf(source).Own(owner)
		_ = databasetest.Follow(t, source, nil).Close()
	}
	for i, want := range []string{"1 1", "0 0"} {
		if err := forgetCapture(t.Context(), env, v, owners[i]); err != nil {
			t.Fatal(err)
		}
		databasetest.Same(t, s.Rows(t, "SELECT (SELECT count(*) FROM pg_publication WHERE pubname = 'weir_"+name+"'), count(*) FROM pg_replication_slots WHERE starts_with(slot_name, 'weir_"+name+"_')"), []string{want})
	}
}

func readerOf(f *databasetest.Follower) *tableReader {
	return f.Reader.(cdc.SingleTable).LogReader.(*logReader).Tables[0]
}

func TestChangesToTypesCauseASnapshot(t *testing.T) {
	db := postgrestest.Shared(t)
	for _, c := range []struct{ types, change, before, after string }{
		{"CREATE TYPE @_e AS ENUM ('a'); CREATE DOMAIN @_d AS @_e; CREATE DOMAIN @_t AS @_d[]", "ALTER TYPE @_e RENAME VALUE 'a' TO 'b'", "{a}", "{b}"},
		{"CREATE TYPE @_t AS (x int)", "ALTER TYPE @_t ADD ATTRIBUTE y int", "(1)", "(1,)"},
		{"CREATE DOMAIN @_t AS int", "ALTER TABLE @ ALTER s TYPE oid", "-1", "4294967295"}, // without a rewrite
	} {
		name := db.Table(t, "n bigint PRIMARY KEY")
		db.Exec(t, strings.ReplaceAll(c.types+"; ALTER TABLE @ ADD s @_t; INSERT INTO @ VALUES (1, '"+c.before+"')", "@", name))
		f, replica := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name)}), nil), databasetest.Replica{}
		replica.Await(f, `{"n":1,"s":"`+c.before+`"}`)
		db.Exec(t, "UPDATE "+name+" SET n = 2") // arrives after the snapshot has released its lock
		replica.Await(f, `{"n":2,"s":"`+c.before+`"}`)
		db.Exec(t, strings.ReplaceAll(c.change, "@", name))
		readerOf(f).log.nextAudit = time.Time{}
		replica.Await(f, `{"n":2,"s":"`+c.after+`"}`)
		_ = f.Close()
		if err := readerOf(f).log.server.dropSlot(t.Context(), "slot_"+name); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRowsRemovedFromANewPartitionAreNoticed(t *testing.T) {
	for sql, want := range map[string]string{
		"TRUNCATE @_more": "truncated",
		"ALTER TABLE @ DETACH PARTITION @_more; DELETE FROM @_more; ALTER TABLE @ ATTACH PARTITION @_more DEFAULT": "attached again",
	} {
		t.Run(want, func(t *testing.T) {
			s := newScenario(t, partitionedTable)
			at := s.change("CREATE TABLE @_more PARTITION OF @ DEFAULT;; INSERT INTO @ VALUES (99, 'c');; "+sql, true).Position()
			for f := databasetest.Follow(t, captureOf(t, s.cfg), at); !strings.Contains(readerOf(f).at.Sweep.Cause, want); {
				f.Changes()
			}
		})
	}
}

func TestATruncateInTheTransactionThatCreatedAPartitionIsNoticed(t *testing.T) {
	const fill = "CREATE TABLE @_more PARTITION OF @ DEFAULT; INSERT INTO @ VALUES (97, 'c'); INSERT INTO @ VALUES (98, 'c'); "
	for sql, truncated := range map[string]bool{
		fill + "TRUNCATE @_more; INSERT INTO @ VALUES (97, 'd')":  true,
		fill + "TRUNCATE @_more;; INSERT INTO @ VALUES (97, 'd')": true,
		fill + "INSERT INTO @ VALUES (99, 'd')":                   false,
	} {
		t.Run("", func(t *testing.T) {
			s := newScenario(t, partitionedTable)
			f := s.change(sql, true)
			noticed := func() bool { return strings.Contains(readerOf(f).at.Sweep.Cause, "truncated") }
			for truncated && !noticed() {
				f.Changes()
			}
			if !truncated {
				s.replica.Await(f, rowEleven, rowOne, `{"n":97,"s":"c"}`, `{"n":98,"s":"c"}`, `{"n":99,"s":"d"}`)
				if s.replica.CatchUp(f); noticed() {
					t.Errorf("%s caused a resync", sql)
				}
			}
		})
	}
}

func TestALabelRenamedInARangeIsNoticed(t *testing.T) {
	s := newScenario(t, plainTable)
	s.exec("CREATE TYPE @_e AS ENUM ('a', 'b'); CREATE TYPE @_range AS RANGE (subtype = @_e); DELETE FROM @ WHERE n > 1; ALTER TABLE @ ALTER s TYPE @_multirange USING '{[a,b]}'")
	f := databasetest.Follow(t, captureOf(t, s.cfg), nil)
	s.replica.Await(f, `{"n":1,"s":"{[a,b]}"}`)
	s.exec("ALTER TYPE @_e RENAME VALUE 'a' TO 'z'")
	s.replica.Await(f, `{"n":1,"s":"{[z,b]}"}`)
}

func TestRoundingAfterAWideningIsNoticed(t *testing.T) {
	for from, typ := range map[string]schema.Type{"numeric(6,2)": schema.DecimalOf(6, 2), "float8": schema.Of(schema.Float64)} {
		t.Run(from, func(t *testing.T) {
			s := newScenario(t, plainTable)
			s.exec("ALTER TABLE @ ALTER s TYPE " + from + " USING 1")
			s.cfg.Schema, _ = schema.New(databasetest.Schema.Fields[0], schema.Field{Name: "s", Type: typ.Null()})
			f := databasetest.Follow(t, captureOf(t, s.cfg), nil)
			f.Take(2)
			s.replica.CatchUp(f)
			_ = f.Close()
			s.exec("ALTER TABLE @ ALTER s TYPE numeric; INSERT INTO @ VALUES (2, 1.00000000000000000001), (3, 0.1)")
			if got := databasetest.Follow(t, captureOf(t, s.cfg), f.Position()).Take(1)[0]; !strings.Contains(got, `"n":3`) {
				t.Errorf("got %s, want row 2 to be rejected", got)
			}
		})
	}
}

func TestATableThatShadowsTheCapturedOneStopsTheSource(t *testing.T) {
	s := newScenario(t, plainTable+"; CREATE ROLE @ LOGIN SUPERUSER PASSWORD 'p'; CREATE SCHEMA @")
	s.cfg.Server, s.cfg.OnDataLost = server(t), connector.SkipLoss
	s.cfg.Server.User, s.cfg.Server.Password = s.name, "p"
	at := s.change("CREATE TABLE @.@ (LIKE @ INCLUDING ALL); INSERT INTO @ VALUES (2, 'c')", true).Position()
	_, err := captureOf(t, s.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, at)
	databasetest.Permanent(t, err, "instead of public."+s.name)
	s.exec("DROP TABLE @.@")
	databasetest.Same(t, databasetest.Follow(t, captureOf(t, s.cfg), at).Take(1), []string{`+{"n":2,"s":"c"}`})
}
