package mysql

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector/mysql/mysqltest"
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
