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
func (e *executor) newOperator(kind string) (operator.Operator, error) {
	return registry.New(kind, registry.Deps{
		Source:        source.Deps{Open: e.openSource, Writers: e.cluster.topicWriters, Checkpoints: e.objects.blobs, Answers: &e.answers},
		Sink:          sink.Deps{Open: e.openSink, OnDisk: e.outputSync(), TopicThrottle: e.topicThrottle, DurableTopics: e.options.NATSURL == "", AwaitedID: planner.CommittedID, Place: markedPlace, CheckLetters: e.checkLetterQuota},
		Lookup:        lookupjoin.Deps{Open: e.openLookup, Answers: &e.answers},
		Functions:     udf.Deps{Modules: e.modules, Metrics: &e.users, Quotas: &e.quotas, Trials: &e.rollbacks, BeforeCall: e.resetInstances(), Endpoints: e.endpoints, Processes: e.endpoints, Secret: e.findSecret},
		Tables:        changelognormalize.Deps{Topic: e.topicLayout},
		AuthorizeFile: e.authorizeFile,
	})
}

// newIsolatedOperator creates an operator that reports no metrics and has no access to external systems.
func (e *executor) newIsolatedOperator(kind string) (operator.Operator, error) {
	return registry.New(kind, registry.Deps{Functions: udf.Deps{Modules: e.modules, Quotas: &e.quotas, Secret: e.findSecret}})
}

func (e *executor) topicLayout(ctx context.Context, name string) (changelognormalize.Layout, error) {
	namespace, name, _ := strings.Cut(name, "/")
	t, err := e.cluster.findTopic(ctx, namespace, name)
	return changelognormalize.Layout{Incarnation: t.Incarnation, Streams: t.Streams}, err
}

func (e *executor) endpoints(ctx context.Context) endpoint.Env {
	env := e.environment().Endpoints(ctx)
	env.Intercept = e.answers.Record(connector.CallerOf(ctx).PipelineUID)
	return env
}

// openDisk makes an empty place for state on disk. What a former process left there
// belonged to attempts that have ended; it is deleted beside the work.
func (e *executor) openDisk(running context.Context) error {
	cache := filepath.Join(e.options.DataDir, "cache")
	dir, former := filepath.Join(cache, "state"), filepath.Join(cache, "former")
	if err := leaveBehind(dir, former); err != nil {
		return err
	}
	e.tasks.Go(func() {
		if err := discard(running, former); err != nil && running.Err() == nil {
			e.log().Warn("cannot delete the state left by a previous process; will retry at the next start", "folder", former, "error", err)
		}
	})
	var err error
	e.disk, err = backends.OpenDisk(disk.StoreOptions{
		Dir: dir, MemoryBytes: e.options.StateBytes, Account: e.memory, Limit: e.objects.manageDiskSpace(running), Log: e.log(),
		LocalCopy: e.objects.remote && (e.objects.cache == nil || e.options.CachePercent < 0),
	})
	if err == nil {
		e.shutdown.add(stepStateDisk, e.disk.Close)
	}
	return err
}

// newState opens a backend where the graph wants the state.
func (e *executor) newState(at jobgraph.Backend, o state.Options) (state.Backend, error) {
	return e.options.StateBackend.Open(o, func() (state.Backend, error) {
		return backends.Auto(o, at == jobgraph.OnDisk, func() (backends.Disk, error) { return e.disk, nil })
	})
}

// resetInstances closes instances at random before calls, for tests of the rule
// that nothing survives a call.
func (e *executor) resetInstances() func(*wasmhost.Instance) error {
	if e.options.ResetInstances <= 0 {
		return nil
	}
	return func(in *wasmhost.Instance) error {
		if rand.Float64() < e.options.ResetInstances {
			return in.Close(context.Background())
		}
		return nil
	}
}

// outputSync returns sink.Deps.OnDisk. A sole controller syncs its embedded NATS server before it commits.
func (e *executor) outputSync() func() func(context.Context) (bool, error) {
	if e.nats.embedded && e.options.RaftListen == "" {
		return nil
	}
	return e.nats.disk.Begin
}

// markedPlace implements sink.Deps.Place.
func markedPlace(kind string, options json.RawMessage) string {
	c := lineage.Connector{Kind: kind, IsSink: true}
	_ = json.Unmarshal(options, &c.Options) // the planner has validated them
	return c.MarkedPlace()
}
