package pgwire_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5/pgconn"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// columnsByView has no filter from which the catalogs could tell the views that it requires.
const columnsByView = `SELECT relname, attname, format_type(atttypid, atttypmod) FROM pg_class JOIN pg_attribute ON attrelid = oid
	WHERE relname LIKE 'over\_%' ORDER BY relname, attnum`

func TestCatalogsPlanAViewOnlyAfterAChange(t *testing.T) {
	s := startWeir(t)
	topics := weirv1connect.NewTopicServiceClient(http.DefaultClient, s.URL())
	_, err := topics.CreateTopic(t.Context(), connect.NewRequest(&weirv1.CreateTopicRequest{Name: "raw", Partitions: 1}))
	check(t, err)
	publish := func(record string) {
		_, err := topics.Publish(t.Context(), connect.NewRequest(&weirv1.PublishRequest{Topic: "raw", Records: []*weirv1.Record{{Value: []byte(record)}}}))
		check(t, err)
	}
	publish(`{"a":1}`)
	define(t, s, "CREATE TABLE base (n INT)"+overSamples+"CREATE MATERIALIZED VIEW stored AS SELECT 1 AS n;"+
		"CREATE VIEW over_table AS SELECT n FROM base; CREATE VIEW over_stored AS SELECT n FROM stored; CREATE VIEW over_topic AS SELECT a FROM raw")
	conn := dial(t, weirURL(s))
	expect := func(stored, table, topic string) {
		t.Helper()
		want := fmt.Sprintf("over_stored|n|%s; over_table|n|%s; over_topic|a|%s", stored, table, topic)
		if got := run(t.Context(), conn, columnsByView).String(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	expect("integer", "integer", "bigint")

	var parses atomic.Int32
	stop := syntax.ObserveParses(func(text string) {
		if strings.Contains(text, "over_table") || strings.Contains(text, "over_stored") {
			parses.Add(1)
		}
	})
	publish(`{"a":1.5}`)
	expect("integer", "integer", "double precision")
	if stop(); parses.Load() > 0 {
		t.Errorf("unchanged views were parsed %d times", parses.Load())
	}

	define(t, s, "ALTER TABLE base MODIFY n BIGINT")
	expect("integer", "bigint", "double precision")
	define(t, s, "CREATE OR REPLACE MATERIALIZED VIEW stored AS SELECT CAST(1 AS DECIMAL(5, 1)) AS n")
	expect("numeric(5,1)", "bigint", "double precision")
}

func modifiers(fields []pgconn.FieldDescription) (out []int32) {
	for _, f := range fields {
		out = append(out, f.TypeModifier)
	}
	return out
}

func TestResultColumnsHaveTypeModifiers(t *testing.T) {
	s := startWeir(t)
	const columns = "(n INT, price DECIMAL(9, 2), code VARCHAR(5), ts TIMESTAMP(3))"
	define(t, s, "CREATE TABLE typed "+columns+overSamples)
	weir, postgres := dial(t, weirURL(s)), dial(t, postgresURL(t))
	check(t, postgres.Exec(t.Context(), "CREATE TEMPORARY TABLE typed "+columns).Close())
	for sql, arguments := range map[string][]string{
		"SELECT * FROM typed LIMIT 1":                                           nil,
		"SELECT price, code FROM typed WHERE $1 = n LIMIT $2":                   {"1", "1"},
		"SELECT price * $1 FROM typed WHERE n = 1":                              {"1.125"},
		"SELECT 'a', current_user, 1.5::numeric(4, 2), 'b'::varchar(3)":         nil,
		"SELECT sum(price), avg(price), current_setting('TimeZone') FROM typed": nil,
	} {
		got, err := weir.Prepare(t.Context(), "", sql, nil)
		check(t, err)
		want, err := postgres.Prepare(t.Context(), "", sql, nil)
		check(t, err)
		if !slices.Equal(modifiers(got.Fields), modifiers(want.Fields)) {
			t.Errorf("%s\nWeir:       %v\nPostgreSQL: %v", sql, modifiers(got.Fields), modifiers(want.Fields))
		}
		var values [][]byte
		for _, a := range arguments {
			values = append(values, []byte(a))
		}
		check(t, weir.ExecPrepared(t.Context(), "", values, nil, nil).Read().Err)
	}

	// A driver would apply the previous scale.
	_, err := weir.Prepare(t.Context(), "prices", "SELECT price FROM typed", nil)
	check(t, err)
	define(t, s, "ALTER TABLE typed MODIFY price DECIMAL(9, 4)")
	err = weir.ExecPrepared(t.Context(), "prices", nil, nil, nil).Read().Err
	if failure, ok := errors.AsType[*pgconn.PgError](err); !ok || failure.Code != "0A000" {
		t.Errorf("got %v, want SQLSTATE 0A000", err)
	}
}
