package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/platform/base/procstats"
	"github.com/weirstream/weir/platform/control/agent"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/remote"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/usage"
)

// workerRole runs the tasks that the leader assigns to this process.
type workerRole struct {
	*node
	exec    *executor
	agent   *agent.Agent
	session *cluster.Session
	hub     *remote.Hub // receives the records of other workers
	usage   *usage.Meter
}

// newWorker returns a worker that has not joined the cluster yet. It must exist before the port opens.
func newWorker(e *executor) *workerRole {
	wk, o, objects := &workerRole{node: e.node, exec: e}, &e.options, e.objects
	host := agent.Options{
		WorkerID: o.WorkerID, Blobs: objects.blobs, Manifests: &objects.manifests, Log: e.log(), Quotas: &e.quotas, Memory: e.memory,
		Reachable: e.nats.conn.FlushWithContext, Admit: e.admitOutput,
	}
	if cache := objects.cache; cache != nil {
		host.Damaged = cache.Forget // the copy in the store may be intact
		host.Warm, host.CacheBytes = cache.Warm, cache.MaxBytes
	}
	wk.agent = agent.New(host)
	wk.session = cluster.NewSession(cluster.SessionOptions{
		Leader: e.cluster.leader(), Host: wk.agent, Vitals: procstats.NewMeter().Read, Log: e.log(),
		Joining: cluster.Joining{ID: o.WorkerID, Address: e.advertised(), Node: machine(), Slots: o.Slots, Version: o.Version},
	})
	wk.usage = wk.meterUsage()
	exchange := remote.Options{Log: e.log(), Self: wk.session.Epoch, Authorization: e.cluster.exchangeKey}
	wk.hub = remote.NewHub(exchange)
	wk.agent.Connect(worker.New(worker.Options{
		ID: o.WorkerID, Log: e.log(), Blobs: objects.blobs, Clock: o.Clock,
		Ended:       func(pipeline string, tasks []*runtime.Task) { wk.usage.Ended(readings(pipeline, tasks)) },
		NewOperator: e.newOperator, NewState: e.newState, Reporter: discreet{wk.agent, e.hidden},
		EagerBytes: o.EagerBytes, Spare: procstats.HasSpareMemory, Exchange: farExchange{wk.hub, exchange, e.trust},
		BucketInterval: objects.checkpointInterval(), Tracer: e.tracer, Spans: registry.Spans(), OpenAccount: wk.pipelineAccount, SpillDir: e.spillDir(),
	}), wk.session)
	wk.shutdown.do(stepWorkerTasks, wk.stopTasks)
	wk.shutdown.do(stepExchange, wk.hub.Close)
	return wk
}

func (wk *workerRole) addRoutes(mux *rpc.Router) {
	route := func(pattern string, handler http.HandlerFunc) {
		mux.HandleFunc(pattern, requireClusterKey(wk.exec.cluster, handler))
	}
	route("GET "+remote.Path, wk.hub.ServeHTTP)
	route("POST "+lookPath, wk.answerLook)
	route("POST "+answersPath, wk.serveAnswers)
	route("POST "+shadowPath, jobHandler(wk.node, wk.exec.executeShadow))
	route("POST "+queryPath, wk.queryHandler())
	route("POST "+verifyPath, jobHandler(wk.node, wk.exec.executeVerification))
	route("GET "+logPath, wk.answerLog)
}

func (wk *workerRole) join(ctx, running context.Context) error {
	if _, err := wk.session.Join(ctx); err != nil {
		if wk.options.Token != "" && connect.CodeOf(err) == connect.CodeUnauthenticated {
			err = fmt.Errorf("%w; check --token and WEIR_TOKEN, which a server uses too", err)
		}
		return fmt.Errorf("cannot join as worker %s: %w", wk.options.WorkerID, err)
	}
	wk.tasks.Go(func() { wk.usage.Run(running) })
	wk.tasks.Go(func() {
		if err := wk.session.Run(running); err != nil && !errors.Is(err, context.Canceled) {
			wk.fail(err)
		}
	})
	return nil
}

// drain leaves the cluster in order: it asks that the tasks go elsewhere and
// waits, at most for patience or until abandon closes, until none is here.
func (wk *workerRole) drain(patience time.Duration, abandon <-chan struct{}, say func(jobs int)) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		select {
		case <-abandon:
			cancel()
		case <-stop:
		}
	}()
	leader, epoch := wk.exec.cluster.leader(), wk.session.Epoch()
	tick := time.NewTicker(drainPoll)
	defer tick.Stop()
	told := 0
	for calm := 0; calm < drainCalm; {
		// What was given to it may not have come yet.
		jobs, err := leader.Drain(ctx, epoch)
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("cannot drain worker %s: %w", wk.options.WorkerID, err)
		}
		jobs = max(jobs, len(wk.agent.Numbers()))
		if calm++; jobs > 0 {
			calm = 0
		}
		if jobs > 0 && jobs != told {
			told = jobs
			say(jobs)
		}
		select {
		case <-tick.C:
			continue
		case <-ctx.Done():
			wk.log().Warn("the worker stopped before all of its tasks were moved; the affected jobs will restart from their last checkpoint", "jobs", jobs)
		}
		break
	}
	last, done := context.WithTimeout(context.Background(), leaveLimit)
	defer done()
	if err := leader.Leave(last, epoch, "the worker left the cluster"); err != nil && !errors.Is(err, cluster.ErrUnknownWorker) {
		return fmt.Errorf("cannot leave the cluster: %w", err)
	}
	return nil
}

// Times of leaving.
const (
	drainPoll  = 100 * time.Millisecond
	drainCalm  = 3 // looks in a row that find no job: one may be placed as the first of them is taken
	leaveLimit = 2 * time.Second
)

func (wk *workerRole) stopTasks() {
	wk.agent.Close()
	wk.goodbye()
	if err := wk.usage.Close(); err != nil {
		wk.log().Warn("cannot save the latest pipeline resource usage statistics", "error", err)
	}
}

// goodbye notifies the leader of the worker's graceful shutdown. If that fails, the leader removes the worker at its next
// registration, or when its lease expires.
func (wk *workerRole) goodbye() {
	if wk.session.Epoch() == 0 {
		return
	}
	ctx, done := context.WithTimeout(context.Background(), leaveLimit)
	defer done()
	if err := wk.exec.cluster.leader().Leave(ctx, wk.session.Epoch(), "graceful shutdown"); err != nil {
		wk.log().Debug("cannot notify the leader that this worker is shutting down", "error", err)
	}
}
