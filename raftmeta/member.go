package raftmeta

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// beatLimit is the timeout for the answer to a heartbeat.
const beatLimit = 2 * time.Second

// ErrMajority is wrapped by *MajorityError.
var ErrMajority = errors.New("the cluster would lose its quorum")

// Member is a node of the cluster as Raft has it.
type Member struct {
	ID      string
	Address string
	Voter   bool
	// Silent is since when the leader, which is asked, has heard nothing of it; zero: it answers.
	Silent time.Time
}

// Members lists the cluster's nodes.
func (n *Node) Members() ([]Member, error) {
	future := n.raft.GetConfiguration()
	if err := future.Error(); err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	list := membersOf(future.Configuration())
	if n.Leads() {
		silent := n.contact.of()
		for i := range list {
			list[i].Silent = silent[raft.ServerID(list[i].ID)]
		}
	}
	return list, nil
}

func membersOf(c raft.Configuration) (list []Member) {
	for _, s := range c.Servers {
		list = append(list, Member{ID: string(s.ID), Address: string(s.Address), Voter: s.Suffrage == raft.Voter})
	}
	return list
}

// MajorityError refuses to remove a voter while too few of the others answer.
type MajorityError struct {
	ID     string
	Silent []string // voters that would stay, and do not answer
}

func (e *MajorityError) Error() string {
	return fmt.Sprintf("remove controller %s: the cluster would lose its quorum because %s is not responding", e.ID, strings.Join(e.Silent, ", "))
}

// Unwrap makes it an ErrMajority.
func (e *MajorityError) Unwrap() error { return ErrMajority }

// Hint is the way out.
func (e *MajorityError) Hint() string {
	return fmt.Sprintf("remove or restart %s first", e.Silent[0])
}

// RemoveMember removes a node, dead or alive, if a majority of those that stay answers.
// A leader does not remove itself but hands leadership over, so that the next one can.
func (n *Node) RemoveMember(ctx context.Context, id string) error {
	if !n.Leads() {
		return n.notLeader()
	}
	members, err := n.Members()
	if err != nil {
		return err
	}
	if err := n.remain(ctx, members, id); err != nil {
		return err
	}
	if id == n.options.NodeID && len(members) > 1 {
		err := n.HandOver(ctx)
		if err == nil && n.Leads() {
			err = fmt.Errorf("cannot remove controller %s: it is the leader, and leadership transfer failed: %w", id, ErrMajority)
		}
		if err == nil {
			err = n.notLeader()
		}
		return err
	}
	return n.await(ctx, "remove member "+id, n.raft.RemoveServer(raft.ServerID(id), 0, n.options.ApplyTimeout))
}

// remain refuses if too few answer of the voters that would stay. They are asked: one that
// lost its power a moment ago does not count as silent yet.
func (n *Node) remain(ctx context.Context, members []Member, id string) error {
	ctx, cancel := context.WithTimeout(ctx, beatLimit)
	defer cancel()
	var stay []Member
	votes := false
	for _, m := range members {
		switch {
		case m.ID == id:
			votes = m.Voter
		case m.Voter:
			stay = append(stay, m)
		}
	}
	if !votes {
		return nil
	}
	term := n.Term()
	answers := make([]bool, len(stay))
	var wait sync.WaitGroup
	for i, m := range stay {
		if m.ID == n.options.NodeID {
			answers[i] = true
			continue
		}
		wait.Go(func() {
			_, err := n.beat(ctx, term, m.ID, m.Address)
			answers[i] = err == nil
		})
	}
	wait.Wait()
	refusal := &MajorityError{ID: id}
	for i, m := range stay {
		if !answers[i] {
			refusal.Silent = append(refusal.Silent, m.ID)
		}
	}
	if len(refusal.Silent) > 0 && len(stay)-len(refusal.Silent) <= len(stay)/2 {
		return refusal
	}
	return nil
}

// beat is a heartbeat beside those of Raft itself. Its answer says how far the log there is.
func (n *Node) beat(ctx context.Context, term uint64, id, address string) (*raft.AppendEntriesResponse, error) {
	request := &raft.AppendEntriesRequest{RPCHeader: n.header(), Term: term}
	answer := new(raft.AppendEntriesResponse)
	return answer, n.call(ctx, func() error {
		return n.transport.AppendEntries(raft.ServerID(id), raft.ServerAddress(address), request, answer)
	})
}

// RemovedError says that the cluster goes on without this node.
type RemovedError struct{ ID, Address string }

func (e *RemovedError) Error() string {
	return fmt.Sprintf("controller %s was removed from its cluster", e.ID)
}

// Hint is the way out.
func (e *RemovedError) Hint() string {
	return fmt.Sprintf("use another controller; to add this one again, start it with --await-join and run: weir controller add %s %s", e.ID, e.Address)
}

// Removed gives a *RemovedError if this node was removed. It knows by the last entry that it
// got, and by the silence since. One that waits to join may see the members of old there.
func (n *Node) Removed() error {
	if id, _ := n.Leader(); id != "" || n.options.Start == StartJoin && !n.met.Load() {
		return nil
	}
	members, err := n.Members()
	if err != nil || len(members) == 0 || slices.ContainsFunc(members, func(m Member) bool { return m.ID == n.options.NodeID }) {
		return nil //nolint:nilerr // without a configuration, there is nothing to compare
	}
	return &RemovedError{ID: n.options.NodeID, Address: n.options.Advertise}
}

func (n *Node) await(ctx context.Context, what string, future raft.Future) error {
	switch err := n.result(ctx, future); {
	case err == nil:
		return nil
	case errors.Is(err, ctx.Err()):
		return fmt.Errorf("%s: %w", what, err)
	default:
		return fmt.Errorf("%s: %w", what, n.proposeError(err))
	}
}

func resolve(address string) (net.Addr, error) { return net.ResolveTCPAddr("tcp", address) }
