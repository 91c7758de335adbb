package sim

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func sinkOf(i int) string { return fmt.Sprintf("sink-%d", i) }

// asideOf is the sink of a pipeline's second region; every other pipeline has one.
func asideOf(i int) string { return fmt.Sprintf("aside-sink-%d", i) }

func hasAside(i int) bool { return i%2 == 1 }

// graph is a source, a counter behind it, an operator that passes on behind
// that, and a sink: two edges by key, so that records cross between workers twice. Every
// other pipeline keeps some rows for seconds, in which there may be nothing else to do.
// Where there is a second region, it has a source, a counter and a sink of its own.
func (c *Cluster) graph(i, parallelism int, code string) *jobgraph.Graph {
	g := flow(i, parallelism)
	if hasAside(i) {
		aside(g, i)
	}
	for s := range g.Stages {
		for o := range g.Stages[s].Operators {
			switch op := &g.Stages[s].Operators[o]; {
			case op.Kind == runtimetest.Count:
				op.Config = json.RawMessage(strconv.Quote(code))
			case op.Kind == runtimetest.Sink && c.variant.realSink:
				op.Kind, op.Config = runtimetest.RealSink, json.RawMessage("{}")
			}
		}
	}
	return g
}

func aside(g *jobgraph.Graph, i int) {
	columns, outside := []string{runtimetest.Columns}, []jobgraph.Port{{Operator: -1}}
	name := func(s string) string { return fmt.Sprintf("aside-%s-%d", s, i) }
	from := jobgraph.StageID(len(g.Stages))
	g.Stages = append(g.Stages, jobgraph.Stage{ID: from, Name: name("source"), Parallelism: 1, Operators: []jobgraph.Operator{
		{ID: name("source"), Kind: runtimetest.Source, Outputs: columns},
	}}, jobgraph.Stage{ID: from + 1, Name: name("count"), Parallelism: 2, Operators: []jobgraph.Operator{{
		ID: name("count"), Kind: runtimetest.Count, Inputs: columns, Outputs: columns, Upstream: outside,
		Key: [][]string{{"key"}}, State: []jobgraph.State{{Name: "n", Kind: "value", Form: "framed", Codec: "bytes"}},
	}, {ID: asideOf(i), Kind: runtimetest.Sink, Inputs: columns, Upstream: []jobgraph.Port{{}}}}})
	g.Edges = append(g.Edges, jobgraph.Edge{From: from, To: from + 1, Partitioning: jobgraph.Hash, Key: []string{"key"}, Schema: runtimetest.Columns})
}

func flow(i, parallelism int) *jobgraph.Graph {
	columns, outside := []string{runtimetest.Columns}, []jobgraph.Port{{Operator: -1}}
	name := func(s string) string { return fmt.Sprintf("%s-%d", s, i) }
	g := &jobgraph.Graph{Version: jobgraph.FormatVersion, Stages: []jobgraph.Stage{
		{ID: 0, Name: name("source"), Parallelism: min(parallelism, splits), Operators: []jobgraph.Operator{
			{ID: name("source"), Kind: runtimetest.Source, Outputs: columns},
		}},
		{ID: 1, Name: name("count"), Parallelism: parallelism, Operators: []jobgraph.Operator{{
			ID: name("count"), Kind: runtimetest.Count, Inputs: columns, Outputs: columns, Upstream: outside,
			Key: [][]string{{"key"}}, State: []jobgraph.State{{Name: "n", Kind: "value", Form: "framed", Codec: "bytes"}},
		}}},
		{ID: 2, Name: name("sink"), Parallelism: parallelism, Operators: []jobgraph.Operator{
			{ID: name("pass"), Kind: runtimetest.Pass, Inputs: columns, Outputs: columns, Upstream: outside},
			{ID: sinkOf(i), Kind: runtimetest.Sink, Inputs: columns, Upstream: []jobgraph.Port{{}}},
		}},
	}, Edges: []jobgraph.Edge{
		{From: 0, To: 1, Partitioning: jobgraph.Hash, Key: []string{"key"}, Schema: runtimetest.Columns},
		{From: 1, To: 2, Partitioning: jobgraph.Hash, Key: []string{"seq"}, Schema: runtimetest.Columns},
	}}
	if i%2 == 0 {
		last := &g.Stages[2].Operators[0]
		last.Kind, last.Key, last.State = runtimetest.Delay, [][]string{{"seq"}}, []jobgraph.State{{Name: "rows", Kind: "value", Form: "framed", Codec: "bytes"}}
	}
	return g
}

// apply makes a pipeline or gives it another parallelism.
func (c *Cluster) apply(ctx context.Context, i, parallelism int) error {
	return c.revise(ctx, i, parallelism, c.code[i], false)
}

// revise gives it other code, too. alike: nothing else differs from what was applied last.
func (c *Cluster) revise(ctx context.Context, i, parallelism int, code string, alike bool) error {
	return c.reviseFor(ctx, i, parallelism, code, alike, 0)
}

// canary gives it other code that is said to be for some keys: who takes it back goes by that.
func (c *Cluster) canary(ctx context.Context, i int, code string, keys int) error {
	return c.reviseFor(ctx, i, c.widths[i], code, true, keys)
}

func (c *Cluster) reviseFor(ctx context.Context, i, parallelism int, code string, alike bool, canary int) error {
	g := c.graph(i, parallelism, code)
	c.widths[i], c.code[i] = parallelism, code
	digest, err := c.keep(ctx, g)
	if err != nil {
		return err
	}
	interval := []int64{0, 0, 20, 100, 500}[c.plan.intn(5)] // 0: on demand
	if c.plan.chance(0.6) {
		interval = 0
	}
	after := []int64{0, 50, 300}[c.plan.intn(3)] // without anything to do; 0: it never sleeps
	asleep := c.plan.chance(0.5)                 // from the beginning, if it may
	r, err := c.propose(ctx, func() catalog.Command {
		return &catalog.ApplyPipeline{
			At: time.Now().UnixMicro(), Namespace: catalog.DefaultNamespace, Name: fmt.Sprintf("p%d", i),
			Revision: catalog.Revision{
				Graph: digest, Spec: digest, Widths: catalog.Widths(g), Delivery: catalog.ExactlyOnce,
				IntervalMs: interval, PauseMs: 1, TimeoutMs: 30_000, Retain: 1, SleepMs: after,
				Load: &catalog.Load{Least: 1, Most: mostTasks, Width: parallelism}, Canary: canary,
			},
			By: "sim", Alike: alike, Asleep: asleep,
		}
	})
	if err == nil && i == len(c.uids) {
		c.uids = append(c.uids, r.UID)
	}
	return err
}

// resize gives a pipeline another parallelism as a leader does that follows its load: from the
// revision that it finds, if that is still there.
func (c *Cluster) resize(ctx context.Context, i, parallelism int) error {
	old, ok := c.pipeline(c.uids[i])
	if !ok || old == nil || old.Current.Load.Width == parallelism {
		return nil
	}
	g := c.graph(i, parallelism, c.code[i])
	digest, err := c.keep(ctx, g)
	if err != nil {
		return err
	}
	next := old.Current
	next.Graph, next.Spec, next.Widths = digest, digest, catalog.Widths(g)
	next.Load = &catalog.Load{Least: 1, Most: mostTasks, Width: parallelism, Since: time.Now().UnixMicro(), Cause: "sim"}
	_, err = c.propose(ctx, func() catalog.Command {
		return &catalog.ApplyPipeline{At: time.Now().UnixMicro(), Namespace: old.Namespace, Name: old.Name, Revision: next, Expect: old.Current.Number, ByLoad: true}
	}, catalog.ErrConflict)
	if err != nil && !errors.Is(err, catalog.ErrConflict) {
		return err
	}
	// There is a conflict too when it was done, and the answer got lost.
	for ; ctx.Err() == nil; sleep(ctx, pollEvery) {
		if now, ok := c.pipeline(c.uids[i]); ok && now != nil {
			c.widths[i] = now.Current.Load.Width
			return nil
		}
	}
	return ctx.Err()
}

// keep stores a graph.
func (c *Cluster) keep(ctx context.Context, g *jobgraph.Graph) (catalog.Digest, error) {
	b, err := jobgraph.Encode(g)
	if err != nil {
		return catalog.Digest{}, err
	}
	digest := catalog.Digest(sha256.Sum256(b))
	if _, err := c.blobs.Put(ctx, objects.Graph(digest), bytes.NewReader(b)); err != nil && !errors.Is(err, blob.ErrExists) {
		return catalog.Digest{}, err
	}
	return digest, nil
}

// view is the object store as one process reaches it: slow, and wrong at times.
func (c *Cluster) view() blob.Store { return &store{c: c, inner: c.blobs} }

type store struct {
	c     *Cluster
	inner blob.Store
}

// wrong waits as long as the access takes and says whether it fails.
func (s *store) wrong(ctx context.Context) bool {
	s.c.mu.Lock()
	rate, delay := s.c.blobRate, s.c.blobDelay
	s.c.mu.Unlock()
	most := 3 * time.Millisecond
	if s.c.rng.chance(0.01) {
		most = 500 * time.Millisecond
	}
	sleep(ctx, delay+s.c.rng.between(time.Millisecond, most))
	return rate > 0 && s.c.rng.chance(rate)
}

func (s *store) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	select {
	case <-s.c.bucketWrite:
	default:
	}
	if !s.wrong(ctx) {
		return s.inner.Put(ctx, name, r)
	}
	if s.c.rng.chance(0.5) { // it comes through, and nobody hears
		if _, err := s.inner.Put(ctx, name, r); err != nil {
			return blob.Info{}, err
		}
	}
	return blob.Info{}, fmt.Errorf("put object %s: %w", name, errInjected)
}

func (s *store) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if s.wrong(ctx) {
		return nil, fmt.Errorf("get object %s: %w", name, errInjected)
	}
	return s.inner.Get(ctx, name, offset, length)
}

func (s *store) Stat(ctx context.Context, name string) (blob.Info, error) {
	if s.wrong(ctx) {
		return blob.Info{}, fmt.Errorf("stat object %s: %w", name, errInjected)
	}
	return s.inner.Stat(ctx, name)
}

func (s *store) List(ctx context.Context, prefix string) iter.Seq2[blob.Info, error] {
	return s.inner.List(ctx, prefix)
}

func (s *store) Delete(ctx context.Context, name string) error {
	if s.wrong(ctx) {
		return fmt.Errorf("delete object %s: %w", name, errInjected)
	}
	return s.inner.Delete(ctx, name)
}

func (s *store) Close() error { return nil }
