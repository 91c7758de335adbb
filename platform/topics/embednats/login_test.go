package embednats

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/auth/tlstest"
)

// outside starts an external NATS server.
func outside(t *testing.T, o server.Options) string {
	t.Helper()
	o.Host, o.Port, o.NoSigs, o.NoLog = "127.0.0.1", server.RANDOM_PORT, true, true
	s, err := server.NewServer(&o)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(s.WaitForShutdown)
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(readyWait) {
		t.Fatal("it does not take connections")
	}
	return s.Addr().String()
}

func file(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "login")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// A key pair made for this test.
const (
	nkeySeed = "SUABS22D32YTYWP45UQYROFF6WYFOI4U54WZGWVRSVJAU452ENKZ6UTE2I"
	nkeyUser = "UDJIPZRJVAUZQCCIKJ2DYS4R76WYNRPTRMJ3JUSCCRWY7VQMSPW2CFLJ"
)

func TestExternalNATSCredentialsWorkFromEverySource(t *testing.T) {
	byName := outside(t, server.Options{Username: "weir", Password: "pa:ss@wörd"})
	byToken := outside(t, server.Options{Authorization: "t0ken"})
	byKey := outside(t, server.Options{Nkeys: []*server.NkeyUser{{Nkey: nkeyUser}}})
	for _, c := range []struct {
		name, url string
		login     Login
		want      string // in the error; empty if there is none
	}{
		{"in the URL", "nats://weir:pa%3Ass%40w%C3%B6rd@" + byName, Login{}, ""},
		{"as text", "nats://" + byName, Login{Text: "weir:pa:ss@wörd"}, ""},
		{"in a file", byName, Login{File: file(t, "weir:pa:ss@wörd\n")}, ""},
		{"before the one in the URL", "nats://weir:old@" + byName, Login{Text: "weir:pa:ss@wörd"}, ""},
		{"a token", "nats://" + byToken, Login{File: file(t, "t0ken")}, ""},
		{"an nkey", "nats://" + byKey, Login{File: file(t, nkeySeed+"\n")}, ""},
		{"none", "nats://" + byName, Login{}, "--nats-creds"},
		{"a wrong one", "nats://weir:guess@" + byName, Login{}, "Authorization Violation"},
		{"an empty file", "nats://" + byName, Login{File: file(t, "\n")}, "expected a .creds file"},
		{"no file", "nats://" + byName, Login{File: "/nowhere/login"}, "no such file"},
		{"a URL that is none", "nats://weir:gu%ess#@" + byName, Login{}, "expected nats://HOST:PORT"},
	} {
		nc, err := ConnectExternal(c.url, "test", c.login)
		if err == nil {
			nc.Close()
		}
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
		if err != nil && strings.Contains(err.Error(), "gu") {
			t.Errorf("%s: the error shows the password: %v", c.name, err)
		}
	}
}

func TestMutualTLSWithAnExternalNATS(t *testing.T) {
	authority := tlstest.NewAuthority(t, "nats")
	cert, key := authority.Pair(time.Now().Add(time.Hour))
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	address := "nats://" + outside(t, server.Options{TLS: true, TLSVerify: true, TLSTimeout: 5, TLSConfig: &tls.Config{
		Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: authority.Pool(), MinVersion: tls.VersionTLS12,
	}})
	nc, err := ConnectExternal(address, "test", Login{CA: authority.File, Cert: cert, Key: key})
	if err != nil {
		t.Fatal(err)
	}
	nc.Close()
	for name, l := range map[string]Login{"no authority": {Cert: cert, Key: key}, "no certificate": {CA: authority.File}, "half a certificate": {CA: authority.File, Cert: cert}} {
		if nc, err := ConnectExternal(address, "test", l); err == nil {
			nc.Close()
			t.Errorf("%s: connected", name)
		}
	}
}

func TestDisplayedURLsContainNoCredentials(t *testing.T) {
	for urls, want := range map[string]string{
		"":                                    "",
		"nats://a:4222":                       "nats://a:4222",
		"nats://u:p@a:4222,nats://t@b:4222":   "nats://a:4222,nats://b:4222",
		"u:p@a:4222":                          "a:4222",
		"tls://u:p/q@r#s@a:4222":              "tls://a:4222",
		"nats://a:4222,nats://b:4222,c:42222": "nats://a:4222,nats://b:4222,c:42222",
	} {
		if got := Public(urls); got != want || HasLogin(urls) != (want != urls) {
			t.Errorf("%s is shown as %s, want %s", urls, got, want)
		}
	}
}
