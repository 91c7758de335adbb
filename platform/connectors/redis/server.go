package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	goredis "github.com/redis/go-redis/v9"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
)

// Server holds the address of a server, or of any node of a cluster, and the credentials for it.
type Server struct {
	Address  string
	Database string // a number; empty means 0
	User     string
	Password string
	TLS      *tls.Config // nil means plaintext
	Dial     func(ctx context.Context, network, address string) (net.Conn, error)
	Log      *slog.Logger
}

var serverFields = slices.Concat([]connector.Field{
	{Name: "url", Type: connector.Text, Role: connector.RoleAddress, Required: true, Public: true, Doc: "The server URL, such as redis://cache.example.com:6379. Append /1 to select database 1, and use rediss:// for TLS. For Redis Cluster, specify any node; the others are discovered."},
	{Name: "username", Type: connector.Text, Role: connector.RoleAccess, Doc: "The user name, if the server uses ACLs."},
	{Name: "password", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The password."},
}, tlsoptions.Fields)

func serverOf(spec connector.Spec, v connector.Values) (s Server, err error) {
	u, err := url.Parse(v.Text("url"))
	if err != nil || u.Scheme != "redis" && u.Scheme != "rediss" || u.Hostname() == "" || u.RawQuery != "" {
		return s, spec.Fault("url", "invalid server URL: expected a URL such as redis://cache.example.com:6379")
	}
	if _, has := u.User.Password(); has {
		return s, spec.Fault("url", "the URL must not contain a password: store it with weir secret set NAME and set password to ${secret:NAME}")
	}
	port := u.Port()
	if port == "" {
		port = "6379"
	}
	s = Server{Address: net.JoinHostPort(u.Hostname(), port), Database: strings.TrimPrefix(u.Path, "/"), User: v.Text("username"), Password: v.Text("password")}
	if _, err := strconv.ParseUint(s.Database, 10, 16); err != nil && s.Database != "" {
		return s, spec.Fault("url", "invalid database %q: expected a database number", s.Database)
	}
	if s.TLS, err = tlsoptions.Of(spec, v, u.Scheme, "rediss"); s.TLS != nil {
		s.TLS.ServerName = u.Hostname()
	}
	return s, err
}

// explain classifies an error and adds the server's address.
func (s *Server) explain(err error) error { return outage.Explain(err, s.Address, s.classify) }

// reply returns the error reply in err's chain and its first word, or empty strings if there is none.
func reply(err error) (code, text string) {
	var r goredis.Error
	if !errors.As(err, &r) {
		return "", ""
	}
	code, _, _ = strings.Cut(r.Error(), " ")
	return code, r.Error()
}

func (s *Server) classify(err error) error {
	code, text := reply(err)
	permanent := false // LOADING, OOM, READONLY, CLUSTERDOWN, MOVED and the like pass
	switch code {
	case "":
		return nil
	case "WRONGPASS":
		return connector.Permanentf(err, "authentication failed for user %q at Redis server %s: check the username and password (%s)", s.User, s.Address, text)
	case "NOAUTH":
		return connector.Permanentf(err, "Redis server %s requires a password: store it with weir secret set NAME and set password to ${secret:NAME}", s.Address)
	case "NOPERM":
		return connector.Permanentf(err, "permission denied for user %q: %s", s.User, text)
	case "WRONGTYPE", "CROSSSLOT":
		permanent = true
	case "ERR":
		permanent = !strings.HasPrefix(text, "ERR max number of clients") && !strings.Contains(text, "OOM ")
	}
	return &connector.Fault{Text: fmt.Sprintf("Redis server %s: %s", s.Address, strings.TrimPrefix(text, "ERR ")), Err: err, Permanent: permanent}
}
