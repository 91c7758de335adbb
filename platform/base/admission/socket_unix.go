//go:build linux || darwin

package admission

import (
	"math"
	"net"

	"golang.org/x/sys/unix"
)

// unsentBytes is how much unsent data the kernel accepts for a connection. Data in flight does not count.
const unsentBytes = 128 << 10

// LimitSendBuffer keeps the kernel from buffering megabytes for a client that does not read. That memory would count
// toward a container's limit, and would hide the progress of a slow reader for minutes.
func LimitSendBuffer(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil { // the connection also works without the option
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentBytes)
		})
	}
}

func maxOpenFiles() int64 {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxInt32
	}
	return int64(min(limit.Cur, math.MaxInt32))
}
