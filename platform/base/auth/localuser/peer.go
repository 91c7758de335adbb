// Package localuser recognizes the programs of the user who runs a server. Loopback is shared by all accounts of a
// machine, so the address of a client proves nothing.
//
// Linux reports the user of a connection's other end. On other systems, and for other users who are granted access, a
// program proves its identity with a token that the server writes to a private file.
package localuser

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// errNoPeer means that no process holds the other end of a connection.
var errNoPeer = errors.New("the other end of the connection is not open on this machine")

// IsOwner reports whether the other end of a TCP connection belongs to the user of this process, or to root, who can
// read that user's files anyway. If the system does not report users, it recognizes only this process.
func IsOwner(conn net.Conn) bool {
	local, remote := addrPort(conn.LocalAddr()), addrPort(conn.RemoteAddr())
	if !local.Addr().IsLoopback() || !remote.IsValid() {
		return false
	}
	uid, err := socketUser(remote, local)
	if err != nil {
		return !errors.Is(err, errNoPeer) && holdsSocket(remote, local)
	}
	return uid == 0 || int(uid) == os.Geteuid()
}

func addrPort(address net.Addr) netip.AddrPort {
	tcp, ok := address.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	return unmapped(tcp.AddrPort().Addr(), tcp.Port)
}

func unmapped(ip netip.Addr, port int) netip.AddrPort {
	return netip.AddrPortFrom(ip.Unmap(), uint16(port))
}

// holdsSocket reports whether this process has a socket that connects from one address to another.
func holdsSocket(from, to netip.AddrPort) bool {
	dir, err := os.Open("/dev/fd")
	if err != nil {
		return false
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(0) // a partial list can only deny access
	for _, name := range names {
		fd, err := strconv.Atoi(name)
		if err == nil && socketAddress(unix.Getsockname(fd)) == from && socketAddress(unix.Getpeername(fd)) == to {
			return true
		}
	}
	return false
}

// socketAddress returns the zero value for anything but the address of an IP socket.
func socketAddress(address unix.Sockaddr, _ error) netip.AddrPort {
	switch a := address.(type) {
	case *unix.SockaddrInet4:
		return unmapped(netip.AddrFrom4(a.Addr), a.Port)
	case *unix.SockaddrInet6:
		return unmapped(netip.AddrFrom16(a.Addr), a.Port)
	}
	return netip.AddrPort{}
}
