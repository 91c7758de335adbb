package raftmeta

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Timing of a leadership transfer.
const (
	transferTimeout = 2 * time.Second // of one attempt, during which proposals are rejected
	electionTimeout = time.Second     // until the next leader is known
	transferPoll    = 5 * time.Millisecond
	transferBackoff = 100 * time.Millisecond
)

// HandOver transfers leadership to another voter before a planned stop, and returns when the next leader is known. It
// returns nil immediately if no other voter is reachable.
func (n *Node) HandOver(ctx context.Context) error {
	for n.Leads() {
		members, err := n.Members()
		if err != nil {
			return err
		}
		candidates := slices.DeleteFunc(members, func(m Member) bool { return m.ID == n.options.NodeID || !m.Voter || !m.Silent.IsZero() })
		if len(candidates) == 0 {
			return nil
		}
		if err = n.transfer(ctx, candidates); err == nil {
			return n.awaitLeader(ctx)
		}
		select {
		case <-time.After(transferBackoff):
		case <-ctx.Done():
			return errors.Join(err, ctx.Err())
		}
	}
	return nil
}

// transfer makes the first candidate that has the whole log start an election, and waits until this node steps down.
//
// Raft's own transfer must name its target in advance, and waits for that follower even if its disk has stalled. A second
// attempt can then block permanently, after which the node rejects all entries whenever it leads.
func (n *Node) transfer(ctx context.Context, candidates []Member) error {
	n.transfers.Add(1)
	defer n.transfers.Add(-1)
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	term := n.Term()
	if err := n.await(ctx, "commit the pending entries", n.raft.Barrier(transferTimeout)); err != nil {
		return err
	}
	next, err := n.firstCaughtUp(ctx, term, candidates)
	if err != nil {
		return err
	}
	what := "transfer leadership to " + next.ID
	if err := n.call(ctx, func() error {
		request := &raft.TimeoutNowRequest{RPCHeader: n.header()}
		return n.transport.TimeoutNow(raft.ServerID(next.ID), raft.ServerAddress(next.Address), request, &raft.TimeoutNowResponse{})
	}); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return n.poll(ctx, what, func() bool { return !n.Leads() })
}

// firstCaughtUp returns the candidate that first reports the leader's last entry.
func (n *Node) firstCaughtUp(ctx context.Context, term uint64, candidates []Member) (Member, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	caughtUp := make(chan Member, len(candidates))
	for _, m := range candidates {
		n.spawn(func() {
			if n.poll(ctx, "wait for "+m.ID, func() bool {
				answer, err := n.beat(ctx, term, m.ID, m.Address)
				return err == nil && answer.Term == term && answer.LastLog >= n.raft.LastIndex()
			}) == nil {
				caughtUp <- m
			}
		})
	}
	select {
	case m := <-caughtUp:
		return m, nil
	case <-ctx.Done():
		return Member{}, fmt.Errorf("wait for a voter with the whole log: %w", ctx.Err())
	}
}

func (n *Node) awaitLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, electionTimeout)
	defer cancel()
	return n.poll(ctx, "wait for the next leader", func() bool {
		id, _ := n.Leader()
		return id != ""
	})
}

// poll waits for a condition. what is the prefix of a timeout's error.
func (n *Node) poll(ctx context.Context, what string, done func() bool) error {
	tick := time.NewTicker(transferPoll)
	defer tick.Stop()
	for !done() {
		select {
		case <-tick.C:
		case <-n.closing:
			return ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, ctx.Err())
		}
	}
	return nil
}
