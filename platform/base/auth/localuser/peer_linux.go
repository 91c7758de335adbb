package localuser

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// NamesPeers reports whether the system reports the user of a connection's other end.
const NamesPeers = true

// socketUser returns the user of the socket that connects from one address to another.
//
// The kernel keeps a closed socket for a while, and can report root as its user. Such a socket has no inode.
func socketUser(from, to netip.AddrPort) (uint32, error) {
	uid, err := querySocket(from, to)
	if err == nil || errors.Is(err, errNoPeer) {
		return uid, err
	}
	return scanSockets(from, to) // sandboxes such as gVisor lack sock_diag
}

// socketID is struct inet_diag_sockid of sock_diag(7).
type socketID struct {
	FromPort, ToPort [2]byte // big-endian
	From, To         [16]byte
	Interface        uint32
	Cookie           [2]uint32
}

// diagRequest is a netlink message with a struct inet_diag_req_v2.
type diagRequest struct {
	Header                          unix.NlMsghdr
	Family, Protocol, Extensions, _ uint8
	States                          uint32
	ID                              socketID
}

// diagResponse is a netlink message with a struct inet_diag_msg.
type diagResponse struct {
	Header                                     unix.NlMsghdr
	Family, State, Timer, Retransmits          uint8
	ID                                         socketID
	Expires, ReadQueue, WriteQueue, UID, Inode uint32
}

// querySocket looks up one socket, at a cost that does not depend on the number of sockets.
func querySocket(from, to netip.AddrPort) (uint32, error) {
	const anyCookie = ^uint32(0)
	request := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, ID: socketID{Cookie: [2]uint32{anyCookie, anyCookie}}}
	request.Header = unix.NlMsghdr{Len: uint32(binary.Size(request)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	if from.Addr().Is4() {
		request.Family = unix.AF_INET
	}
	binary.BigEndian.PutUint16(request.ID.FromPort[:], from.Port())
	binary.BigEndian.PutUint16(request.ID.ToPort[:], to.Port())
	copy(request.ID.From[:], from.Addr().AsSlice())
	copy(request.ID.To[:], to.Addr().AsSlice())
	message, err := binary.Append(nil, binary.NativeEndian, request)
	if err != nil {
		return 0, err
	}

	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0, err
	}
	defer unix.Close(fd)
	if err := unix.Sendto(fd, message, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return 0, err
	}
	var response diagResponse
	message = make([]byte, binary.Size(response))
	n, _, err := unix.Recvfrom(fd, message, unix.MSG_DONTWAIT) // the kernel responds before Sendto returns
	if err != nil {
		return 0, err
	}
	if _, err := binary.Decode(message[:n], binary.NativeEndian, &response); err != nil || response.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return 0, errors.New("sock_diag did not return the socket")
	}
	if response.Inode == 0 || response.ID.ToPort != request.ID.ToPort { // the lookup falls back to a listener on the port
		return 0, errNoPeer
	}
	return response.UID, nil
}

func scanSockets(from, to netip.AddrPort) (uint32, error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	sockets, err := fs.NetTCP() //nolint:staticcheck // its replacement is sock_diag, which has just failed
	if err != nil {
		return 0, err
	}
	v6, _ := fs.NetTCP6() //nolint:staticcheck // IPv6 can be disabled
	is := func(ip net.IP, port uint64, want netip.AddrPort) bool {
		return addrPort(&net.TCPAddr{IP: ip, Port: int(port)}) == want
	}
	for _, s := range append(sockets, v6...) {
		if s.Inode != 0 && is(s.LocalAddr, s.LocalPort, from) && is(s.RemAddr, s.RemPort, to) {
			return uint32(s.UID), nil
		}
	}
	return 0, errNoPeer
}
