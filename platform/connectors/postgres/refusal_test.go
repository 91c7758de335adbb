package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestServerErrorsAreClassified(t *testing.T) {
	for _, c := range []struct {
		err  pgconn.PgError
		want connector.ErrorClass
	}{
		{pgconn.PgError{Code: "21000", Message: "ON CONFLICT DO UPDATE command cannot affect row a second time"}, connector.BadRecord},
		{pgconn.PgError{Code: "U0001", Routine: "exec_stmt_raise"}, connector.BadRecord},
		{pgconn.PgError{Code: "54000", Message: "index row size 4000 exceeds btree version 4 maximum 2704"}, connector.BadRecord},
		{pgconn.PgError{Code: "54000", Message: "database is not accepting commands to avoid wraparound data loss"}, connector.Transient},
		{pgconn.PgError{Code: "40001", Routine: "exec_stmt_raise"}, connector.Transient},
		{pgconn.PgError{Code: "25006", Message: "cannot execute INSERT in a read-only transaction"}, connector.Transient},
		{pgconn.PgError{Code: "0A000", Routine: "CheckLogicalDecodingRequirements"}, connector.Transient},
		{pgconn.PgError{Code: "42P01", Message: "relation does not exist"}, connector.Permanent},
	} {
		err := new(Server).explain(&c.err)
		got := connector.ClassOf(err)
		if refusal(err) != nil {
			got = connector.BadRecord
		}
		if got != c.want {
			t.Errorf("%v is %s, want %s", err, got, c.want)
		}
	}
}

func TestInvalidInputForAnyTypeRejectsOneRow(t *testing.T) {
	s := postgrestest.Shared(t)
	s.Exec(t, "CREATE EXTENSION IF NOT EXISTS ltree; CREATE EXTENSION IF NOT EXISTS hstore")
	columns := schema.MustParse("id:int64,v:utf8?")
	for _, typ := range []string{"ltree", "hstore", "tsvector", "tsquery", "jsonpath"} {
		name := s.Table(t, "id int, v "+typ)
		rows := databasetest.Made(t, columns, `{"id":1}`, `{"id":2,"v":"'a b.."}`, `{"id":3}`)
		rejected := databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, Guarantee: connector.ExactlyOnce}), 1, rows)
		if sum := s.Rows(t, "SELECT sum(id) FROM "+name)[0]; len(rejected) != 1 || sum != "4" {
			t.Errorf("%s: rejected %q, and the stored IDs add up to %s", typ, rejected, sum)
		}
	}
}
