package match

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// result is a match, or a partial match that has timed out.
type result struct {
	start   *start
	rows    *span
	expired bool // it is emitted because Within has elapsed
}

// stepper contains the scratch memory of step.
type stepper struct {
	moves    []move
	done     []result
	states   map[string]int // numbers the distinct states of runs
	owners   []*cohort      // by state: the last cohort that has reached it
	cohorts  map[string]int // the position of the new cohort with a list of states
	state    []byte
	ofCohort []byte
}

// process applies a new row to the current partition.
func (o *Operator) process(row int) error {
	if err := o.expire(o.rows.timeAt(row) - 1); err != nil {
		return err
	}
	if s := o.partition.oldest(); s != nil && row-s.row >= MaxRows {
		s.end()
		if err := o.refuse(row, fmt.Sprintf("MATCH_RECOGNIZE has abandoned a partial match that exceeds the limit of %d rows; add WITHIN, or partition by a finer key", MaxRows)); err != nil {
			return err
		}
	}
	if err := o.step(row, true); err != nil || o.failure == "" {
		return err
	}
	return o.refuse(row, "DEFINE condition: "+o.failure)
}

// step advances all cohorts by one row, and emits the matches that it completes.
func (o *Operator) step(row int, canStart bool) error {
	p, t := o.partition, &o.stepper
	if o.beginRow(row); len(p.bands) > 0 {
		o.advanceBands()
	}
	clear(t.states)
	clear(t.cohorts)
	before := p.cohorts
	p.cohorts, t.owners = p.cohorts[:0], t.owners[:0]
	for _, c := range before {
		t.moves = t.moves[:0]
		for i := 0; c.live > 0 && i < len(c.runs); i++ {
			t.moves = o.follow(t.moves, &c.runs[i], i)
		}
		o.advance(c)
	}
	clear(before[len(p.cohorts):])
	if t.moves = t.moves[:0]; canStart {
		t.moves = o.follow(t.moves, &o.initial[0], 0)
	}
	if len(t.moves) > 0 {
		s := newStart(row, o.rows.timeAt(row))
		s.cohort.runs = o.initial
		if o.advance(s.cohort); s.cohort != nil {
			p.starts = append(p.starts, s)
		}
	}
	clear(t.owners)
	slices.SortFunc(t.done, func(a, b result) int { return a.start.row - b.start.row })
	for _, m := range t.done {
		if err := o.finish(m); err != nil {
			return err
		}
	}
	clear(t.done)
	t.done = t.done[:0]
	o.parkSteadyCohorts()
	return o.checkSize()
}

// advance applies the moves of a cohort. The cohort then completes its matches, ends, merges or continues.
func (o *Operator) advance(c *cohort) {
	p, t := o.partition, &o.stepper
	for i := range t.moves {
		switch m := &t.moves[i]; {
		case !o.complete(&m.run):
		case o.config.Absent != nil:
			m.element, m.count = len(o.config.Pattern), 0
		default: // each start is now either emitted or skipped
			last := &span{first: o.row, count: 1, variable: m.variable}
			for _, s := range c.members {
				if s.cohort != nil {
					t.done = append(t.done, result{start: s, rows: join(s.history(m.from), last)})
				}
			}
			return
		}
	}
	o.steps++
	if c.steady++; len(c.runs) != 1 || len(t.moves) != 1 || t.moves[0].element != c.runs[0].element || t.moves[0].count != c.runs[0].count {
		c.steady = 0
	}
	if c.runs = o.distinctRuns(c); len(c.runs) == 0 {
		for _, s := range c.members {
			s.end()
		}
		return
	}
	c.record(o.row, t.moves)
	if at, found := t.cohorts[string(t.ofCohort)]; found {
		p.cohorts[at] = merge(p.cohorts[at], c)
		return
	}
	t.cohorts[string(t.ofCohort)], p.cohorts = len(p.cohorts), append(p.cohorts, c)
}

// distinctRuns keeps only the preferred move to each state, and returns the new runs. If a match rules out all other runs and
// no run can time out, a state also belongs to only the earliest start, which completes whenever a later one would.
func (o *Operator) distinctRuns(c *cohort) (runs []run) {
	t, earliestWins := &o.stepper, o.config.earliestWins()
	moves := t.moves
	t.moves, t.ofCohort = t.moves[:0], t.ofCohort[:0]
	for _, m := range moves {
		r := run{m.element, m.count, o.withRow(c.runs[m.from].digests, m.variable)}
		t.state = o.appendState(t.state[:0], &r)
		number, found := t.states[string(t.state)]
		if !found {
			number, t.owners = len(t.owners), append(t.owners, nil)
			t.states[string(t.state)] = number
		} else if earliestWins || t.owners[number] == c {
			continue
		}
		t.owners[number], t.ofCohort = c, binary.AppendUvarint(t.ofCohort, uint64(number))
		t.moves, runs = append(t.moves, m), append(runs, r)
	}
	return runs
}

// deadline is the last time at which a row can join the runs of a start.
func (o *Operator) deadline(s *start) int64 { return s.time + o.config.Within - 1 }

// expire ends the starts whose deadline is at or before a time. For each, it emits the preferred run that is waiting, or else,
// with Timeouts, the preferred partial match.
func (o *Operator) expire(passed int64) (err error) {
	for s := o.partition.oldest(); err == nil && o.config.Within > 0 && s != nil && o.deadline(s) <= passed; s = o.partition.oldest() {
		if at := slices.IndexFunc(s.cohort.runs, func(r run) bool { return o.waiting(&r) }); at >= 0 {
			err = o.finish(result{s, s.history(at), true})
		} else if o.config.Timeouts {
			err = o.emit(result{s, s.history(0), true})
		}
		s.end()
	}
	return err
}

// finish emits a match, unless an earlier one has ruled it out, and ends the starts that it rules out.
func (o *Operator) finish(m result) error {
	if m.start.cohort == nil {
		return nil
	}
	if err := o.emit(m); err != nil {
		return err
	}
	m.start.end()
	next, found := 0, false
	switch o.config.Skip {
	case PastLastRow:
		next, found = o.rowOf(m.rows, o.lastRow)
		next++
	case ToFirst, ToLast:
		next, found = o.rowOf(m.rows, o.skipTarget)
	}
	if found && next == m.start.row {
		return errSkip{}
	}
	for s := o.partition.oldest(); found && s != nil && s.row < next; s = o.partition.oldest() {
		s.end()
	}
	return nil
}

// errSkip is an error in the query's AFTER MATCH SKIP clause.
type errSkip struct{}

func (errSkip) Error() string {
	return "AFTER MATCH SKIP TO refers to the first row of the match, which would cause an infinite loop"
}

// UserFault marks the error as caused by the user, so that the job is not restarted.
func (errSkip) UserFault() bool { return true }
