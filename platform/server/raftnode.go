package server

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/tick"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// announceEvery is how often a controller looks whether the catalog knows its addresses.
const announceEvery = 200 * time.Millisecond

// announceLimit is how long a leader may take to note them: one that hangs may have a
// successor, and that may be this controller.
const announceLimit = 2 * time.Second

// electedWithin is how long a leader may take to be elected before somebody is told that there is none.
const electedWithin = 3 * time.Second

// sayAfter is how long a controller waits to be added before it says so.
const sayAfter = time.Second

// surveyEvery is how often the leader checks whether a rolling upgrade has reached all processes.
const surveyEvery = time.Second

// handOverLimit bounds how long a leader that ends looks for another.
const handOverLimit = 3 * time.Second

// raftNode is a controller's replica of the catalog, and its link to the leader.
type raftNode struct {
	*node
	*raftmeta.Node
	// opened is set when Node can be read by the embedded NATS server, which starts concurrently.
	opened atomic.Bool
	// client is nil without --raft-listen, because no other controller can then lead.
	client *controllerClient
}

// dialPeers prepares the connections to the other processes.
func (rn *raftNode) dialPeers() error {
	if err := rn.openTrust(); err != nil || rn.options.soleController() {
		return err
	}
	rn.client = newControllerClient(rn.node, func() string {
		if rn.options.Token != "" {
			return rn.options.Token
		}
		return rn.View().Settings.ExchangeKey
	})
	return nil
}

func (rn *raftNode) open(ctx context.Context) (err error) {
	o := raftmeta.Options{
		NodeID: rn.options.NodeID, DataDir: filepath.Join(rn.options.DataDir, raftFolder), Bind: rn.options.RaftListen, Peers: rn.options.RaftPeers,
		Start: raftmeta.StartNew, Logger: rn.options.Log.With("part", "raft"), Survey: rn.survey,
	}
	if rn.options.AwaitJoin {
		o.Start = raftmeta.StartJoin
	}
	if err := rn.protectRaft(&o); err != nil {
		return err
	}
	if rn.Node, err = raftmeta.Open(ctx, o); err != nil {
		return err
	}
	rn.shutdown.do(stepTransferLeadership, rn.handOver)
	rn.shutdown.add(stepRaft, rn.Close)
	return nil
}

// follows reports whether requests for the leader must be sent to another controller.
func (rn *raftNode) follows() bool { return rn.client != nil && !rn.Leads() }

func (rn *raftNode) clusterID() string   { return rn.View().Settings.ClusterID }
func (rn *raftNode) exchangeKey() string { return keyHeader(rn.View().Settings.ExchangeKey) }

// awaitJoin waits until an operator has added this controller, however long that takes.
func (rn *raftNode) awaitJoin(ctx context.Context) error {
	said := time.AfterFunc(sayAfter, func() {
		rn.log().Info("this controller is waiting to be added to the cluster", "by", fmt.Sprintf("weir controller add %s %s", rn.options.NodeID, rn.options.RaftListen))
	})
	defer said.Stop()
	return rn.Ready(ctx)
}

// memberHealth tells of each controller whether it answers; nil: this one does not lead.
func (rn *raftNode) memberHealth() map[string]bool {
	list, err := rn.Members()
	if err != nil || !rn.Leads() {
		return nil
	}
	out := map[string]bool{}
	for _, m := range list {
		out[m.ID] = m.Silent.IsZero()
	}
	return out
}

// handOver gives leadership away while this process still answers everybody: the others
// would need a while to notice that it is gone, and its workers as long as it takes to end.
func (rn *raftNode) handOver() {
	if !rn.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handOverLimit)
	defer cancel()
	if err := rn.HandOver(ctx); err != nil {
		rn.log().Warn("leadership transfer failed; the other controllers will elect a leader", "error", err)
	}
}

// announce keeps this controller's addresses in the catalog, so that other processes find
// it: by itself while it leads, otherwise through the leader. They go when it is removed, and
// are needed again if it is taken in anew.
func (rn *raftNode) announce(ctx context.Context) {
	me := catalog.PutNode{ID: rn.options.NodeID, RaftAddress: rn.options.RaftListen, HTTPAddress: rn.advertised(), Version: rn.options.Version}
	for {
		known, ok := rn.View().Node(me.ID)
		if !ok || known.HTTPAddress != me.HTTPAddress || known.RaftAddress != me.RaftAddress || known.Version != me.Version {
			if err := rn.announceOnce(ctx, me); err != nil && ctx.Err() == nil {
				rn.log().Debug("this controller's addresses are not registered in the catalog yet", "error", err)
			}
		}
		if !backoff.Sleep(ctx, tick.Next(announceEvery)) {
			return
		}
	}
}

func (rn *raftNode) announceOnce(ctx context.Context, me catalog.PutNode) error {
	me.At = time.Now().UnixMicro()
	switch {
	case rn.Leads():
		_, err := rn.Propose(ctx, &me)
		return err
	case rn.leaderURL() != "":
		limited, cancel := context.WithTimeout(ctx, announceLimit)
		defer cancel()
		return rn.client.Announce(limited, me)
	}
	return nil
}

// survey returns an error that names the other processes that run an earlier release.
func (rn *raftNode) survey(ctx context.Context) error {
	all := cluster.Survey{Members: rn.Members, View: rn.View, Client: rn.toWorkers, Self: rn.advertised()}
	return all.Ask(ctx)
}

// completeUpgrade raises the catalog to this release's format as soon as all processes support it.
func (rn *raftNode) completeUpgrade(ctx context.Context) {
	for reported := ""; rn.View().Settings.Level < catalog.Format; {
		if err := rn.RequireFormat(ctx); errors.Is(err, catalog.ErrOlder) && err.Error() != reported && ctx.Err() == nil {
			reported = err.Error()
			rn.log().Info("pipelines cannot be changed until all processes are upgraded", "cause", err)
		}
		if !backoff.Sleep(ctx, surveyEvery) {
			return
		}
	}
}

// leaderURL is where the leader answers; empty if that is not known.
func (rn *raftNode) leaderURL() string {
	id, _ := rn.Leader()
	if n, ok := rn.View().Node(id); ok {
		return n.HTTPAddress
	}
	return ""
}

// whoLeads gives the leader's URL too, and refuses in a controller that was removed: it
// will never hear of one.
func (rn *raftNode) whoLeads() (string, error) {
	if url := rn.leaderURL(); url != "" {
		return url, nil
	}
	return "", rn.Removed()
}

// awaitLeader waits until a leader is known, for as long as one is elected in as a rule.
func (rn *raftNode) awaitLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, electedWithin)
	defer cancel()
	tick := time.NewTicker(announceEvery)
	defer tick.Stop()
	for rn.leaderURL() == "" {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

func (rn *raftNode) catalogEnd() (end embednats.LogEnd, open bool) {
	if open = rn.opened.Load(); open {
		end.Term, end.Index = rn.LogEnd()
	}
	return end, open
}
