package allowlist

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/connector"
)

func limits(t *testing.T, hosts, folders string) *Limits {
	t.Helper()
	l, err := Parse("team", hosts, folders)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestHostsAreAllowedByNameNetworkAndPort(t *testing.T) {
	l := limits(t, "db.example.com:5432, *.example.org,10.0.0.0/8,192.0.2.7,[2001:db8::1]:80", "")
	for _, c := range []struct {
		name, at string
		port     uint16
		want     bool
	}{
		{"db.example.com", "198.51.100.1", 5432, true},
		{"DB.example.com.", "198.51.100.1", 5432, true},
		{"db.example.com", "198.51.100.1", 22, false},
		{"x.db.example.com", "198.51.100.1", 5432, false},
		{"a.b.example.org", "198.51.100.1", 1, true},
		{"example.org", "198.51.100.1", 1, false},
		{"notexample.org", "198.51.100.1", 1, false},
		{"anything", "10.9.8.7", 1, true},
		{"anything", "::ffff:10.9.8.7", 1, true},
		{"192.0.2.7", "192.0.2.7", 1, true},
		{"192.0.2.8", "192.0.2.8", 1, false},
		{"2001:db8::1", "2001:db8::1", 80, true},
		{"2001:db8::1", "2001:db8::1", 81, false},
		// An allowed name does not grant access to the server's own machine or to link-local addresses.
		{"db.example.com", "127.0.0.1", 5432, false},
		{"a.example.org", "fe80::1%eth0", 1, false},
	} {
		if got := l.allows(c.name, netip.MustParseAddr(c.at), c.port); got != c.want {
			t.Errorf("%s at %s, port %d: %t", c.name, c.at, c.port, got)
		}
	}
}

func TestInvalidListsAreRejected(t *testing.T) {
	for _, c := range [][2]string{{"a b", ""}, {"http://x", ""}, {"x:0", ""}, {"*", ""}, {"a,,b", ""}, {"", "data"}, {strings.Repeat("a", MaxListBytes+1), ""}} {
		if l, err := Parse("team", c[0], c[1]); err == nil {
			t.Errorf("%.30q is %+v", c, l)
		}
	}
	if l := limits(t, "", ""); l.DeniesServerCredentials() || l.HostsLimited() {
		t.Error("no limit is one")
	}
}

// A server can respond with a redirect, whose address is also checked.
func TestConnectionsAreDeniedAtDialTime(t *testing.T) {
	hidden := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("it was reached") }))
	defer hidden.Close()
	open := httptest.NewServer(http.RedirectHandler(hidden.URL, http.StatusFound))
	defer open.Close()
	l := limits(t, strings.TrimPrefix(open.URL, "http://"), "")
	client := &http.Client{Transport: &http.Transport{DialContext: l.Dial}}
	for _, from := range []string{open.URL, hidden.URL} {
		r, err := client.Get(from)
		if err == nil {
			_ = r.Body.Close()
		}
		var no *Refusal
		if !errors.As(err, &no) || !errors.Is(err, connector.ErrPermanent) || !strings.Contains(no.Error(), "namespace team is not allowed to access host "+strings.TrimPrefix(hidden.URL, "http://")) {
			t.Errorf("from %s: %v", from, err)
		}
		if hint, _ := problem.HintOf(err); !strings.Contains(hint, "weir namespace limit team --hosts") || !strings.Contains(hint, strings.TrimPrefix(hidden.URL, "http://")) {
			t.Error(hint)
		}
	}
}

func TestFilesAreAllowedByDirectoryAfterResolvingLinks(t *testing.T) {
	dir := t.TempDir()
	own, other := filepath.Join(dir, "own"), filepath.Join(dir, "other")
	for _, d := range []string{own, other} {
		if err := os.Mkdir(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{"out": other, "nowhere": filepath.Join(dir, "none"), "in": own} {
		if err := os.Symlink(to, filepath.Join(own, link)); err != nil {
			t.Fatal(err)
		}
	}
	l := limits(t, "", own)
	for path, want := range map[string]bool{
		own: true, own + "/": true, own + "/new/folder/x": true, own + "/in/x": true,
		other: false, own + "2": false, own + "/../other/x": false, own + "/out/x": false, own + "/nowhere": false,
		own + "/out/../x": false, own + "/new/../out/x": false, own + "/in/../other": false, own + "/out/../own/x": true,
	} {
		if _, err := l.File(path); (err == nil) != want {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := limits(t, "", None).File(own); err == nil {
		t.Error("none allows a folder")
	}
}
