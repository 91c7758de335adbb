package postgres

import (
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestASinkFollowsAlteredColumnTypes(t *testing.T) {
	s := postgrestest.Shared(t)
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		name := s.Table(t, "n int PRIMARY KEY, s real")
		sink := sinkOf(t, SinkConfig{Table: Name(name), Key: []string{"n"}, Guarantee: guarantee})
		w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: name})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = w.Close() })
		for i, step := range []struct{ alter, row, want string }{
			{"s TYPE real", `{"n":1,"s":"0.5"}`, "1 0.5"},
			{"s TYPE float8", `{"n":1,"s":"1.23456789012"}`, "1 1.23456789012"},
			{"s TYPE text", `{"n":1,"s":"007"}`, "1 007"},
			{"s TYPE int USING s::int", `{"n":1,"s":"8"}`, "1 8"},
			{"n TYPE bigint USING n + 4999999999", `-{"n":5000000000}`, ""},
		} {
			s.Exec(t, "ALTER TABLE "+name+" ALTER "+step.alter)
			b := databasetest.Made(t, databasetest.Schema, step.row)
			err = w.Write(b)
			b.Release()
			var txn connector.Transaction
			if err == nil {
				txn, err = w.Prepare(t.Context(), uint64(i+1))
			}
			if err == nil {
				err = sink.Publish(t.Context(), txn)
			}
			if got := s.Rows(t, "SELECT COALESCE(max(n || ' ' || s), '') FROM "+name)[0]; err != nil || got != step.want {
				t.Fatalf("%s after %s: got %q and error %v, want %q", guarantee, step.alter, got, err, step.want)
			}
		}
		if guarantee == connector.ExactlyOnce {
			s.Exec(t, "ALTER TABLE "+name+" DROP CONSTRAINT "+name+"_pkey")
			databasetest.Permanent(t, sink.Publish(t.Context(), databasetest.PrepareChanges(t, w, 9, "1:1")), "CREATE UNIQUE INDEX")
		}
	}
}
