package postgres

import (
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestADeleteFindsAKeyThatTheColumnRounded(t *testing.T) {
	s := postgrestest.Shared(t)
	for _, c := range []struct{ column, declared, deleted, kept string }{
		{"real", "float64", "1.1", "1.2"},
		{"numeric(6,1)", "decimal(6,2)", "1.05", "1.04"},
		{"timestamp(0)", "datetime", `"2024-01-01 00:00:01.623"`, `"2024-01-01 00:00:01"`},
		{"timestamptz(2)", "timestamp", `"2024-01-01T00:00:01.129Z"`, `"2024-01-01T00:00:01.12Z"`},
		{"varchar(3)", "utf8", `"ab   "`, `"ab"`},
		{"numeric(3,1)[]", "utf8", `"{1.26}"`, `"{1.2}"`},
		{"time(0)", "time", `"10:00:01.623"`, `"10:00:01"`},
	} {
		t.Run(c.column, func(t *testing.T) {
			name := s.Table(t, "k "+c.column+" PRIMARY KEY, v int")
			columns := schema.MustParse("k:" + c.declared + ",v:int32")
			sink := sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"k"}})
			databasetest.InsertTwoAndDeleteOne(t, sink, columns, c.deleted, c.kept)
			databasetest.Same(t, s.Rows(t, "SELECT v FROM "+name), []string{"2"})
		})
	}
}

func TestADomainDoesNotTruncateAKey(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "k text PRIMARY KEY, v int")
	s.Exec(t, strings.ReplaceAll("CREATE DOMAIN $t_a AS varchar(3); CREATE DOMAIN $t_b AS $t_a; ALTER TABLE $t ALTER k TYPE $t_b", "$t", name))
	columns := schema.MustParse("k:utf8,v:int32")
	sink := sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Key: []string{"k"}, Guarantee: connector.AtLeastOnce})
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: "p", Sink: "s"})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	err = errors.Join(w.Write(databasetest.Made(t, columns, `{"k":"abc","v":1}`, `{"k":"abcd","v":2}`)), w.Flush(t.Context()))
	if !errors.As(err, new(*connector.Refused)) {
		t.Errorf("got %v, want a rejected row", err)
	}
	databasetest.Same(t, s.Rows(t, "SELECT v FROM "+name), []string{"1"})
}

func TestKeysThatTheTableTreatsAsEqualDoNotShareARow(t *testing.T) {
	s := postgrestest.Shared(t)
	s.Exec(t, "CREATE EXTENSION IF NOT EXISTS citext")
	databasetest.RoundedKeys(t, s, "timestamp", "real", func(table string, columns *schema.Schema) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Schema: columns, Key: []string{"k"}, ExactKeys: true})
	})
	databasetest.KeyCollisionsOfOneTask(t, s, "citext", func(table string, g connector.Guarantee) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"s"}, Guarantee: g, ExactKeys: true})
	})
	var more []databasetest.Spelling
	for _, c := range [][3]string{
		{"numeric", "1.0", "1.00"}, {"interval", "1 day", "24:00:00"}, {"inet", "10.0.0.1", "10.0.0.1/32"}, {"int[]", "{1,2}", "{1, 2}"},
		{"timestamptz", "2024-01-01 00:00:00+00", "2024-01-01 01:00:00+01"},
	} {
		more = append(more, databasetest.Spelling{Column: c[0], Accepted: c[1], Other: c[2]})
	}
	more = append(more, databasetest.UUIDSpellings...)
	databasetest.KeySpellings(t, s, func(table string, padded ...string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"s"}, ExactKeys: true, PaddedColumns: padded})
	}, more...)
	databasetest.KeyCollisions(t, s, "citext", func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"s"}, Grouped: true, ConflictTimeout: databasetest.ConflictTimeout})
	})
}
