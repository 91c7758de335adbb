package server

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/service/backup"
	"github.com/weirstream/weir/platform/service/definitions"
	"github.com/weirstream/weir/platform/service/gateway"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/components"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/service/statereader"
	"github.com/weirstream/weir/platform/service/tables"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/service/workflows"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
	"github.com/weirstream/weir/wasmhost/profile"
)

// services makes what the API calls.
func (s *process) services() error {
	s.topics = topics.New(s.topicOptions())
	s.pipelines = components.New(pipelines.Options{
		HoldingWriter: s.topicProgress.Holder,
		Node:          s.node, Blobs: s.blobs, Modules: s.modules, Topics: s.topics, Logs: s.logs, Jobs: s.controller, Tasks: s,
		ReadScript: modulefile.FromSource, ManifestName: controller.ManifestName, TotalBytes: controller.TotalBytes,
		Report: func(uid string) (pipelines.Report, bool) {
			r, ok := s.controller.Report(uid)
			return pipelines.Report{ID: r.ID, Took: r.Took, SizeBytes: r.SizeBytes, TotalBytes: r.TotalBytes, NoOmissions: r.NoOmissions}, ok
		},
		Memory: s.memory, QueryBytes: s.options.QueryBytes,
		CheckDestination: s.checkDestination, CountPending: s.countPending, HasRows: s.hasRows,
		UnfinishedWorkflows: func(ctx context.Context, p *catalog.Pipeline) (string, error) {
			return s.census.Reader.Unfinished(ctx, p)
		},
		QueuedMessages: func(ctx context.Context, p *catalog.Pipeline, g *jobgraph.Graph) (string, error) {
			return s.census.Reader.Queued(ctx, p, g)
		},
		Profile: func(ctx context.Context, p *catalog.Pipeline, operator string, d time.Duration) (*profile.Profile, error) {
			return s.state.Profile(ctx, p, operator, d)
		},
		MarkedReader: func(ctx context.Context, p *catalog.Pipeline) string {
			return s.pipelines.Completeness.MarkedReader(ctx, p)
		},
		Interrupt:  func(uid string) { s.controller.Tell(scheduler.InterruptRequested{UID: uid}) },
		OpenSource: s.openSource, Describe: s.describeSource, Connects: s.options.has(RoleWorker),
		Workflows: s.census.Of,
		Stuck:     s.stuckText, LogTrouble: s.natsTrouble, Release: s.release, Deleted: s.forget, Warnings: s.warnings, Interval: s.checkpointInterval(), Letters: s.options.letters(), Patience: s.options.patience, Clock: s.options.Clock, Log: s.log(),
	})
	s.connectReplays()
	s.savepoints = savepoints.New(savepoints.Options{
		Node: s.node, Blobs: s.blobs, Topics: s.topics, Make: s.controller.Savepoint, Deleted: s.releaseSavepoint,
		MakeScheduled: s.controller.ScheduledSavepoint, OpenSource: s.openSource, Log: s.log(),
		Schedule: savepoints.Schedule{Interval: s.options.SavepointInterval, Retention: s.options.SavepointRetention},
		Naming:   s.pipelines.Naming(),
		Version:  s.options.Version, Clock: s.options.Clock,
	})
	s.shadows = s.newShadowService()
	s.verifier = s.newVerifyService()
	s.backup = backup.New(backup.Options{
		Node: s.node, Topics: s.topics, Modules: s.modules, Pipelines: s.pipelines.Service, Savepoints: s.savepoints, Secrets: s.ring,
		Archives: s.store, Make: s.controller.Savepoint, Version: s.options.Version, Clock: s.options.Clock,
	})
	s.state = statereader.New(statereader.Options{
		Node: s.node, Blobs: s.blobs, Modules: s.modules, ManifestName: controller.ManifestName, Look: s.look,
	})
	s.census.Reader = &workflows.Reader{Pipelines: s.pipelines.Service, State: s.state}
	s.views = s.newViews()
	s.queries = s.answerQueries()
	stored := tables.New(tables.Options{Module: s.pipelines.Deploy.Module, Node: s.node, Check: s.queries.Check, Views: s.pipelines.Views, Typing: s.pipelines.Typing(), Clock: s.options.Clock})
	s.definitions = definitions.New(stored, s.pipelines.Deploy)
	s.topics.SetUsers(s.pipelines.Users)
	var err error
	s.functions, err = gateway.New(gateway.Options{Tracer: s.tracer,
		Node: s.node, Topics: s.topics, Pipelines: s.pipelines.Service, State: s.state, Log: s.log(), Clock: s.options.Clock,
	})
	return err
}

// answerQueries makes what answers SQL, by whatever way it comes.
func (s *process) answerQueries() *query.Service {
	o := s.queryOptions()
	o.Topics, o.Views, o.Pipelines, o.Blobs, o.ManifestName, o.DumpState = s.topics, s.views, s.pipelines.Deploy, s.blobs, controller.ManifestName, s.state.Dump
	o.ShowDefinitions = definitions.Inventory{Pipelines: s.pipelines.Service}.Show
	o.IncompleteTopic = s.pipelines.Completeness.Topic
	o.SystemTable = s.census.Reader.Table
	return query.New(o)
}

// warnings are what a pipeline should know of this server.
func (s *process) warnings(p *catalog.Pipeline) []string {
	var warnings []string
	if trouble := s.natsTrouble(); trouble != "" {
		warnings = append(warnings, trouble)
	}
	if restore := s.restoreWarning(); restore != "" && time.UnixMicro(p.Created).Before(s.origin.Status().Restore.Detected) {
		warnings = append(warnings, restore)
	}
	return append(warnings, s.durability(p.Current.Delivery)...)
}

// natsTrouble returns the reason why streams reject messages, or an empty string.
func (s *process) natsTrouble() string {
	if s.nats == nil {
		return s.topics.Full()
	}
	return s.nats.Trouble()
}

// natsSpace is what topics take of the embedded server's disk, and may take.
func (s *process) natsSpace() (used, limit int64) {
	if s.nats == nil {
		return 0, 0
	}
	return s.nats.Space()
}

// forget removes what is left of a pipeline that was deleted.
func (s *process) forget(ctx context.Context, uid string) error {
	s.users.forget(uid)
	if s.foreignStore() != nil {
		return nil //nolint:nilerr // a foreign store keeps the files
	}
	return s.sweepGone(ctx, s.node.View(), uid)
}

// stuckText is why a pipeline's checkpoint cannot be written; empty if it can.
func (s *process) stuckText(uid string) string {
	if s.agent != nil {
		if text := s.agent.StuckText(uid); text != "" {
			return text
		}
	}
	return s.controller.StuckText(uid)
}
