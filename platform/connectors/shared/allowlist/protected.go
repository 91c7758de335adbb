package allowlist

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/record/connector"
)

// DataDirMarker is the name of a file in every data directory. It protects the directory from the other Weir processes
// on the same machine, which are not configured with its path.
const DataDirMarker = ".weir-data-dir"

// Protected lists the server's own resources, which no namespace may access regardless of its limits.
type Protected struct {
	// Paths are files and directories. Empty entries are ignored.
	Paths []string
	// Addresses returns the host:port addresses of internal services, such as NATS. It may be nil.
	Addresses func() []string
}

// Protect returns a copy of the limits that also denies access to p.
func (l *Limits) Protect(p *Protected) *Limits {
	protected := *l
	protected.protected = p
	return &protected
}

// ForReadToken returns a copy of the limits that denies access to all files.
func (l *Limits) ForReadToken() *Limits {
	restricted := *l
	restricted.readToken = true
	return &restricted
}

// Offline returns a copy of the limits that denies access to all hosts, for a read token that has defined a table.
func (l *Limits) Offline() *Limits {
	restricted := *l
	restricted.hosts, restricted.rules, restricted.offline = None, nil, true
	return &restricted
}

// Topic authorizes access to a topic.
func (l *Limits) Topic(namespace, name string) error { return l.own("topic", namespace, name) }

// Secret authorizes access to a secret.
func (l *Limits) Secret(namespace, name string) error { return l.own("secret", namespace, name) }

func (l *Limits) own(kind, namespace, name string) error {
	if l.Namespace() == "" || namespace == l.namespace {
		return nil
	}
	return &Denial{l.namespace, kind + " " + namespace + "/" + name, "it belongs to another namespace", "use a " + kind + " in namespace " + l.namespace}
}

// containsAddress reports whether a resolved address belongs to an internal service. A service on this machine is
// protected on all of the machine's addresses.
func (p *Protected) containsAddress(ctx context.Context, at netip.AddrPort) (bool, error) {
	if p == nil || p.Addresses == nil {
		return false, nil
	}
	target := at.Addr().Unmap().WithZone("")
	for _, address := range p.Addresses() {
		host, port, err := net.SplitHostPort(address)
		if err != nil || port != strconv.Itoa(int(at.Port())) {
			continue
		}
		ips := []netip.Addr{netip.IPv4Unspecified()}
		if host != "" {
			if ips, err = net.DefaultResolver.LookupNetIP(ctx, "ip", host); err != nil {
				return false, fmt.Errorf("cannot resolve the address of an internal service: %w", err)
			}
		}
		for _, ip := range ips {
			if ip = ip.Unmap().WithZone(""); ip == target || isLocal(ip) && isLocal(target) {
				return true, nil
			}
		}
	}
	return false, nil
}

// isLocal reports whether a connection to ip stays on this machine.
func isLocal(ip netip.Addr) bool {
	if ip.IsLoopback() || ip.IsUnspecified() {
		return true
	}
	addresses, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(addresses, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip.AsSlice())
	})
}

// Denial is an access that no namespace limit can allow.
type Denial struct{ namespace, resource, reason, hint string }

func (d *Denial) Error() string {
	return fmt.Sprintf("namespace %s is not allowed to access %s: %s", d.namespace, d.resource, d.reason)
}

// Hint returns the suggested fix.
func (d *Denial) Hint() string { return d.hint }

// Unwrap marks the error as permanent.
func (d *Denial) Unwrap() error { return connector.ErrPermanent }
