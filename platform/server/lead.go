package server

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/base/maxprocs"
	"github.com/weirstream/weir/platform/base/tick"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/control/wakeup"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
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

// lead brings up what a controller does: deciding, keeping house, the services.
func (s *process) lead(ctx, running context.Context) error {
	s.topicProgress = s.newTopicProgress()
	ring := wakeup.Options{Conn: s.conn, Blobs: s.blobs, Topic: s.findTopic, ExternalSource: s.outside, Graph: s.graphHere, Due: s.topicProgress.Due, Log: s.log()}
	if s.singleNATS() {
		ring.Streams = s.nats.Streams
	}
	// The view service is created after the controller, but before anything runs.
	ring.AwaitViews = func(ctx context.Context, uid string, idle func()) { s.views.AwaitInput(ctx, uid, idle) }
	leased := func(ctx context.Context, uid string) []catalog.Checkpoint { return s.views.Leased(ctx, uid) }
	sleepers, roundsFrom := wakeup.New(ring), 0
	if s.blobWAL != nil {
		roundsFrom = scheduler.DefaultRoundsFrom
	}
	s.controller = controller.New(controller.Options{Bell: sleepers, Leased: leased, Node: s.node, Blobs: s.blobs, Manifests: &s.manifests, Log: s.log(), Interval: s.checkpointInterval(), OnDemandCPUs: maxprocs.Available(), Tier: s.tier, SyncTopics: s.nats.StartSync, RoundsFrom: roundsFrom, Ownership: storeOwnership{s}, Clock: s.options.Clock})
	s.desk = cluster.NewDesk(cluster.DeskOptions{Node: s.node, Scheduler: s.controller, About: s.aboutCluster, Lines: s.takeLines, Closing: s.closing, Clock: s.options.Clock})
	s.controller.SetWorkers(s.desk)
	if err := s.services(); err != nil {
		return err
	}
	if s.options.has(RoleWorker) {
		s.engage()
	}
	s.warnApart()
	if err := s.node.Ready(ctx); err != nil {
		return fmt.Errorf("failed while waiting for a leader: %w", err)
	}
	if s.node.Leads() {
		if err := s.found(ctx); err != nil {
			return err
		}
	}
	recovered := s.node.View()
	s.followCatalogInNATS(running)
	s.watchOutputClaims(running)
	s.tasks.Go(func() { s.watchStorage(running) })
	s.tasks.Go(func() { sleepers.Run(running) })
	deciding, rest := context.WithCancel(running)
	s.rest = rest
	s.tasks.Go(func() { s.controller.Run(deciding) })
	s.tasks.Go(func() { s.keepHouse(running, recovered) })
	s.tasks.Go(func() { s.maintainBlobWAL(running) })
	s.tasks.Go(func() { s.topics.RunArchivers(running) })
	s.tasks.Go(func() { s.restoreReplicas(running) })
	s.tasks.Go(func() { s.shareDiskState(running) })
	s.tasks.Go(func() { s.watchOrigin(running) })
	s.tasks.Go(func() { s.watchWAL(running) })
	s.tasks.Go(func() { s.savepoints.RunSchedule(running) })
	s.tasks.Go(func() { s.pipelines.Run(running) })
	s.tasks.Go(func() { s.runFirstStarts(running) })
	s.tasks.Go(func() { s.shadows.Run(running) })
	s.tasks.Go(func() { s.verifier.Run(running) })
	s.tasks.Go(func() { s.pipelines.Resync.RunRepairs(running, s.verifier.Repair) })
	s.tasks.Go(func() { s.announce(running) })
	s.tasks.Go(func() { s.completeUpgrade(running) })
	return nil
}

// awaitJoin waits until an operator has added this controller, however long that takes.
func (s *process) awaitJoin(ctx context.Context) error {
	said := time.AfterFunc(sayAfter, func() {
		s.log().Info("this controller is waiting to be added to the cluster", "by", fmt.Sprintf("weir controller add %s %s", s.options.NodeID, s.options.RaftListen))
	})
	defer said.Stop()
	return s.node.Ready(ctx)
}

// members tells of each controller whether it answers; nil: this one does not lead.
func (s *process) members() map[string]bool {
	list, err := s.node.Members()
	if err != nil || !s.node.Leads() {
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
func (s *process) handOver() {
	if s.node == nil || !s.node.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handOverLimit)
	defer cancel()
	if err := s.node.HandOver(ctx); err != nil {
		s.log().Warn("leadership transfer failed; the other controllers will elect a leader", "error", err)
	}
}

// found gives the cluster its id, once, and brings topics and streams together:
// a process that died while it made a topic may have left half of it.
func (s *process) found(ctx context.Context) error {
	if settings := s.node.View().Settings; settings.ClusterID == "" || settings.ExchangeKey == "" {
		var id [8]byte
		var key [32]byte
		if _, err := rand.Read(id[:]); err != nil {
			return err
		}
		if _, err := rand.Read(key[:]); err != nil {
			return err
		}
		init := &catalog.InitCluster{At: time.Now().UnixMicro(), ClusterID: hex.EncodeToString(id[:]), ExchangeKey: hex.EncodeToString(key[:])}
		if settings.ClusterID != "" {
			init.ClusterID = settings.ClusterID
		}
		if _, err := s.node.Propose(ctx, init); err != nil {
			return err
		}
		if settings.ClusterID == "" {
			s.log().Info("created a new cluster, because the data directory contains no catalog", "cluster", init.ClusterID)
		}
	}
	if err := s.firstToken(ctx); err != nil {
		return err
	}
	if err := s.mark(); err != nil {
		return fmt.Errorf("cannot write the marker file in the object directory: %w", err)
	}
	s.checkOrigin(ctx, false)
	if err := s.topics.Reconcile(ctx); err != nil {
		s.log().Warn("cannot update the JetStream streams of some topics to match the topic definitions", "error", err)
	}
	return nil
}

// announce keeps this controller's addresses in the catalog, so that other processes find
// it: by itself while it leads, otherwise through the leader. They go when it is removed, and
// are needed again if it is taken in anew.
func (s *process) announce(ctx context.Context) {
	me := catalog.PutNode{ID: s.options.NodeID, RaftAddress: s.options.RaftListen, HTTPAddress: s.advertised(), Version: s.options.Version}
	for {
		known, ok := s.node.View().Node(me.ID)
		if !ok || known.HTTPAddress != me.HTTPAddress || known.RaftAddress != me.RaftAddress || known.Version != me.Version {
			if err := s.announceOnce(ctx, me); err != nil && ctx.Err() == nil {
				s.log().Debug("this controller's addresses are not registered in the catalog yet", "error", err)
			}
		}
		if !backoff.Sleep(ctx, tick.Next(announceEvery)) {
			return
		}
	}
}

func (s *process) announceOnce(ctx context.Context, me catalog.PutNode) error {
	me.At = time.Now().UnixMicro()
	switch {
	case s.node.Leads():
		_, err := s.node.Propose(ctx, &me)
		return err
	case s.leaderURL() != "":
		limited, cancel := context.WithTimeout(ctx, announceLimit)
		defer cancel()
		return s.client.Announce(limited, me)
	}
	return nil
}

// survey returns an error that names the other processes that run an earlier release.
func (s *process) survey(ctx context.Context) error {
	all := cluster.Survey{Members: s.node.Members, View: s.node.View, Client: s.toWorkers, Self: s.advertised()}
	return all.Ask(ctx)
}

// completeUpgrade raises the catalog to this release's format as soon as all processes support it.
func (s *process) completeUpgrade(ctx context.Context) {
	for reported := ""; s.node.View().Settings.Level < catalog.Format; {
		if err := s.node.RequireFormat(ctx); errors.Is(err, catalog.ErrOlder) && err.Error() != reported && ctx.Err() == nil {
			reported = err.Error()
			s.log().Info("pipelines cannot be changed until all processes are upgraded", "cause", err)
		}
		if !backoff.Sleep(ctx, surveyEvery) {
			return
		}
	}
}

// leaderURL is where the leader answers; empty if that is not known.
func (s *process) leaderURL() string {
	id, _ := s.node.Leader()
	if n, ok := s.node.View().Node(id); ok {
		return n.HTTPAddress
	}
	return ""
}

// whoLeads gives the leader's URL too, and refuses in a controller that was removed: it
// will never hear of one.
func (s *process) whoLeads() (string, error) {
	if url := s.leaderURL(); url != "" {
		return url, nil
	}
	return "", s.node.Removed()
}

// awaitLeader waits until a leader is known, for as long as one is elected in as a rule.
func (s *process) awaitLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, electedWithin)
	defer cancel()
	tick := time.NewTicker(announceEvery)
	defer tick.Stop()
	for s.leaderURL() == "" {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// aboutCluster is what a process that joins is told.
func (s *process) aboutCluster() cluster.Joined {
	view := s.node.View()
	out := cluster.Joined{Cluster: view.Settings.ClusterID, NATSURL: s.workerNATSURL(), NATSDomain: s.options.NATSDomain, Strict: s.natsSyncsAlways(), BlobURL: s.blobURL(), ExchangeKey: view.Settings.ExchangeKey}
	for n := range view.Nodes() {
		if n.HTTPAddress != "" {
			out.Controllers = append(out.Controllers, n.HTTPAddress)
		}
	}
	return out
}

// mark leaves a word in the folder of objects, by which a worker on the same
// machine knows that it sees the same folder.
func (s *process) mark() error {
	if s.blobDir() == "" {
		return nil
	}
	return os.WriteFile(filepath.Join(s.blobDir(), markName), []byte(s.node.View().Settings.ClusterID), 0o600)
}

// markName begins with a dot, as no object's name does.
const markName = ".cluster"

// takeLines keeps log lines that workers sent.
func (s *process) takeLines(lines []cluster.Line) {
	for _, l := range lines {
		s.logs.Add(l.Pipeline, logbook.Line{Time: l.Time, Level: l.Level, Operator: l.Operator, Task: l.Task, Text: l.Text})
	}
}

// Tasks gives the newest meters of an attempt's tasks, wherever they run.
func (s *process) Tasks(uid string, attempt uint64) []cluster.TaskNumbers {
	if s.agent == nil {
		return s.desk.Numbers(uid, attempt, 0)
	}
	return append(s.agent.Tasks(uid, attempt), s.desk.Numbers(uid, attempt, s.session.Epoch())...)
}

// graphHere gives the graph of a pipeline that has just run in this process; nil: none has.
func (s *process) graphHere(uid string, digest catalog.Digest) *jobgraph.Graph {
	if s.agent == nil {
		return nil
	}
	return s.agent.Graph(uid, digest)
}
