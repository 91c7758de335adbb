package raftmeta

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// contact is what a leader knows of the other members: who does not answer its
// heartbeats, and since when. On a node that does not lead it is of no account.
type contact struct {
	mu     sync.Mutex // guards silent
	silent map[raft.ServerID]time.Time
}

// observer hears what Raft observes. It notes it in Raft's own goroutine, in place of
// the filter that asks whether to send it on: a queue could be full when one answers again.
func (c *contact) observer() *raft.Observer {
	return raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		switch o := o.Data.(type) {
		case raft.LeaderObservation: // a leader begins by hearing everybody
			clear(c.silent)
		case raft.PeerObservation:
			delete(c.silent, o.Peer.ID)
		case raft.ResumedHeartbeatObservation:
			delete(c.silent, o.PeerID)
		case raft.FailedHeartbeatObservation:
			if _, known := c.silent[o.PeerID]; !known {
				c.silent[o.PeerID] = o.LastContact
			}
		}
		return false
	})
}

func (c *contact) of() map[raft.ServerID]time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.silent)
}
