package postgres

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestExactNumbersRejectsOnlyRoundedValues(t *testing.T) {
	s := postgrestest.Shared(t)
	name, columns := s.Table(t, "r real, d float8"), schema.MustParse("r:int64?,d:int64?")
	refused := databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, ExactNumbers: true}), 1, databasetest.Made(t, columns,
		`{"r":16777217}`, `{"r":16777218}`, `{"d":16777217}`, `{"d":-9007199254740993}`, `{"d":-9223372036854775808}`))
	databasetest.Same(t, s.Rows(t, "SELECT coalesce(r::int8, d::int8) FROM "+name+" ORDER BY 1"), []string{"-9223372036854775808", "16777217", "16777218"})
	if len(refused) != 2 {
		t.Errorf("got the dead letters %q, want 2", refused)
	}

	name = s.Table(t, "n numeric")
	s.Exec(t, "INSERT INTO "+name+" VALUES (1.2500), (1.251)")
	r, err := NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: schema.MustParse("n:decimal(5,2)"), Splits: 1, ExactNumbers: true}).Open(t.Context(), connector.Split{ID: "0/1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if f, err := r.Next(t.Context()); err != nil || len(f.Rejected) != 1 || f.Batch.Len() != 1 {
		t.Errorf("got %+v and %v, want one row and one dead letter", f, err)
	}
}

func TestASinkRejectsTheValuesThatItsTableWouldChange(t *testing.T) {
	s := postgrestest.Shared(t)
	numbers := databasetest.Coercions{Values: databasetest.Numbers, Columns: map[string]string{"int": "v", "numeric(20,1)": "v", "numeric": "v", "real": "v", "float8": "v"}}
	for _, c := range []databasetest.Coercions{databasetest.Dates, numbers} {
		databasetest.StoredValues(t, s, c, func(table string, columns *schema.Schema, exact bool) connector.Sink {
			return sinkOf(t, SinkConfig{Table: Name(table), Schema: columns, ExactNumbers: exact})
		})
	}

	times := schema.MustParse("v:datetime")
	seconds := sinkOf(t, SinkConfig{Table: Name(s.Table(t, "v timestamp(0)")), Schema: times, ExactNumbers: true})
	databasetest.Same(t, databasetest.Put(t, seconds, 1, databasetest.Made(t, times, `{"v":"2024-01-02 10:00:01.12"}`)), nil)

	name, columns := s.Table(t, "v numeric(4,1)"), schema.MustParse("v:decimal(4,2)")
	sink := sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, ExactNumbers: true})
	databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"v":1.5}`))
	s.Exec(t, "ALTER TABLE "+name+" ALTER v TYPE numeric(4,2)")
	databasetest.Same(t, databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `{"v":1.55}`)), nil)
}
