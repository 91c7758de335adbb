package server

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// queryPath is where a worker runs ad hoc queries for the controllers.
const queryPath = auth.InternalPath + "query"

// maxQueryWorkers is how many unreachable workers are tried before a query runs on the controller.
const maxQueryWorkers = 3

// queryOptions returns the options that running a query requires. Planning one requires the catalog too.
func (s *process) queryOptions() query.Options {
	return query.Options{
		OpenSource: s.openSource, NewOperator: s.newOperator, NewState: s.newState, Log: s.log(), Clock: s.options.Clock,
		Memory: s.memory, MemoryLimit: s.options.QueryBytes, SpillDir: s.spillDir(), Timeout: s.options.QueryTimeout,
		Limits: s.namespaceMemory, Dispatch: s.dispatchQuery,
		ReadTokenRequests: func(namespace string) bool { return s.node.View().ReadTokenRequests(namespace) },
	}
}

func (s *process) namespaceMemory(namespace string) catalog.MemoryLimits {
	if n, ok := s.node.View().Namespace(namespace); ok {
		return n.Limits.Memory
	}
	return catalog.MemoryLimits{}
}

// queryHandler runs the queries that controllers send.
func (s *process) queryHandler() http.HandlerFunc {
	service := query.New(s.queryOptions())
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.ofCluster(w, r) {
			return
		}
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		go func() {
			select {
			case <-s.closing:
				cancel(errors.New("the worker that ran the query is shutting down; run the query again"))
			case <-ctx.Done():
			}
		}()
		service.ServeJob(w, r.WithContext(ctx), s.hidden.Text)
	}
}

// dispatchQuery runs a query on a random worker that is not a controller.
func (s *process) dispatchQuery(ctx context.Context, job *query.Job, send query.Send) error {
	return s.onAnyWorker(ctx, func(ctx context.Context, client *http.Client, address string) error {
		return query.Post(ctx, client, address+queryPath, s.exchangeKey(), job, send)
	})
}

// workerCall sends a job to a worker. It returns query.ErrNotStarted if another worker can be tried.
type workerCall func(ctx context.Context, client *http.Client, address string) error

// onAnyWorker calls a random worker that is not a controller.
func (s *process) onAnyWorker(ctx context.Context, call workerCall) error {
	view := s.node.View()
	controllers := map[string]bool{s.advertised(): true}
	for n := range view.Nodes() {
		controllers[n.HTTPAddress] = true
	}
	var workers []*catalog.Worker
	for w := range view.Workers() {
		// Another version may interpret the job graph differently.
		if !w.Draining && !controllers[w.Address] && w.Version == s.options.Version {
			workers = append(workers, w)
		}
	}
	rand.Shuffle(len(workers), func(i, j int) { workers[i], workers[j] = workers[j], workers[i] })
	for _, w := range workers[:min(len(workers), maxQueryWorkers)] {
		if err := s.queryWorker(ctx, w, call); !errors.Is(err, query.ErrNotStarted) {
			return err
		}
	}
	return query.ErrNotStarted
}

// queryWorker runs a query on a worker. It gives up when the worker loses its lease, because a connection to a frozen or
// partitioned machine stays open.
func (s *process) queryWorker(ctx context.Context, w *catalog.Worker, call workerCall) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if _, ok := s.node.View().Worker(w.Epoch); !ok {
				cancel(fmt.Errorf("worker %s, which ran the query, has left the cluster; run the query again", w.ID))
			}
		}
	}()
	client := s.toWorkers()
	defer client.CloseIdleConnections()
	return call(ctx, client, w.Address)
}
