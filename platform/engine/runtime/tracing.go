package runtime

import (
	"strconv"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/record/batch"
)

// follow handles the batch of a traced record. The operator's output during the call belongs to the same trace, which thus
// continues across operators and tasks. It ends where rows are stored, as in a window.
func (r *route) follow(b *batch.Batch) error {
	n, c := r.node, r.node.chain
	outer := c.trace
	defer func() { c.trace = outer }()
	if n.flusher != nil { // its buffered rows belong to other records
		c.trace = trace.Context{}
		if err := n.flusher.Flush(); err != nil {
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
