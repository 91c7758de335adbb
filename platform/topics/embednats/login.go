package embednats

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/nats-io/nats.go"
)

// Login holds the credentials and TLS files for an external NATS server. Files are read for each
// connection, so they can be rotated. The zero value uses only the URL.
type Login struct {
	// File contains NATS credentials (.creds), an nkey seed, or one line in the format of Text.
	File string
	Text string // USER:PASSWORD or a token
	// PEM files: the CA certificates for the server, and the client's certificate and key.
	CA, Cert, Key string
}

// errLogin marks unusable credentials.
var errLogin = errors.New("invalid NATS credentials")

func (l Login) any() bool { return l.File != "" || l.Text != "" }

func (l Login) options() ([]nats.Option, error) {
	var out []nats.Option
	if l.CA != "" {
		out = append(out, nats.RootCAs(l.CA))
	}
	if (l.Cert == "") != (l.Key == "") {
		return nil, fmt.Errorf("%w: a certificate and its key must be specified together", errLogin)
	}
	if l.Cert != "" {
		out = append(out, nats.ClientCert(l.Cert, l.Key))
	}
	read := func() (string, error) { return l.Text, nil }
	if l.File != "" {
		data, err := os.ReadFile(l.File)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errLogin, err)
		}
		switch {
		case bytes.Contains(data, []byte("BEGIN NATS USER JWT")):
			return append(out, nats.UserCredentials(l.File)), nil
		case bytes.HasPrefix(bytes.TrimSpace(data), []byte("SU")) || bytes.Contains(data, []byte("BEGIN USER NKEY SEED")):
			if seed, err := nats.NkeyOptionFromSeed(l.File); err == nil { // otherwise it is a token that only starts like a seed
				return append(out, seed), nil
			}
		}
		read = func() (string, error) {
			data, err := os.ReadFile(l.File)
			return string(data), err
		}
	}
	if !l.any() {
		return out, nil
	}
	text, err := read()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errLogin, err)
	}
	if text = strings.TrimSpace(text); text == "" || strings.ContainsAny(text, "\r\n") {
		return nil, fmt.Errorf("%w: expected a .creds file, an nkey seed, or one line with USER:PASSWORD or a token", errLogin)
	}
	if !strings.Contains(text, ":") {
		return append(out, nats.TokenHandler(func() string {
			text, _ := read() // after an error the server rejects the connection, and the file is read again
			return strings.TrimSpace(text)
		})), nil
	}
	return append(out, nats.UserInfoHandler(func() (user, password string) {
		text, _ := read()
		user, password, _ = strings.Cut(strings.TrimSpace(text), ":")
		return user, password
	})), nil
}

// HasLogin reports whether a comma-separated list of URLs contains credentials.
func HasLogin(urls string) bool { return Public(urls) != urls }

// Public returns the URLs without credentials.
func Public(urls string) string {
	servers := strings.Split(urls, ",")
	for i, server := range servers {
		scheme, rest, found := strings.Cut(server, "://")
		if !found {
			scheme, rest = "", server
		}
		// A password can contain characters that would otherwise end the host, so the last @ counts.
		if at := strings.LastIndexByte(rest, '@'); at >= 0 {
			rest = rest[at+1:]
		}
		if servers[i] = rest; found {
			servers[i] = scheme + "://" + rest
		}
	}
	return strings.Join(servers, ",")
}

// checkURLs rejects invalid URLs without revealing their credentials, which the library's error would.
func checkURLs(urls string) error {
	for _, server := range strings.Split(urls, ",") {
		server = strings.TrimSpace(server)
		if !strings.Contains(server, "://") {
			server = "nats://" + server
		}
		if u, err := url.Parse(server); err != nil || u.Hostname() == "" {
			return fmt.Errorf("invalid NATS server address %q: expected nats://HOST:PORT; percent-encode (%%XX) special characters in credentials, or "+
				"put the credentials in a file", Public(server))
		}
	}
	return nil
}
