package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/weirstream/weir/platform/record/connector"
)

// MaxHosts is the number of hosts in one URL.
const MaxHosts = 16

// Role is the kind of server that a connection requires.
type Role string

// The roles.
const (
	AnyRole Role = ""
	Primary Role = "primary"
	Standby Role = "standby"
)

// roles maps the values of libpq's target_session_attrs and of JDBC's targetServerType.
var roles = map[string]Role{"any": AnyRole, "primary": Primary, "read-write": Primary, "master": Primary, "standby": Standby, "read-only": Standby, "secondary": Standby}

type host struct {
	name string
	port uint16
}

// hostList contains the hosts of a URL, and the index of the host that was reached last.
type hostList struct {
	hosts []host
	last  atomic.Int32
}

// SplitHosts returns a URL for each host of a URL such as postgres://a:1,b:2/shop.
func SplitHosts(text string) []string {
	scheme, rest, _ := strings.Cut(text, "://")
	end := strings.IndexAny(rest+"/", "/?#")
	start := strings.LastIndexByte(rest[:end], '@') + 1
	urls := strings.Split(rest[start:end], ",")
	for i, address := range urls {
		urls[i] = scheme + "://" + rest[:start] + address + rest[end:]
	}
	return urls
}

// readHosts sets the hosts of a server, and returns the URL with one of them.
func (u URL) readHosts(spec connector.Spec, text string, s *Server) (at *url.URL, err error) {
	usual, _ := u.parts()
	var hosts []host
	for _, one := range SplitHosts(text) {
		if at, err = url.Parse(one); err != nil || at.Scheme != usual.Scheme && !slices.Contains(u.Also, at.Scheme) || at.Hostname() == "" {
			return nil, spec.Fault("url", "invalid database URL: expected a URL such as %s", u.Example) // the URL may contain a secret
		}
		if _, has := at.User.Password(); has {
			return nil, spec.Fault("url", "the URL must not contain a password, because the URL is shown in plain text; store the password with weir secret set "+
				"NAME and use password: ${secret:NAME}")
		}
		port, err := strconv.ParseUint(cmp.Or(at.Port(), usual.Port()), 10, 16)
		if err != nil || port == 0 {
			return nil, spec.Fault("url", "invalid port %s", at.Port())
		}
		if hosts = append(hosts, host{at.Hostname(), uint16(port)}); len(hosts) > MaxHosts {
			return nil, spec.Fault("url", "a URL can have at most %d hosts", MaxHosts)
		}
	}
	if s.Host, s.Port = hosts[0].name, hosts[0].port; len(hosts) > 1 {
		s.hosts, s.Role = &hostList{hosts: hosts}, Primary
	}
	return at, nil
}

// CheckRole returns an error unless the server that was reached has the required role.
func (s *Server) CheckRole(readOnly bool) error {
	if s.Role == AnyRole || readOnly == (s.Role == Standby) {
		return nil
	}
	return &connector.Fault{Text: fmt.Sprintf("the server at %s is not a %s", s.Address(), s.Role)} // transient, because of failovers
}

// Connect tries each host of a server, starting with the host that was reached last. connect receives a server with one host.
func Connect[C any](ctx context.Context, s *Server, connect func(Server) (C, error)) (c C, err error) {
	if s.hosts == nil {
		return connect(*s)
	}
	var texts []string
	permanent, first := true, int(s.hosts.last.Load())
	for i := 0; i < len(s.hosts.hosts) && ctx.Err() == nil; i++ {
		one, at := *s, (first+i)%len(s.hosts.hosts)
		if one.Host, one.Port, one.hosts = s.hosts.hosts[at].name, s.hosts.hosts[at].port, nil; s.TLS != nil && s.TLS.ServerName == s.Host {
			one.TLS = s.TLS.Clone()
			one.TLS.ServerName = one.Host
		}
		if c, err = connect(one); err == nil {
			s.hosts.last.Store(int32(at))
			return c, nil
		}
		texts, permanent = append(texts, err.Error()), permanent && errors.Is(err, connector.ErrPermanent)
	}
	if permanent || ctx.Err() != nil {
		return c, cmp.Or(ctx.Err(), err)
	}
	return c, &connector.Fault{Text: strings.Join(texts, "; ")}
}
