package localuser

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

const (
	// DirVariable names the environment variable that overrides the directory of local tokens.
	DirVariable = "WEIR_LOCAL_TOKEN_DIR"
	// serviceDir is the directory of the packaged service, which its group can read.
	serviceDir = "/run/weir"
	groupRead  = 0o040
)

// NewToken returns a local token. A server creates one at each start, so a program that sends it to the next process on
// the same port discloses nothing.
func NewToken() string { return "weir_local_" + rand.Text() }

func userDir() (string, error) {
	if dir := os.Getenv(DirVariable); dir != "" {
		return dir, nil
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("%w; set %s to a private directory", err, DirVariable)
	}
	return filepath.Join(dir, "weir", "local"), nil
}

// Dir returns the directory of this user's local tokens and shared key, or "" if there is none.
func Dir() string {
	dir, _ := userDir()
	return dir
}

func tokenFile(dir string, server netip.AddrPort) string {
	return filepath.Join(dir, fmt.Sprintf("%s-%d.token", server.Addr(), server.Port()))
}

// WriteToken stores the token of the server that listens at an address. The file's group can read it only if it can read
// the directory of DirVariable.
func WriteToken(server net.Addr, token string) error {
	dir, err := userDir()
	if err != nil {
		return err
	}
	mode := fs.FileMode(0o600)
	if info, err := os.Stat(os.Getenv(DirVariable)); err == nil {
		mode |= info.Mode() & groupRead
	}
	return writeFile(tokenFile(dir, addrPort(server)), token, mode, os.Rename)
}

// RemoveToken removes the token of an address. The caller must still be listening there.
func RemoveToken(server net.Addr) {
	if dir, err := userDir(); err == nil {
		_ = os.Remove(tokenFile(dir, addrPort(server))) // no server accepts a token that is left behind
	}
}

// SharedKey returns a secret that all processes of this user have in common, and creates it if necessary.
func SharedKey() ([]byte, error) {
	dir, err := userDir()
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "shared.key")
	if err := writeFile(file, rand.Text(), 0o600, os.Link); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	key, err := os.ReadFile(file)
	if err == nil && len(key) == 0 {
		err = fmt.Errorf("%s is empty; delete it", file)
	}
	return key, err
}

// writeFile completes a temporary file before place gives it its name.
func writeFile(name, content string, mode fs.FileMode, place func(from, to string) error) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), ".new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(f.Name())
	_, err = f.WriteString(content + "\n")
	if err := errors.Join(err, f.Chmod(mode), f.Close()); err != nil {
		return err
	}
	return place(f.Name(), name)
}

// FindToken returns the local token of the server at a URL, or "" if this user can read none. Send the token only to the
// returned URL, because another user can listen on another address of localhost.
func FindToken(server *url.URL) (string, *url.URL) {
	hosts := []string{server.Hostname()}
	if hosts[0] == "localhost" {
		hosts = []string{"127.0.0.1", "::1"}
	}
	dirs := []string{serviceDir}
	if dir, err := userDir(); err == nil {
		dirs = []string{dir, serviceDir}
	}
	port := cmp.Or(server.Port(), map[string]string{"http": "80", "https": "443"}[server.Scheme])
	for _, host := range hosts {
		address, err := netip.ParseAddrPort(net.JoinHostPort(host, port))
		if err != nil || !address.Addr().IsLoopback() {
			continue
		}
		token := newestToken(dirs, address)
		if token == "" {
			continue
		}
		exact := *server
		if server.Scheme != "https" { // a certificate identifies the server by its name
			exact.Host = address.String()
		}
		return token, &exact
	}
	return "", server
}

// newestToken skips the token that a killed server has left behind for the same address.
func newestToken(dirs []string, server netip.AddrPort) (token string) {
	var newest fs.FileInfo
	for _, dir := range dirs {
		info, err := os.Stat(tokenFile(dir, server))
		if err != nil || newest != nil && info.ModTime().Before(newest.ModTime()) {
			continue
		}
		if text, err := os.ReadFile(tokenFile(dir, server)); err == nil {
			token, newest = strings.TrimSpace(string(text)), info
		}
	}
	return token
}

// ConsoleLink returns the address of a server's console, with the local token if there is one. Browsers do not send a
// fragment to any server.
func ConsoleLink(server string) string {
	if u, err := url.Parse(server); err == nil {
		if token, exact := FindToken(u); token != "" {
			return exact.JoinPath("console/").String() + "#token=" + token
		}
	}
	return server + "/console/"
}

// BrowserURL returns the address that the server's user opens in a browser. It contains a token only if that is necessary.
func BrowserURL(server string) string {
	if NamesPeers {
		return server
	}
	return ConsoleLink(server)
}

// Transport adds a server's local token to requests without credentials.
type Transport struct{ Next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Authorization") == "" {
		if token, exact := FindToken(r.URL); token != "" {
			r = r.Clone(r.Context())
			r.URL = exact
			r.Header.Set("Authorization", "Bearer "+token)
		}
	}
	return t.Next.RoundTrip(r)
}
