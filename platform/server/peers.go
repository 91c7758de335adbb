package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// clusterPeers sends a controller's requests to workers and to the other controllers, whose addresses are in the catalog.
type clusterPeers struct {
	*node
	raft *raftNode
}

// askWorker asks another process, which answers in JSON.
func (cp *clusterPeers) askWorker(ctx context.Context, epoch uint64, method, path string, body io.Reader, answer any) error {
	w, ok := cp.raft.View().Worker(epoch)
	if !ok {
		return fmt.Errorf("the worker (epoch %d) is no longer registered with the cluster", epoch)
	}
	r, err := http.NewRequestWithContext(ctx, method, w.Address+path, body)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", cp.raft.exchangeKey())
	client := cp.toWorkers()
	defer client.CloseIdleConnections()
	resp, err := client.Do(r)
	if err != nil {
		return fmt.Errorf("cannot query worker %s: %w", w.ID, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxLookBytes))
	switch {
	case err != nil:
	case resp.StatusCode == http.StatusNotFound:
		err = fmt.Errorf("version %s does not support this request; upgrade the worker", w.Version)
	case resp.StatusCode != http.StatusOK:
		err = errors.New(strings.TrimSpace(string(text)))
	default:
		err = json.Unmarshal(text, answer)
	}
	if err != nil {
		return fmt.Errorf("cannot query worker %s: %w", w.ID, err)
	}
	return nil
}

// maxQueryWorkers is how many unreachable workers are tried before a query runs on the controller.
const maxQueryWorkers = 3

// workerCall sends a job to a worker. It returns query.ErrNotStarted if another worker can be tried.
type workerCall func(ctx context.Context, client *http.Client, address string) error

// onAnyWorker calls a random worker that is not a controller.
func (cp *clusterPeers) onAnyWorker(ctx context.Context, call workerCall) error {
	view := cp.raft.View()
	controllers := map[string]bool{cp.advertised(): true}
	for n := range view.Nodes() {
		controllers[n.HTTPAddress] = true
	}
	var workers []*catalog.Worker
	for w := range view.Workers() {
		// Another version may interpret the job graph differently.
		if !w.Draining && !controllers[w.Address] && w.Version == cp.options.Version {
			workers = append(workers, w)
		}
	}
	rand.Shuffle(len(workers), func(i, j int) { workers[i], workers[j] = workers[j], workers[i] })
	for _, w := range workers[:min(len(workers), maxQueryWorkers)] {
		if err := cp.queryWorker(ctx, w, call); !errors.Is(err, query.ErrNotStarted) {
			return err
		}
	}
	return query.ErrNotStarted
}

// queryWorker runs a query on a worker. It gives up when the worker loses its lease, because a connection to a frozen or
// partitioned machine stays open.
func (cp *clusterPeers) queryWorker(ctx context.Context, w *catalog.Worker, call workerCall) error {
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
			if _, ok := cp.raft.View().Worker(w.Epoch); !ok {
				cancel(fmt.Errorf("worker %s, which ran the query, has left the cluster; run the query again", w.ID))
			}
		}
	}()
	client := cp.toWorkers()
	defer client.CloseIdleConnections()
	return call(ctx, client, w.Address)
}
