package mysql

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestADeleteFindsAKeyThatTheColumnRoundedOrPadded(t *testing.T) {
	s := mysqltest.Shared(t)
	for _, c := range []struct{ column, declared, deleted, kept string }{
		{"float", "float32", "1.1", "1.2"},
		{"float", "float64", "1.1", "1.2"},
		{"double(6,2)", "float64", "1.234", "1.24"},
		{"double(6,2)", "float64", "-0.07", "-0.08"},
		{"float(6,2)", "float64", "1.236", "1.23"},
		{"decimal(6,1)", "decimal(6,2)", "1.05", "1.04"},
		{"int", "decimal(6,2)", "2.50", "2.49"},
		{"datetime", "datetime", `"2024-01-01 00:00:01.623"`, `"2024-01-01 00:00:00"`},
		{"timestamp(2)", "timestamp", `"2024-01-01T00:00:01.129Z"`, `"2024-01-01T00:00:01.11Z"`},
		{"time", "time", `"10:00:01.623"`, `"10:00:00"`},
		{"binary(4)", "binary", `"YQ=="`, `"Yg=="`},
		{"date", "utf8", `"2024-01-01 10:00:00"`, `"2024-01-02"`},
		{"datetime", "utf8", `"20240101100000"`, `"2024-01-02"`},
		{"varchar(3)", "utf8", `"abé \n"`, `"ab"`},
		{"set('a','b')", "utf8", `"b,a,b"`, `"a"`},
		{"enum('a','b')", "utf8", `"2"`, `"a"`},
		{"/*M! uuid */ /*!80000 char(36) */", "utf8", `"123E4567-E89B-12D3-A456-426614174000"`, `"123e4567-e89b-12d3-a456-426614174001"`},
	} {
		t.Run(c.column+" "+c.declared, func(t *testing.T) {
			name := s.Table(t, "k "+c.column+" PRIMARY KEY, v int")
			columns := schema.MustParse("k:" + c.declared + ",v:int32")
			sink := sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"k"}})
			databasetest.InsertTwoAndDeleteOne(t, sink, columns, c.deleted, c.kept)
			databasetest.Same(t, s.Rows(t, "SELECT v FROM "+name), []string{"2"})
		})
	}
}

func TestKeysThatAColumnCannotStoreMatchNoRow(t *testing.T) {
	s := mysqltest.Shared(t)
	for _, charset := range []string{"utf8mb3", "latin1"} {
		name := s.Table(t, "s varchar(9) CHARACTER SET "+charset+" PRIMARY KEY, f float")
		s.Exec(t, "INSERT INTO "+name+" VALUES ('a', 0.1), ('?', 0.1), ('é', 0.1)")
		columns := schema.MustParse("s:utf8,f:float32")
		lookup := NewLookup(ScanConfig{Server: server(t), Table: Name(name), Schema: schema.MustParse("s:utf8"), Key: []string{"s", "f"}})
		rows, _, err := lookup.Find(t.Context(), databasetest.Made(t, columns, `{"s":"a","f":0.1}`, `{"s":"😀","f":0.1}`, `{"s":"é","f":0.1}`))
		if err != nil {
			t.Fatal(err)
		}
		lookup.Close()
		databasetest.Same(t, databasetest.Lines(rows), []string{`{"s":"a"}`, `{"s":"é"}`})

		sink := sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"s"}})
		databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `-{"s":"😀","f":0.1}`, `-{"s":"a","f":0.1}`))
		databasetest.Same(t, databasetest.Sorted(s.Rows(t, "SELECT s FROM "+name)), []string{"?", "é"})
	}
}

func TestARunningSinkAdaptsToAnAlteredTable(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "k datetime PRIMARY KEY, v int NOT NULL UNIQUE")
	columns := schema.MustParse("k:datetime,v:int32")
	sink := sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"k"}})
	const whole, fraction = `{"k":"2020-01-01 00:00:00",`, `{"k":"2020-01-01 00:00:00.3",`
	databasetest.Put(t, sink, 1, databasetest.Made(t, columns, whole+`"v":1}`))
	s.Exec(t, "ALTER TABLE "+name+" MODIFY k datetime(6), ADD extra int; UPDATE "+name+" SET extra = 5")
	databasetest.Put(t, sink, 2, databasetest.Made(t, columns, fraction+`"v":2}`))
	databasetest.Put(t, sink, 3, databasetest.Made(t, columns, whole+`"v":2}`, fraction+`"v":1}`))
	databasetest.Put(t, sink, 4, databasetest.Made(t, columns, "-"+fraction+`"v":1}`))
	databasetest.Same(t, s.Rows(t, "SELECT v, extra FROM "+name), []string{"2 5"})
}

func TestKeysThatTheTableTreatsAsEqualDoNotShareARow(t *testing.T) {
	s := mysqltest.Shared(t)
	databasetest.RoundedKeys(t, s, "datetime", "float", func(table string, columns *schema.Schema) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Schema: columns, Key: []string{"k"}, ExactKeys: true})
	})
	databasetest.KeyCollisionsOfOneTask(t, s, "varchar(9)", func(table string, g connector.Guarantee) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"s"}, Guarantee: g, ExactKeys: true})
	})
	var more []databasetest.Spelling
	for _, c := range [][3]string{
		{"enum('a', 'b')", "a", "A"}, {"set('a', 'b')", "a,b", "b,a"}, {"binary(2)", "a ", "a"}, {"datetime(1)", "2024-01-01 00:00:00.0", "2024-01-01"},
	} {
		more = append(more, databasetest.Spelling{Column: c[0], Accepted: c[1], Other: c[2]})
	}
	if s.Maria() {
		more = append(append(more, databasetest.UUIDSpellings...), databasetest.Spelling{Column: "inet6", Accepted: "::1", Other: "0::1"})
	}
	databasetest.KeySpellings(t, s, func(table string, padded ...string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"s"}, ExactKeys: true, PaddedColumns: padded})
	}, more...)
	databasetest.KeyCollisions(t, s, "varchar(9)", func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"s"}, Grouped: true, ConflictTimeout: databasetest.ConflictTimeout})
	})
}
