package redis

import (
	"bufio"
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
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
)

const connectFor = 10 * time.Second

// Server is one, and who logs in there.
type Server struct {
	Address  string
	Database string // a number; empty: 0
	User     string
	Password string
	TLS      *tls.Config // nil: connections are plain
	Dial     func(ctx context.Context, network, address string) (net.Conn, error)
	Log      *slog.Logger
}

var serverFields = slices.Concat([]connector.Field{
	{Name: "url", Type: connector.Text, Required: true, Public: true, Doc: "Where the server is: redis://cache.example.com:6379, with /1 behind it for its database 1; rediss:// with TLS."},
	{Name: "username", Type: connector.Text, Doc: "Who logs in, if the server has users."},
	{Name: "password", Type: connector.Secret, Doc: "The password."},
}, tlsoptions.Fields)

func serverOf(spec connector.Spec, v connector.Values) (s Server, err error) {
	u, err := url.Parse(v.Text("url"))
	if err != nil || u.Scheme != "redis" && u.Scheme != "rediss" || u.Hostname() == "" || u.RawQuery != "" {
		return s, spec.Fault("url", "it is no address of a server, such as redis://cache.example.com:6379")
	}
	if _, has := u.User.Password(); has {
		return s, spec.Fault("url", "it has a password in it, which would show: set it by weir secret set NAME, and write password: ${secret:NAME}")
	}
	port := u.Port()
	if port == "" {
		port = "6379"
	}
	s = Server{Address: net.JoinHostPort(u.Hostname(), port), Database: strings.TrimPrefix(u.Path, "/"), User: v.Text("username"), Password: v.Text("password")}
	if _, err := strconv.ParseUint(s.Database, 10, 16); err != nil && s.Database != "" {
		return s, spec.Fault("url", "%q is no database: they have numbers", s.Database)
	}
	if s.TLS, err = tlsoptions.Of(spec, v, u.Scheme, "rediss"); s.TLS != nil {
		s.TLS.ServerName = u.Hostname()
	}
	return s, err
}

// connect logs in.
func (s *Server) connect(ctx context.Context) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	socket, err := s.Dial(ctx, "tcp", s.Address)
	if err != nil {
		return nil, s.explain(database.Unreachable{Err: err})
	}
	if s.TLS != nil {
		socket = tls.Client(socket, s.TLS)
	}
	c := &conn{Conn: socket, in: bufio.NewReaderSize(socket, buffer)}
	var login []string
	if s.Password != "" {
		if login = []string{"AUTH", s.Password}; s.User != "" {
			login = []string{"AUTH", s.User, s.Password}
		}
		_, err = c.do(ctx, login...)
	}
	if err == nil && s.Database != "" {
		_, err = c.do(ctx, "SELECT", s.Database)
	}
	if err == nil {
		_, err = c.do(ctx, "PING")
	}
	if err != nil {
		_ = c.Close()
		return nil, s.explain(err)
	}
	return c, nil
}

func hangUp(c *conn) {
	if c != nil {
		_ = c.Close()
	}
}

// explain says what an error means to whoever wrote the options.
func (s *Server) explain(err error) error { return database.Explain(err, s.Address, s.said) }

func (s *Server) said(err error) error {
	var refusal Refusal
	if !errors.As(err, &refusal) {
		return nil
	}
	code, _, _ := strings.Cut(string(refusal), " ")
	switch code {
	case "WRONGPASS":
		return database.Lasting(err, "the server at %s does not let user %q in: is the password right? (%s)", s.Address, s.User, refusal)
	case "NOAUTH":
		return database.Lasting(err, "the server at %s wants a password: set it by weir secret set NAME, and write password: ${secret:NAME}", s.Address)
	case "NOPERM":
		return database.Lasting(err, "user %q has no right to do that: %s", s.User, refusal)
	case "WRONGTYPE", "MOVED", "CROSSSLOT":
		return database.Lasting(err, "the server at %s: %s", s.Address, refusal)
	case "ERR": // what the server never takes
		return database.Lasting(err, "the server at %s: %s", s.Address, strings.TrimPrefix(string(refusal), "ERR "))
	}
	return &database.Fault{Text: fmt.Sprintf("the server at %s: %s", s.Address, refusal), Err: err} // LOADING, OOM, READONLY, …
}

// holds looks at what a key is; none: there is nothing under it.
func (s *Server) holds(ctx context.Context, c *conn, key, want string) (there bool, err error) {
	r, err := c.do(ctx, "TYPE", key)
	if err != nil {
		return false, s.explain(err)
	}
	if kind := string(r.text); kind != "none" && kind != want {
		return false, database.Lasting(nil, "%s is a %s at %s, and no %s", key, kind, s.Address, want)
	}
	return string(r.text) == want, nil
}
