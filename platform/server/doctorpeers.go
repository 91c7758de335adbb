package server

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/protocol/rpc"
)

// peerTimeout limits one request of the doctor to another process.
const peerTimeout = 5 * time.Second

// maxPeerChecks limits how many processes the doctor contacts concurrently.
const maxPeerChecks = 32

const trustHint = "start every controller and worker with --tls-ca FILE, where FILE contains the CA certificate of the cluster; each certificate must be valid for the process's --advertise host"

// peer is a process of the cluster. Its URL is empty if it has not registered one.
type peer struct {
	name, url string
	forwards  bool // it is a follower, which forwards API calls to this controller
}

// checkPeers connects to every controller and worker the way the cluster does.
func (cp *clusterPeers) checkPeers() rpc.Check {
	return rpc.Check{Name: "peers", Do: func(ctx context.Context) ([]rpc.Finding, error) {
		if cp.trust == nil && cp.tls == nil {
			return []rpc.Finding{{Severity: rpc.OK, Text: "single controller without TLS"}}, nil
		}
		peers, err := cp.list()
		if err != nil {
			return nil, err
		}
		found := make([]rpc.Finding, len(peers))
		eachPeer(peers, func(i int, p peer) { found[i] = cp.checkPeer(ctx, p) })
		if found = slices.DeleteFunc(found, func(f rpc.Finding) bool { return f.Severity == rpc.OK }); len(found) > 0 {
			return found, nil
		}
		return []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf("connected to %d processes", len(peers))}}, nil
	}}
}

// list returns the workers in other processes and, if there are several, the controllers. This controller is included,
// because the others are probably configured like it. Unresponsive controllers are left to the catalog check.
func (cp *clusterPeers) list() ([]peer, error) {
	members, err := cp.raft.Members()
	if err != nil {
		return nil, err
	}
	var peers []peer
	view := cp.raft.View()
	for _, m := range members {
		p := peer{name: "controller " + m.ID}
		if m.ID == cp.options.NodeID {
			p.url = cp.advertised()
		} else if n, ok := view.Node(m.ID); ok {
			p.url, p.forwards = n.HTTPAddress, cp.raft.Leads()
		}
		if len(members) > 1 && m.Silent.IsZero() {
			peers = append(peers, p)
		}
	}
	for w := range view.Workers() {
		if w.Address != "" && w.Address != cp.advertised() && !slices.ContainsFunc(peers, func(p peer) bool { return p.url == w.Address }) {
			peers = append(peers, peer{name: "worker " + w.ID, url: w.Address})
		}
	}
	return peers, nil
}

func (cp *clusterPeers) checkPeer(ctx context.Context, p peer) rpc.Finding {
	hint := "check the process's log, its --advertise address and the network"
	if cp.tls != nil {
		hint += "; " + trustHint
	}
	if p.url == "" {
		return rpc.Finding{Severity: rpc.Warning, Text: p.name + " has not registered with the leader; the process has just started or cannot connect to the leader's API", Hint: hint}
	}
	if err := cp.ping(ctx, p.url); err != nil {
		if u, invalid := url.Parse(p.url); invalid == nil && u.Scheme == "https" && cp.trust != nil {
			if problem := cp.trust.Why(ctx, u.Host, err); problem != nil {
				return rpc.Finding{Severity: rpc.Error, Text: fmt.Sprintf("TLS connection to %s failed: %v", p.name, problem), Hint: trustHint}
			}
		}
		return rpc.Finding{Severity: rpc.Warning, Text: fmt.Sprintf("cannot connect to %s: %v", p.name, err), Hint: hint}
	}
	if p.forwards { // the call returns to this controller, which tests the opposite direction
		ctx, cancel := context.WithTimeout(ctx, peerTimeout)
		defer cancel()
		if _, err := weirv1connect.NewSystemServiceClient(cp.raft.client.http, p.url).GetVersion(ctx, connect.NewRequest(&weirv1.GetVersionRequest{})); err != nil {
			return rpc.Finding{Severity: rpc.Error, Text: fmt.Sprintf("%s cannot forward API calls to the leader: %v", p.name, err), Hint: hint}
		}
	}
	return rpc.Finding{Severity: rpc.OK}
}

// ping returns an error unless the process at a URL sends an HTTP response.
func (n *node) ping(ctx context.Context, base string) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, base+livePath, nil)
	if err != nil {
		return err
	}
	client := n.toWorkers()
	defer client.CloseIdleConnections()
	response, err := client.Do(r)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// diagnosesLocally reports whether a follower answers a diagnostic call itself, because no leader is reachable.
func (rn *raftNode) diagnosesLocally(ctx context.Context) bool {
	return !rn.awaitLeader(ctx) || rn.ping(ctx, rn.leaderURL()) != nil
}
