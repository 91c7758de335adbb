// Package allowlist decides which hosts, files, topics and secrets the connectors of a namespace may access. Decisions
// apply to resolved addresses and paths. The package does not depend on any connector.
package allowlist

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/weirstream/weir/platform/record/connector"
)

// None is the list that allows nothing.
const None = "none"

// MaxListBytes limits the combined size of both lists.
const MaxListBytes = 4 << 10

// Limits are the access rules of a namespace. A nil *Limits allows everything.
type Limits struct {
	namespace      string
	hosts, folders string // as they were written; empty means any
	rules          []rule
	roots          []string
	protected      *Protected // nil without authentication
	readToken      bool
	offline        bool
	// sharesCredentials is set if the namespace may use the server's own credentials.
	sharesCredentials bool
}

// rule allows a host by name or by address. A name that starts with *. matches subdomains.
type rule struct {
	name   string
	net    netip.Prefix // valid if the rule matches by address
	port   uint16       // 0 means any
	within bool         // matches subdomains
}

// Parse parses comma-separated lists of hosts and directories. An empty list means no limit.
func Parse(namespace, hosts, folders string) (*Limits, error) {
	l := &Limits{namespace: namespace, hosts: hosts, folders: folders}
	if len(hosts)+len(folders) > MaxListBytes {
		return nil, fmt.Errorf("the allowlists exceed the limit of %d bytes; allow a domain or a network instead of individual hosts", MaxListBytes)
	}
	for text := range strings.SplitSeq(hosts, ",") {
		if hosts == "" || hosts == None {
			break
		}
		r, err := parseRule(strings.TrimSpace(text))
		if err != nil {
			return nil, err
		}
		l.rules = append(l.rules, r)
	}
	for text := range strings.SplitSeq(folders, ",") {
		if folders == "" || folders == None {
			break
		}
		if text = strings.TrimSpace(text); !filepath.IsAbs(text) {
			return nil, fmt.Errorf("invalid directory %q: expected an absolute path, such as /data/team-a", text)
		}
		l.roots = append(l.roots, filepath.Clean(text))
	}
	return l, nil
}

func parseRule(text string) (r rule, err error) {
	bad := fmt.Errorf("invalid host %q: expected db.example.com, *.example.com, 10.1.2.3 or 10.0.0.0/8, optionally followed by a port such as :5432", text)
	host := text
	if h, port, err := net.SplitHostPort(text); err == nil {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return r, bad
		}
		host, r.port = h, uint16(n)
	}
	if r.net, err = netip.ParsePrefix(host); err == nil {
		return r, nil
	}
	if address, err := netip.ParseAddr(host); err == nil {
		r.net = netip.PrefixFrom(address, address.BitLen())
		return r, nil
	}
	r.net = netip.Prefix{}
	r.name, r.within = strings.CutPrefix(strings.ToLower(strings.TrimSuffix(host, ".")), "*.")
	if r.name == "" || strings.ContainsAny(r.name, "*/: \t") {
		return r, bad
	}
	return r, nil
}

// allows reports whether a host may be dialed by a name at one of its addresses. A name does not grant access to the
// server's own machine or to link-local addresses, because the owner of a domain can point it at any address.
func (l *Limits) allows(name string, at netip.Addr, port uint16) bool {
	at, name = at.Unmap().WithZone(""), strings.ToLower(strings.TrimSuffix(name, "."))
	for _, r := range l.rules {
		switch {
		case r.port != 0 && r.port != port:
		case r.net.IsValid():
			if r.net.Contains(at) {
				return true
			}
		case name == r.name && !r.within || r.within && strings.HasSuffix(name, "."+r.name):
			if near := at.IsLoopback() || at.IsLinkLocalUnicast() || at.IsUnspecified() || at.IsMulticast(); !near || name == "localhost" && at.IsLoopback() {
				return true
			}
		}
	}
	return false
}

// Namespace returns the namespace to which the limits apply, or "" if there is none.
func (l *Limits) Namespace() string {
	if l == nil {
		return ""
	}
	return l.namespace
}

// HostsLimited reports whether the namespace has a limit on hosts.
func (l *Limits) HostsLimited() bool { return l != nil && l.hosts != "" }

// Dial connects to an address if the limits allow it.
func (l *Limits) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if l == nil || l.hosts == "" && l.protected == nil {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	if l.offline {
		return nil, &Denial{l.namespace, "host " + address, "a query with a read token cannot connect to other systems if it contains table definitions or hints",
			"query a persistent table, or ask an admin to run: weir namespace limit " + l.namespace + " --read-token-requests allow"}
	}
	name, _, err := net.SplitHostPort(address)
	if err != nil {
		name = address // such as a Unix socket path, for which allows has no rule
	}
	d := net.Dialer{ControlContext: func(ctx context.Context, _, resolved string, _ syscall.RawConn) error {
		at, err := netip.ParseAddrPort(resolved)
		if err == nil && l.deniesCredentialService(at.Addr()) {
			return &Denial{l.namespace, "host " + address, "the address provides the server's cloud credentials", "ask an admin to list the namespace in --share-credentials"}
		}
		if err == nil {
			internal, err := l.protected.containsAddress(ctx, at)
			if err != nil {
				return err
			}
			if internal {
				return &Denial{l.namespace, "host " + address, "the address belongs to the cluster's own NATS or Raft service", "use the topic connector to read and write the topics of this cluster"}
			}
		}
		if l.hosts != "" && (err != nil || !l.allows(name, at.Addr(), at.Port())) {
			return &Refusal{Namespace: l.namespace, What: "host " + address, Limit: "hosts", Is: l.hosts, Missing: address}
		}
		return nil
	}}
	return d.DialContext(ctx, network, address)
}

// Refusal is an access that a namespace limit does not allow.
type Refusal struct{ Namespace, What, Limit, Is, Missing string }

func (r *Refusal) Error() string {
	return fmt.Sprintf("namespace %s is not allowed to access %s: its --%s limit is %s", r.Namespace, r.What, r.Limit, r.Is)
}

// Hint returns the command that allows the access.
func (r *Refusal) Hint() string {
	list := r.Is + "," + r.Missing
	if r.Is == None {
		list = r.Missing
	}
	return fmt.Sprintf("an admin can allow access with: weir namespace limit %s --%s '%s'", r.Namespace, r.Limit, list)
}

// Unwrap marks the error as permanent.
func (r *Refusal) Unwrap() error { return connector.ErrPermanent }
