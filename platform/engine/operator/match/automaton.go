package match

import "slices"

// run is the state of a partial match: everything on which its future depends.
type run struct {
	element int       // the pattern element of its last row, or -1 before its first row
	count   int       // rows of that element
	digests []*digest // by tracked reference
}

// move is a way in which a run takes the current row.
type move struct {
	run          // afterward, but without its digests
	from     int // the index of the run in its cohort
	variable int
}

// skipped is the variable of the rows that follow a complete match while it waits for the end of Within.
const skipped = 0xff

// waiting reports whether a run has completed the pattern, and only requires that no row matches the absent variable.
func (o *Operator) waiting(r *run) bool { return r.element == len(o.config.Pattern) }

// walk is a traversal of the elements that can be reached without taking a row.
type walk struct {
	visited []uint64 // by element: the number of the last traversal that reached it
	number  uint64
}

// reach visits the variables from an element on, in order of preference. visit returns whether the variable can be skipped.
// reach returns whether it reached the end of the pattern.
func (o *Operator) reach(from int, visit func(at int, e *Element) (skippable bool)) bool {
	if o.walk.visited == nil {
		o.walk.visited = make([]uint64, len(o.config.Pattern))
	}
	o.walk.number++
	return o.reachFrom(from, visit)
}

func (o *Operator) reachFrom(at int, visit func(int, *Element) bool) (end bool) {
	if at == len(o.config.Pattern) {
		return true
	}
	if o.walk.visited[at] == o.walk.number {
		return false
	}
	o.walk.visited[at] = o.walk.number
	e := &o.config.Pattern[at]
	if e.Reluctant && e.Least == 0 {
		end = o.reachFrom(at+1, visit)
		visit(at, e)
		return end
	}
	if e.Variable != Branch {
		return visit(at, e) && o.reachFrom(at+1, visit)
	}
	for _, next := range e.Next {
		end = o.reachFrom(next, visit) || end
	}
	return end
}

// follow appends the moves of a run, in order of preference.
func (o *Operator) follow(moves []move, r *run, from int) []move {
	var known, results [MaxVariables]bool
	fits := func(variable int) bool {
		if !known[variable] {
			known[variable], results[variable] = true, o.fits(r, variable)
		}
		return results[variable]
	}
	if o.waiting(r) {
		if fits(*o.config.Absent) {
			return moves
		}
		return append(moves, move{run{element: r.element}, from, skipped})
	}
	var reluctant []move
	if r.element >= 0 {
		e, before := &o.config.Pattern[r.element], len(moves)
		if (e.Most == 0 || r.count < e.Most) && fits(e.Variable) {
			count := min(r.count+1, max(e.Least, e.Most, 1)) // higher counts are equivalent
			moves = append(moves, move{run{element: r.element, count: count}, from, e.Variable})
		}
		// As in Flink, a row that matches a greedy variable never starts the next element, even if the variable is full.
		if r.count < e.Least || e.Greedy && fits(e.Variable) {
			return moves
		}
		if e.Reluctant {
			moves, reluctant = moves[:before], slices.Clone(moves[before:])
		}
	}
	o.reach(r.element+1, func(at int, e *Element) bool {
		if fits(e.Variable) {
			moves = append(moves, move{run{element: at, count: 1}, from, e.Variable})
		}
		return e.Least == 0 && (!e.Greedy || !fits(e.Variable))
	})
	return append(moves, reluctant...)
}

// complete reports whether the pattern can end with the run's last row.
func (o *Operator) complete(r *run) bool {
	return !o.waiting(r) && r.count >= o.config.Pattern[r.element].Least && o.reach(r.element+1, func(_ int, e *Element) bool { return e.Least == 0 })
}
