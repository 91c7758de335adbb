package match

import "slices"

// Every row can start a match, and testing each row against all earlier starts would be quadratic. Starts whose runs are in
// the same states have the same future, so they form a cohort, which is advanced once. Only their histories differ. These form
// a tree of nodes that point toward the present, and share the part after their cohorts merged. Reading a history compresses
// its path, as in a union-find structure, so overlapping matches also share the computation of their measures.

// start is the first row of some partial matches.
type start struct {
	row    int
	time   int64
	cohort *cohort // nil after its partial matches have ended
	node   *node   // before its first row
}

// cohort is a set of starts with the same runs.
type cohort struct {
	runs    []run    // in order of preference
	members []*start // can include ended starts
	live    int      // the number of the others
	tail    *node    // the present
	last    *node    // the only node that points to tail, if its spans can still grow
	bytes   int      // the estimated size of the history
	steady  int      // the number of recent rows that have only extended its single run
	parked  *parked  // nil unless it is in a band
}

// node is a point between two rows. It has an edge for each run at the next node.
type node struct {
	next  *node
	edges []edge
}

// edge contains the rows that a run has taken since a node, and the index of the run that it was there.
type edge struct {
	from int
	span *span
}

// span is a sequence of consecutive rows: those of one variable, or the concatenation of two spans.
type span struct {
	first, count int
	variable     int
	left, right  *span
	digests      []*digest // by measured reference, once they are computed
	tracked      []*digest // likewise by tracked reference, in the history of a band
}

// edgeBytes is the approximate memory of an edge with its span and its node.
const edgeBytes = 128

// join concatenates two spans, of which the first can be nil.
func join(a, b *span) *span {
	if a == nil {
		return b
	}
	return &span{first: a.first, count: a.count + b.count, left: a, right: b}
}

// each visits the spans of one variable in order.
func (s *span) each(visit func(*span)) {
	for ; s.left != nil; s = s.right {
		s.left.each(visit)
	}
	visit(s)
}

func newStart(row int, time int64) *start {
	s := &start{row: row, time: time, node: &node{}}
	s.cohort = &cohort{members: []*start{s}, live: 1, tail: s.node}
	return s
}

// record adds a row to the history, given the move that has produced each new run.
func (c *cohort) record(row int, moves []move) {
	repeats := c.last != nil && len(c.last.edges) == len(moves)
	for i := 0; repeats && i < len(moves); i++ {
		repeats = moves[i].from == i && moves[i].variable == c.last.edges[i].span.variable
	}
	if repeats {
		for _, e := range c.last.edges {
			e.span.count++
		}
		return
	}
	c.last, c.tail = c.tail, &node{}
	c.last.next, c.last.edges = c.tail, make([]edge, len(moves))
	for i, m := range moves {
		c.last.edges[i] = edge{m.from, &span{first: row, count: 1, variable: m.variable}}
	}
	c.bytes += len(moves) * edgeBytes
}

// merge returns the union of two cohorts with equal runs. The second has just recorded a row.
func merge(a, b *cohort) *cohort {
	b.last.next, b.tail = a.tail, a.tail
	if len(a.members) < len(b.members) {
		a, b = b, a
	}
	for _, s := range b.members {
		if s.cohort != nil {
			s.cohort, a.members = a, append(a.members, s)
		}
	}
	a.live, a.bytes, a.last = a.live+b.live, a.bytes+b.bytes, nil
	a.steady = min(a.steady, b.steady)
	if len(a.members) > 2*a.live {
		a.members = slices.DeleteFunc(a.members, func(s *start) bool { return s.cohort == nil })
	}
	return a
}

// history returns the rows of one of the start's runs, or nil if it has none yet.
func (s *start) history(run int) *span {
	path := make([]*node, 0, 8)
	for n := s.node; n.next != nil; n = n.next {
		path = append(path, n)
	}
	if s.cohort.last = nil; len(path) == 0 {
		return nil
	}
	for _, n := range slices.Backward(path[:len(path)-1]) {
		edges := make([]edge, len(n.next.edges))
		for i, later := range n.next.edges {
			earlier := n.edges[later.from]
			edges[i] = edge{earlier.from, join(earlier.span, later.span)}
		}
		n.next, n.edges = n.next.next, edges
	}
	if p := s.cohort.parked; p != nil && p.since.node.next != nil {
		return join(s.node.edges[run].span, p.since.history(0))
	}
	return s.node.edges[run].span
}

// end discards the partial matches of a start.
func (s *start) end() {
	if c := s.cohort; c != nil {
		c.bytes -= c.bytes / c.live
		if c.live--; c.live == 0 && c.parked != nil {
			c.parked.remove()
		}
		s.cohort, s.node = nil, nil
	}
}
