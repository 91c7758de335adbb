package raftmeta

import (
	"log/slog"
	"sync"

	"github.com/hashicorp/raft"
)

// Raft assumes that a member never forgets its log. A member whose disk was replaced starts like one of a new cluster, and
// would vote for any candidate, even one that lacks entries which only the forgotten log had committed. Two such
// members would even form a new cluster, and overwrite the log of the third.
//
// Until a leader has sent it entries, a member therefore votes only for a candidate whose log is at least as new as that of
// every other member, because no surviving entry can then be lost. That includes its vote for itself, so the first election of
// a cluster requires all members. Members without a leader state the end of their logs in their own requests for votes.

const (
	// bootstrapIndex is the index of the initial configuration.
	bootstrapIndex = 1
	// newClusterIndex is the highest index that a candidate of a new cluster can have: a leader starts with an empty entry.
	newClusterIndex = bootstrapIndex + 1
)

// fullTransport is what both the TCP and the in-memory transport implement.
type fullTransport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// logEnd identifies the last entry of a member's log.
type logEnd struct{ term, index uint64 }

func (e logEnd) after(o logEnd) bool { return e.term > o.term || e.term == o.term && e.index > o.index }

// voteGuard is the transport of a member with an empty log.
type voteGuard struct {
	fullTransport
	empty    func() bool
	log      *slog.Logger
	others   []string // the IDs of the other members
	requests chan raft.RPC
	closed   chan struct{}
	close    func()

	mu     sync.Mutex
	ends   map[string]logEnd // by member, from its last request for votes
	warned bool
}

// guardVotes returns the transport for Raft.
func (n *Node) guardVotes(t raft.Transport, images raft.SnapshotStore) raft.Transport {
	empty := func() bool {
		last, err := n.store.LastIndex()
		snapshots, listErr := images.List()
		return err == nil && listErr == nil && last <= bootstrapIndex && len(snapshots) == 0
	}
	full, ok := t.(fullTransport)
	if !ok || n.options.Start == StartJoin || len(n.options.Peers) < 2 || !empty() {
		return t
	}
	g := &voteGuard{fullTransport: full, empty: empty, log: n.options.Logger, requests: make(chan raft.RPC), closed: make(chan struct{})}
	g.ends = map[string]logEnd{}
	for _, p := range n.options.Peers {
		if p.ID != n.options.NodeID {
			g.others = append(g.others, p.ID)
		}
	}
	g.close = sync.OnceFunc(func() { close(g.closed) })
	g.log.Info("this controller has an empty data directory, so it waits for a leader, or for all other controllers to start")
	go g.filter()
	return g
}

// Consumer implements raft.Transport.
func (g *voteGuard) Consumer() <-chan raft.RPC { return g.requests }

// Close implements raft.WithClose.
func (g *voteGuard) Close() error {
	g.close()
	return g.fullTransport.Close()
}

// RequestPreVote implements raft.WithPreVote. An empty member must not be elected by other empty members alone.
func (g *voteGuard) RequestPreVote(id raft.ServerID, target raft.ServerAddress, r *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse) error {
	err := g.fullTransport.RequestPreVote(id, target, r, response)
	response.Granted = response.Granted && g.supports(logEnd{r.LastLogTerm, r.LastLogIndex})
	return err
}

// RequestVote implements raft.Transport, with the same restriction as RequestPreVote.
func (g *voteGuard) RequestVote(id raft.ServerID, target raft.ServerAddress, r *raft.RequestVoteRequest, response *raft.RequestVoteResponse) error {
	err := g.fullTransport.RequestVote(id, target, r, response)
	response.Granted = response.Granted && g.supports(logEnd{r.LastLogTerm, r.LastLogIndex})
	return err
}

func (g *voteGuard) filter() {
	for {
		var rpc raft.RPC
		select {
		case rpc = <-g.fullTransport.Consumer():
		case <-g.closed:
			return
		}
		switch vote := rpc.Command.(type) {
		case *raft.RequestPreVoteRequest:
			g.observe(string(vote.ID), logEnd{vote.LastLogTerm, vote.LastLogIndex})
		case *raft.RequestVoteRequest:
			end := logEnd{vote.LastLogTerm, vote.LastLogIndex}
			if g.observe(string(vote.ID), end); !g.supports(end) {
				rpc.Respond(&raft.RequestVoteResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: vote.Term}, nil)
				continue
			}
		}
		select {
		case g.requests <- rpc:
		case <-g.closed:
			return
		}
	}
}

// observe records the end of a candidate's log.
func (g *voteGuard) observe(id string, end logEnd) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ends[id] = end
	if !g.warned && end.index > newClusterIndex && g.empty() {
		g.warned = true
		g.log.Warn("this controller has an empty data directory in an existing cluster, so it votes only when all other controllers are running",
			"hint", "start the other controllers; if one of them is permanently lost, run weir controller recover on the controller that still has its data")
	}
}

// supports reports whether the member may vote for a candidate with a log that ends at end.
func (g *voteGuard) supports(end logEnd) bool { return !g.empty() || g.newest(end) }

// newest reports whether the logs of all other members are known, and none has an entry after end.
func (g *voteGuard) newest(end logEnd) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, id := range g.others {
		if _, known := g.ends[id]; !known {
			return false
		}
	}
	for _, other := range g.ends {
		if other.after(end) {
			return false
		}
	}
	return true
}
