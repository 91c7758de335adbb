package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestSinkConformance(t *testing.T) {
	s := mysqltest.Shared(t)
	for _, key := range []string{"", "n"} {
		name, next := s.Table(t, "n bigint primary key, s text"), 0
		cfg := SinkConfig{Table: Name(name), Key: connector.KeyColumns(key, databasetest.Schema), Marks: Name("marks_" + name)}
		c := connectortest.SinkCase{
			Open: func(t *testing.T) connector.Sink { return sinkOf(t, cfg) },
			Rows: func(n int) *batch.Batch {
				next += n
				return databasetest.Rows(next-n, n)
			},
			Visible: func(t *testing.T) []string { return s.Rows(t, "SELECT * FROM "+name) },
		}
		connectortest.Sink(t, c)
		s.Exec(t, "TRUNCATE "+name)
		connectortest.SinkCut(t, func(t *testing.T, dial connectortest.Dial) connector.Sink {
			at := cfg
			if at.Server = server(t); dial != nil {
				at.Server.Dial = dial
			}
			return sinkOf(t, at)
		}, c)
		s.Exec(t, "TRUNCATE "+name)
		connectortest.SinkRescaled(t, c)
	}
}

func TestRowsAreUpsertedByKey(t *testing.T) {
	s := mysqltest.Shared(t)
	columns := schema.MustParse("b:utf8,a:int32,v:utf8?")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		name := s.Table(t, `a int, b varchar(20), v text, other varchar(20) DEFAULT 'kept', UNIQUE (a, b)`)
		sink := sinkOf(t, SinkConfig{Table: Name(mysqltest.Database + "." + name), Schema: columns, Key: []string{"a", "b"}, Guarantee: guarantee})
		databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"a":1,"b":"x","v":"old"}`, `{"a":2,"b":"x","v":"gone"}`), databasetest.Made(t, columns, `{"a":1,"b":"x","v":"new"}`, `{"a":3,"b":"x","v":"it's \\ '"}`))
		s.Exec(t, "UPDATE "+name+" SET other = 'theirs' WHERE a = 3")
		databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `-{"a":2,"b":"x"}`, `-{"a":9,"b":"x"}`, `{"a":3,"b":"x"}`, `{"a":3,"b":"y","v":"1"}`), databasetest.Made(t, columns, `-{"a":3,"b":"y"}`))
		databasetest.Same(t, s.Rows(t, "SELECT * FROM "+name+" ORDER BY a"), []string{"1 x new kept", "3 x null theirs"})
	}
}

// An invalid row among a thousand is the only one rejected, whichever constraint it violates.
func TestARejectedRowDoesNotAffectOtherRows(t *testing.T) {
	s := mysqltest.Shared(t)
	columns := schema.MustParse("id:int64,n:utf8?,u:int32?")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		of := s.Table(t, "id int PRIMARY KEY")
		s.Exec(t, "INSERT INTO "+of+" VALUES (7)")
		name := s.Table(t, "id int AUTO_INCREMENT PRIMARY KEY, n int, u int UNIQUE, CHECK (u <> 500), FOREIGN KEY (n) REFERENCES "+of+" (id)")
		var lines []string
		for i := range 1000 {
			n, u := "null", "null"
			switch i {
			case 100:
				n = `"seven"`
			case 200:
				n = `"8"`
			case 400:
				n = `"7"`
			case 500:
				u = "500"
			case 600, 700:
				u = "1" // the second row would replace the first, which has another key
			}
			id := i
			if i == 999 {
				id = 3_000_000_000
			}
			lines = append(lines, fmt.Sprintf(`{"id":%d,"n":%s,"u":%s}`, id, n, u))
		}
		refused := databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"id"}, Guarantee: guarantee}), 1, databasetest.Made(t, columns, lines...))
		want := []string{`"id":100,`, "ncorrect integer", `"id":200,`, "foreign key", `"id":500,`, "onstraint", `"id":700,`, "same value in a unique index", `"id":3000000000,`, "Out of range"}
		if len(refused) != len(want)/2 {
			t.Fatalf("%s: %d rows are refused, want %d: %q", guarantee, len(refused), len(want)/2, refused)
		}
		for i, text := range refused {
			if !strings.Contains(text, want[2*i]) || !strings.Contains(strings.ToLower(text), strings.ToLower(want[2*i+1])) {
				t.Errorf("%s: %s, want %s and %s in it", guarantee, text, want[2*i], want[2*i+1])
			}
		}
		if got := s.Rows(t, "SELECT count(*), sum(id), sum(n), sum(u) FROM "+name)[0]; got != fmt.Sprint(995, 999*1000/2-100-200-500-700-999, 7, 1) {
			t.Errorf("%s: the table has %s", guarantee, got)
		}
	}
}

const (
	allColumns = "id:int64,b:bool?,i:int16?,f:float64?,f4:float32?,d:decimal(38,10)?,t:utf8?,l:utf8?,e:utf8?,j:utf8?,o:struct<a:int32,l:list<utf8>>?,raw:binary?,day:date32?,at:timestamp?,wall:datetime?,clock:time?,bits:int32?,big:decimal(20,0)?"
	allTypes   = "id bigint PRIMARY KEY, b tinyint(1), i smallint, f double, f4 float, d decimal(38,10), t varchar(5), l varchar(20) CHARACTER SET latin1, e enum('fine','so so'), j json, o json, raw varbinary(10), day date, at timestamp(6) NULL, " +
		"wall datetime(6), clock time(6), bits bit(20), big bigint unsigned"
	allValues = `{"id":1,"b":true,"i":-5,"f":0.1,"f4":16777215,"d":"1234567890123456789012345678.0123456789","t":"é'\\\"","l":"ÿ€","e":"so so","j":"{\"x\": [1, 2.5]}","o":{"a":1,"l":["q'"]},"raw":"AP8nXA==","day":"2024-02-29",` +
		`"at":"2024-02-29T23:59:59.999999Z","wall":"2024-02-29T23:59:59.5","clock":"01:02:03","bits":1048575,"big":18446744073709551615}`
)

// Written values are read back unchanged, and equal the database's own interpretation of them.
func TestValuesOfAllTypesRoundTrip(t *testing.T) {
	s := mysqltest.Shared(t)
	columns := schema.MustParse(allColumns)
	name := s.Table(t, allTypes)
	refused := databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"id"}}), 1,
		databasetest.Made(t, columns, allValues, `{"id":2}`, `{"id":3,"t":"longer"}`, `{"id":4,"e":"none"}`, `{"id":5,"f":1e300,"t":""}`, `{"id":6,"j":"{"}`, `{"id":7,"l":"я"}`))
	if len(refused) != 4 || !strings.Contains(refused[0], "too long") || !strings.Contains(refused[1], "'e'") || !strings.Contains(refused[2], "CONSTRAINT") && !strings.Contains(refused[2], "Invalid JSON") || !strings.Contains(refused[3], "Incorrect string") {
		t.Errorf("refused: %q", refused)
	}
	databasetest.Same(t, s.Rows(t, "SELECT id, b, i, f, CAST(f4 + 0e0 AS DECIMAL(20)), d, t, l, e, j, REPLACE(o, ' ', ''), HEX(raw), day, wall, clock, bits + 0, big FROM "+name+" WHERE id = 1"), []string{
		`1 1 -5 0.1 16777215 1234567890123456789012345678.0123456789 é'\" ÿ€ so so {"x": [1, 2.5]} {"a":1,"l":["q'"]} 00FF275C 2024-02-29 2024-02-29 23:59:59.500000 01:02:03.000000 1048575 18446744073709551615`})
	f := databasetest.Follow(t, NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: columns, Splits: 1}), nil)
	got := f.Take(3)
	databasetest.Same(t, got[:1], []string{"+" + databasetest.Lines(databasetest.Made(t, columns, allValues))[0]})
	if !strings.Contains(got[2], `"f":1e+300,`) || !strings.Contains(got[2], `"t":"","l":null`) {
		t.Errorf("the third row is %s", got[2])
	}
}

func TestErrorsAreReportedBeforeTheFirstRow(t *testing.T) {
	s := mysqltest.Shared(t)
	s.Exec(t, "DROP USER IF EXISTS guest; CREATE USER guest@'%' IDENTIFIED BY 'guest'; GRANT SELECT ON shop.* TO guest@'%'")
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	narrow, needs, typed := s.Table(t, "n bigint"), s.Table(t, "n bigint, s text, more int NOT NULL"), s.Table(t, "n date, s text")
	s.Exec(t, "CREATE TABLE flat (n bigint, s text) ENGINE = MyISAM")
	nobody, err := connectortest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		want string
		say  func(*SinkConfig)
	}{
		{"cannot connect to 127.0.0.1:" + strconv.Itoa(int(nobody)), func(c *SinkConfig) { c.Server.Port = nobody }},
		{"check the password", func(c *SinkConfig) { c.Server.Password = "x" }},
		{`database "shoe" does not exist`, func(c *SinkConfig) { c.Server.Database = "shoe" }},
		{"table others does not exist", func(c *SinkConfig) { c.Table = "others" }},
		{`no column "s"; its columns are n`, func(c *SinkConfig) { c.Table = Name(narrow) }},
		{"requires a value for column more", func(c *SinkConfig) { c.Table = Name(needs) }},
		{"column n has type date", func(c *SinkConfig) { c.Table = Name(typed) }},
		{"CREATE UNIQUE INDEX", func(c *SinkConfig) { c.Key = []string{"s"} }},
		{"not allowed to write to table", func(c *SinkConfig) { c.Server.User, c.Server.Password = "guest", "guest" }},
		{"MyISAM, which does not support transactions", func(c *SinkConfig) { c.Table = "flat" }},
	} {
		cfg := SinkConfig{Server: server(t), Table: Name(name)}
		c.say(&cfg)
		ctx, cancel := context.WithCancel(t.Context())
		if cfg.Server.Port == nobody { // the connection would be retried for a long time
			at := cfg.Server.Dial
			cfg.Server.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				defer cancel()
				return at(ctx, network, address)
			}
		}
		_, err := sinkOf(t, cfg).Open(ctx, connector.WriterID{})
		if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, connector.ErrPermanent) == (cfg.Server.Port == nobody) {
			t.Errorf("%v, want %q", err, c.want)
		}
		cancel()
	}
	s.Exec(t, "GRANT INSERT ON shop."+name+" TO guest@'%'")
	at := server(t)
	at.User, at.Password = "guest", "guest"
	if _, err := sinkOf(t, SinkConfig{Server: at, Table: Name(name), Marks: "others"}).Open(t.Context(), connector.WriterID{}); err == nil || !strings.Contains(err.Error(), "CREATE TABLE `others` (writer") {
		t.Errorf("%v", err)
	}
}

func TestAServerRestartIsTolerated(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	const rows = 20_000 // more than a connection buffers
	s.Exec(t, "INSERT INTO "+name+" SELECT n, repeat('x', 1000) FROM "+s.Numbers(t, rows))
	w, err := sinkOf(t, SinkConfig{Table: Name(name), Guarantee: connector.AtLeastOnce}).Open(t.Context(), connector.WriterID{Pipeline: "restart"})
	if err != nil {
		t.Fatal(err)
	}
	scan := databasetest.Follow(t, NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: databasetest.Schema, Splits: 1}), nil)
	read := scan.Changes()
	s.Kill()
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	b := databasetest.Rows(rows+1, 1)
	err = errors.Join(w.Write(b), w.Flush(t.Context()), w.Close())
	b.Release()
	if err != nil {
		t.Fatal(err)
	}
	read = append(read, scan.Take(rows+1-len(read))...)
	if n := len(slices.Compact(databasetest.Sorted(read))); n != rows+1 {
		t.Errorf("%d rows, want %d", n, rows+1)
	}
}

func TestSplitsReadEachRowOnce(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "a varbinary(20), b int, s text, PRIMARY KEY (a, b)")
	s.Exec(t, "INSERT INTO "+name+" SELECT UNHEX(LPAD(HEX(n % 7), 4, 'F0')), n, 'x' FROM "+s.Numbers(t, 9000))
	s.Exec(t, "CREATE VIEW v_"+name+" AS SELECT * FROM "+name)
	columns := schema.MustParse("b:int32,s:utf8")
	for _, cfg := range []ScanConfig{{Table: Name(name), Splits: 1}, {Table: Name(name), Splits: 3}, {Table: Name("v_" + name), Splits: 2, Key: []string{"b"}}} {
		cfg.Server, cfg.Schema = server(t), columns
		connectortest.LimitedSource(t, func(*testing.T) connector.Source { return NewScan(cfg) })
		seen := map[string]int{}
		for i := range cfg.Splits {
			scan := NewScan(cfg)
			r, err := scan.Open(t.Context(), connector.Split{ID: fmt.Sprintf("%d/%d", i, cfg.Splits)}, nil)
			if err != nil {
				t.Fatal(err)
			}
			share := 0
			for f, err := r.Next(t.Context()); err == nil; f, err = r.Next(t.Context()) {
				for _, line := range databasetest.Lines(f.Batch) {
					seen[line]++
					share++
				}
			}
			if share < 9000/cfg.Splits/2 {
				t.Errorf("split %d of %d has %d rows", i, cfg.Splits, share)
			}
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		}
		if len(seen) != 9000 {
			t.Errorf("%d rows in %d splits, want 9000", len(seen), cfg.Splits)
		}
		for line, n := range seen {
			if n != 1 {
				t.Fatalf("%s comes %d times", line, n)
			}
		}
	}
	if _, err := NewScan(ScanConfig{Server: server(t), Table: Name("v_" + name), Schema: columns, Splits: 1}).Open(t.Context(), connector.Split{ID: "0/1"}, nil); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "no primary key") {
		t.Errorf("a view without a key: %v", err)
	}
}

func TestRowsAreFoundByTheirKeys(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "a int, b varchar(20), v date, at datetime, KEY (b, a)")
	s.Exec(t, "SET sql_mode = ''; INSERT INTO "+name+` VALUES (1, 'x', '2001-01-01', '2024-01-02'), (1, 'x', '2002-01-01', NULL), (2, 'it''s', '2003-01-01', NULL), (3, 'x', '0000-00-00', NULL), (0, 'y', '2004-01-01', NULL), (7, '7', '2005-01-01', NULL); SET sql_mode = DEFAULT`)
	wanted := schema.MustParse("v:date32,b:utf8")
	find := func(keys, columns string, lines ...string) (out []string, unread []int32) {
		t.Helper()
		l := NewLookup(ScanConfig{Server: server(t), Table: Name(name), Schema: wanted, Key: strings.Split(columns, ";")})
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
	got, unread := find("of:utf8,n:utf8", "b;a", `{"of":"it's","n":"2"}`, `{"of":"X","n":"1"}`, `{"of":"y","n":"one"}`, `{"of":"x","n":"3"}`, `{"of":"z","n":"1"}`)
	databasetest.Same(t, got, []string{`0{"v":"2003-01-01","b":"it's"}`, `1{"v":"2001-01-01","b":"x"}`, `1{"v":"2002-01-01","b":"x"}`}) // the collation equates x and X
	if !slices.Equal(unread, []int32{3}) {
		t.Errorf("the rows of the keys %v cannot be read, want that of 3", unread)
	}
	got, _ = find("n:int32", "b", `{"n":7}`, `{"n":0}`) // non-numeric strings do not equal 0
	databasetest.Same(t, got, []string{`0{"v":"2005-01-01","b":"7"}`})
	got, _ = find("t:utf8", "at", `{"t":"2024-01-02 00:00:00"}`, `{"t":"never"}`)
	databasetest.Same(t, got, []string{`0{"v":"2001-01-01","b":"x"}`})
}

// The delete of the old spelling comes from another task, and is committed after the upsert of the new one.
func TestAKeyThatChangesItsCaseSurvivesALateDelete(t *testing.T) {
	s := mysqltest.Shared(t)
	columns := schema.MustParse("a:utf8,b:utf8")
	name := s.Table(t, "a varchar(9), b char(9), PRIMARY KEY (a, b)")
	sink := sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"a", "b"}, Guarantee: connector.ExactlyOnce})
	databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"a":"Ann","b":"x"}`, `{"a":"bob","b":"X"}`, `{"a":"Cy","b":"x"}`))
	databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `{"a":"ann","b":"x"}`, `{"a":"bob","b":"x"}`))
	databasetest.Put(t, sink, 3, databasetest.Made(t, columns, `-{"a":"Ann","b":"x"}`, `-{"a":"bob","b":"X"}`, `-{"a":"Cy","b":"x"}`))
	databasetest.Same(t, s.Rows(t, "SELECT * FROM "+name+" ORDER BY a"), []string{"ann x", "bob x"})
}

func TestValuesThatAnIndexRejectsAreDeadLetters(t *testing.T) {
	s := mysqltest.Shared(t)
	if s.Maria() {
		t.Skip("MariaDB has no multi-valued indexes")
	}
	name := s.Table(t, "n bigint PRIMARY KEY, s json, INDEX ((CAST(s->'$' AS UNSIGNED ARRAY)))")
	rows := databasetest.Made(t, databasetest.Schema, `{"n":1,"s":"[1]"}`, `{"n":2,"s":"[[1]]"}`, `{"n":3,"s":"[-1]"}`, `{"n":4,"s":"[null]"}`)
	if rejected := databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(name)}), 1, rows); len(rejected) != 3 {
		t.Errorf("got the dead letters %q, want 3", rejected)
	}
	databasetest.Same(t, s.Rows(t, "SELECT n FROM "+name), []string{"1"})
}
