package httpclient

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint/pipenet"
)

var direct = new(net.Dialer).DialContext

// get returns a response without its body.
func get(c *http.Client, address string) (http.Response, error) {
	response, err := c.Get(address)
	if err != nil {
		return http.Response{}, err
	}
	return *response, response.Body.Close()
}

func TestAClientWithoutADialerDoesNotConnect(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the server received a request") }))
	defer s.Close()
	if _, err := get(New(nil, Options{}), s.URL); !errors.Is(err, errNoDialer) {
		t.Errorf("got the error %v", err)
	}
}

func TestARedirectIsAResponse(t *testing.T) {
	s := httptest.NewServer(http.RedirectHandler("/other", http.StatusTemporaryRedirect))
	defer s.Close()
	if r, err := get(New(direct, Options{}), s.URL); err != nil || r.StatusCode != http.StatusTemporaryRedirect {
		t.Errorf("got the status %d and the error %v", r.StatusCode, err)
	}
}

func TestTheProxyReceivesTheRequest(t *testing.T) {
	target := httptest.NewServer(http.NotFoundHandler())
	defer target.Close()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Target", r.RequestURI) }))
	defer proxy.Close()
	c := New(direct, Options{Proxy: func(*http.Request) (*url.URL, error) { return url.Parse(proxy.URL) }})
	if r, err := get(c, target.URL+"/a"); err != nil || r.Header.Get("Target") != target.URL+"/a" {
		t.Errorf("got the headers %v and the error %v", r.Header, err)
	}
}

func TestProtocols(t *testing.T) {
	plain, secure := httptest.NewUnstartedServer(http.NotFoundHandler()), httptest.NewUnstartedServer(http.NotFoundHandler())
	plain.Config.Protocols = new(http.Protocols)
	plain.Config.Protocols.SetHTTP1(true)
	plain.Config.Protocols.SetUnencryptedHTTP2(true)
	plain.Start()
	defer plain.Close()
	secure.EnableHTTP2, secure.TLS = true, &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	secure.StartTLS()
	defer secure.Close()
	trusted := x509.NewCertPool()
	trusted.AddCert(secure.Certificate())
	for protocol, want := range map[Protocol][2]int{Negotiated: {1, 2}, HTTP1: {1, 1}, HTTP2: {2, 2}} {
		c := New(direct, Options{Protocol: protocol, TLS: &tls.Config{RootCAs: trusted}})
		for i, address := range []string{plain.URL, secure.URL} {
			if r, err := get(c, address); err != nil || r.ProtoMajor != want[i] {
				t.Errorf("protocol %d, %s: got %s and the error %v, want version %d", protocol, address, r.Proto, err, want[i])
			}
		}
		c.CloseIdleConnections()
	}
}

func TestDialTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		if _, err := get(New(hang, Options{DialTimeout: time.Second}), "http://server/"); err == nil || !strings.Contains(err.Error(), "server:80: timed out after 1s") {
			t.Errorf("got the error %v", err)
		}
	})
}

func TestPingsCloseTheConnectionToALostServer(t *testing.T) {
	for pingAfter, want := range map[time.Duration]time.Duration{0: 30 * time.Second, PingInterval(time.Second): 30 * time.Second, PingInterval(time.Minute): 75 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			network, server := pipenet.New(), &http.Server{Handler: http.NotFoundHandler(), Protocols: new(http.Protocols)}
			server.Protocols.SetUnencryptedHTTP2(true)
			go server.Serve(network)
			defer server.Close()
			c := New(network.Dial, Options{Protocol: HTTP2, PingAfter: pingAfter})
			defer c.CloseIdleConnections()
			if _, err := get(c, "http://server/"); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			network.Lose()
			start := time.Now()
			if _, err := get(c, "http://server/"); err == nil || time.Since(start) != want {
				t.Errorf("got the error %v after %s, want one after %s", err, time.Since(start), want)
			}
		})
	}
}

func TestRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(http.TimeFormat) }
		for header, want := range map[string]time.Duration{"120": 2 * time.Minute, " 1 ": time.Second, in(time.Hour): time.Hour, in(-time.Hour): 0, "": 0, "-1": 0, "99999999999": 0} {
			if got := RetryAfter(header); got != want {
				t.Errorf("%q: got %s, want %s", header, got, want)
			}
		}
	})
}
