package server

import (
	"context"
	"errors"
	"net/http"

	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/workerjob"
)

// jobRunner returns the resources of verifications and shadow runs.
func (e *executor) jobRunner() workerjob.Runner {
	return workerjob.Runner{
		Blobs: e.objects.blobs, OpenSource: e.openSource, NewState: e.newState,
		Memory: e.memory, MemoryLimit: e.options.QueryBytes, SpillDir: e.spillDir(), Redact: e.hidden.Text,
	}
}

// executeFunc executes a job in this process.
type executeFunc[Job, Result any] func(ctx context.Context, job *Job, send workerjob.Send) (Result, error)

// jobHandler executes the jobs that the leader posts, until the process shuts down.
func jobHandler[Job, Result any](n *node, execute executeFunc[Job, Result]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := n.untilClosing(r.Context())
		defer cancel(nil)
		workerjob.Serve(w, r.WithContext(ctx), execute)
	}
}

// dispatchJob posts a job to a path of a dedicated worker, and calls local if no such worker accepts the job.
func dispatchJob[Job, Result any](ctx context.Context, peers *clusterPeers, path string, job *Job, receive workerjob.Send, local executeFunc[Job, Result]) (result Result, err error) {
	ctx, cancel := peers.untilClosing(ctx)
	defer cancel(nil)
	err = peers.onAnyWorker(ctx, func(ctx context.Context, client *http.Client, address string) (err error) {
		result, err = workerjob.Post[Result](ctx, client, address+path, peers.raft.exchangeKey(), job, receive)
		return err
	})
	if errors.Is(err, query.ErrNotStarted) {
		return local(ctx, job, receive)
	}
	return result, err
}
