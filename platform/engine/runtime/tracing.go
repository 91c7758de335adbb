package runtime

import (
	"strconv"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
)

// follow handles a batch of a record that somebody follows. What the operator emits meanwhile is the record's too: so
// the trace goes on from one operator to the next, and from task to task. It ends where rows are kept, as in a window.
func (r *route) follow(b *batch.Batch) error {
	n, c := r.node, r.node.chain
	outer := c.trace
	defer func() { c.trace = outer }()
	if g, ok := n.op.(operator.Gatherer); ok { // what it has kept is of others
		c.trace = trace.Context{}
		if err := g.Flush(); err != nil {
			b.Release()
			return n.wrap(err)
		}
	}
	b = b.View()
	var span *trace.Span
	if kind, told := c.spans[n.spec.Kind]; told && c.tracer != nil {
		span = c.tracer.Begin(b.Trace, kind, n.spec.ID).Say("weir.pipeline", n.about.Pipeline).Say("weir.task", strconv.Itoa(n.about.Task))
		b.Trace = span.Of()
	}
	c.trace = b.Trace
	err := n.op.Process(r.input, b)
	span.End(err)
	if err != nil {
		return n.wrap(err)
	}
	return nil
}
