package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/frame"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const (
	smallWatched = 60 * time.Second
	smallEvery   = 200 * time.Millisecond // a record, which every pipeline takes
)

// smallPipeline keeps the newest time of its one key.
const smallPipeline = `
pipeline: small-%d
sleep: never
checkpoint: {interval: %s}
sources:
  in: {topic: in, format: json, columns: "key:int64,at:int64"}
operators:
  op: {kind: aggregate, input: in, key: [key], config: {aggregates: [{fn: max, column: at, as: at}]}}
sinks:
  out: {topic: out, input: op, format: columns}
`

// runPipelines lets many small pipelines take a few records a second each, in one
// worker, and looks at the controller and at how regularly checkpoints publish.
func runPipelines(ctx context.Context, c *config) error {
	r, cluster, err := clusterOf(ctx, 1, 1, c.pipelines)
	if err != nil {
		return err
	}
	defer r.close()
	for _, name := range []string{"in", "out"} {
		if _, err := r.topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 1, Layout: weirv1.Layout_LAYOUT_FRAMES})); err != nil {
			return err
		}
	}
	before, err := readController(ctx, cluster.URLs[0])
	if err != nil {
		return err
	}
	begin := time.Now()
	for i := range c.pipelines {
		if err := r.apply(ctx, fmt.Sprintf(smallPipeline, i, c.interval)); err != nil {
			return err
		}
	}
	applied := time.Since(begin)
	for i := range c.pipelines {
		if err := r.until(ctx, fmt.Sprintf("small-%d", i), func(s *weirv1.PipelineStatus) bool { return s.Pipeline.State == "running" }); err != nil {
			return err
		}
	}
	fmt.Printf("  applied %d pipelines in %.1f s; all running after %.1f s\n", c.pipelines, applied.Seconds(), time.Since(begin).Seconds())
	feeding, stop := context.WithCancel(ctx)
	defer stop()
	go drip(feeding, r.conn)
	rest(ctx, 5*time.Second)
	var seen epochs
	sub, err := r.conn.Subscribe("weir.t.default.out.>", seen.note)
	if err != nil {
		return err
	}
	from, err := readController(ctx, cluster.URLs[0])
	if err != nil {
		return err
	}
	rest(ctx, smallWatched)
	to, err := readController(ctx, cluster.URLs[0])
	if err := errors.Join(err, sub.Unsubscribe()); err != nil {
		return err
	}
	seconds := to.at.Sub(from.at).Seconds()
	fmt.Printf("controller     %.0f MiB of additional heap, %.2f CPUs, %.0f Raft entries and %.0f catalog changes per second\n",
		(to.heap-before.heap)/(1<<20), (to.cpu-from.cpu)/seconds, (to.entries-from.entries)/seconds, (to.changes-from.changes)/seconds)
	seen.report(c.interval)
	return nil
}

// drip publishes records that say when.
func drip(ctx context.Context, conn *nats.Conn) {
	for ctx.Err() == nil {
		_ = conn.Publish("in.1", fmt.Appendf(nil, `{"key":1,"at":%d}`, time.Now().UnixMicro())) // a lost one is not missed
		rest(ctx, smallEvery)
	}
}

// epochs are the times at which each writer published.
type epochs struct {
	mu     sync.Mutex // guards what follows
	last   map[string]time.Time
	gaps   []float64 // seconds between two of a writer
	delays []float64 // seconds from a record to its output, of the newest of each epoch
}

func (e *epochs) note(m *nats.Msg) {
	now := time.Now()
	f, _, err := frame.DecodeStored(m.Data, nil)
	if err != nil || f.Rows == 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.last == nil {
		e.last = map[string]time.Time{}
	}
	if before, ok := e.last[m.Subject]; ok {
		e.gaps = append(e.gaps, now.Sub(before).Seconds())
	}
	e.last[m.Subject] = now
	e.delays = append(e.delays, now.Sub(time.UnixMicro(f.Columns[1].IntAt(f.Rows-1))).Seconds())
}

func (e *epochs) report(interval time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	slices.Sort(e.gaps)
	slices.Sort(e.delays)
	fmt.Printf("checkpoints    %d pipelines published; time between checkpoints with an interval of %s: p50 %.2f s, p99 %.2f s, max %.2f s\n",
		len(e.last), interval, quantile(e.gaps, 0.5), quantile(e.gaps, 0.99), quantile(e.gaps, 1))
	fmt.Printf("latency        the last record of an epoch is visible after p50 %.0f ms, p99 %.0f ms, worst %.0f ms\n",
		1000*quantile(e.delays, 0.5), 1000*quantile(e.delays, 0.99), 1000*quantile(e.delays, 1))
}

// controllerNumbers are some of a controller's /metrics.
type controllerNumbers struct {
	at                          time.Time
	heap, cpu, entries, changes float64
}

func readController(ctx context.Context, url string) (n controllerNumbers, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/metrics", nil)
	if err != nil {
		return n, err
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return n, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	n.at = time.Now()
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		to := map[string]*float64{
			"go_memstats_heap_inuse_bytes": &n.heap, "process_cpu_seconds_total": &n.cpu,
			"weir_catalog_entries_total": &n.entries, "weir_catalog_changes_total": &n.changes,
		}[name]
		if to != nil {
			*to, _ = strconv.ParseFloat(value, 64) // a number, or the page is not ours
		}
	}
	return n, err
}
