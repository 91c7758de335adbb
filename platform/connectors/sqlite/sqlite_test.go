package sqlite

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

var quiet = slog.New(slog.DiscardHandler)

// db is a database file for one test.
type db struct {
	File
	t *testing.T
}

func newDB(t *testing.T, sql string) *db {
	t.Helper()
	d := &db{File{Path: filepath.Join(t.TempDir(), "it's a.db"), Log: quiet}, t}
	if sql != "" {
		d.exec(sql)
	}
	return d
}

func (d *db) open() *conn {
	d.t.Helper()
	c, err := d.File.open(d.t.Context(), true)
	if err != nil {
		d.t.Fatal(err)
	}
	return c
}

func (d *db) exec(sql string) {
	d.t.Helper()
	c := d.open()
	defer c.hangUp()
	if err := c.Exec(sql); err != nil {
		d.t.Fatal(err)
	}
}

// rows returns the rows of a query, each as its values separated by spaces.
func (d *db) rows(sql string) (rows []string) {
	d.t.Helper()
	c := d.open()
	defer c.hangUp()
	all, err := c.all(sql)
	if err != nil {
		d.t.Fatal(err)
	}
	for _, row := range all {
		rows = append(rows, strings.Join(row, " "))
	}
	return rows
}

func (d *db) sink(cfg SinkConfig) *Sink {
	d.t.Helper()
	cfg.File, cfg.Marks = d.File, cmp.Or(cfg.Marks, "weir_checkpoints")
	if cfg.Table == "" {
		cfg.Table = "t"
	}
	if cfg.Guarantee == "" {
		cfg.Guarantee = connector.ExactlyOnce
	}
	if cfg.Schema == nil {
		cfg.Schema = databasetest.Schema
	}
	s, err := NewSink(cfg)
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestConformance(t *testing.T) {
	for _, key := range [][]string{nil, {"n"}} {
		var d *db
		next := 0
		c := connectortest.SinkCase{
			Open: func(*testing.T) connector.Sink { return d.sink(SinkConfig{Key: key}) },
			Rows: func(n int) *batch.Batch {
				next += n
				return databasetest.Rows(next-n, n)
			},
			Visible: func(*testing.T) []string { return d.rows("SELECT * FROM t") },
		}
		d = newDB(t, "CREATE TABLE t (n INTEGER, s TEXT, UNIQUE (n))")
		connectortest.Sink(t, c)
		connectortest.LimitedSource(t, func(*testing.T) connector.Source {
			return NewScan(ScanConfig{File: d.File, Table: "T", Schema: databasetest.Schema, Splits: 1})
		})
		d = newDB(t, "")
		connectortest.SinkRescaled(t, c)
	}
}

func TestRowsAreUpsertedByKey(t *testing.T) {
	columns := schema.MustParse("b:utf8,a:int32,v:utf8?")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		d := newDB(t, "CREATE TABLE t (a int, b text, v text, other text DEFAULT 'kept', UNIQUE (a, b))")
		sink := d.sink(SinkConfig{Schema: columns, Key: []string{"a", "b"}, Guarantee: guarantee})
		databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"a":1,"b":"x","v":"old"}`, `{"a":2,"b":"x","v":"gone"}`), databasetest.Made(t, columns, `{"a":1,"b":"x","v":"new"}`, `{"a":3,"b":"x","v":"it's"}`))
		d.exec("UPDATE t SET other = 'theirs' WHERE a = 3")
		databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `-{"a":2,"b":"x"}`, `-{"a":9,"b":"x"}`, `{"a":3,"b":"x"}`, `{"a":3,"b":"y","v":"1"}`), databasetest.Made(t, columns, `-{"a":3,"b":"y"}`))
		databasetest.Same(t, d.rows("SELECT a, b, coalesce(v, 'null'), other FROM t ORDER BY a"), []string{"1 x new kept", "3 x null theirs"})
	}
}

// An invalid row among a thousand is the only one rejected, whichever constraint it violates.
func TestARejectedRowDoesNotAffectOtherRows(t *testing.T) {
	columns := schema.MustParse("id:int64,n:utf8?,u:int32?")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		d := newDB(t, "CREATE TABLE t (id INTEGER PRIMARY KEY, n INTEGER, u INTEGER UNIQUE, CHECK (u <> 500)) STRICT")
		var lines []string
		for i := range 1000 {
			n, u := "null", "null"
			switch i {
			case 100:
				n = `"seven"`
			case 400:
				n = `"7"`
			case 500:
				u = "500"
			case 600, 700:
				u = "1" // the second row would replace the first, which has another key
			}
			lines = append(lines, fmt.Sprintf(`{"id":%d,"n":%s,"u":%s}`, i, n, u))
		}
		refused := databasetest.Put(t, d.sink(SinkConfig{Schema: columns, Key: []string{"id"}, Guarantee: guarantee}), 1, databasetest.Made(t, columns, lines...))
		want := []string{`"id":100,`, "cannot store TEXT", `"id":500,`, "CHECK", `"id":700,`, "UNIQUE"}
		if len(refused) != len(want)/2 {
			t.Fatalf("%s: %d rows are refused, want %d: %q", guarantee, len(refused), len(want)/2, refused)
		}
		for i, text := range refused {
			if !strings.Contains(text, want[2*i]) || !strings.Contains(text, want[2*i+1]) {
				t.Errorf("%s: %s, want %s and %s in it", guarantee, text, want[2*i], want[2*i+1])
			}
		}
		databasetest.Same(t, d.rows("SELECT count(*), sum(id), sum(n), sum(u) FROM t"), []string{fmt.Sprint(997, 999*1000/2-100-500-700, 7, 1)})
	}
}

// Written values are read back unchanged from a table that the sink has created.
func TestValuesOfAllTypesRoundTrip(t *testing.T) {
	columns := schema.MustParse("id:int64,b:bool?,f:float64?,d:decimal(38,10)?,t:utf8?,o:struct<a:int32,l:list<utf8>>?,raw:binary?,day:date32?,at:timestamp?,wall:datetime?,clock:time?")
	const all = `{"id":9223372036854775807,"b":true,"f":0.1,"d":"1234567890123456789012345678.0123456789","t":"é'\"","o":{"a":1,"l":["q'"]},"raw":"AP8nXA==","day":"2024-02-29","at":"2024-02-29T23:59:59.999999Z","wall":"2024-02-29T23:59:59.5","clock":"01:02:03"}`
	d := newDB(t, "")
	if refused := databasetest.Put(t, d.sink(SinkConfig{Schema: columns, Key: []string{"id"}}), 1, databasetest.Made(t, columns, all, `{"id":2,"t":"","raw":""}`)); refused != nil {
		t.Errorf("refused: %q", refused)
	}
	f := databasetest.Follow(t, NewScan(ScanConfig{File: d.File, Table: "t", Schema: columns, Splits: 1}), nil)
	databasetest.Same(t, f.Take(2), []string{"+" + databasetest.Lines(databasetest.Made(t, columns, `{"id":2,"t":"","raw":""}`))[0], "+" + databasetest.Lines(databasetest.Made(t, columns, all))[0]})
	d.exec(`CREATE TABLE others (id, at, day, f, t, clock); INSERT INTO others VALUES (3, 1709251199, '2024-02-29 12:00', 5, 7, NULL), (4, NULL, NULL, NULL, NULL, 'noon')`)
	f = databasetest.Follow(t, NewScan(ScanConfig{File: d.File, Table: "others", Schema: schema.MustParse("id:int64,at:timestamp?,day:date32?,f:float64?,t:utf8?,clock:time?"), Splits: 1}), nil)
	databasetest.Same(t, f.Take(1), []string{`+{"id":3,"at":"2024-02-29T23:59:59Z","day":"2024-02-29","f":5,"t":"7","clock":null}`})
	if len(f.Last.Rejected) != 1 || !strings.Contains(f.Last.Rejected[0].Reason, "clock") {
		t.Errorf("rejected: %+v", f.Last.Rejected)
	}
}

func TestSplitsReadEachRowOnce(t *testing.T) {
	d := newDB(t, `CREATE TABLE t (b INTEGER, s TEXT); CREATE TABLE w (a BLOB, b INTEGER, s TEXT, PRIMARY KEY (a, b)) WITHOUT ROWID; CREATE VIEW v AS SELECT * FROM w;
		WITH RECURSIVE n (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM n LIMIT 9000) INSERT INTO t (rowid, b, s) SELECT n * CASE WHEN n % 2 THEN 1 ELSE -3 END, n, 'x' FROM n;
		INSERT INTO t (rowid, b, s) VALUES (9223372036854775807, 9001, 'x'), (1000000000000, 9002, 'x');
		INSERT INTO w SELECT CAST(b % 7 AS BLOB), b, s FROM t`)
	columns := schema.MustParse("b:int32,s:utf8")
	for _, cfg := range []ScanConfig{{Table: "t", Splits: 1}, {Table: "t", Splits: 3}, {Table: "w", Splits: 1}, {Table: "v", Splits: 1, Key: []string{"b"}}} {
		cfg.File, cfg.Schema = d.File, columns
		connectortest.LimitedSource(t, func(*testing.T) connector.Source { return NewScan(cfg) })
		seen := map[string]int{}
		for i := range cfg.Splits {
			r, err := NewScan(cfg).Open(t.Context(), connector.Split{ID: fmt.Sprintf("%d/%d", i, cfg.Splits)}, nil)
			if err != nil {
				t.Fatal(err)
			}
			share := 0
			f, err := r.Next(t.Context())
			for ; err == nil; f, err = r.Next(t.Context()) {
				d.exec("UPDATE t SET s = 'x' WHERE b = 1") // nothing is locked
				for _, line := range databasetest.Lines(f.Batch) {
					seen[line]++
					share++
				}
			}
			if !errors.Is(err, io.EOF) || share < 9000/cfg.Splits/2 {
				t.Errorf("split %d of %d of %s has %d rows: %v", i, cfg.Splits, cfg.Table, share, err)
			}
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		}
		for line, n := range seen {
			if n != 1 {
				t.Fatalf("%s: %s comes %d times", cfg.Table, line, n)
			}
		}
		if len(seen) != 9002 {
			t.Errorf("%s: %d rows in %d splits, want 9002", cfg.Table, len(seen), cfg.Splits)
		}
	}
}

func TestRowsAreFoundByTheirKeys(t *testing.T) {
	d := newDB(t, "CREATE TABLE t (a INTEGER, b TEXT, v TEXT); INSERT INTO t VALUES (1, 'x', '2001-01-01'), (1, 'x', '2002-01-01'), (2, 'it''s', '2003-01-01'), (3, 'x', 'never'), (7, '7', '2005-01-01')")
	wanted := schema.MustParse("v:date32,b:utf8")
	find := func(keys, columns string, lines ...string) (out []string, unread []int32) {
		t.Helper()
		l := NewLookup(ScanConfig{File: d.File, Table: "t", Schema: wanted, Key: strings.Split(columns, ";")})
		defer l.Close()
		question := databasetest.Made(t, schema.MustParse(keys), lines...)
		defer question.Release()
		b, of, err := l.Find(t.Context(), question)
		var u *connector.Unanswered
		if errors.As(err, &u) {
			unread = u.Keys
		} else if err != nil {
			t.Fatal(err)
		}
		for i, line := range databasetest.Lines(b) {
			out = append(out, fmt.Sprint(of[i], line))
		}
		slices.Sort(out)
		return out, unread
	}
	got, unread := find("of:utf8?,n:utf8", "b;a", `{"of":"it's","n":"2"}`, `{"of":"x","n":"1"}`, `{"n":"1"}`, `{"of":"x","n":"3"}`, `{"of":"z","n":"1"}`)
	databasetest.Same(t, got, []string{`0{"v":"2003-01-01","b":"it's"}`, `1{"v":"2001-01-01","b":"x"}`, `1{"v":"2002-01-01","b":"x"}`})
	if !slices.Equal(unread, []int32{3}) {
		t.Errorf("the rows of the keys %v cannot be read, want that of 3", unread)
	}
	got, _ = find("n:int32", "b", `{"n":7}`, `{"n":0}`)
	databasetest.Same(t, got, []string{`0{"v":"2005-01-01","b":"7"}`})
}

func TestErrorsAreReportedBeforeTheFirstRow(t *testing.T) {
	d := newDB(t, "CREATE TABLE t (n INTEGER, s TEXT); CREATE TABLE needs (n INTEGER, s TEXT, more INTEGER NOT NULL); CREATE TABLE narrow (n INTEGER)")
	other := filepath.Join(t.TempDir(), "notes.txt")
	if err := os.WriteFile(other, []byte(strings.Repeat("no database ", 100)), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		want string
		say  func(*SinkConfig)
	}{
		{`no column "s"; its columns are n`, func(c *SinkConfig) { c.Table = "narrow" }},
		{"requires a value for column more", func(c *SinkConfig) { c.Table = "needs" }},
		{"CREATE UNIQUE INDEX", func(c *SinkConfig) { c.Key = []string{"s"} }},
		{"is not a SQLite database", func(c *SinkConfig) { c.File.Path = other }},
		{"is a directory", func(c *SinkConfig) { c.File.Path = filepath.Dir(other) }},
		{"cannot open or create", func(c *SinkConfig) { c.File.Path = filepath.Join(filepath.Dir(other), "none", "x.db") }},
		{"not here", func(c *SinkConfig) {
			c.File.Files.Authorize = func(string) (connector.Location, error) {
				return connector.Location{}, fmt.Errorf("not here: %w", connector.ErrPermanent)
			}
		}},
	} {
		cfg := SinkConfig{File: d.File, Table: "t", Schema: databasetest.Schema, Guarantee: connector.AtLeastOnce}
		c.say(&cfg)
		s, err := NewSink(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Open(t.Context(), connector.WriterID{}); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
		if _, err := s.Try(t.Context()); err == nil || !strings.Contains(err.Error(), c.want) && !strings.Contains(err.Error(), "the parent directory") {
			t.Errorf("tried: %v, want %q", err, c.want)
		}
	}
	for want, cfg := range map[string]ScanConfig{"does not exist on the machine": {File: File{Path: other + ".db", Log: quiet}}, "has no table missing; its tables are narrow, needs, t": {File: d.File, Table: "missing"}} {
		cfg.Schema, cfg.Splits = databasetest.Schema, 1
		if _, err := NewScan(cfg).Open(t.Context(), connector.Split{ID: "0/1"}, nil); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	v, err := sinkSpec.Read(json.RawMessage(`{"path":":memory:","table":"t"}`))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Connector.Sink.About(v, databasetest.Schema); err == nil || !strings.Contains(err.Error(), "expected a file path") {
		t.Error(err)
	}
}

// The connector waits for another program's lock, and cancellation ends the wait immediately.
func TestAccessWaitsForALockedFile(t *testing.T) {
	d := newDB(t, "CREATE TABLE t (n INTEGER, s TEXT)")
	w, err := d.sink(SinkConfig{Guarantee: connector.AtLeastOnce}).Open(t.Context(), connector.WriterID{})
	if err != nil {
		t.Fatal(err)
	}
	other := d.open()
	defer other.hangUp()
	if err := other.Exec("BEGIN EXCLUSIVE"); err != nil {
		t.Fatal(err)
	}
	b := databasetest.Rows(0, 3)
	defer b.Release()
	if err := w.Write(b); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := w.Flush(ctx); err == nil {
		t.Error("rows were written past a lock")
	}
	if err := other.Exec("COMMIT"); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.Write(b), w.Flush(t.Context()), w.Close()); err != nil {
		t.Fatal(err)
	}
	if got := d.rows("SELECT count(*) FROM t"); got[0] != "3" {
		t.Errorf("%s rows, want 3", got)
	}
}

func TestALookupFindsTimesInEverySpellingAndFollowsAReplacedFile(t *testing.T) {
	d := newDB(t, `CREATE TABLE t (at TIMESTAMP, n INTEGER); INSERT INTO t VALUES (datetime('2024-01-01 10:00'), 1), ('2024-01-01T10:00:00.000Z', 2),
		('2024-01-01 10:00:00.000000', 3), (unixepoch('2024-01-01 10:00'), 4), ('2024-01-01 10:00:00.5', 5), ('2024-01-01', 6)`)
	l := NewLookup(ScanConfig{File: d.File, Table: "t", Schema: schema.MustParse("n:int32"), Key: []string{"at"}})
	defer l.Close()
	expect := func(at string, want ...string) {
		t.Helper()
		key := databasetest.Made(t, schema.MustParse("at:datetime"), `{"at":"`+at+`"}`)
		defer key.Release()
		b, _, err := l.Find(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		databasetest.Same(t, databasetest.Sorted(databasetest.Lines(b)), want)
	}
	expect("2024-01-01 10:00:00", `{"n":1}`, `{"n":2}`, `{"n":3}`, `{"n":4}`)
	expect("2024-01-01 10:00:00.5", `{"n":5}`)
	expect("2024-01-01 10:00:00.0001")
	if err := os.Rename(newDB(t, "CREATE TABLE t (at, n); INSERT INTO t VALUES ('2024-01-01 10:00:00', 7)").Path, d.Path); err != nil {
		t.Fatal(err)
	}
	expect("2024-01-01 10:00:00", `{"n":7}`)
}

func TestAConflictClauseRejectsOnlyTheConflictingRow(t *testing.T) {
	rows := func() *batch.Batch {
		return databasetest.Made(t, databasetest.Schema, `{"n":1,"s":"a"}`, `{"n":2,"s":"a"}`, `{"n":3,"s":"b"}`)
	}
	for algorithm, want := range map[string]struct {
		rejected int
		first    string
	}{"rollback": {1, "1 a"}, "IGNORE": {0, "1 a"}, "REPLACE": {0, "2 a"}} {
		d := newDB(t, "CREATE TABLE t (n INTEGER PRIMARY KEY, s TEXT UNIQUE ON CONFLICT "+algorithm+")")
		if rejected := databasetest.Put(t, d.sink(SinkConfig{Key: []string{"n"}}), 1, rows()); len(rejected) != want.rejected {
			t.Errorf("%s: rejected %q", algorithm, rejected)
		}
		databasetest.Same(t, d.rows("SELECT n, s FROM t ORDER BY n"), []string{want.first, "3 b"})
	}

	sink := newDB(t, "CREATE TABLE t (n INTEGER, s TEXT); CREATE TRIGGER g BEFORE INSERT ON t BEGIN SELECT RAISE(ROLLBACK, 'no'); END").sink(SinkConfig{})
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: t.Name()})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	databasetest.Permanent(t, sink.Publish(t.Context(), databasetest.PrepareChanges(t, w, 1, "1:a")), "a trigger on table t rolled back")
}
