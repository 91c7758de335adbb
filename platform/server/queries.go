package server

import (
	"context"
	"errors"
	"net/http"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// queryPath is where a worker runs ad hoc queries for the controllers.
const queryPath = auth.InternalPath + "query"

// queryOptions returns the options that running a query requires. Planning one requires the catalog too.
func (e *executor) queryOptions() query.Options {
	return query.Options{
		OpenSource: e.openSource, NewOperator: e.newOperator, NewState: e.newState, Log: e.log(), Clock: e.options.Clock,
		Memory: e.memory, MemoryLimit: e.options.QueryBytes, SpillDir: e.spillDir(), Timeout: e.options.QueryTimeout,
	}
}

func (rn *raftNode) namespaceMemory(namespace string) catalog.MemoryLimits {
	if n, ok := rn.View().Namespace(namespace); ok {
		return n.Limits.Memory
	}
	return catalog.MemoryLimits{}
}

// queryHandler runs the queries that controllers send.
func (wk *workerRole) queryHandler() http.HandlerFunc {
	service := query.New(wk.exec.queryOptions())
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		go func() {
			select {
			case <-wk.closing:
				cancel(errors.New("the worker that ran the query is shutting down; run the query again"))
			case <-ctx.Done():
			}
		}()
		service.ServeJob(w, r.WithContext(ctx), wk.hidden.Text)
	}
}

// dispatchQuery runs a query on a random worker that is not a controller.
func (cp *clusterPeers) dispatchQuery(ctx context.Context, job *query.Job, send query.Send) error {
	return cp.onAnyWorker(ctx, func(ctx context.Context, client *http.Client, address string) error {
		return query.Post(ctx, client, address+queryPath, cp.raft.exchangeKey(), job, send)
	})
}
