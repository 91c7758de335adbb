package server

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/backends"
	"github.com/weirstream/weir/platform/store/state/disk"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/wasmhost"
)

// newOperator creates an operator that is connected to this process.
func (s *process) newOperator(kind string) (operator.Operator, error) {
	return registry.New(kind, registry.Deps{
		Source:        source.Deps{Open: s.openSource, Writers: s.topicWriters, Checkpoints: s.blobs, Answers: &s.answers},
		Sink:          sink.Deps{Open: s.openSink, OnDisk: s.outputSync(), TopicThrottle: s.topicThrottle, DurableTopics: s.options.NATSURL == "", AwaitedID: planner.CommittedID, Place: markedPlace, CheckLetters: s.checkLetterQuota},
		Lookup:        lookupjoin.Deps{Open: s.openLookup, Answers: &s.answers},
		Functions:     udf.Deps{Modules: s.modules, Metrics: s.users, Quotas: &s.quotas, Trials: &s.rollbacks, BeforeCall: s.resetInstances(), Endpoints: s.endpoints, Processes: s.endpoints, Secret: s.findSecret},
		Tables:        changelognormalize.Deps{Topic: s.topicLayout},
		AuthorizeFile: s.authorizeFile,
	})
}

// newIsolatedOperator creates an operator that reports no metrics and has no access to external systems.
func (s *process) newIsolatedOperator(kind string) (operator.Operator, error) {
	return registry.New(kind, registry.Deps{Functions: udf.Deps{Modules: s.modules, Quotas: &s.quotas, Secret: s.findSecret}})
}

func (s *process) topicLayout(ctx context.Context, name string) (changelognormalize.Layout, error) {
	namespace, name, _ := strings.Cut(name, "/")
	t, err := s.findTopic(ctx, namespace, name)
	return changelognormalize.Layout{Incarnation: t.Incarnation, Streams: t.Streams}, err
}

func (s *process) endpoints(ctx context.Context) endpoint.Env {
	env := s.environment().Endpoints(ctx)
	env.Intercept = s.answers.Record(connector.CallerOf(ctx).PipelineUID)
	return env
}

// openDisk makes an empty place for state on disk. What a former process left there
// belonged to attempts that have ended; it is deleted beside the work.
func (s *process) openDisk(running context.Context) error {
	cache := filepath.Join(s.options.DataDir, "cache")
	dir, former := filepath.Join(cache, "state"), filepath.Join(cache, "former")
	if err := leaveBehind(dir, former); err != nil {
		return err
	}
	s.tasks.Go(func() {
		if err := discard(running, former); err != nil && running.Err() == nil {
			s.log().Warn("cannot delete the state left by a previous process; will retry at the next start", "folder", former, "error", err)
		}
	})
	var err error
	s.disk, err = backends.OpenDisk(disk.StoreOptions{
		Dir: dir, MemoryBytes: s.options.StateBytes, Account: s.memory, Limit: s.manageDiskSpace(running), Log: s.log(),
		LocalCopy: s.remoteBlobs && (s.cache == nil || s.options.CachePercent < 0),
	})
	return err
}

// newState opens a backend where the graph wants the state.
func (s *process) newState(at jobgraph.Backend, o state.Options) (state.Backend, error) {
	return s.options.StateBackend.Open(o, func() (state.Backend, error) {
		return backends.Auto(o, at == jobgraph.OnDisk, func() (backends.Disk, error) { return s.disk, nil })
	})
}

// resetInstances closes instances at random before calls, for tests of the rule
// that nothing survives a call.
func (s *process) resetInstances() func(*wasmhost.Instance) error {
	if s.options.ResetInstances <= 0 {
		return nil
	}
	return func(in *wasmhost.Instance) error {
		if rand.Float64() < s.options.ResetInstances {
			return in.Close(context.Background())
		}
		return nil
	}
}

// outputSync returns sink.Deps.OnDisk. A sole controller syncs its embedded NATS server before it commits.
func (s *process) outputSync() func() func(context.Context) (bool, error) {
	if s.nats != nil && s.options.RaftListen == "" {
		return nil
	}
	return s.logDisk.Begin
}

// markedPlace implements sink.Deps.Place.
func markedPlace(kind string, options json.RawMessage) string {
	c := lineage.Connector{Kind: kind, IsSink: true}
	_ = json.Unmarshal(options, &c.Options) // the planner has validated them
	return c.MarkedPlace()
}
