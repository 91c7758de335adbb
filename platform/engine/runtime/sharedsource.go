package runtime

import "github.com/weirstream/weir/platform/engine/operator"

// transactionalSource is a source that reads whole transactions, also on behalf of other sources in its stage.
type transactionalSource interface {
	// Lead is called with the other operators of the stage when all are open. Only the first source is polled.
	Lead(others []operator.Operator) error
	// InTransaction reports whether only a part of a transaction has been emitted.
	InTransaction() bool
}

// lead starts a source that reads for the other sources of its stage.
func (c *chain) lead() error {
	s, ok := c.source.(transactionalSource)
	if !ok {
		return nil
	}
	var others []operator.Operator
	for _, n := range c.nodes[1:] {
		others = append(others, n.op)
	}
	if err := s.Lead(others); err != nil {
		return c.nodes[0].wrap(err)
	}
	return nil
}

// inTransaction reports whether barriers have to wait. The source is then polled even if it is paused, because the
// pause only ends with a checkpoint.
func (c *chain) inTransaction() bool {
	s, ok := c.source.(transactionalSource)
	return ok && s.InTransaction()
}

// completeDelayed injects the barrier that has waited for the end of a transaction. Only one checkpoint is in flight.
func (t *Task) completeDelayed() error {
	b := t.delayed
	if b == nil || t.chain.inTransaction() {
		return nil
	}
	t.delayed = nil
	return t.onTrigger(*b)
}
