package pgwire

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/memory"
)

// teamTokens accepts the name of a namespace as a token for it, and "admin" as a cluster-wide token.
type teamTokens struct{}

func (teamTokens) Enter(token, _, _ string) (auth.Principal, error) {
	return auth.Principal{ID: token, Namespace: strings.TrimPrefix(token, "admin")}, nil
}

func (teamTokens) Still(auth.Principal) error { return nil }

func startTeams(t *testing.T, budget *memory.Account) *Server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := Serve(l, Options{
		Clients: admission.NewPool(memory.MinLimit, budget), Gate: teamTokens{}, Queries: numbers{}, Namespace: func(string) bool { return true },
		Log: slog.New(slog.DiscardHandler),
	})
	t.Cleanup(func() { s.Close() })
	return s
}

func logIn(t *testing.T, s *Server, token, namespace string) (*pgconn.PgConn, error) {
	conn, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://u:%s@%s/%s?sslmode=disable", token, s.Address(), namespace))
	if err == nil {
		t.Cleanup(func() { conn.Conn().Close() }) // the garbage collector would otherwise close it early
	}
	return conn, err
}

func TestNeitherANamespaceNorStrangersTakeAllConnections(t *testing.T) {
	s := startTeams(t, nil)
	for range 500 { // more than a server of this size admits without a login
		conn, err := net.Dial("tcp", s.Address().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		// The response shows that the server counts this client, which could otherwise displace a later login.
		request, _ := new(pgproto3.SSLRequest).Encode(nil)
		conn.Write(request)
		conn.Read(make([]byte, 1))
	}
	for i := range MaxConnections + 1 {
		_, err := logIn(t, s, "a", "a")
		if rejected, _ := errors.AsType[*pgconn.PgError](err); (err != nil) != (i == MaxConnections) || err != nil && (rejected == nil || rejected.Code != tooManyConnections) {
			t.Fatalf("connection %d: %v", i, err)
		}
	}
	for token, namespace := range map[string]string{"b": "b", "admin": "a"} {
		if _, err := logIn(t, s, token, namespace); err != nil {
			t.Errorf("%s in namespace %s: %v", token, namespace, err)
		}
	}
}

func TestPreparedStatementsAreReserved(t *testing.T) {
	budget := memory.NewRoot(memory.Budget(memory.MinLimit))
	conn, err := logIn(t, startTeams(t, budget), "a", "a")
	if err != nil {
		t.Fatal(err)
	}
	const size = 500 << 10
	for _, name := range []string{"x", "y", "x"} {
		if _, err := conn.Prepare(t.Context(), name, "SELECT n FROM numbers -- "+strings.Repeat("x", size), nil); err != nil {
			t.Fatal(err)
		}
	}
	held := budget.Used()
	if _, err := conn.Exec(t.Context(), "DEALLOCATE ALL").ReadAll(); err != nil || held < 2*size || budget.Used() > held/4 {
		t.Errorf("the statements held %d bytes, and %d remain: %v", held, budget.Used(), err)
	}
}

// The reader must find the same boundaries as the decoder, however the bytes arrive.
func FuzzMessageBoundaries(f *testing.F) {
	f.Add("SELECT 1", "", uint8(3))
	f.Fuzz(func(t *testing.T, first, second string, chunk uint8) {
		data, _ := (&pgproto3.CopyData{Data: []byte(first)}).Encode(nil)
		boundary := len(data)
		data, _ = (&pgproto3.CopyData{Data: []byte(second)}).Encode(data)
		r, at := &messageReader{}, 0
		for part := range slices.Chunk(data, int(chunk)+1) {
			r.scan(part)
			at += len(part)
			if between := r.filled == 0 && r.rest == 0; between != (at == boundary || at == len(data)) {
				t.Fatalf("after %d bytes, between messages: %t", at, between)
			}
		}
		new(messageReader).scan([]byte(first))
	})
}
