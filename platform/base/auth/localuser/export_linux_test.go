package localuser

import (
	"net"
	"net/netip"
)

// Lookups are the ways to find the user of a connection's other end.
var Lookups = map[string]func(net.Conn) (uint32, error){"sock_diag": ofPeer(querySocket), "/proc": ofPeer(scanSockets)}

func ofPeer(lookup func(from, to netip.AddrPort) (uint32, error)) func(net.Conn) (uint32, error) {
	return func(c net.Conn) (uint32, error) { return lookup(addrPort(c.RemoteAddr()), addrPort(c.LocalAddr())) }
}

// HoldsPeer reports whether this process has the other end of a connection.
func HoldsPeer(c net.Conn) bool {
	return holdsSocket(addrPort(c.RemoteAddr()), addrPort(c.LocalAddr()))
}
