package runtime

// inTransaction reports whether barriers have to wait. The source is then polled even if it is paused, because the
// pause only ends with a checkpoint.
func (c *chain) inTransaction() bool {
	return c.source != nil && c.source.InTransaction()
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
