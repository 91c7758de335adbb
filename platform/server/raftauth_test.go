package server

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser/otheruser"
	"github.com/weirstream/weir/platform/base/testport"
	"github.com/weirstream/weir/raftmeta"
)

func TestAnExposedRaftPortRequiresAKeyOrCertificates(t *testing.T) {
	for _, mode := range []auth.Mode{auth.ModeAuto, auth.ModeOn} {
		o := Options{DataDir: "data", RaftListen: "controller:7080", Auth: mode}
		if _, err := o.normalize(); err == nil || !strings.Contains(err.Error(), "--secrets-key-file") {
			t.Errorf("--auth %q: %v", mode, err)
		}
		o.SecretsKeyFile = "key"
		if _, err := o.normalize(); err != nil || o.raftAuth() != raftSecretsKey {
			t.Errorf("--auth %q with a key: %v", mode, err)
		}
	}
}

// raftResponds reports whether a Raft port responds to a plaintext request for a vote.
func raftResponds(t *testing.T, d *net.Dialer, address string) bool {
	conn, err := d.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	const requestVote, emptyMap = 1, 0x80
	conn.Write([]byte{requestVote, emptyMap, requestVote, emptyMap, requestVote, emptyMap})
	conn.SetReadDeadline(time.Now().Add(time.Minute))
	n, err := conn.Read(make([]byte, 1))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal(err)
	}
	return n > 0
}

func TestRaftPortAdmitsOnlyControllers(t *testing.T) {
	t.Parallel()
	other := otheruser.Dialer(t)
	for mode, want := range map[auth.Mode]string{auth.ModeAuto: "true false", auth.ModeOn: "false false", auth.ModeOff: "true true"} {
		var peers []raftmeta.Peer
		for _, id := range []string{"a", "b", "c"} {
			peers = append(peers, raftmeta.Peer{ID: id, Address: testport.Address(t)})
		}
		var controllers [3]*process
		var errs [3]error
		var started sync.WaitGroup
		for i := range controllers {
			o := Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", Roles: []Role{RoleController}, Auth: mode, NodeID: peers[i].ID, RaftListen: peers[i].Address, RaftPeers: peers}
			started.Go(func() { controllers[i], errs[i] = launch(t.Context(), o) })
		}
		started.Wait()
		if err := errors.Join(errs[:]...); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(raftResponds(t, new(net.Dialer), peers[0].Address), raftResponds(t, other, peers[0].Address)); got != want {
			t.Errorf("--auth %q: the owner and another user get responses: %s, want %s", mode, got, want)
		}
		for _, s := range controllers {
			if mode == auth.ModeAuto { // two of them forward to the leader
				newCaller(t, new(net.Dialer)).expect(200, s, listTopics)
				newCaller(t, other).expect(401, s, listTopics)
			}
		}
		for _, s := range controllers {
			s.Close()
		}
	}
}
