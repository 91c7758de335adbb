package expr

// Volatile reports whether the node itself is a call that can return a different value each time, even within one batch.
// The current time and the watermark are not deterministic either, but they are the same for a whole batch.
func (n *Node) Volatile() bool {
	own := Node{Op: n.Op, Name: n.Name, Varies: n.Varies}
	return !own.Pure() && !own.isClock() && n.Name != CurrentWatermark
}

// Walk calls visit for the node and all its descendants. The node can be nil.
func (n *Node) Walk(visit func(*Node)) {
	if n == nil {
		return
	}
	visit(n)
	for _, a := range n.Args {
		a.Walk(visit)
	}
}

// copiedCall evaluates the copies of a volatile call. The first copy that a row reaches computes the value for all of them.
type copiedCall struct {
	call    *unit
	out     Vector
	turn    uint64
	done    []bool // by row
	missing []int32
}

// copyOfCall returns a unit for a node whose CopyOf is set.
func (p *Program) copyOfCall(n *Node) (*unit, error) {
	key := [2]int{n.CopyOf, p.identities.Of(n)}
	c := p.copied[key]
	if c == nil {
		original := *n
		original.CopyOf = 0
		call, err := p.compile(&original, true)
		if err != nil {
			return nil, err
		}
		c = &copiedCall{call: call}
		p.copied[key] = c
	}
	return &unit{node: n, args: c.call.args, storage: c.call.storage, view: true, run: c.run}, nil
}

func (c *copiedCall) run(e *Eval, u *unit, sel []int32) {
	if c.turn != e.turn {
		c.turn, c.done = e.turn, room(c.done, e.rows)
		clear(c.done)
		c.out.grow(u.storage, e.rows)
		c.out.allValid(e.rows)
	}
	c.missing = c.missing[:0]
	e.each(sel, func(row int32) {
		if !c.done[row] {
			c.done[row], c.missing = true, append(c.missing, row)
		}
	})
	if len(c.missing) > 0 {
		v := e.value(c.call, c.missing)
		for _, row := range c.missing {
			if c.out.copyRow(u.storage, v, row); v.Null(row) {
				c.out.setNull(row)
			}
		}
	}
	u.out = c.out
}
