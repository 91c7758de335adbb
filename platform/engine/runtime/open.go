package runtime

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/messagetap"
	"github.com/weirstream/weir/platform/engine/runtime/barrier"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/local"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// prepare builds the chain, restores state and opens the operators, last first,
// so that whoever emits while opening finds its consumers open. A source emits only when it is
// polled, so it opens first: it then reports its lag while a sink waits for its system.
func (t *Task) prepare(ctx context.Context) error {
	stage := t.spec.Stage
	c := &chain{ctx: ctx, witness: messagetap.New(t.services.Clock), tracer: t.services.Tracer, spans: t.services.Spans}
	t.chain, c.restrictor.graph = c, t.spec.Job.Graph
	for i, e := range t.spec.Edges {
		edge, err := newOutEdge(e.Edge, e.Targets)
		if err != nil {
			return err
		}
		edge.heavy, edge.noWatermarks = t.heavy[i], e.NoWatermarks
		if w := t.services.Watermarks; w != nil && w.Peers > 0 && !e.Edge.Feedback && !e.NoWatermarks {
			edge.watermarks, edge.announced = w, element.MinTime
		}
		if edge.keyer != nil && t.spec.Job.NarrowKeys {
			edge.keyer.Narrow()
		}
		// The watermarks of a source or of a single task decide exactly which rows are late, so they are not delayed.
		if len(t.spec.Inputs) > 0 && stage.Parallelism >= len(e.Targets) && !e.Edge.Feedback {
			edge.pacer.interval = watermarkInterval(e.Targets, cap(yielding))
		}
		c.edges = append(c.edges, edge)
	}
	for i := range stage.Operators {
		spec := &stage.Operators[i]
		op, err := t.services.NewOperator(spec.Kind)
		if err != nil {
			return fmt.Errorf("operator %s: %w", spec.ID, err)
		}
		n := &node{chain: c, op: op, spec: spec, meter: t.meters[i], inputs: len(spec.Inputs), from: make([]operator.Operator, len(spec.Inputs))}
		if t.services.NewObserver != nil {
			n.observe = t.services.NewObserver(spec)
		}
		n.routes = make([][]route, max(len(spec.Outputs), 1))
		c.nodes = append(c.nodes, n)
	}
	if err := t.wireChain(); err != nil {
		return err
	}
	t.wireInputs()
	t.measureCapacity()
	var err error
	if t.cycle, err = newCycle(t); err != nil {
		return err
	}
	order := slices.Clone(c.nodes)
	if c.source != nil {
		slices.Reverse(order[1:])
	} else {
		slices.Reverse(order)
	}
	for _, n := range order {
		err := t.openNode(ctx, n)
		if err == nil && !t.spec.Job.Ephemeral {
			err = n.openNetChanges(t.spec.Job.InexactSinks)
		}
		if err != nil {
			return n.wrap(err)
		}
	}
	if err := c.link(); err != nil {
		return err
	}
	for _, e := range c.edges {
		e.refuse = c.nodes[e.spec.Operator].rejectOutput
	}
	t.advanceClock()
	t.restoring = t.chain.restore()
	return nil
}

// wireChain connects outputs to the chain's operators and to edges.
func (t *Task) wireChain() error {
	c := t.chain
	inputs := 0
	for _, in := range t.spec.Inputs {
		inputs = max(inputs, in+1)
	}
	c.heads = make([][]route, inputs)
	for _, n := range c.nodes {
		for input, up := range n.spec.Upstream {
			r := route{node: n, input: input}
			switch {
			case up.Operator < 0 && up.Output < inputs:
				c.heads[up.Output] = append(c.heads[up.Output], r)
			case up.Operator >= 0 && up.Operator < len(c.nodes) && up.Output < len(c.nodes[up.Operator].routes):
				from := c.nodes[up.Operator]
				from.routes[up.Output] = append(from.routes[up.Output], r)
				n.from[input] = from.op
			default:
				return fmt.Errorf("operator %s: input %d is not connected", n.spec.ID, input)
			}
		}
	}
	for _, edge := range c.edges {
		from := c.nodes[edge.spec.Operator]
		if edge.spec.Output >= len(from.routes) {
			return fmt.Errorf("operator %s has no output %d", from.spec.ID, edge.spec.Output)
		}
		from.routes[edge.spec.Output] = append(from.routes[edge.spec.Output], route{edge: edge})
	}
	if src, ok := c.nodes[0].op.(operator.Source); ok {
		c.source = src
	}
	for i, h := range c.heads {
		if len(h) == 0 {
			return fmt.Errorf("stage %s: no operator reads input %d", t.spec.Stage.Name, i)
		}
	}
	return nil
}

func (t *Task) wireInputs() {
	n := len(t.spec.Inputs)
	t.aligner = barrier.New(n)
	t.held = make([][]local.Message, n)
	t.local = make([]int, n)
	t.open = make([]int, len(t.chain.heads))
	for c, in := range t.spec.Inputs {
		t.local[c] = t.open[in]
		t.open[in]++
	}
	for _, channels := range t.open {
		t.merger = append(t.merger, element.NewMerger(channels))
	}
}

// openNode restores an operator's state and opens it.
func (t *Task) openNode(ctx context.Context, n *node) error {
	parallelism := t.spec.Stage.Parallelism
	groups := GroupsOf(t.id.Index, parallelism)
	inputs, err := Schemas(n.spec.Inputs)
	if err != nil {
		return err
	}
	outputs, err := Schemas(n.spec.Outputs)
	if err != nil {
		return err
	}
	n.memory = t.services.Memory.Child(memory.Operator, n.spec.ID, 0)
	if Keyed(n.spec) {
		if n.state, err = t.services.NewState(n.spec, groups); err != nil {
			return fmt.Errorf("restore state: %w", err)
		}
		n.budgeted, _ = n.state.(state.Budgeted)
		n.startSlowly()
	}
	items, checkpoint, err := t.services.Items(n.spec, t.id.Index, parallelism)
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	t.clock = max(t.clock, restoredClock(items))
	if err := n.restoreFloors(items); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	if err := t.restoreOmissions(n); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	items, n.feedback = takeFeedback(items)
	id := operator.Identity{
		Pipeline: t.spec.Job.Pipeline, PipelineUID: t.spec.Job.PipelineUID, Born: t.spec.Job.Born,
		Operator: n.spec.ID, Task: t.id.Index, Parallelism: parallelism,
		Attempt: t.spec.Job.Attempt, FirstGroup: groups.First, LastGroup: groups.Last,
	}
	n.refused = n.chain.lettersOf(n, id)
	about := &operator.Context{
		Identity: id,
		Config:   n.spec.Config, Inputs: inputs, Outputs: outputs, Key: n.spec.Key, Upstream: n.from,
		State: n.state, Shapes: n.spec.State, Restored: items, RestoredFrom: checkpoint, Doubt: t.spec.Job.Doubt, Trial: t.spec.Job.Trial, DeadLetters: t.spec.Job.DeadLetters,
		PreviousConfig: t.spec.Job.PreviousConfigs[n.spec.ID], FeedsFinalResult: t.spec.Job.FeedsFinalResult[n.spec.ID], Resyncs: t.spec.Job.Resyncs[n.spec.ID],

		Output: n, Refuse: n.refuse, RefusePermanently: n.refusePermanently,
		RetractableErrors: n.spec.RetractableErrors, NarrowKeys: t.spec.Job.NarrowKeys,
		Log:      t.services.Log.With("operator", n.spec.ID, "task", t.id.Index),
		Clock:    func() int64 { return max(t.clock, sinceMicros(t.services.Clock())) },
		Wake:     t.signal,
		Fail:     t.fail,
		Lifetime: ctx,
		Published: func(checkpoint uint64) {
			t.events.Published(t.id, n.spec.ID, checkpoint)
		},
		Crowded: t.crowded,
		Meter:   n.meter,
		Witness: n.chain.witness,
		Tracer:  n.chain.tracer,

		Watermarks:  t.services.Watermarks,
		Scope:       t.services.Scope,
		Checkpoints: t.services.Checkpoints,
		OutputStore: t.services.OutputStore, RetainedOutput: t.services.RetainedOutput, Revision: t.services.Revision,
		Memory:    n.memory,
		SpillDir:  t.services.SpillDir,
		CatchesUp: t.spec.Job.CatchesUp, LoadsBroadcast: t.spec.Job.LoadsBroadcast[n.spec.ID],
		Ephemeral: t.spec.Job.Ephemeral, RepeatableInput: t.spec.Job.RepeatableInput[n.spec.ID],

		ChecksLaterOutput: t.spec.Job.ChecksLaterOutput,
	}
	n.about, n.hooks, n.lastBarrier = about, hooksOf(n.op), checkpoint
	if n.state != nil {
		state.CountIO(n.state, n.stateMonitor(about, t.capacity))
	}
	if n.flusher != nil {
		n.chain.flushers = append(n.chain.flushers, n)
	}
	return n.op.Open(about)
}

// takeFeedback parts what was on its way round a cycle from the operator's own items.
func takeFeedback(items []snapshot.Item) (own, feedback []snapshot.Item) {
	for _, it := range items {
		if it.Kind == ItemFeedback {
			feedback = append(feedback, it)
		} else {
			own = append(own, it)
		}
	}
	return own, feedback
}

// Keyed says whether an operator owns keyed state.
func Keyed(op *jobgraph.Operator) bool {
	return len(op.Key) > 0 && len(op.Key[0]) > 0 || op.Broadcasts()
}

// WakeSource makes a source task check again whether it is paused. It can be called from any goroutine.
func (t *Task) WakeSource() {
	if len(t.spec.Inputs) == 0 {
		t.signal()
	}
}

func (t *Task) signal() {
	select {
	case t.wake <- struct{}{}:
		t.interrupt()
	default:
	}
}

func (t *Task) interrupt() {
	select {
	case t.interrupts <- struct{}{}:
	default:
	}
}

func (t *Task) fail(err error) {
	select {
	case t.failure <- err:
		t.interrupt()
	default:
	}
}
