package postgres

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestADeleteThatRowSecuritySkipsIsRejected(t *testing.T) {
	s := postgrestest.Shared(t)
	table := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, strings.ReplaceAll(`INSERT INTO @ VALUES (1, 'a'), (2, 'b'); ALTER TABLE @ ENABLE ROW LEVEL SECURITY;
		CREATE ROLE @ LOGIN PASSWORD 'p'; GRANT ALL ON @ TO @; CREATE SCHEMA @ AUTHORIZATION @;
		CREATE POLICY reads ON @ FOR SELECT USING (true); CREATE POLICY deletes ON @ FOR DELETE USING (n = 1)`, "@", table))
	cfg := SinkConfig{Server: server(t), Table: Name(table), Schema: databasetest.Schema, Key: []string{"n"}, Marks: Name(table + ".marks")}
	cfg.Server.User, cfg.Server.Password = table, "p"
	sink, err := NewSink(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sink.Close() })
	rejected := databasetest.Put(t, sink, 1, databasetest.Made(t, databasetest.Schema, `-{"n":1}`, `-{"n":2}`, `-{"n":3}`))
	if len(rejected) != 1 || !strings.Contains(rejected[0], "row-level security") {
		t.Errorf("rejected %q, expected only the delete of row 2", rejected)
	}
	databasetest.Same(t, s.Rows(t, "SELECT n FROM "+table), []string{"2"})
}
