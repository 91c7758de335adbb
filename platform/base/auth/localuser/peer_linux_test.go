package localuser_test

import (
	"net"
	"testing"

	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/base/auth/localuser/otheruser"
)

func connect(t *testing.T, address string, d *net.Dialer) (client, server net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Skipf("this machine lacks the address: %v", err)
	}
	defer l.Close()
	if client, err = d.Dial("tcp", l.Addr().String()); err == nil {
		server, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close(); server.Close() })
	return client, server
}

var loopbacks = []string{"127.0.0.1:0", "127.0.0.2:0", "[::1]:0"}

func TestOwnConnectionsAreRecognizedWhileTheyAreOpen(t *testing.T) {
	for _, address := range loopbacks {
		t.Run(address, func(t *testing.T) {
			client, server := connect(t, address, new(net.Dialer))
			if !localuser.IsOwner(server) || !localuser.HoldsPeer(server) {
				t.Error("an open connection is not recognized")
			}
			client.Close()
			if localuser.IsOwner(server) || localuser.HoldsPeer(server) {
				t.Error("a closed connection is recognized")
			}
		})
	}
}

func TestAnotherUserIsNotTheOwner(t *testing.T) {
	for _, address := range loopbacks {
		t.Run(address, func(t *testing.T) {
			client, server := connect(t, address, otheruser.Dialer(t))
			if localuser.IsOwner(server) {
				t.Error("another user is the owner")
			}
			for name, lookup := range localuser.Lookups {
				if uid, err := lookup(server); uid != otheruser.UID || err != nil {
					t.Errorf("%s: user %d, %v", name, uid, err)
				}
			}
			// The request of a client that has already closed its socket can still be read.
			client.Close()
			for name, lookup := range localuser.Lookups {
				if uid, err := lookup(server); err == nil {
					t.Errorf("%s: a closed socket belongs to user %d", name, uid)
				}
			}
		})
	}
}
