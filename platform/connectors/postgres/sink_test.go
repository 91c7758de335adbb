package postgres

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
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestSinkConformance(t *testing.T) {
	s := postgrestest.Shared(t)
	for _, key := range []string{"", "n"} {
		name, next := s.Table(t, "n bigint primary key, s text"), 0
		connectortest.Sink(t, connectortest.SinkCase{
			Open: func(t *testing.T) connector.Sink {
				return sinkOf(t, SinkConfig{Table: Name(name), Key: connector.KeyColumns(key, databasetest.Schema), Marks: Name("marks_" + name)})
			},
			Rows: func(n int) *batch.Batch {
				next += n
				return databasetest.Rows(next-n, n)
			},
			Visible: func(t *testing.T) []string { return s.Rows(t, "SELECT * FROM "+name) },
		})
	}
}

func TestSinkFailureConformance(t *testing.T) {
	s := postgrestest.Shared(t)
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
	s := postgrestest.Shared(t)
	columns := schema.MustParse("b:utf8,a:int32,v:utf8?")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		name := s.Table(t, `a int, b text, v text, other text DEFAULT 'kept', UNIQUE (a, b)`)
		sink := sinkOf(t, SinkConfig{Table: Name("public." + name), Schema: columns, Key: []string{"a", "b"}, Guarantee: guarantee})
		databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"a":1,"b":"x","v":"old"}`, `{"a":2,"b":"x","v":"gone"}`), databasetest.Made(t, columns, `{"a":1,"b":"x","v":"new"}`, `{"a":3,"b":"x","v":"it's"}`))
		s.Exec(t, "UPDATE "+name+" SET other = 'theirs' WHERE a = 3")
		databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `-{"a":2,"b":"x"}`, `-{"a":9,"b":"x"}`, `{"a":3,"b":"x"}`, `{"a":3,"b":"y","v":"1"}`), databasetest.Made(t, columns, `-{"a":3,"b":"y"}`))
		if got, want := s.Rows(t, "SELECT * FROM "+name+" ORDER BY a"), []string{"1 x new kept", "3 x null theirs"}; !slices.Equal(got, want) {
			t.Errorf("%s: the table has %q, want %q", guarantee, got, want)
		}
	}
}

// An invalid row among a thousand is the only one rejected, whichever constraint it violates.
func TestARejectedRowDoesNotAffectOtherRows(t *testing.T) {
	s := postgrestest.Shared(t)
	columns := schema.MustParse("id:int64,n:utf8?")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		of := s.Table(t, "id int PRIMARY KEY")
		s.Exec(t, "INSERT INTO "+of+" VALUES (7)")
		name := s.Table(t, "id int PRIMARY KEY CHECK (id <> 500), n int REFERENCES "+of+" DEFERRABLE INITIALLY DEFERRED")
		var lines []string
		for i := range 1000 {
			n := "null"
			switch i {
			case 100:
				n = `"seven"`
			case 200:
				n = `"8"`
			case 300:
				n = `"7\u0000"`
			case 400:
				n = `"7"`
			}
			id := i
			if i == 999 {
				id = 3_000_000_000
			}
			lines = append(lines, fmt.Sprintf(`{"id":%d,"n":%s}`, id, n))
		}
		refused := databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Guarantee: guarantee}), 1, databasetest.Made(t, columns, lines...))
		want := []string{`"id":100,`, "seven", `"id":200,`, "foreign key", `"id":300,`, "invalid byte", `"id":500,`, "check constraint", `"id":3000000000,`, "out of range"}
		if len(refused) != len(want)/2 {
			t.Fatalf("%s: %d rows are refused, want %d: %q", guarantee, len(refused), len(want)/2, refused)
		}
		for i, text := range refused {
			if !strings.Contains(text, want[2*i]) || !strings.Contains(text, want[2*i+1]) {
				t.Errorf("%s: %s, want %s and %s in it", guarantee, text, want[2*i], want[2*i+1])
			}
		}
		if got := s.Rows(t, "SELECT count(*), sum(id), sum(n) FROM "+name)[0]; got != fmt.Sprint(995, 999*1000/2-100-200-300-500-999, 7) {
			t.Errorf("%s: the table has %s", guarantee, got)
		}
	}
}

// Written values are read back unchanged, and equal the database's own interpretation of them.
func TestValuesOfAllTypesAreWrittenLosslessly(t *testing.T) {
	s := postgrestest.Shared(t)
	columns := schema.MustParse("id:int64,b:bool?,i:int16?,f:float64?,d:decimal(38,10)?,t:utf8?,u:utf8?,j:utf8?,o:struct<a:int32,l:list<utf8>>?,raw:binary?,day:date32?,at:timestamp?,wall:datetime?," +
		"clock:time?,ns:list<int32?>?,ts:list<utf8?>?,deep:list<list<int32>>?,raws:list<binary>?,e:utf8?,m:map<utf8,int32>?")
	s.Exec(t, "DROP TYPE IF EXISTS mood; CREATE TYPE mood AS ENUM ('fine', 'so so')")
	name := s.Table(t, "id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, b bool, i smallint, f float8, d numeric, t varchar(5), u uuid, j jsonb, o jsonb, raw bytea, day date, at timestamptz, wall timestamp,"+
		" clock time, ns int[], ts text[], deep int[], raws bytea[], e mood, m json")
	refused := databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"id"}}), 1, databasetest.Made(t, columns,
		`{"id":1,"b":true,"i":-5,"f":0.1,"d":"1234567890123456789012345678.0123456789","t":"é'\\\"","u":"A0EEBC99-9c0b-4ef8-bb6d-6bb9bd380a11","j":"{\"x\": [1, 2.50]}",`+
			`"o":{"a":1,"l":["q"]},"raw":"AP8=","day":"2024-02-29","at":"2024-02-29T23:59:59.999999Z","wall":"2024-02-29T23:59:59.5","clock":"01:02:03",`+
			`"ns":[1,null,3],"ts":["a b","NULL","",null,"\"\\{,"],"deep":[[1,2],[3,4]],"raws":["AP8="],"e":"so so","m":{"k":1}}`,
		`{"id":2}`, `{"id":3,"t":"longer"}`, `{"id":4,"u":"none"}`, `{"id":5,"ts":[],"f":1e300}`))
	if len(refused) != 2 || !strings.Contains(refused[0], "too long") || !strings.Contains(refused[1], "uuid") {
		t.Errorf("refused: %q", refused)
	}
	nulls := strings.Repeat(" null", 19)
	want := []string{
		`1 t -5 0.1 1234567890123456789012345678.0123456789 é'\" a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11 {"x": [1, 2.50]} {"a": 1, "l": ["q"]} \x00ff 2024-02-29 2024-02-29 23:59:59.999999+00 2024-02-29 23:59:59.5 01:02:03 ` +
			`{1,NULL,3} {"a b","NULL","",NULL,"\"\\{,"} {{1,2},{3,4}} {"\\x00ff"} so so {"k":1}`,
		"2" + nulls, "5 null null 1e+300" + strings.Repeat(" null", 11) + " {}" + strings.Repeat(" null", 4),
	}
	s.Exec(t, "ALTER DATABASE "+postgrestest.Database+" SET TimeZone = 'UTC'")
	if got := s.Rows(t, "SELECT * FROM "+name+" ORDER BY id"); !slices.Equal(got, want) {
		t.Errorf("the table has\n%q, want\n%q", got, want)
	}
}

// A revision with different columns publishes the pending output of the previous revision.
func TestOutputOfAnotherRevisionIsPublished(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text, more int")
	w, err := sinkOf(t, SinkConfig{Table: Name(name), Key: []string{"n"}}).Open(t.Context(), connector.WriterID{Pipeline: "revised"})
	if err != nil {
		t.Fatal(err)
	}
	b := databasetest.Rows(5, 1)
	err = w.Write(b)
	b.Release()
	txn, prepared := w.Prepare(t.Context(), 1)
	next := sinkOf(t, SinkConfig{Table: Name(name), Key: []string{"n"}, Schema: schema.MustParse("more:int32,n:int64")})
	if err := errors.Join(err, prepared, next.Publish(t.Context(), txn)); err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, s.Rows(t, "SELECT * FROM "+name), []string{"5 text 5 null"})
}

func TestErrorsAreReportedBeforeTheFirstRow(t *testing.T) {
	s := postgrestest.Shared(t)
	s.Exec(t, "DROP ROLE IF EXISTS guest; CREATE ROLE guest LOGIN PASSWORD 'guest'")
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	narrow, needs, typed := s.Table(t, "n bigint"), s.Table(t, "n bigint, s text, more int NOT NULL"), s.Table(t, "n bool, s text")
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
		{"table Orders does not exist", func(c *SinkConfig) { c.Table = "Orders" }},
		{`no column "s"; its columns are n`, func(c *SinkConfig) { c.Table = Name(narrow) }},
		{"requires a value for column more", func(c *SinkConfig) { c.Table = Name(needs) }},
		{"column n has type boolean", func(c *SinkConfig) { c.Table = Name(typed) }},
		{"CREATE UNIQUE INDEX", func(c *SinkConfig) { c.Key = []string{"s"} }},
		{"lacks the INSERT privilege", func(c *SinkConfig) { c.Server.User, c.Server.Password = "guest", "guest" }},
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
	s.Exec(t, "GRANT INSERT ON "+name+" TO guest")
	at := server(t)
	at.User, at.Password = "guest", "guest"
	if _, err := sinkOf(t, SinkConfig{Server: at, Table: Name(name), Marks: "others"}).Open(t.Context(), connector.WriterID{}); err == nil || !strings.Contains(err.Error(), `CREATE TABLE "others" (writer text`) {
		t.Errorf("%v", err)
	}
}

// The delete of the old spelling comes from another task, and is committed after the upsert of the new one.
func TestAKeyThatChangesItsCaseSurvivesALateDelete(t *testing.T) {
	s := postgrestest.Shared(t)
	s.Exec(t, "CREATE EXTENSION IF NOT EXISTS citext")
	columns := schema.MustParse("a:utf8,b:utf8")
	name := s.Table(t, "a citext, b citext, PRIMARY KEY (a, b)")
	sink := sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"a", "b"}, Guarantee: connector.ExactlyOnce})
	databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"a":"Ann","b":"x"}`, `{"a":"bob","b":"X"}`, `{"a":"Cy","b":"x"}`))
	databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `{"a":"ann","b":"x"}`, `{"a":"bob","b":"x"}`))
	databasetest.Put(t, sink, 3, databasetest.Made(t, columns, `-{"a":"Ann","b":"x"}`, `-{"a":"bob","b":"X"}`, `-{"a":"Cy","b":"x"}`))
	databasetest.Same(t, s.Rows(t, "SELECT * FROM "+name+" ORDER BY a"), []string{"ann x", "bob x"})
}
