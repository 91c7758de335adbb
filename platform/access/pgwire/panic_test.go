package pgwire_test

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/access/pgwire"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/query"
)

// buggyQueries panics when it runs a query, and also when it prepares one that mentions "session".
type buggyQueries struct{ pgwire.Queries }

func (buggyQueries) Tables(context.Context, string) []string { return nil }

func (buggyQueries) PrepareLookup(sql string) query.Lookup {
	if strings.Contains(sql, "session") {
		panic("a bug in the session")
	}
	return nil
}

func (buggyQueries) Columns(context.Context, string, string) ([]*weirv1.QueryColumn, error) {
	return []*weirv1.QueryColumn{{Name: "n", Type: "INT"}}, nil
}

func (buggyQueries) Run(context.Context, *weirv1.RunQueryRequest, func(*weirv1.RunQueryResponse) error) error {
	panic("a bug in the planner")
}

func TestAPanicFailsOnlyItsQueryOrConnection(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	server := pgwire.Serve(listener, pgwire.Options{Queries: buggyQueries{}, Namespace: func(string) bool { return true }, Log: slog.New(slog.DiscardHandler)})
	defer server.Close()
	url := "postgres://ann@" + server.Address().String() + "/default?sslmode=disable"
	first, second := dial(t, url), dial(t, url)

	if got := run(t.Context(), first, "SELECT n FROM session_log WHERE n = 1"); got.Err == nil {
		t.Errorf("a panic in the session returned %s", got)
	}
	for range 2 {
		if got := run(t.Context(), second, "SELECT n FROM t").String(); !strings.Contains(got, "a bug in the planner") || !strings.Contains(got, "XX000") {
			t.Errorf("a panic in the query returned %s", got)
		}
	}
}
