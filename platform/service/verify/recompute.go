package verify

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/largerow"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/service/spool"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

var discardLog = slog.New(slog.DiscardHandler)

// recompute adds the expected rows of a result to a spool, and returns the number of rows that it could not compute.
// It can add a doubt to the target.
func (e *execution) recompute(t *Target, into *packedSpool) (rejected int, err error) {
	r := &recomputation{execution: e, target: t, added: map[string]operator.Operator{}, streams: map[physical.Port]stream{}, origins: map[partition]int64{}}
	defer func() {
		for _, s := range r.spools {
			s.Close()
		}
	}()
	r.build(e.plan.Node(t.Operator), into)
	if err := r.run(); err != nil {
		return 0, err
	}
	for _, s := range r.ties {
		if err := s.Each(func(g *spool.Group) error {
			if g.Ambiguous || g.Rows[expected].Len() > 1 {
				t.doubt(dependsOn(registry.ArrivalOrder))
			}
			return nil
		}); err != nil {
			return 0, err
		}
	}
	return r.rejected, nil
}

func (r *recomputation) run() (err error) {
	job := runtime.Job{Pipeline: r.job.Namespace + "/" + r.job.Name, PipelineUID: r.job.UID, Born: r.job.Born, Attempt: 1, Ephemeral: true}
	g := *r.job.Graph
	g.Stages, g.Edges = []jobgraph.Stage{r.stage}, nil
	direct, err := runtime.NewDirect(r.Context, job, &g, runtime.Services{
		Log: discardLog, Clock: func() time.Time { return time.UnixMicro(r.clock()) }, Memory: r.Account, SpillDir: r.SpillDir,
		NewOperator: r.newOperator, NewState: r.newState,
		Items: func(*jobgraph.Operator, int, int) ([]snapshot.Item, uint64, error) { return nil, 0, nil },
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, direct.Close()) }()
	if err := direct.Resume(); err != nil {
		return err
	}
	if err := r.read(job, direct); err != nil {
		return err
	}
	for _, n := range r.roots {
		if r.target.Timed && !hasEnded(r.progress[n.Stored.ID]) {
			continue
		}
		if err := direct.End(n.Stored.ID); err != nil {
			return err
		}
	}
	for _, g := range r.gates {
		if err := cmp.Or(g.Watermark(0, element.Watermark{Time: g.limit}), direct.Clock()); err != nil {
			return err
		}
	}
	return nil
}

func hasEnded(p source.Progress) bool {
	return len(p.Splits) > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(p.Splits)), func(b source.Bound) bool { return !b.Ended })
}

func (r *recomputation) clock() int64 { return r.manifest.Meta.TakenMicros }

func (r *recomputation) newOperator(kind string) (operator.Operator, error) {
	if op, ok := r.added[kind]; ok {
		return op, nil
	}
	return r.NewOperator(kind)
}

func (r *recomputation) newState(o *jobgraph.Operator, _ runtime.Groups) (state.Backend, error) {
	descriptors, err := registry.States(o)
	if err != nil {
		return nil, err
	}
	return r.NewState(o.Backend, state.Options{Descriptors: descriptors, Memory: r.Account})
}

// read feeds the job with the input up to the checkpoint.
func (r *recomputation) read(job runtime.Job, direct *runtime.Direct) (err error) {
	var sources []*source.Operator
	defer func() {
		for _, s := range sources {
			err = errors.Join(err, s.Close())
		}
	}()
	for _, n := range r.roots {
		if to := direct.Source(n.Stored.ID); n.Kind == source.Kind {
			sources = append(sources, source.New(source.Deps{Open: r.OpenSource, Replayed: true}))
			err = r.openSource(sources[len(sources)-1], job, n.Stored, to)
		} else {
			err = r.readTable(n, to)
		}
		if err != nil {
			return fmt.Errorf("source %s: %w", n.Title(), err)
		}
	}
	advance := func(recordTime int64) error {
		r.readAfter = max(recordTime, job.Born)
		return nil
	}
	if err := source.Replay(sources, advance, func(string) error { return nil }); err != nil {
		return err
	}
	for _, s := range sources {
		at, err := s.Barrier(element.Barrier{})
		if err != nil {
			return err
		}
		if reached, err := source.ProgressOf(at.Items); err != nil || reached.Hold != connector.AtHold {
			return cmp.Or(err, errors.New("a source could not stop at the position of the checkpoint"))
		}
	}
	return nil
}

func (r *recomputation) openSource(s *source.Operator, job runtime.Job, o *jobgraph.Operator, to operator.Output) error {
	if loss := r.progress[o.ID].Loss; loss != "" {
		return fmt.Errorf("the pipeline has skipped input: %s", loss)
	}
	bounded, tracker := *o, originTracker{Output: to, job: r}
	if err := physical.Edit(&bounded, func(c *source.Config) error {
		tracker.maxAhead = c.MaxAheadMs * 1000
		c.Until = &source.Until{Source: o.ID, Complete: true}
		return sourcebound.Move(c, r.progress)
	}); err != nil {
		return err
	}
	outputs, err := runtime.Schemas(o.Outputs)
	if err != nil {
		return err
	}
	return s.Open(&operator.Context{
		Identity: operator.Identity{Pipeline: job.Pipeline, PipelineUID: job.PipelineUID, Born: job.Born, Operator: o.ID, Parallelism: 1, Attempt: job.Attempt},
		Config:   bounded.Config, Outputs: outputs, Output: tracker, Log: discardLog, Clock: r.clock,
		Wake: func() {}, Fail: r.Cancel, Lifetime: r.Context, Meter: &operator.Meter{}, Memory: r.Account,
	})
}

// partition is a sequence of records with a defined order.
type partition struct {
	topic  string
	number int32
}

// originTracker records the partition of each batch that a source emits, and detects rows that the pipeline may have
// rejected because their event time was in the future.
type originTracker struct {
	operator.Output
	job      *recomputation
	maxAhead int64 // microseconds; 0 means no limit
}

func (t originTracker) Emit(output int, b *batch.Batch) error {
	r := t.job
	if r.origin = 0; b.Origin != nil {
		from := partition{b.Origin.Topic, b.Origin.Partition}
		if r.origins[from] == 0 {
			r.origins[from] = int64(len(r.origins) + 1)
		}
		r.origin = r.origins[from]
	}
	for i := 0; t.maxAhead > 0 && output == source.Rows && r.target.Doubt == "" && i < b.Len(); i++ {
		if b.Time(b.Row(i)) > r.readAfter+t.maxAhead {
			r.target.doubt(dependsOn("which rows were too far in the future when they were read"))
		}
	}
	return t.Output.Emit(output, b)
}

// readTable emits the rows that a node has stored in the checkpoint.
func (r *recomputation) readTable(n *physical.Node, to operator.Output) error {
	columns := inputOf(n)
	format, rows := packed.NewWithSignedZero(columns), batch.NewBuilder(columns)
	parts := largerow.Assembler{ValueState: n.State[0].Name}
	if err := r.readState(n, func(e state.Entry) error {
		row, complete := parts.Add(&e)
		if !complete {
			return nil
		}
		if err := format.Read(row, rows.Rows, 0); err != nil {
			return err
		}
		rows.EndRow(batch.NoTime)
		return flushIfFull(to, rows)
	}); err != nil {
		return err
	}
	return operator.Flush(to, rows)
}
