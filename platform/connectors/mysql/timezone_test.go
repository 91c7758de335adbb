package mysql

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

func TestTheTimeZoneAppliesToTimestampColumns(t *testing.T) {
	s, at := mysqltest.Shared(t), server(t)
	var err error
	if at.Zone, err = timezone.Load("Europe/Oslo"); err != nil {
		t.Fatal(err)
	}
	name := s.Table(t, "id int PRIMARY KEY, ts timestamp NULL, wall datetime")
	columns, key := schema.MustParse("id:int32,ts:datetime?,wall:datetime?"), []string{"id"}
	cfg := CaptureConfig{Server: at, Table: Name(name), Schema: columns, Key: key}
	binlog := databasetest.Follow(t, captureOf(t, cfg), nil)
	for !binlog.Last.Drained {
		binlog.Changes()
	}
	rows := databasetest.Made(t, columns, `{"id":1,"ts":"2024-01-01T01:00:00","wall":"2024-01-01T01:00:00"}`,
		`{"id":2,"ts":"2024-10-27T02:30:00"}`, `{"id":3,"ts":"2024-10-27T03:30:00"}`, `{"id":4}`)
	rows.Retain()
	want := databasetest.Changes(rows)
	for i := range want {
		want[i] = "+" + want[i][1:]
	}
	databasetest.Put(t, sinkOf(t, SinkConfig{Server: at, Table: Name(name), Schema: columns, Key: key}), 1, rows)
	databasetest.Same(t, s.Rows(t, "SELECT UNIX_TIMESTAMP(ts), wall FROM "+name+" ORDER BY id"),
		[]string{"1704067200 2024-01-01 01:00:00", "1729989000 null", "1729996200 null", "null null"})
	databasetest.Same(t, binlog.Take(len(want)), want)
	databasetest.Same(t, databasetest.Follow(t, captureOf(t, cfg), nil).Take(len(want)), want)
}

func TestARepeatedLocalTimeDoesNotReplaceAnotherInstant(t *testing.T) {
	s, at := mysqltest.Shared(t), server(t)
	var err error
	if at.Zone, err = timezone.Load("Europe/Oslo"); err != nil {
		t.Fatal(err)
	}
	name, columns, key := s.Table(t, "ts timestamp PRIMARY KEY"), schema.MustParse("ts:datetime"), []string{"ts"}
	var rows []string
	for _, local := range []string{"10-27T01:59:59", "10-27T02:00:00", "10-27T02:59:59", "10-27T03:00:00", "03-31T01:59:59"} {
		rows = append(rows, `{"ts":"2024-`+local+`"}`)
	}
	sink := sinkOf(t, SinkConfig{Server: at, Table: Name(name), Schema: columns, Key: key, ExactTimes: true})
	if rejected := databasetest.Put(t, sink, 1, databasetest.Made(t, columns, rows...)); len(rejected) != 2 {
		t.Errorf("got the dead letters %q, want 2", rejected)
	}
	databasetest.Same(t, s.Rows(t, "SELECT UNIX_TIMESTAMP(ts) FROM "+name+" ORDER BY 1"), []string{"1711846799", "1729987199", "1729994400"})

	s.Exec(t, "DELETE FROM "+name+"; INSERT INTO "+name+" VALUES (FROM_UNIXTIME(1729989000)), (FROM_UNIXTIME(1729992600))")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Server: at, Table: Name(name), Schema: columns, Key: key}), nil)
	if got := f.Take(1); len(got) != 1 || len(f.Last.Rejected) != 1 {
		t.Errorf("got the rows %q and %d dead letters, want one of each", got, len(f.Last.Rejected))
	}
}
