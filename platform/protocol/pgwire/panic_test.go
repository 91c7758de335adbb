package pgwire

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/query"
)

// buggyQueries panics when it runs a query, and also when it prepares one that reads the table session.
type buggyQueries struct{ numbers }

func (buggyQueries) PrepareParsedLookup(p *syntax.Parsed) query.Lookup {
	if slices.Contains(syntax.Reads(p.Statement), "session") {
		panic("a bug in the session")
	}
	return nil
}

func (buggyQueries) RunStatement(context.Context, *query.Statement, func(*weirv1.RunQueryResponse) error) error {
	panic("a bug in the planner")
}

func TestAPanicFailsOnlyItsQueryOrConnection(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := Serve(listener, Options{Clients: admission.NewPool(1<<30, nil), Queries: buggyQueries{}, Namespace: func(string) bool { return true }, Log: slog.New(slog.DiscardHandler)})
	defer server.Close()
	conn, err := pgconn.Connect(t.Context(), "postgres://ann@"+server.Address().String()+"/default?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())

	for range 2 {
		if err := conn.Exec(t.Context(), "SELECT n FROM numbers").Close(); err == nil || !strings.Contains(err.Error(), "a bug in the planner") {
			t.Errorf("a panic in the query returned %v", err)
		}
	}
	if err := conn.Exec(t.Context(), "SELECT n FROM session").Close(); err == nil || !conn.IsClosed() {
		t.Errorf("a panic in the session returned %v, want a closed connection", err)
	}
}
