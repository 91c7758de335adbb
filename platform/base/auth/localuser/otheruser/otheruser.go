// Package otheruser lets tests connect to a server as another account of the machine.
package otheruser

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/weirstream/weir/platform/base/auth/localuser"
)

// UID is the user of the connections.
const UID = 4711

// Dialer returns a dialer whose sockets belong to UID. It skips the test unless that runs as root on Linux.
func Dialer(t testing.TB) *net.Dialer {
	t.Helper()
	if !localuser.NamesPeers || os.Geteuid() != 0 {
		t.Skip("connecting as another user requires root on Linux")
	}
	return &net.Dialer{Control: func(_, _ string, c syscall.RawConn) (err error) {
		failed := c.Control(func(fd uintptr) { err = syscall.Fchown(int(fd), UID, UID) })
		return errors.Join(err, failed)
	}}
}
