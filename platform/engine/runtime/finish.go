package runtime

import "slices"

// unfinished reports whether the operator still has output to produce without further input.
func (n *node) unfinished() bool {
	s := n.status()
	return s.Unfinished || s.AwaitsTimers
}

// wake lets operators handle the results of their external calls, and ends those that were waiting only for these.
func (c *chain) wake() error {
	for _, n := range c.nodes {
		if n.async != nil {
			if err := n.async.Woken(); err != nil {
				return n.wrap(err)
			}
		}
		if n.finishing && !n.unfinished() {
			n.finishing = false
			if err := c.endNode(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// reportEnd announces the end of the task once its inputs have ended and its operators have finished.
func (t *Task) reportEnd() {
	if t.ended && !t.endReported && !slices.ContainsFunc(t.chain.nodes, func(n *node) bool { return n.finishing }) {
		t.endReported = true
		t.events.Ended(t.id)
	}
}

// finish waits until no operator has an external call outstanding, so that a step's output does not depend on timing.
func (d *Direct) finish() error {
	t := d.task
	for slices.ContainsFunc(t.chain.nodes, func(n *node) bool { return n.status().Unfinished }) {
		select {
		case <-t.wake:
		case <-t.chain.ctx.Done():
			return t.chain.ctx.Err()
		}
		if err := t.chain.wake(); err != nil {
			return err
		}
	}
	return nil
}
