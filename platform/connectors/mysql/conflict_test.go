package mysql

import (
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestForeignKeysAreStillCheckedAfterASwap(t *testing.T) {
	s := mysqltest.Shared(t)
	parent := s.Table(t, "n bigint PRIMARY KEY")
	name := s.Table(t, "n bigint PRIMARY KEY, s char(1) UNIQUE, FOREIGN KEY (n) REFERENCES "+parent+" (n)")
	s.Exec(t, "INSERT INTO "+parent+" VALUES (1), (2); INSERT INTO "+name+" VALUES (1, 'a'), (2, 'b')")
	sink := sinkOf(t, SinkConfig{Table: Name(name), Key: []string{"n"}})
	databasetest.Put(t, sink, 1, databasetest.Made(t, databasetest.Schema, `{"n":1,"s":"b"}`, `{"n":2,"s":"a"}`))
	databasetest.Put(t, sink, 2, databasetest.Made(t, databasetest.Schema, `{"n":3,"s":"c"}`))
	databasetest.Same(t, s.Rows(t, "SELECT n, s FROM "+name+" ORDER BY n"), []string{"1 b", "2 a"})
}

func TestUniqueValuesMoveBetweenRows(t *testing.T) {
	s := mysqltest.Shared(t)
	for _, columns := range []string{"s varchar(9) NOT NULL UNIQUE", "s varchar(9) UNIQUE, extra int DEFAULT 0"} {
		for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
			name := s.Table(t, "n bigint PRIMARY KEY, "+columns)
			sink := sinkOf(t, SinkConfig{Table: Name(name), Key: []string{"n"}, Guarantee: guarantee})
			databasetest.MoveUniqueValues(t, sink, func() []string { return s.Rows(t, "SELECT n, s FROM "+name+" ORDER BY n") })
		}
	}
}

func TestSinksWithAForeignKeyCommitTogether(t *testing.T) {
	sink := func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Grouped: true})
	}
	databasetest.CommitGroup(t, mysqltest.Shared(t), sink)
	databasetest.Cascades(t, mysqltest.Shared(t), sink)
	databasetest.ReferenceCycles(t, mysqltest.Shared(t), sink, "NULL", "")
	databasetest.ReferenceChain(t, mysqltest.Shared(t), sink)
	databasetest.CascadingKeys(t, mysqltest.Shared(t), sink)
	databasetest.ReorderedParents(t, mysqltest.Shared(t), sink)
	databasetest.DependentUniqueCycles(t, mysqltest.Shared(t), sink)
	databasetest.LargeReferenceCycles(t, mysqltest.Shared(t), sink)
}

func TestSwapsDoNotBypassForeignKeysOrFireDeleteTriggers(t *testing.T) {
	s := mysqltest.Shared(t)
	const cascade = "ALTER TABLE child ADD FOREIGN KEY (s) REFERENCES parent (s) ON UPDATE CASCADE"
	for _, c := range []struct {
		column, dependent string
		want              []string
	}{
		{"s char(1) UNIQUE", cascade, []string{"1 a a", "2 b b"}},
		{"s char(1) NOT NULL UNIQUE", cascade, []string{"1 a a", "2 b b"}},
		{"s char(1) NOT NULL UNIQUE", "CREATE TRIGGER parent_g AFTER DELETE ON parent FOR EACH ROW DELETE FROM child WHERE n = OLD.n", []string{"1 a a", "2 b b"}},
		{"s char(1) NOT NULL UNIQUE", "ALTER TABLE child ADD FOREIGN KEY (n) REFERENCES parent (n) ON DELETE CASCADE", []string{"1 b a", "2 a b"}},
	} {
		parent := s.Table(t, "n bigint PRIMARY KEY, "+c.column)
		names := strings.NewReplacer("parent", parent, "child", s.Table(t, "n bigint, s char(1)"))
		s.Exec(t, names.Replace("INSERT INTO parent VALUES (1, 'a'), (2, 'b'); INSERT INTO child SELECT * FROM parent; "+c.dependent))
		sink := sinkOf(t, SinkConfig{Table: Name(parent), Key: []string{"n"}})
		databasetest.Put(t, sink, 1, databasetest.Made(t, databasetest.Schema, `{"n":1,"s":"b"}`, `{"n":2,"s":"a"}`))
		databasetest.Same(t, s.Rows(t, names.Replace("SELECT n, parent.s, child.s FROM parent JOIN child USING (n) ORDER BY n")), c.want)
	}
}

func TestASinkFollowsAlteredIndexes(t *testing.T) {
	s := mysqltest.Shared(t)
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		name := s.Table(t, "n bigint PRIMARY KEY, s varchar(9)")
		sink := sinkOf(t, SinkConfig{Table: Name(name), Key: []string{"n"}, Guarantee: guarantee})
		w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: name})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = w.Close() })
		for i, step := range []struct{ alter, row, want string }{
			{"COMMENT ''", `{"n":1,"s":"a"}`, ""},
			{"ADD UNIQUE (s)", `{"n":2,"s":"a"}`, "a different key has the same value"},
			{"DROP PRIMARY KEY, ADD PRIMARY KEY (n, s)", `{"n":1,"s":"b"}`, "require a primary key or unique index"},
		} {
			s.Exec(t, "ALTER TABLE "+name+" "+step.alter)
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
			if refused := (*connector.Refused)(nil); errors.As(err, &refused) {
				err = refused.Rows[0].Why
			}
			if (err == nil) != (step.want == "") || err != nil && !strings.Contains(err.Error(), step.want) {
				t.Errorf("%s after %s: got error %v, want %q", guarantee, step.alter, err, step.want)
			}
			databasetest.Same(t, s.Rows(t, "SELECT n, s FROM "+name), []string{"1 a"})
		}
	}
}

func TestASpilledTransactionHasTheEffectOfASmallOne(t *testing.T) {
	databasetest.SpilledTransactions(t, mysqltest.Shared(t), func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: []string{"n"}, Grouped: true})
	})
}

func TestPendingRowsConvergeThroughKills(t *testing.T) {
	databasetest.PendingRows(t, mysqltest.Shared(t), func(table string, key ...string) connector.Sink {
		return sinkOf(t, SinkConfig{Table: Name(table), Key: key, Grouped: true, ConflictTimeout: databasetest.ConflictTimeout})
	})
}

func TestPendingRowsRequireNoFurtherPrivileges(t *testing.T) {
	s, limited := mysqltest.Shared(t), server(t)
	marks := s.Table(t, "writer varchar(190) PRIMARY KEY, checkpoint bigint")
	user := "user_" + marks
	s.Exec(t, "CREATE USER "+user+" IDENTIFIED BY 'secret'")
	limited.User, limited.Password = user, "secret"
	databasetest.PendingRowsWithoutPrivileges(t, s, user, marks, func(table string) connector.Sink {
		return sinkOf(t, SinkConfig{Server: limited, Table: Name(table), Marks: Name(marks), Key: []string{"n"}, Grouped: true, ConflictTimeout: databasetest.ConflictTimeout})
	})
}
