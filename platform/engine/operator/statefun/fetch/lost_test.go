package fetch

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/auth/tlstest"
	"github.com/weirstream/weir/platform/base/failpoint/pipenet"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
)

func TestAConnectionToASilentlyLostServerIsClosed(t *testing.T) {
	ours, today := tlstest.NewAuthority(t, "ours"), time.Now()
	pair, err := tls.LoadX509KeyPair(ours.Pair(today.Add(time.Hour)))
	if err != nil {
		t.Fatal(err)
	}
	pem, err := os.ReadFile(ours.File)
	if err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(pem)
	clock := func() time.Time { return today } // the synctest bubble has a different clock
	synctest.Test(t, func(t *testing.T) {
		network := pipenet.New()
		server := &http.Server{
			TLSConfig: &tls.Config{Certificates: []tls.Certificate{pair}, Time: clock},
			Handler:   http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Proto) }),
		}
		go func() { _ = server.ServeTLS(network, "", "") }()
		c := newCaller([]string{"localhost"}, async.Network(nil, nil))
		transport := c.client.Transport.(*http.Transport)
		transport.Proxy, transport.DialContext, transport.TLSClientConfig = nil, network.Dial, &tls.Config{RootCAs: trusted, Time: clock}
		call := func() {
			t.Helper()
			if a := c.call(t.Context(), &request{URL: "https://localhost/", Attempts: 3}, "key"); string(a.Body) != "HTTP/2.0" {
				t.Fatalf("%+v", a)
			}
		}
		call()
		network.Lose()
		// The first attempt ends after 10 s, the second with the connection: 2 s of silence, and 15 without an answer to a ping.
		begin := time.Now()
		call()
		if took := time.Since(begin); took != 17*time.Second+2*FirstBackoff || network.Dials() != 2 {
			t.Errorf("after %s and %d connections", took, network.Dials())
		}
		transport.CloseIdleConnections()
		_ = server.Close()
	})
}
