package postgres

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestForeignKeysOfPartitionsOrderACommitGroup(t *testing.T) {
	s := postgrestest.Shared(t)
	parent := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, strings.ReplaceAll(`CREATE TABLE @_child (n bigint PRIMARY KEY, s text, attempt serial) PARTITION BY RANGE (n);
		CREATE TABLE @_part (attempt int NOT NULL, s text, n bigint NOT NULL REFERENCES @); ALTER TABLE @_child ATTACH PARTITION @_part DEFAULT`, "@", parent))
	var members []connector.GroupMember
	for _, table := range []string{parent + "_child", parent} {
		sink := sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Grouped: true})
		w, err := sink.Open(t.Context(), connector.WriterID{Sink: table})
		if err != nil {
			t.Fatal(err)
		}
		members = append(members, connector.GroupMember{Sink: sink, Transactions: []connector.Transaction{databasetest.PrepareChanges(t, w, 1, "1:a")}})
	}
	if err := connector.SinkHooksOf(members[0].Sink).PublishGroup(t.Context(), members); err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, s.Rows(t, "SELECT attempt FROM "+parent+"_child"), []string{"1"}) // a failed insert would have used a number
}
