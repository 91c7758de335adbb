package server

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/control/wakeup"
	"github.com/weirstream/weir/platform/service/backup"
	"github.com/weirstream/weir/platform/service/changesets"
	"github.com/weirstream/weir/platform/service/definitions"
	"github.com/weirstream/weir/platform/service/gateway"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/components"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/service/shadow"
	"github.com/weirstream/weir/platform/service/statereader"
	"github.com/weirstream/weir/platform/service/topicprogress"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/service/verify"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/platform/service/workflows"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
	"github.com/weirstream/weir/wasmhost/profile"
)

// services contains the scheduler and the logic behind the API. The services call each other, so their options refer to
// later ones through closures. All fields are set before a request or a background task runs.
type services struct {
	scheduler *controller.Controller
	desk      *cluster.Desk
	sleepers  *wakeup.Watcher

	topics        *topics.Service
	topicProgress *topicprogress.Service
	pipelines     *components.Components
	savepoints    *savepoints.Service
	shadows       *shadow.Service
	verifier      *verify.Service
	backup        *backup.Service
	state         *statereader.Service
	views         *views.Service
	queries       *query.Service
	definitions   *definitions.Service
	changeSets    *changesets.Service
	functions     *gateway.Gateway
	census        workflows.Census
}

func (all *services) close() (err error) {
	all.views.Close()
	all.census.Close()
	if all.functions != nil { // its creation can fail
		err = all.functions.Close()
	}
	return errors.Join(err, all.topics.Close())
}

func (c *controllerRole) createServices() error {
	c.createScheduler()
	c.services.topics = topics.New(c.topicOptions())
	c.services.pipelines = components.New(pipelines.Options{
		HoldingWriter: c.services.topicProgress.Holder,
		Node:          c.raft.Node, Blobs: c.objects.blobs, Modules: c.exec.modules, Topics: c.services.topics, Logs: c.logs, Jobs: c.services.scheduler, Tasks: c,
		ReadScript: modulefile.FromSource, ManifestName: controller.ManifestName, TotalBytes: controller.TotalBytes,
		Report: func(uid string) (pipelines.Report, bool) {
			r, ok := c.services.scheduler.Report(uid)
			return pipelines.Report{ID: r.ID, Took: r.Took, SizeBytes: r.SizeBytes, TotalBytes: r.TotalBytes, NoOmissions: r.NoOmissions}, ok
		},
		Memory: c.memory, QueryBytes: c.options.QueryBytes,
		CheckDestination: c.checkDestination, CountPending: c.countPending, HasRows: c.hasRows,
		UnfinishedWorkflows: func(ctx context.Context, p *catalog.Pipeline) (string, error) {
			return c.services.census.Reader.Unfinished(ctx, p)
		},
		QueuedMessages: func(ctx context.Context, p *catalog.Pipeline, g *jobgraph.Graph) (string, error) {
			return c.services.census.Reader.Queued(ctx, p, g)
		},
		Profile: func(ctx context.Context, p *catalog.Pipeline, operator string, d time.Duration) (*profile.Profile, error) {
			return c.services.state.Profile(ctx, p, operator, d)
		},
		MarkedReader: func(ctx context.Context, p *catalog.Pipeline) string {
			return c.services.pipelines.Completeness.MarkedReader(ctx, p)
		},
		Interrupt:  func(uid string) { c.services.scheduler.Tell(scheduler.InterruptRequested{UID: uid}) },
		OpenSource: c.exec.openSource, Describe: c.describeSource, Connects: c.options.has(RoleWorker),
		Workflows: c.services.census.Of,
		Stuck:     c.stuckText, LogTrouble: c.natsTrouble, Release: c.sources.release, Deleted: c.forget, Warnings: c.warnings, Interval: c.objects.checkpointInterval(), Letters: c.options.letters(), Patience: c.options.patience, Clock: c.options.Clock, Log: c.log(),
	})
	c.connectReplays()
	c.services.savepoints = savepoints.New(savepoints.Options{
		Node: c.raft.Node, Blobs: c.objects.blobs, Topics: c.services.topics, Make: c.services.scheduler.Savepoint, Deleted: c.sources.releaseSavepoint,
		MakeScheduled: c.services.scheduler.ScheduledSavepoint, OpenSource: c.exec.openSource, Log: c.log(),
		Schedule: savepoints.Schedule{Interval: c.options.SavepointInterval, Retention: c.options.SavepointRetention},
		Naming:   c.services.pipelines.Naming(),
		Version:  c.options.Version, Clock: c.options.Clock,
	})
	c.services.shadows = c.newShadowService()
	c.services.verifier = c.newVerifyService()
	c.services.backup = backup.New(backup.Options{
		Node: c.raft.Node, Topics: c.services.topics, Modules: c.exec.modules, Pipelines: c.services.pipelines.Service, Savepoints: c.services.savepoints, Secrets: c.security.ring,
		Archives: c.objects.store, Make: c.services.scheduler.Savepoint, Version: c.options.Version, Clock: c.options.Clock,
	})
	c.services.state = statereader.New(statereader.Options{
		Node: c.raft.Node, Blobs: c.objects.blobs, Modules: c.exec.modules, ManifestName: controller.ManifestName, Look: c.look,
	})
	c.services.census.Reader = &workflows.Reader{Pipelines: c.services.pipelines.Service, State: c.services.state}
	c.services.views = c.newViews()
	c.services.queries = c.answerQueries()
	c.services.topics.SetUsers(c.services.pipelines.Users)
	c.shutdown.add(stepServices, c.services.close)
	var err error
	c.services.functions, err = gateway.New(gateway.Options{Tracer: c.tracer,
		Node: c.raft.Node, Topics: c.services.topics, Pipelines: c.services.pipelines.Service, State: c.services.state, Log: c.log(), Clock: c.options.Clock,
	})
	c.services.changeSets = changesets.New(changesets.Options{
		Deploy: c.services.pipelines.Deploy, Backfills: c.services.pipelines.Backfill, Queries: c.services.queries, Views: c.services.views, Savepoint: c.services.savepoints.CreateExpiring,
		Compare: c.services.shadows.Preview, Workflows: c.services.functions,
	})
	c.services.definitions = definitions.New(c.services.changeSets)
	return err
}

// answerQueries makes what answers SQL, by whatever way it comes.
func (c *controllerRole) answerQueries() *query.Service {
	o := c.exec.queryOptions()
	o.Limits, o.Dispatch = c.raft.namespaceMemory, c.peers.dispatchQuery
	o.ReadTokenRequests = func(namespace string) bool { return c.raft.View().ReadTokenRequests(namespace) }
	o.Topics, o.Views, o.Pipelines, o.Blobs, o.ManifestName, o.DumpState = c.services.topics, c.services.views, c.services.pipelines.Deploy, c.objects.blobs, controller.ManifestName, c.services.state.Dump
	o.ShowDefinitions = definitions.Inventory{Pipelines: c.services.pipelines.Service}.Show
	o.IncompleteTopic = c.services.pipelines.Completeness.Topic
	o.SystemTable = c.services.census.Reader.Table
	return query.New(o)
}

// warnings are what a pipeline should know of this server.
func (c *controllerRole) warnings(p *catalog.Pipeline) []string {
	var warnings []string
	if trouble := c.natsTrouble(); trouble != "" {
		warnings = append(warnings, trouble)
	}
	if restore := c.ownership.restoreWarning(); restore != "" && time.UnixMicro(p.Created).Before(c.ownership.origin.Status().Restore.Detected) {
		warnings = append(warnings, restore)
	}
	return append(warnings, c.durability(p.Current.Delivery)...)
}

// natsTrouble returns the reason why streams reject messages, or an empty string.
func (c *controllerRole) natsTrouble() string {
	if c.broker.embedded == nil {
		return c.services.topics.Full()
	}
	return c.broker.embedded.Trouble()
}

// forget removes what is left of a pipeline that was deleted.
func (c *controllerRole) forget(ctx context.Context, uid string) error {
	c.exec.users.forget(uid)
	if c.ownership.foreignStore() != nil {
		return nil //nolint:nilerr // a foreign store keeps the files
	}
	return c.gc.sweepGone(ctx, c.raft.View(), uid)
}

// stuckText is why a pipeline's checkpoint cannot be written; empty if it can.
func (c *controllerRole) stuckText(uid string) string {
	if text := c.worker.stuckText(uid); text != "" {
		return text
	}
	return c.services.scheduler.StuckText(uid)
}
