package postgres

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/auth/tlstest"
)

func TestAnUnverifiedServerIsRejectedByDefault(t *testing.T) {
	pair, err := tls.LoadX509KeyPair(tlstest.NewAuthority(t, "ca").PairFor("db"))
	if err != nil {
		t.Fatal(err)
	}
	for response, want := range map[string]string{"S": "unknown authority", "N": "does not support TLS"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		go func() {
			if conn, err := l.Accept(); err == nil {
				defer conn.Close()
				io.CopyN(io.Discard, conn, 8) // the request for TLS
				io.WriteString(conn, response)
				tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{pair}}).Handshake()
			}
		}()
		v, _ := sinkSpec.Read([]byte(`{"url":"postgres://u@db/shop","table":"t"}`))
		s, err := address.Read(sinkSpec, v)
		if err != nil {
			t.Fatal(err)
		}
		s.Dial = func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }
		_, err = (&Server{s}).connect(t.Context(), nil)
		for _, text := range []string{want, "ca option", "sslmode"} {
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("want %q in: %v", text, err)
			}
		}
	}
}
