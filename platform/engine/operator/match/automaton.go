package match

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

// step advances all runs by one row, and starts a new run with it. Runs stay ordered by their start, and then by preference.
func (o *Operator) step(b *batch.Batch, row int, live []run) ([]run, error) {
	live, err := o.expire(b, o.timeAt(b, row)-1, live)
	if err != nil {
		return nil, err
	}
	var next, done []run
	o.failure = ""
	for _, r := range append(live, run{start: row, element: -1}) {
		switch {
		case len(r.taken) >= MaxRows:
		case o.waiting(&r):
			if !o.fits(b, &r, *o.config.Absent) {
				next = append(next, r.with(skipped, r.element, 0))
			}
		default:
			for _, n := range o.follow(b, &r) {
				switch {
				case !o.complete(&n):
					next = append(next, n)
				case o.config.Absent == nil:
					done = append(done, n)
				default:
					n.element, n.count = len(o.config.Pattern), 0
					next = append(next, n)
				}
			}
		}
	}
	if o.failure != "" {
		if err := o.ctx.Refuse("DEFINE condition: "+o.failure, b, row); err != nil {
			return nil, err
		}
	}
	if o.memoryless {
		next = o.merged(next)
	}
	if len(next) > MaxRuns {
		return nil, &native.RowError{Permanent: true, Text: fmt.Sprintf("MATCH_RECOGNIZE has more than %d partial matches for one key; make the conditions "+
			"of the variables mutually exclusive, or add WITHIN", MaxRuns)}
	}
	return o.finish(b, next, done)
}

// merged keeps only the preferred one of the runs that have the same start and state. If a match rules out all other runs and
// no run can time out, the start does not matter, because the earliest run completes whenever a later one would.
func (o *Operator) merged(runs []run) []run {
	earliestWins := o.config.Skip == PastLastRow && o.config.Within == 0
	seen := map[[3]int]bool{}
	return without(runs, func(r run) bool {
		if !o.waiting(&r) && o.config.Pattern[r.element].Most == 0 {
			r.count = min(r.count, o.config.Pattern[r.element].Least)
		}
		key := [3]int{r.start, r.element, r.count}
		if earliestWins {
			key[0] = 0
		}
		duplicate := seen[key]
		seen[key] = true
		return duplicate
	})
}

func (o *Operator) timeAt(b *batch.Batch, row int) int64 { return b.Columns[o.time].IntAt(row) }

// waiting reports whether a run has completed the pattern, and only requires that no row matches the absent variable.
func (o *Operator) waiting(r *run) bool { return r.element == len(o.config.Pattern) }

// deadline is the last time at which a row can join a run.
func (o *Operator) deadline(b *batch.Batch, r *run) int64 {
	return o.timeAt(b, r.start) + o.config.Within - 1
}

// expire ends the runs whose deadline is at or before a time. Of the runs with the same start, it emits the preferred one
// that is waiting, or else, with Timeouts, the preferred partial match.
func (o *Operator) expire(b *batch.Batch, passed int64, live []run) ([]run, error) {
	for o.config.Within > 0 && len(live) > 0 && o.deadline(b, &live[0]) <= passed {
		n := 1
		for n < len(live) && live[n].start == live[0].start {
			n++
		}
		complete := slices.IndexFunc(live[:n], func(r run) bool { return o.waiting(&r) })
		result := live[max(complete, 0)]
		result.taken, result.expired = result.withoutSkipped(), true
		live = live[n:]
		var err error
		if complete >= 0 {
			live, err = o.finish(b, live, []run{result})
		} else if o.config.Timeouts {
			err = o.emit(b, &result)
		}
		if err != nil {
			return nil, err
		}
	}
	return live, nil
}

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

// follow returns the ways in which a run can take the next row.
func (o *Operator) follow(b *batch.Batch, r *run) []run {
	var known, results [MaxVariables]bool
	fits := func(variable int) bool {
		if !known[variable] {
			known[variable], results[variable] = true, o.fits(b, r, variable)
		}
		return results[variable]
	}
	var out, reluctant []run
	if r.element >= 0 {
		e := &o.config.Pattern[r.element]
		if (e.Most == 0 || r.count < e.Most) && fits(e.Variable) {
			out = append(out, r.with(e.Variable, r.element, r.count+1))
		}
		// As in Flink, a row that matches a greedy variable never starts the next element, even if the variable is full.
		if r.count < e.Least || e.Greedy && fits(e.Variable) {
			return out
		}
		if e.Reluctant {
			out, reluctant = nil, out
		}
	}
	o.reach(r.element+1, func(at int, e *Element) bool {
		if fits(e.Variable) {
			out = append(out, r.with(e.Variable, at, 1))
		}
		return e.Least == 0 && (!e.Greedy || !fits(e.Variable))
	})
	return append(out, reluctant...)
}

// complete reports whether the pattern can end with the run's last row.
func (o *Operator) complete(r *run) bool {
	return r.count >= o.config.Pattern[r.element].Least && o.reach(r.element+1, func(_ int, e *Element) bool { return e.Least == 0 })
}

// finish emits complete matches, starting with the earliest, and drops the runs that they rule out.
func (o *Operator) finish(b *batch.Batch, live, done []run) ([]run, error) {
	for len(done) > 0 {
		first := 0
		for i := range done {
			if done[i].start < done[first].start {
				first = i
			}
		}
		m := done[first]
		if err := o.emit(b, &m); err != nil {
			return nil, err
		}
		from, only := o.skip(&m)
		if from == m.start && !only {
			return nil, errSkip{}
		}
		out := func(r run) bool { return r.start < from && !only || only && r.start == m.start }
		live, done = without(live, out), without(done, out)
	}
	return live, nil
}

// errSkip is an error in the query's AFTER MATCH SKIP clause.
type errSkip struct{}

func (errSkip) Error() string {
	return "AFTER MATCH SKIP TO refers to the first row of the match, which would cause an infinite loop"
}

// UserFault marks the error as caused by the user, so that the job is not restarted.
func (errSkip) UserFault() bool { return true }

// skip returns the row at which the next match can start. If only is true, just the start of this match is excluded.
func (o *Operator) skip(m *run) (from int, only bool) {
	switch o.config.Skip {
	case PastLastRow:
		return m.end(), false
	case ToFirst:
		for i, v := range m.taken {
			if int(v) == o.config.SkipTo {
				return m.start + i, false
			}
		}
	case ToLast:
		for i := len(m.taken) - 1; i >= 0; i-- {
			if int(m.taken[i]) == o.config.SkipTo {
				return m.start + i, false
			}
		}
	}
	return 0, true
}

func without(list []run, out func(run) bool) []run {
	kept := list[:0]
	for _, r := range list {
		if !out(r) {
			kept = append(kept, r)
		}
	}
	return kept
}
