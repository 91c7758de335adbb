package verify

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// recomputation is a job that computes one result from the input up to a checkpoint. It runs in one goroutine.
type recomputation struct {
	*execution
	target  *Target
	stage   jobgraph.Stage
	added   map[string]operator.Operator // the operators of this package, by their generated kinds
	streams map[physical.Port]stream
	roots   []*physical.Node
	gates   []*gate // producers first
	spools  []*packedSpool
	// ties contains the inputs of operators whose result is undefined if a key has several rows.
	ties []*packedSpool

	origins   map[partition]int64
	origin    int64 // of the batch that a source is emitting
	readAfter int64 // the earliest time at which the pipeline can have read that batch
	rejected  int
}

// stream is the output of an operator of a recomputation.
type stream struct {
	jobgraph.Port
	updating bool
}

// build adds the operators that compute a result, and passes their output to a spool.
func (r *recomputation) build(result *physical.Node, into *packedSpool) {
	r.place(jobgraph.Operator{ID: "verify.rejected", Outputs: []string{deadletter.Schema.String()}})
	for _, n := range upstream(result) {
		if n == result {
			r.collect(r.streams[n.Producers[0]], into, r.keepsOrder(n))
		} else {
			r.addNode(n)
		}
	}
}

func (r *recomputation) addNode(n *physical.Node) {
	o, facts, folds := *n.Stored, registry.FactsOf(n.Stored), !r.target.Timed && !r.target.Ordered
	o.Upstream = nil
	var inputs []stream
	for _, from := range n.Producers {
		inputs = append(inputs, r.streams[from])
	}
	updating := n.Output(0).Changelog
	switch batchForm, hasBatchForm := registry.BatchForm(&o); {
	case n.Kind == source.Kind, isCheckpointedTable(n):
		r.roots, o.Inputs, inputs, updating = append(r.roots, n), nil, nil, updating && n.Kind == source.Kind
	case registry.Of(n.Kind).Lineage == registry.Unchanged:
		r.streams[physical.Port{Node: n}] = inputs[0]
		return
	case hasBatchForm && folds:
		for i := range inputs {
			inputs[i] = r.fold(inputs[i])
		}
		o, updating = batchForm, false
	case facts.Projection, facts.MergesInputs:
		updating = updating && (slices.ContainsFunc(inputs, func(s stream) bool { return s.updating }) || !n.Inputs[0].Changelog)
	case facts.StoresTable:
		r.findTies(n, inputs[0], n.Key[0], true)
	case registry.TieColumns(&o) != nil:
		r.findTies(n, inputs[0], registry.TieColumns(&o), false)
	}
	for _, in := range inputs {
		if limit, ok := r.watermarks[o.ID]; ok && r.target.Timed {
			r.gates = append(r.gates, &gate{limit: limit})
			in = r.attach(in, r.gates[len(r.gates)-1])
		}
		o.Upstream = append(o.Upstream, in.Port)
	}
	at := r.place(o)
	for output := range o.Outputs {
		out := stream{jobgraph.Port{Operator: at, Output: output}, updating}
		if output == 0 && facts.StoresTable && folds {
			out = r.fold(out)
		}
		r.streams[physical.Port{Node: n, Output: output}] = out
	}
}

// place appends an operator, and returns its index.
func (r *recomputation) place(o jobgraph.Operator) int {
	at := len(r.stage.Operators)
	r.stage.Operators = append(r.stage.Operators, o)
	if output := slices.Index(o.Outputs, deadletter.Schema.String()); output >= 0 {
		r.attach(stream{Port: jobgraph.Port{Operator: at, Output: output}}, &consumer{consume: r.countRejected})
	}
	return at
}

// attach appends an operator of this package, and returns its output.
func (r *recomputation) attach(in stream, op operator.Operator) stream {
	id := "verify." + strconv.Itoa(len(r.added))
	o := jobgraph.Operator{ID: id, Kind: id, Inputs: []string{r.columnsOf(in).String()}, Upstream: []jobgraph.Port{in.Port}}
	if _, consumes := op.(*consumer); !consumes {
		o.Outputs = o.Inputs
	}
	r.added[id] = op
	return stream{jobgraph.Port{Operator: r.place(o)}, in.updating}
}

func (r *recomputation) columnsOf(s stream) *schema.Schema {
	return schema.MustParse(r.stage.Operators[s.Operator].Outputs[s.Output])
}

func (r *recomputation) spoolFor(in stream, key []string, upserts bool) *packedSpool {
	s := newSpool(r.SpillContext(), r.columnsOf(in), key, upserts)
	r.spools = append(r.spools, s)
	return s
}

// fold returns the current rows of a stream.
func (r *recomputation) fold(in stream) stream {
	if !in.updating {
		return in
	}
	s := r.spoolFor(in, r.columnsOf(in).Names(), false)
	s.rows.format = packed.NewWithSignedZero(s.rows.schema) // expressions can distinguish the zeros
	return stream{Port: r.attach(in, &fold{spool: s}).Port}
}

func (r *recomputation) findTies(n *physical.Node, in stream, key []string, upserts bool) {
	// The last row of each key is also defined if all rows of the key come from one partition.
	if !in.updating && r.keepsOrder(n) && slices.Contains(registry.FactsOf(n.Stored).Nondeterminism, registry.LastRowOfKey) {
		upserts = true
	}
	s := r.spoolFor(in, key, upserts)
	r.ties = append(r.ties, s)
	r.collect(in, s, r.keepsOrder(n))
}

func (r *recomputation) collect(in stream, into *packedSpool, ordered bool) {
	r.attach(in, &consumer{consume: func(b *batch.Batch) error {
		if ordered {
			return into.add(b, expected, r.origin)
		}
		return into.add(b, expected, 0)
	}})
}

// keepsOrder reports whether a node of the pipeline receives the rows of each source partition in their order.
func (r *recomputation) keepsOrder(n *physical.Node) bool {
	if forwardedSource(n) == nil {
		return false
	}
	g := r.plan.Graph
	return !slices.ContainsFunc(upstream(n), func(u *physical.Node) bool {
		stage, _, _ := g.Operator(u.Stored.ID)
		return g.Stages[stage].Parallelism > 1 && slices.ContainsFunc(g.Edges, func(e jobgraph.Edge) bool { return e.To == stage && e.Partitioning == jobgraph.Rebalance })
	})
}

// countRejected counts dead letters. Only sources and built-in expressions are certain to reject the same rows each time.
func (r *recomputation) countRejected(b *batch.Batch) error {
	defer b.Release()
	r.rejected += b.Len()
	operators := &b.Columns[deadletter.Schema.Index("operator")]
	for i := 0; i < b.Len() && r.target.Doubt == ""; i++ {
		n := r.plan.Node(string(operators.BytesAt(b.Row(i))))
		if n == nil || n.Kind != source.Kind && (len(n.State) > 0 || registry.Of(n.Kind).Origin == registry.Internal) {
			r.target.doubt("the recomputation rejected rows that the pipeline may have accepted")
		}
	}
	return nil
}
