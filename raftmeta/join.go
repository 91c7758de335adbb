package raftmeta

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// The poll interval and the timeouts for adding a node.
const (
	joinPoll    = 50 * time.Millisecond
	joinSilence = 10 * time.Second // without a response while the node catches up
	joinStall   = time.Minute      // without progress: a snapshot can take that long
	leaveLimit  = 5 * time.Second  // to remove the node again
)

// ErrJoin is wrapped by *JoinError.
var ErrJoin = errors.New("the node cannot join the cluster")

// JoinError reports why a node was not added. The cluster is unchanged.
type JoinError struct {
	ID, Address string
	Reason      string
	Cause       error
}

func (e *JoinError) Error() string {
	text := fmt.Sprintf("add controller %s at %s: %s", e.ID, e.Address, e.Reason)
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

// Unwrap returns ErrJoin.
func (e *JoinError) Unwrap() error { return ErrJoin }

// Hint returns the suggested fix.
func (e *JoinError) Hint() string {
	return fmt.Sprintf("start the controller on an empty data directory with --node-id %s --raft-listen %s --await-join, check its log, then add it again", e.ID, e.Address)
}

// AddVoter adds a node that was opened with StartJoin, or changes a voter's address. An unreachable
// voter could permanently cost the majority. The node must therefore respond with its ID, and it
// replicates as a nonvoter until it has the whole Raft log. If it stops responding before that, it
// is removed.
func (n *Node) AddVoter(ctx context.Context, id, address string) error {
	if n.options.Bind == "" && n.options.Transport == nil {
		return fmt.Errorf("cannot add controller %s: %w: this node has no Raft address; restart it with --raft-listen", id, ErrOptions)
	}
	if !n.Leads() {
		return n.notLeader()
	}
	members, err := n.Members()
	if err != nil {
		return err
	}
	at := slices.IndexFunc(members, func(m Member) bool { return m.ID == id })
	if err := n.meet(ctx, id, address, at >= 0); err != nil {
		return err
	}
	what := "add controller " + id
	if at < 0 || !members[at].Voter {
		if err := n.await(ctx, what, n.raft.AddNonvoter(raft.ServerID(id), raft.ServerAddress(address), 0, n.options.ApplyTimeout)); err != nil {
			return err
		}
		if err := n.catchUp(ctx, id, address); err != nil {
			if errors.Is(err, ErrNotLeader) {
				return err // the next leader finds a nonvoter, and continues from there
			}
			undo, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveLimit)
			defer cancel()
			return errors.Join(err, n.RemoveMember(undo, id))
		}
	}
	return n.await(ctx, what, n.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(address), 0, n.options.ApplyTimeout))
}

// meet identifies the node at an address with a pre-vote request, which changes nothing on that node. A node with the Raft log
// of another cluster would deny the vote.
func (n *Node) meet(ctx context.Context, id, address string, member bool) error {
	refuse := func(cause error, reason string, args ...any) error {
		return &JoinError{ID: id, Address: address, Reason: fmt.Sprintf(reason, args...), Cause: cause}
	}
	asker, ok := n.transport.(raft.WithPreVote)
	if !ok {
		return refuse(nil, "cannot check the controller's status: the Raft transport does not support status requests")
	}
	request := &raft.RequestPreVoteRequest{RPCHeader: n.header(), Term: n.Term(), LastLogIndex: n.raft.LastIndex(), LastLogTerm: n.Term()}
	answer := new(raft.RequestPreVoteResponse)
	err := n.call(ctx, func() error {
		return asker.RequestPreVote(raft.ServerID(id), raft.ServerAddress(address), request, answer)
	})
	switch {
	case err != nil:
		return refuse(err, "no controller is responding at that address")
	case string(answer.ID) != id:
		return refuse(nil, "the controller at that address has a different ID (%s)", answer.ID)
	case !answer.Granted && !member:
		return refuse(nil, "the controller already has its own catalog and is not waiting to join a cluster")
	}
	return nil
}

// catchUp waits until a nonvoter has the whole Raft log.
func (n *Node) catchUp(ctx context.Context, id, address string) error {
	term := n.Term()
	if !n.Leads() || n.Term() != term {
		return n.notLeader()
	}
	tick := time.NewTicker(joinPoll)
	defer tick.Stop()
	var has uint64
	heard, moved := time.Now(), time.Now()
	for {
		answer, err := n.beat(ctx, term, id, address)
		if !n.Leads() {
			return n.notLeader()
		}
		if err == nil {
			heard = time.Now()
			if answer.LastLog > has {
				has, moved = answer.LastLog, heard
			}
		}
		last := n.raft.LastIndex()
		reason := ""
		switch {
		case err == nil && has >= last && n.introduced(id, address):
			return nil
		case ctx.Err() != nil:
			reason, err = "the request was canceled while the controller was catching up with the Raft log", ctx.Err()
		case time.Since(heard) > joinSilence:
			reason = fmt.Sprintf("the controller did not respond for %s while catching up; check its server log, which may report that an upgrade is required", joinSilence)
		case has >= last && time.Since(moved) > joinSilence:
			reason = "the controller received the Raft log but has not registered its addresses; check its server log"
		case time.Since(moved) > joinStall:
			reason = fmt.Sprintf("replication has been stuck at Raft log entry %d of %d for %s", has, last, joinStall)
		}
		if reason != "" {
			return &JoinError{ID: id, Address: address, Reason: reason, Cause: err}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// introduced reports whether a node supports the catalog's format. An older release stops at the entry that raised the format,
// and never registers its addresses.
func (n *Node) introduced(id, address string) bool {
	known, ok := n.View().Node(id)
	return ok && known.RaftAddress == address
}

func (n *Node) header() raft.RPCHeader {
	id := raft.ServerID(n.options.NodeID)
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: n.transport.EncodePeer(id, n.transport.LocalAddr())}
}

// call runs a transport call, which does not accept a context.
func (n *Node) call(ctx context.Context, do func() error) error {
	done := make(chan error, 1)
	n.spawn(func() { done <- do() })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
