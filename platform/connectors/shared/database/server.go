package database

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
)

// Server holds the address and credentials of a database.
type Server struct {
	Host     string
	Port     uint16
	Database string
	User     string
	Password string
	TLS      *tls.Config // nil if connections are not encrypted
	PlainToo bool        // fall back to plaintext if the server has no TLS
	Dial     func(ctx context.Context, network, address string) (net.Conn, error)
	Log      *slog.Logger
	Role     Role
	Zone     *time.Location // of the MySQL instants that are declared as local times; nil means UTC

	hosts *hostList // nil unless the URL has several, of which Host is the first
}

// Address returns the host and port, or a list of them.
func (s *Server) Address() string {
	if s.hosts == nil {
		return net.JoinHostPort(s.Host, strconv.Itoa(int(s.Port)))
	}
	var all []string
	for _, h := range s.hosts.hosts {
		all = append(all, net.JoinHostPort(h.name, strconv.Itoa(int(h.port))))
	}
	return strings.Join(all, ",")
}

// Identity returns a string that is equal for options that connect to the same server in the same way. Its first
// line is the address.
func (s *Server) Identity(v connector.Values) string {
	parts := []any{s.User, s.Password, s.PlainToo, s.TLS == nil, s.TLS != nil && s.TLS.InsecureSkipVerify}
	for _, f := range tlsoptions.Fields {
		parts = append(parts, v.Text(f.Name))
	}
	if s.Role != AnyRole {
		parts = append(parts, s.Role)
	}
	return fmt.Sprintf("%s\n%#v", strings.ToLower(s.Address()), parts)
}

// Use takes the dialer and logger from env.
func (s *Server) Use(env connector.Env) { s.Dial, s.Log = env.Dial, env.Log }

// The ways to encrypt connections, as PostgreSQL names them.
const (
	tlsDisable = "disable"
	tlsPrefer  = "prefer"
	tlsRequire = "require"
	tlsVerify  = "verify-full"
)

// URL describes the connection URLs of one kind of database.
type URL struct {
	Example string   // contains the scheme, the default port and a database
	Also    []string // other schemes
	Doc     string   // follows the example
	// Ignored lists JDBC parameters that are accepted and have no effect.
	Ignored []string
}

// Fields returns the connection options.
func (u URL) Fields() []connector.Field {
	return append([]connector.Field{
		{Name: "url", Type: connector.Text, Role: connector.RoleAddress, Public: true, Doc: "The database URL, such as " + u.Example + ". With several hosts, separated by commas, Weir uses the primary unless you add ?target_session_attrs=standby or any. " + u.Doc},
		{Name: "username", Type: connector.Text, Role: connector.RoleAccess, Doc: "The user name."},
		{Name: "password", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The password."},
		{Name: "sslmode", Type: connector.Text, Role: connector.RoleAccess, Doc: "The TLS mode. The default is verify-full, or prefer if all hosts are on loopback and ca is not set. It can also be set in the URL: ?sslmode=require.", Choices: []connector.Choice{
			{Name: tlsDisable, Doc: "do not use TLS"}, {Name: tlsPrefer, Doc: "use TLS if the server supports it"}, {Name: tlsRequire, Doc: "require TLS without verifying the server certificate"},
			{Name: tlsVerify, Doc: "require TLS and verify the server certificate"}}},
	}, tlsoptions.Fields...)
}

// HostFields returns the connection options of Flink's CDC connectors.
func (u URL) HostFields() []connector.Field {
	usual, _ := u.parts()
	return []connector.Field{
		{Name: "hostname", Type: connector.Text, Role: connector.RoleAddress, Public: true, Doc: "The server's host name. For compatibility with Flink, you can set this option instead of url."},
		{Name: "port", Type: connector.Number, Role: connector.RoleAddress, Default: usual.Port(), Doc: "The server's port, used with hostname."},
		{Name: "database", Also: []string{"database-name"}, Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The database name, used with hostname."},
	}
}

func (u URL) parts() (usual *url.URL, port uint16) {
	usual, err := url.Parse(u.Example)
	if err != nil {
		panic(err) // it is a constant
	}
	n, _ := strconv.ParseUint(usual.Port(), 10, 16)
	return usual, uint16(n)
}

// Read parses the connection options. Its errors are *connector.FieldError.
func (u URL) Read(spec connector.Spec, v connector.Values) (Server, error) {
	usual, port := u.parts()
	s := Server{Port: port, User: v.Text("username"), Password: v.Text("password")}
	mode := v.Text("sslmode")
	if text := strings.TrimPrefix(v.Text("url"), "jdbc:"); text != "" {
		at, err := u.readHosts(spec, text, &s)
		if err != nil {
			return s, err
		}
		s.Database, s.User = strings.TrimPrefix(at.Path, "/"), cmp.Or(s.User, at.User.Username())
		for name, values := range at.Query() {
			if slices.Contains(u.Ignored, name) {
				continue
			}
			if role, known := roles[values[0]]; known && (name == "target_session_attrs" || name == "targetServerType") {
				s.Role = role
				continue
			}
			if name != "sslmode" || len(values) != 1 || !slices.Contains([]string{tlsDisable, tlsPrefer, tlsRequire, tlsVerify}, values[0]) {
				return s, spec.Fault("url", "URL parameter %s=%s is not supported; use the connector's options", name, strings.Join(values, ","))
			}
			mode = values[0]
		}
	}
	if v.Has("hostname") {
		s.Host, s.Port, s.hosts = v.Text("hostname"), uint16(min(v.Number("port"), 1<<16-1)), nil
	}
	if v.Has("database") {
		s.Database = v.Text("database")
	}
	switch {
	case s.Host == "" || strings.ContainsAny(s.Host, "/,"):
		return s, spec.Fault("url", "a database URL is required, such as %s", u.Example)
	case s.Database == "":
		return s, spec.Fault("url", "a database name is required, as in %s://%s/NAME", usual.Scheme, s.Address())
	case s.User == "":
		return s, spec.Fault("username", "a user name is required")
	}
	return s, s.secure(spec, v, cmp.Or(mode, s.defaultTLSMode(v.Text("ca") != "")))
}

func (s *Server) secure(spec connector.Spec, v connector.Values, mode string) error {
	switch {
	case v.Text("ca") != "" && mode != tlsVerify:
		return spec.Fault("sslmode", "mode %s does not verify the server certificate, so the ca option has no effect; use %s", mode, tlsVerify)
	case v.Text("certificate") != "" && mode == tlsDisable:
		return spec.Fault("sslmode", "a client certificate requires TLS; use %s or %s", tlsRequire, tlsVerify)
	case mode == tlsDisable:
		return nil
	}
	cfg, err := tlsoptions.Config(spec, v)
	if err != nil {
		return err
	}
	cfg.ServerName, cfg.InsecureSkipVerify = cmp.Or(cfg.ServerName, s.Host), mode != tlsVerify
	s.TLS, s.PlainToo = cfg, mode == tlsPrefer
	return nil
}
