package postgres

import (
	"maps"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestInferredColumnsReadTheTable(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "a smallint, id bigint, b bool NOT NULL, f real, d numeric(10,2), hundreds numeric(3,-2), any_scale numeric, wide numeric(50,0), u uuid, j jsonb, "+
		"raw bytea, day date, at timestamptz(3), wall timestamp, ds numeric(4,1)[], grid int[][], PRIMARY KEY (a, id)")
	s.Exec(t, "INSERT INTO "+name+` VALUES (1, 2, true, 0.5, 1.25, 1200, 0.5, 1e45, NULL, '{}', '\x00', '2024-02-29', '2024-02-29 01:02:03+00', NULL, '{1.5}', '{{1},{2}}')`)
	at := server(t)
	d, err := at.infer(t.Context(), Name(name))
	if err != nil {
		t.Fatal(err)
	}
	want := "a:int16,id:int64,b:bool?,f:float32?,d:decimal(10,2)?,hundreds:decimal(5,0)?,any_scale:decimal(38,18)?,wide:utf8?,u:utf8?,j:utf8?," +
		"raw:binary?,day:date32?,at:timestamp?,wall:datetime?,ds:list<decimal(4,1)?>?,grid:list<list<int32?>?>?"
	if d.Columns.String() != want || !slices.Equal(d.Key, []string{"a", "id"}) {
		t.Fatalf("got %s with key %v", d.Columns, d.Key)
	}
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Schema: d.Columns, Key: d.Key}), nil)
	if rows := f.Changes(); len(rows) != 1 {
		t.Errorf("got rows %q and dead letters %+v", rows, f.Last.Rejected)
	}
}

func TestInferenceNamesTheTypesThatDoNotCompareLikeText(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "code char(5), codes char(5)[], price money, wide numeric(50,0), narrow numeric(5,0), body text, title varchar(9), raw json, j jsonb, u uuid")
	at := server(t)
	d, err := at.infer(t.Context(), Name(name))
	if want := map[string]string{"code": "char(5)", "codes": "char(5)", "price": "money", "wide": "numeric", "j": "jsonb", "u": "uuid"}; err != nil || !maps.Equal(d.NativeTypes, want) {
		t.Errorf("got %v and %v, want %v", d.NativeTypes, err, want)
	}
}
