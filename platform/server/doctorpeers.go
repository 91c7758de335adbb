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
func (s *process) checkPeers() rpc.Check {
	return rpc.Check{Name: "peers", Do: func(ctx context.Context) ([]rpc.Finding, error) {
		if s.trust == nil && s.tls == nil {
			return []rpc.Finding{{Severity: rpc.OK, Text: "single controller without TLS"}}, nil
		}
		peers, err := s.peers()
		if err != nil {
			return nil, err
		}
		found := make([]rpc.Finding, len(peers))
		eachPeer(peers, func(i int, p peer) { found[i] = s.checkPeer(ctx, p) })
		if found = slices.DeleteFunc(found, func(f rpc.Finding) bool { return f.Severity == rpc.OK }); len(found) > 0 {
			return found, nil
		}
		return []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf("connected to %d processes", len(peers))}}, nil
	}}
}

// peers lists the workers in other processes and, if there are several, the controllers. This controller is included,
// because the others are probably configured like it. Unresponsive controllers are left to the catalog check.
func (s *process) peers() ([]peer, error) {
	members, err := s.node.Members()
	if err != nil {
		return nil, err
	}
	var peers []peer
	view := s.node.View()
	for _, m := range members {
		p := peer{name: "controller " + m.ID}
		if m.ID == s.options.NodeID {
			p.url = s.advertised()
		} else if n, ok := view.Node(m.ID); ok {
			p.url, p.forwards = n.HTTPAddress, s.node.Leads()
		}
		if len(members) > 1 && m.Silent.IsZero() {
			peers = append(peers, p)
		}
	}
	for w := range view.Workers() {
		if w.Address != "" && w.Address != s.advertised() && !slices.ContainsFunc(peers, func(p peer) bool { return p.url == w.Address }) {
			peers = append(peers, peer{name: "worker " + w.ID, url: w.Address})
		}
	}
	return peers, nil
}

func (s *process) checkPeer(ctx context.Context, p peer) rpc.Finding {
	hint := "check the process's log, its --advertise address and the network"
	if s.tls != nil {
		hint += "; " + trustHint
	}
	if p.url == "" {
		return rpc.Finding{Severity: rpc.Warning, Text: p.name + " has not registered with the leader; the process has just started or cannot connect to the leader's API", Hint: hint}
	}
	if err := s.ping(ctx, p.url); err != nil {
		if u, invalid := url.Parse(p.url); invalid == nil && u.Scheme == "https" && s.trust != nil {
			if problem := s.trust.Why(ctx, u.Host, err); problem != nil {
				return rpc.Finding{Severity: rpc.Error, Text: fmt.Sprintf("TLS connection to %s failed: %v", p.name, problem), Hint: trustHint}
			}
		}
		return rpc.Finding{Severity: rpc.Warning, Text: fmt.Sprintf("cannot connect to %s: %v", p.name, err), Hint: hint}
	}
	if p.forwards { // the call returns to this controller, which tests the opposite direction
		ctx, cancel := context.WithTimeout(ctx, peerTimeout)
		defer cancel()
		if _, err := weirv1connect.NewSystemServiceClient(s.toControllers, p.url).GetVersion(ctx, connect.NewRequest(&weirv1.GetVersionRequest{})); err != nil {
			return rpc.Finding{Severity: rpc.Error, Text: fmt.Sprintf("%s cannot forward API calls to the leader: %v", p.name, err), Hint: hint}
		}
	}
	return rpc.Finding{Severity: rpc.OK}
}

// ping returns an error unless the process at a URL sends an HTTP response.
func (s *process) ping(ctx context.Context, base string) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, base+livePath, nil)
	if err != nil {
		return err
	}
	client := s.toWorkers()
	defer client.CloseIdleConnections()
	response, err := client.Do(r)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// diagnosesLocally reports whether a follower answers a diagnostic call itself, because no leader is reachable.
func (s *process) diagnosesLocally(ctx context.Context) bool {
	return !s.awaitLeader(ctx) || s.ping(ctx, s.leaderURL()) != nil
}
