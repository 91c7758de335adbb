package localuser

import (
	"io/fs"
	"net"
	"net/url"
	"os"
	"testing"
)

func TestATokenIsSentOnlyToItsServer(t *testing.T) {
	t.Setenv(DirVariable, t.TempDir())
	server := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
	if err := WriteToken(server, "secret"); err != nil {
		t.Fatal(err)
	}
	for given, want := range map[string]string{
		"http://127.0.0.1:1/a": "secret http://127.0.0.1:1/a",
		"http://localhost:1":   "secret http://127.0.0.1:1",
		"https://localhost:1":  "secret https://localhost:1",
		"http://127.0.0.1:2":   " http://127.0.0.1:2",
		"http://[::1]:1":       " http://[::1]:1",
		"http://example.com:1": " http://example.com:1",
	} {
		u, _ := url.Parse(given)
		if token, exact := FindToken(u); token+" "+exact.String() != want {
			t.Errorf("%s: got %s %s, want %s", given, token, exact, want)
		}
	}
	if got := ConsoleLink("http://localhost:1"); got != "http://127.0.0.1:1/console/#token=secret" {
		t.Errorf("the link is %s", got)
	}
	RemoveToken(server)
	if got := ConsoleLink("http://localhost:1"); got != "http://localhost:1/console/" {
		t.Errorf("after the removal, the link is %s", got)
	}
}

func TestOnlyTheGroupOfItsDirectoryCanReadAToken(t *testing.T) {
	server := &net.TCPAddr{IP: net.IPv6loopback, Port: 1}
	for dirMode, want := range map[fs.FileMode]fs.FileMode{0o700: 0o600, 0o750: 0o640, 0o755: 0o640} {
		dir := t.TempDir()
		t.Setenv(DirVariable, dir)
		os.Chmod(dir, dirMode)
		if err := WriteToken(server, NewToken()); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(tokenFile(dir, addrPort(server))); err != nil || info.Mode() != want {
			t.Errorf("in a directory with mode %o: %v, %v", dirMode, info, err)
		}
	}
}
