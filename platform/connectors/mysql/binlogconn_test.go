package mysql

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func openBinlogSocket(t *testing.T, s Server, statement string) (net.Conn, error) {
	t.Helper()
	c, err := s.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	socket, err := c.replaceForBinlog(t.Context(), statement)
	if err == nil {
		t.Cleanup(func() { _ = socket.Close() })
	}
	return socket, err
}

func TestTheBinlogConnectionContinuesTheFirstLogin(t *testing.T) {
	plain, secure := server(t), server(t)
	key, chain, err := connectortest.Certificate()
	pem := filepath.Join(t.TempDir(), "server.pem")
	if err := errors.Join(err, os.WriteFile(pem, []byte(key+chain), 0o600)); err != nil {
		t.Fatal(err)
	}
	secure.Port = mysqltest.New(t, "--ssl-key="+pem, "--ssl-cert="+pem).Port

	for _, s := range []Server{plain, secure} {
		s.TLS, s.PlainToo = &tls.Config{InsecureSkipVerify: true}, true //nolint:gosec // sslmode = prefer
		socket, err := openBinlogSocket(t, s, "DO 1")
		if _, encrypted := socket.(*tls.Conn); err != nil || s.Port == secure.Port && !encrypted {
			t.Errorf("got the connection %T: %v", socket, err)
		}
	}
	if _, err := openBinlogSocket(t, plain, "DO"); numberOf(err) != syntaxError {
		t.Errorf("got %v, want the server's syntax error", err)
	}

	addresses := []string{plain.Address(), secure.Address()}
	secure.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		next := addresses[len(addresses)-1]
		addresses = addresses[:len(addresses)-1]
		return plain.Dial(ctx, network, next)
	}
	if _, err := openBinlogSocket(t, secure, "DO 1"); err == nil || !strings.Contains(err.Error(), "and then to") {
		t.Errorf("got %v from an address that leads to two servers", err)
	}
}
