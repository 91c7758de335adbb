package mysql

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestInferredColumnsReadTheTable(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "id int unsigned PRIMARY KEY, flag tinyint(1) NOT NULL, big bigint unsigned, one bit(1), bits bit(64), d decimal(10,2) unsigned, wide decimal(50,0), "+
		"f float, e enum('unsigned','b'), raw varbinary(4), day date, at timestamp NULL, wall datetime(6)")
	s.Exec(t, "INSERT INTO "+name+" VALUES (4294967295, 7, 18446744073709551615, 1, 18446744073709551615, 1.25, 1e45, 0.5, 'b', x'ff', '2024-02-29', NULL, '2024-02-29 01:02:03.5')")
	at := server(t)
	d, err := at.infer(t.Context(), Name(name))
	if err != nil {
		t.Fatal(err)
	}
	want := "id:int64,flag:int8?,big:decimal(20,0)?,one:bool?,bits:decimal(20,0)?,d:decimal(10,2)?,wide:utf8?,f:float32?,e:utf8?,raw:binary?,day:date32?,at:timestamp?,wall:datetime?"
	if d.Columns.String() != want || !slices.Equal(d.Key, []string{"id"}) {
		t.Fatalf("got %s with key %v", d.Columns, d.Key)
	}
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Schema: d.Columns, Key: d.Key}), nil)
	if rows := f.Changes(); len(rows) != 1 {
		t.Errorf("got rows %q and dead letters %+v", rows, f.Last.Rejected)
	}
}

func TestInferenceNamesCollations(t *testing.T) {
	name := mysqltest.Shared(t).Table(t, "id int PRIMARY KEY, city varchar(9) COLLATE utf8mb4_general_ci, code varchar(9) COLLATE utf8mb4_bin")
	at := server(t)
	if d, err := at.infer(t.Context(), Name(name)); err != nil || len(d.NativeTypes) != 2 || d.NativeTypes["city"] != "varchar COLLATE utf8mb4_general_ci" {
		t.Errorf("got %v and error %v", d.NativeTypes, err)
	}
}

func TestTheServersSelectLimitDoesNotTruncateReads(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "id int PRIMARY KEY, v int")
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 1), (2, 2)")
	s.Exec(t, "SET GLOBAL sql_select_limit = 1")
	defer s.Exec(t, "SET GLOBAL sql_select_limit = DEFAULT")
	at := server(t)
	d, err := at.infer(t.Context(), Name(name))
	if err != nil || d.Columns.Len() != 2 {
		t.Fatalf("got %v and error %v", d.Columns, err)
	}
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Schema: d.Columns, Key: d.Key}), nil)
	if rows := f.Changes(); len(rows) != 2 {
		t.Errorf("got rows %q", rows)
	}
}

func TestInferredDoublesAndBooleansRejectWiderValues(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "id int PRIMARY KEY, v double, b bit(1)")
	at := server(t)
	d, err := at.infer(t.Context(), Name(name))
	if err != nil {
		t.Fatal(err)
	}
	s.Exec(t, "ALTER TABLE "+name+" MODIFY v decimal(30,2), MODIFY b int; INSERT INTO "+name+" VALUES (1, 0.1, 1), (2, 9007199254740993, 0), (3, 0.1, 5)")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Schema: d.Columns, Key: d.Key, ExactFloats: true}), nil)
	if rows := f.Changes(); len(rows) != 1 || len(f.Last.Rejected) != 2 {
		t.Errorf("got rows %q and dead letters %+v", rows, f.Last.Rejected)
	}
}
