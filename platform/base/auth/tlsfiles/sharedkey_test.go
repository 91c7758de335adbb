package tlsfiles

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
)

func TestSharedKeyAdmitsOnlyItsHolders(t *testing.T) {
	config := func(secret string) *tls.Config {
		c, err := SharedKeyConfig([]byte(secret), "test")
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	trusting := func(c *tls.Config) *tls.Config { c.VerifyConnection = nil; return c }
	for name, c := range map[string]struct {
		server, client *tls.Config
		connects       bool
	}{
		"the same key":         {config("a"), config("a"), true},
		"the client's differs": {config("a"), trusting(config("b")), false},
		"the server's differs": {trusting(config("b")), config("a"), false},
		"no certificate":       {config("a"), &tls.Config{InsecureSkipVerify: true}, false},
	} {
		l, err := tls.Listen("tcp", "127.0.0.1:0", c.server)
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			if conn, err := l.Accept(); err == nil {
				conn.Write([]byte("catalog"))
				conn.Close()
			}
		}()
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(tls.Client(conn, c.client)); (string(got) == "catalog") != c.connects {
			t.Errorf("%s: read %q, %v", name, got, err)
		}
		conn.Close()
		l.Close()
	}
}
