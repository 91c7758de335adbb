package pgwire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/query"
)

// numbers responds to every query with the numbers 1 to 5, and repeats them indefinitely for an endless query.
type numbers struct{}

var numberColumn = []*weirv1.QueryColumn{{Name: "n", Type: "BIGINT"}}

func (numbers) RunStatement(_ context.Context, s *query.Statement, send func(*weirv1.RunQueryResponse) error) error {
	endless := slices.Contains(syntax.Reads(s.Parsed.Statement), "endless")
	if err := send(&weirv1.RunQueryResponse{Columns: numberColumn}); err != nil {
		return err
	}
	for first := true; first || endless; first = false {
		if err := send(&weirv1.RunQueryResponse{Rows: []string{"[1]", "[2]", "[3]"}}); err != nil {
			return err
		}
		if err := send(&weirv1.RunQueryResponse{Rows: []string{"[4]", "[5]"}}); err != nil {
			return err
		}
	}
	return nil
}

func (numbers) PrepareParsedLookup(*syntax.Parsed) query.Lookup { return nil }

func (numbers) DescribeStatement(context.Context, *query.Statement) ([]*weirv1.QueryColumn, error) {
	return numberColumn, nil
}
func (numbers) Tables(context.Context, string) []string { return []string{"numbers"} }
func (numbers) Relations(context.Context, string) []query.Relation {
	return []query.Relation{{Name: "numbers", Kind: sqlfile.KindTable}}
}
func (numbers) ViewQueries(context.Context, string, string) (map[string]string, error) {
	return nil, nil
}
func (numbers) Columns(context.Context, string, string) ([]*weirv1.QueryColumn, error) {
	return numberColumn, nil
}

func start(t *testing.T) *Server {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := Serve(l, Options{Clients: admission.NewPool(1<<30, nil), Queries: numbers{}, Namespace: func(name string) bool { return name == "default" }, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// speak opens a connection on which the test sends and receives individual messages.
func speak(t *testing.T, s *Server) (net.Conn, *pgproto3.Frontend) {
	t.Helper()
	conn, err := net.Dial("tcp", s.Address().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() }) // the server may have ended it
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	f := pgproto3.NewFrontend(conn, conn)
	f.Send(&pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: map[string]string{"user": "ann"}})
	hear(t, f)
	return conn, f
}

// hear flushes pending messages and describes the received ones, up to the end of the response.
func hear(t *testing.T, f *pgproto3.Frontend) string {
	t.Helper()
	if err := f.Flush(); err != nil {
		t.Fatal(err)
	}
	var said []string
	for {
		m, err := f.Receive()
		if err != nil {
			t.Fatalf("behind %v: %v", said, err)
		}
		switch m := m.(type) {
		case *pgproto3.ReadyForQuery:
			return strings.Join(append(said, string(m.TxStatus)), " ")
		case *pgproto3.DataRow:
			said = append(said, string(m.Values[0]))
		case *pgproto3.CopyData:
			said = append(said, string(m.Data))
		case *pgproto3.CommandComplete:
			said = append(said, strings.ReplaceAll(string(m.CommandTag), " ", "-"))
		case *pgproto3.ErrorResponse:
			said = append(said, m.Code)
		default:
			said = append(said, strings.TrimPrefix(fmt.Sprintf("%T", m), "*pgproto3."))
		}
	}
}

func TestMessagesAreAnsweredInOrder(t *testing.T) {
	_, f := speak(t, start(t))
	for _, c := range []struct {
		ask  []pgproto3.FrontendMessage
		want string
	}{
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "SELECT n FROM numbers; SHOW search_path;"}}, "RowDescription 1 2 3 4 5 SELECT-5 RowDescription public SELECT-1 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: " -- nothing"}}, "EmptyQueryResponse I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "SELECT 1; SELECT 1::; SELECT 2"}}, "RowDescription 1 2 3 4 5 SELECT-5 42601 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "SELECT 1; DROP x; SELECT 2"}}, "RowDescription 1 2 3 4 5 SELECT-5 25006 I"},
		{[]pgproto3.FrontendMessage{ // rows in several fetches
			&pgproto3.Parse{Query: "SELECT n FROM numbers WHERE n > $1"}, &pgproto3.Describe{ObjectType: 'S'}, &pgproto3.Bind{Parameters: [][]byte{[]byte("0")}},
			&pgproto3.Execute{MaxRows: 2}, &pgproto3.Execute{MaxRows: 3}, &pgproto3.Execute{MaxRows: 3}, &pgproto3.Sync{},
		}, "ParseComplete ParameterDescription RowDescription BindComplete 1 2 PortalSuspended 3 4 5 SELECT-5 SELECT-5 I"},
		{[]pgproto3.FrontendMessage{ // messages after an error are skipped
			&pgproto3.Parse{Query: "SELECT 'n"}, &pgproto3.Bind{}, &pgproto3.Execute{}, &pgproto3.Sync{},
		}, "42601 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: `COPY numbers TO STDOUT WITH (FORMAT csv, HEADER)`}}, "CopyOutResponse n\n 1\n 2\n 3\n 4\n 5\n CopyDone COPY-5 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: `COPY (SELECT 1) TO 'x'`}}, "0A000 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: `COPY numbers TO STDOUT (ENCODING 'latin1')`}}, "0A000 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "SET search_path TO a; DISCARD ALL; SHOW search_path"}}, "SET DISCARD-ALL RowDescription public SELECT-1 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Execute{Portal: "none"}, &pgproto3.Sync{}}, "34000 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Bind{PreparedStatement: "none"}, &pgproto3.Sync{}}, "26000 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "BEGIN; SELECT n FROM numbers LIMIT 1; SELECT 1"}}, "BEGIN RowDescription 1 2 3 4 5 SELECT-5 RowDescription 1 2 3 4 5 SELECT-5 T"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: `DECLARE "c" NO SCROLL CURSOR FOR SELECT n FROM numbers; FETCH FORWARD 2 FROM "c"; FETCH c`}}, "DECLARE-CURSOR RowDescription 1 2 FETCH-2 RowDescription 3 FETCH-1 T"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "FETCH ALL IN c; FETCH c; CLOSE c"}}, "RowDescription 4 5 FETCH-2 RowDescription FETCH-0 CLOSE-CURSOR T"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "DELETE FROM x"}}, "25006 E"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "SELECT 1"}}, "25P02 E"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "ROLLBACK"}}, "ROLLBACK I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "DECLARE c CURSOR FOR SELECT 1"}}, "25P01 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT 1; ROLLBACK; FETCH c"}}, "BEGIN DECLARE-CURSOR ROLLBACK 34000 I"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT 1; COMMIT; BEGIN; ROLLBACK; FETCH c"}}, "BEGIN DECLARE-CURSOR COMMIT BEGIN ROLLBACK RowDescription 1 FETCH-1 I"},
	} {
		for _, m := range c.ask {
			f.Send(m)
		}
		if got := hear(t, f); got != c.want {
			t.Errorf("%+v\ngives %s\nwant  %s", c.ask[0], got, c.want)
		}
	}
}

func TestCopyQuotesValuesOnlyWhenRequired(t *testing.T) {
	values := [][]byte{[]byte("a,\"b"), nil, {}, []byte("c\td\\\n")}
	for options, want := range map[string]string{
		"":                                      "a,\"b\t\\N\t\tc\\td\\\\\\n\n",
		"csv":                                   "\"a,\"\"b\",,\"\",\"c\td\\\n\"\n",
		"(FORMAT csv, DELIMITER ';', NULL 'x')": "\"a,\"\"b\";x;;\"c\td\\\n\"\n",
	} {
		statements, bad := dialect.Parse("COPY a.b (c) TO STDOUT " + options)
		if bad != nil {
			t.Fatal(bad)
		}
		read, bad := statements[0].Copy()
		if bad != nil {
			t.Fatal(bad)
		}
		if got := string((&copying{Copy: read}).data(values).Data); got != want {
			t.Errorf("%s: %q, want %q", options, got, want)
		}
	}
}

// Neither a client that never reads nor one that uses another protocol blocks other clients.
func TestAMisbehavingClientDoesNotAffectOthers(t *testing.T) {
	s := start(t)
	_, slow := speak(t, s)
	slow.Send(&pgproto3.Query{String: "SELECT n FROM endless"})
	if err := slow.Flush(); err != nil {
		t.Fatal(err)
	}
	for _, nonsense := range []string{"GET / HTTP/1.1\r\n\r\n", "\x00\x00\x00\x08\xff\xff\xff\xff", "\x7f\xff\xff\xff\x00\x03\x00\x00"} {
		conn, err := net.Dial("tcp", s.Address().String())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write([]byte(nonsense)); err != nil {
			t.Fatal(err)
		}
		if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%q is listened to", nonsense)
		}
		_ = conn.Close() // the server has ended it
	}
	_, f := speak(t, s)
	f.Send(&pgproto3.Query{String: "SELECT n FROM numbers"})
	if got := hear(t, f); got != "RowDescription 1 2 3 4 5 SELECT-5 I" {
		t.Errorf("another client gets %s", got)
	}
}

func TestConnectionsBeyondTheLimitAreRejected(t *testing.T) {
	s := start(t)
	for range MaxConnections {
		speak(t, s)
	}
	conn, err := pgconn.Connect(t.Context(), "postgres://ann@"+s.Address().String()+"/?sslmode=disable")
	var refused *pgconn.PgError
	if !errors.As(err, &refused) || refused.Code != tooManyConnections {
		t.Errorf("one more is told %v", err)
	}
	if conn != nil {
		t.Error("one more is connected")
	}
}
