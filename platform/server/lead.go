package server

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/base/maxprocs"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/control/wakeup"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
)

// createScheduler creates the scheduler, and the services through which it reaches workers and sleeping pipelines.
func (c *controllerRole) createScheduler() {
	c.services.topicProgress = c.newTopicProgress()
	// The worker is created after the services, but before anything runs.
	graph := func(uid string, digest catalog.Digest) *jobgraph.Graph { return c.worker.graph(uid, digest) }
	ring := wakeup.Options{Conn: c.nats.conn, Blobs: c.objects.blobs, Topic: c.exec.cluster.findTopic, ExternalSource: c.outside, Graph: graph, Due: c.services.topicProgress.Due, Log: c.log()}
	if c.broker.singleNATS() {
		ring.Streams = c.broker.embedded.Streams
	}
	// The view service is created after the controller, but before anything runs.
	ring.AwaitViews = func(ctx context.Context, uid string, idle func()) { c.services.views.AwaitInput(ctx, uid, idle) }
	leased := func(ctx context.Context, uid string) []catalog.Checkpoint { return c.services.views.Leased(ctx, uid) }
	roundsFrom := 0
	if c.blobWAL != nil {
		roundsFrom = scheduler.DefaultRoundsFrom
	}
	c.services.sleepers = wakeup.New(ring)
	c.services.scheduler = controller.New(controller.Options{Bell: c.services.sleepers, Leased: leased, Node: c.raft.Node, Blobs: c.objects.blobs, Manifests: &c.objects.manifests, Log: c.log(), Interval: c.objects.checkpointInterval(), OnDemandCPUs: maxprocs.Available(), Tier: c.objects.tier, SyncTopics: c.broker.embedded.StartSync, RoundsFrom: roundsFrom, Ownership: c.ownership, Clock: c.options.Clock})
	c.services.desk = cluster.NewDesk(cluster.DeskOptions{Node: c.raft.Node, Scheduler: c.services.scheduler, About: c.aboutCluster, Lines: c.takeLines, Closing: c.closing, Clock: c.options.Clock})
	c.services.scheduler.SetWorkers(c.services.desk)
	c.shutdown.do(stepFoldCheckpoints, c.foldCheckpoints)
	c.shutdown.do(stepSweepBlobWAL, c.sweepBlobWAL)
}

// start waits for a leader, and starts the background tasks of the controller.
func (c *controllerRole) start(ctx, running context.Context) error {
	c.warnApart()
	if err := c.raft.Ready(ctx); err != nil {
		return fmt.Errorf("failed while waiting for a leader: %w", err)
	}
	if c.raft.Leads() {
		if err := c.found(ctx); err != nil {
			return err
		}
	}
	recovered := c.raft.View()
	c.broker.followCatalogInNATS(running)
	c.watchOutputClaims(running)
	c.tasks.Go(func() { c.watchStorage(running) })
	c.tasks.Go(func() { c.services.sleepers.Run(running) })
	deciding, stopDeciding := context.WithCancel(running)
	c.shutdown.do(stepRenewStoreClaim, func() { c.ownership.renewClaim(context.Background(), quickClaimTimeout) })
	c.shutdown.do(stepScheduler, stopDeciding)
	c.shutdown.do(stepRenewOrigin, c.ownership.renewOrigin)
	c.tasks.Go(func() { c.services.scheduler.Run(deciding) })
	c.tasks.Go(func() { c.keepHouse(running, recovered) })
	c.tasks.Go(func() { c.maintainBlobWAL(running) })
	c.tasks.Go(func() { c.services.topics.RunArchivers(running) })
	c.tasks.Go(func() { c.restoreReplicas(running) })
	c.tasks.Go(func() { c.broker.shareDiskState(running) })
	c.tasks.Go(func() { c.ownership.watchOrigin(running) })
	c.tasks.Go(func() { c.sources.watchWAL(running) })
	c.tasks.Go(func() { c.services.savepoints.RunSchedule(running) })
	c.tasks.Go(func() { c.services.pipelines.Run(running) })
	c.tasks.Go(func() { c.services.changeSets.Run(running) })
	c.tasks.Go(func() { c.runFirstStarts(running) })
	c.tasks.Go(func() { c.services.shadows.Run(running) })
	c.tasks.Go(func() { c.services.verifier.Run(running) })
	c.tasks.Go(func() { c.services.pipelines.Resync.RunRepairs(running, c.services.verifier.Repair) })
	c.tasks.Go(func() { c.raft.announce(running) })
	c.tasks.Go(func() { c.raft.completeUpgrade(running) })
	return nil
}

// found gives the cluster its id, once, and brings topics and streams together:
// a process that died while it made a topic may have left half of it.
func (c *controllerRole) found(ctx context.Context) error {
	if settings := c.raft.View().Settings; settings.ClusterID == "" || settings.ExchangeKey == "" {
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
		if _, err := c.raft.Propose(ctx, init); err != nil {
			return err
		}
		if settings.ClusterID == "" {
			c.log().Info("created a new cluster, because the data directory contains no catalog", "cluster", init.ClusterID)
		}
	}
	if err := c.security.firstToken(ctx); err != nil {
		return err
	}
	if err := c.mark(); err != nil {
		return fmt.Errorf("cannot write the marker file in the object directory: %w", err)
	}
	c.ownership.checkOrigin(ctx, false)
	if err := c.services.topics.Reconcile(ctx); err != nil {
		c.log().Warn("cannot update the JetStream streams of some topics to match the topic definitions", "error", err)
	}
	return nil
}

// aboutCluster is what a process that joins is told.
func (c *controllerRole) aboutCluster() cluster.Joined {
	view := c.raft.View()
	out := cluster.Joined{Cluster: view.Settings.ClusterID, NATSURL: c.broker.workerNATSURL(), NATSDomain: c.options.NATSDomain, Strict: c.nats.syncsAlways, BlobURL: c.options.blobURL(), ExchangeKey: view.Settings.ExchangeKey}
	for n := range view.Nodes() {
		if n.HTTPAddress != "" {
			out.Controllers = append(out.Controllers, n.HTTPAddress)
		}
	}
	return out
}

// mark leaves a word in the folder of objects, by which a worker on the same
// machine knows that it sees the same folder.
func (c *controllerRole) mark() error {
	if c.options.blobDir() == "" {
		return nil
	}
	return os.WriteFile(filepath.Join(c.options.blobDir(), markName), []byte(c.raft.View().Settings.ClusterID), 0o600)
}

// markName begins with a dot, as no object's name does.
const markName = ".cluster"

// takeLines keeps log lines that workers sent.
func (c *controllerRole) takeLines(lines []cluster.Line) {
	for _, l := range lines {
		c.logs.Add(l.Pipeline, logbook.Line{Time: l.Time, Level: l.Level, Operator: l.Operator, Task: l.Task, Text: l.Text})
	}
}

// Tasks returns the latest metrics of an attempt's tasks, wherever they run.
func (c *controllerRole) Tasks(uid string, attempt uint64) []cluster.TaskNumbers {
	local, epoch := c.worker.taskNumbers(uid, attempt)
	return append(local, c.services.desk.Numbers(uid, attempt, epoch)...)
}

// addLine stores a log line of a pipeline if this controller leads. Otherwise its worker sends the line to the leader.
func (c *controllerRole) addLine(pipeline string, l logbook.Line) {
	if c.raft.follows() {
		c.worker.sendLine(pipeline, l)
	} else {
		c.logs.Add(pipeline, l)
	}
}
