package postgres

import (
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestUniqueValuesMoveBetweenRows(t *testing.T) {
	s := postgrestest.Shared(t)
	for _, columns := range []string{"s varchar(9) NOT NULL UNIQUE", "s varchar(9) UNIQUE, extra int DEFAULT 0"} {
		for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
			name := s.Table(t, "n bigint PRIMARY KEY, "+columns)
			sink := sinkOf(t, SinkConfig{Table: Name(name), Key: []string{"n"}, Guarantee: guarantee})
			databasetest.MoveUniqueValues(t, sink, func() []string { return s.Rows(t, "SELECT n, s FROM "+name+" ORDER BY n") })
		}
	}
}

// The conflicting row is in one chunk of the transaction, and its replacement in a later one.
func TestARetriedRowDoesNotOverwriteANewerOne(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, "CREATE UNIQUE INDEX ON "+name+" (s) WHERE n < 0; INSERT INTO "+name+" VALUES (-1, 'a')")
	rejected := databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(name), Key: []string{"n"}}), 1, databasetest.Made(t, databasetest.Schema, `{"n":-2,"s":"a"}`),
		databasetest.Rows(0, 10_000), databasetest.Made(t, databasetest.Schema, `{"n":-1,"s":"b"}`, `{"n":-2,"s":"c"}`))
	databasetest.Same(t, append(rejected, s.Rows(t, "SELECT n, s FROM "+name+" WHERE n < 0 ORDER BY n")...), []string{"-2 c", "-1 b"})
}

func TestSinksWithAForeignKeyCommitTogether(t *testing.T) {
	sink := func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Grouped: true})
	}
	databasetest.CommitGroup(t, postgrestest.Shared(t), sink)
	databasetest.Cascades(t, postgrestest.Shared(t), sink)
	databasetest.ReferenceCycles(t, postgrestest.Shared(t), sink, "NULL", "")
	databasetest.ReferenceCycles(t, postgrestest.Shared(t), sink, "NOT NULL", "DEFERRABLE")
	databasetest.ReferenceChain(t, postgrestest.Shared(t), sink)
	databasetest.CascadingKeys(t, postgrestest.Shared(t), sink)
	databasetest.ReorderedParents(t, postgrestest.Shared(t), sink)
	databasetest.DependentUniqueCycles(t, postgrestest.Shared(t), sink)
	databasetest.LargeReferenceCycles(t, postgrestest.Shared(t), sink)
}

func TestChildrenMoveBeforeTheirParentInTheSameTableIsDeleted(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s bigint")
	s.Exec(t, "ALTER TABLE "+name+" ADD FOREIGN KEY (s) REFERENCES "+name+" ON DELETE CASCADE; INSERT INTO "+name+" VALUES (9, 9), (8, 9), (7, 8), (6, 7)")
	sink := sinkOf(t, SinkConfig{Table: Name(name), Key: []string{"n"}, Grouped: true})
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: name})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	member := connector.GroupMember{Sink: sink, Transactions: []connector.Transaction{databasetest.PrepareChanges(t, w, 1, "7:9 -8")}}
	if err := sink.PublishGroup(t.Context(), []connector.GroupMember{member}); err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, s.Rows(t, "SELECT n, s FROM "+name+" ORDER BY n"), []string{"6 7", "7 9", "9 9"})
}

func TestARowIsReplacedInAPartialUniqueIndex(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s boolean NOT NULL, owner int DEFAULT 1")
	child := s.Table(t, "n bigint PRIMARY KEY, s bigint NOT NULL REFERENCES "+name)
	s.Exec(t, "CREATE UNIQUE INDEX ON "+name+" (owner) WHERE s; INSERT INTO "+name+" VALUES (1, true); INSERT INTO "+child+" VALUES (7, 1)")
	var members []connector.GroupMember
	for _, c := range [][2]string{{name, "-1 2:true"}, {child, "7:2"}} {
		sink := sinkOf(t, SinkConfig{Table: Name(c[0]), Key: []string{"n"}, Grouped: true})
		w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: c[0]})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = w.Close() })
		members = append(members, connector.GroupMember{Sink: sink, Transactions: []connector.Transaction{databasetest.PrepareChanges(t, w, 1, c[1])},
			Reject: func(r *connector.Refused) error { return r }})
	}
	if err := connector.SinkHooksOf(members[0].Sink).PublishGroup(t.Context(), members); err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, s.Rows(t, "SELECT p.n, c.n FROM "+name+" AS p LEFT JOIN "+child+" AS c ON c.s = p.n AND p.s"), []string{"2 7"})
}

func TestASpilledTransactionHasTheEffectOfASmallOne(t *testing.T) {
	databasetest.SpilledTransactions(t, postgrestest.Shared(t), func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Grouped: true})
	})
}

func TestPendingRowsConvergeThroughKills(t *testing.T) {
	databasetest.PendingRows(t, postgrestest.Shared(t), func(table string, key ...string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: key, Grouped: true, ConflictTimeout: databasetest.ConflictTimeout})
	})
}

func TestPendingRowsRequireNoFurtherPrivileges(t *testing.T) {
	s, limited := postgrestest.Shared(t), server(t)
	marks := s.Table(t, "writer varchar(190) PRIMARY KEY, checkpoint bigint, at timestamptz")
	user := "user_" + marks
	s.Exec(t, "CREATE USER "+user+" PASSWORD 'secret'")
	limited.User, limited.Password = user, "secret"
	databasetest.PendingRowsWithoutPrivileges(t, s, user, marks, func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Server: limited, Table: Name(table), Marks: Name(marks), Key: []string{"n"}, Grouped: true, ConflictTimeout: databasetest.ConflictTimeout})
	})
}
