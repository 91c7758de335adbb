package model

// choices enumerates the paths through a deterministic computation, which runs once for each path.
type choices struct {
	path []choice
	next int
}

type choice struct{ taken, options int }

// choose returns one of the integers from 0 to options-1.
func (c *choices) choose(options int) int {
	if c.next == len(c.path) {
		c.path = append(c.path, choice{0, options})
	}
	c.next++
	return c.path[c.next-1].taken
}

// either returns true, and false on a later path.
func (c *choices) either() bool { return c.choose(2) == 0 }

// advance selects the next path, and reports whether there is one.
func (c *choices) advance() bool {
	for c.next = 0; len(c.path) > 0; c.path = c.path[:len(c.path)-1] {
		if last := &c.path[len(c.path)-1]; last.taken+1 < last.options {
			last.taken++
			return true
		}
	}
	return false
}
