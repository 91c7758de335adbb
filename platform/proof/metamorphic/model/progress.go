package model

import (
	"iter"
	"slices"
)

// WaitKind is a class of operators in which rows wait.
type WaitKind int

// The classes.
const (
	GroupWait    WaitKind = iota // window aggregations
	OrderWait                    // OVER, top-N and deduplication
	PatternWait                  // MATCH_RECOGNIZE
	WindowWait                   // window joins
	IntervalWait                 // interval joins
	VersionWait                  // temporal joins
	TableWait                    // joins with a bounded table that has not ended
)

// Wait is the progress of an operator at a checkpoint. Times are in microseconds.
type Wait struct {
	Watermark int64
	From, To  int64 // of an interval join: the range of the right time minus the left time
}

// Progress describes what the operators of a query have emitted at a checkpoint.
type Progress struct {
	Waits     map[WaitKind][]Wait
	EarlyFire bool
}

// ResultsAt returns the results that a query can have at a checkpoint, with repetitions. The events of the evaluator are the
// input up to that checkpoint.
//
// An event-time operation returns its result over the rows that its watermark has passed. The model does not know which
// operator computes a node, so it tries each one of the node's class. Where the planner can also select an updating operator,
// or none, it tries the result over all rows too.
func (ev *Evaluator) ResultsAt(r *Relation, progress Progress) iter.Seq[[]Row] {
	return func(yield func([]Row) bool) {
		p := &partial{ev: ev, Progress: progress}
		for more := true; more; {
			p.impure = map[*Relation][]Row{}
			more = yield(p.rows(r, true)) && p.advance()
		}
	}
}

// partial evaluates a query for one combination of choices.
type partial struct {
	Progress
	choices
	ev     *Evaluator
	impure map[*Relation][]Row // all readers of a non-deterministic call see the same values
}

// rows returns what a node has emitted. outermost is set if no operation with several inputs follows.
func (p *partial) rows(r *Relation, outermost bool) []Row {
	if rows, known := p.impure[r]; known {
		return rows
	}
	if rows, waits := p.closed(r); waits {
		return rows
	}
	var in [2][]Row
	for i, input := range r.Inputs {
		in[i] = p.rows(input, outermost && len(r.Inputs) == 1)
	}
	switch r.Op {
	case Aggregate:
		if outermost && r.IsGlobal() && len(in[0]) == 0 && p.either() { // see Evaluator.Specified
			return nil
		}
	case AsOf:
		in[0] = p.withVersions(r, in[0])
	case Join, Exists, Subquery:
		if rows, waits := p.intervalJoin(r, in); waits {
			return rows
		}
	}
	rows := p.apply(r, in)
	if slices.ContainsFunc(r.Exprs, func(e *Expr) bool { return e.Op == "uuid" || e.Op == "ticket" }) {
		p.impure[r] = rows
	}
	return rows
}

// apply computes a node, or reuses its complete result if its inputs are complete.
func (p *partial) apply(r *Relation, in [2][]Row) []Row {
	for i, input := range r.Inputs {
		if all := p.ev.Rows(input); len(all) != len(in[i]) || len(all) > 0 && &all[0] != &in[i][0] {
			return p.ev.apply(r, in[0], in[1])
		}
	}
	return p.ev.Rows(r)
}

// wait chooses an operator of a class. If optional is set, it can also choose none.
func (p *partial) wait(kind WaitKind, optional bool) (Wait, bool) {
	for i, w := range p.Waits[kind] {
		if !optional && i == len(p.Waits[kind])-1 || p.either() {
			return w, true
		}
	}
	return Wait{}, false
}

// closed returns the result of a node whose input rows all wait for the watermark. The input is final up to that watermark, so
// the progress of earlier operators is irrelevant.
func (p *partial) closed(r *Relation) (rows []Row, waits bool) {
	kind, optional := GroupWait, true
	var times [2][]rowTime
	switch r.Op {
	case Aggregate:
		if times[0] = p.windowTimes(r.Inputs[0], r.Keys); r.Inputs[0].Op == Window {
			times[0], optional = []rowTime{timeIn(len(r.Inputs[0].Types) - 1)}, false
		}
		if p.EarlyFire && !optional {
			return nil, false
		}
	case Set:
		if r.Kind != "UNION ALL" {
			times[0] = p.windowTimes(r, Sequence(len(r.Types)))
			times[1] = times[0]
		}
	case Match:
		kind, optional, times[0] = PatternWait, false, []rowTime{timeIn(r.Time)}
	case TopN, Over, Sort:
		if kind, times[0] = OrderWait, p.windowTimes(r.Inputs[0], r.Keys); r.Time > 0 {
			times[0] = []rowTime{timeIn(r.Time)}
		}
		if first := r.Order[0]; !first.Descending && r.Types[first.Column].Is(Timestamp, TimestampLTZ) {
			times[0] = append(times[0], timeIn(first.Column))
		}
	case Join, Exists, Subquery:
		kind = WindowWait
		for i, input := range r.Inputs {
			times[i] = p.windowTimes(input, r.comparedColumns(i))
		}
	}
	if len(times[0]) == 0 || len(times[len(r.Inputs)-1]) == 0 {
		return nil, false
	}
	w, waits := p.wait(kind, optional)
	if !waits {
		return nil, false
	}
	var in [2][]Row
	for i, input := range r.Inputs {
		in[i] = w.passed(p.ev.Rows(input), times[i][p.choose(len(times[i]))])
	}
	return p.apply(r, in), true
}

// withVersions returns the rows for which the table of an AsOf is complete.
func (p *partial) withVersions(r *Relation, rows []Row) []Row {
	if r.Time < 0 {
		if _, waits := p.wait(TableWait, true); waits {
			return nil
		}
	} else if w, waits := p.wait(VersionWait, r.Kind == "LEFT"); waits {
		return w.passed(rows, timeIn(r.Time))
	}
	return rows
}

// rowTime returns the time for which a row waits. It is 0 for NULL.
type rowTime func(Row) int64

func timeIn(column int) rowTime {
	return func(row Row) int64 {
		at, _ := row[column].(int64)
		return at
	}
}

// windowTimes returns the possible window times of a relation, if some of its columns can be the start and the end of a window.
func (p *partial) windowTimes(r *Relation, columns []int) (times []rowTime) {
	for _, c := range slices.Backward(columns) {
		if r.Types[c].Is(Timestamp) {
			times = append(times, func(row Row) int64 { return lastInstant(p.ev.Zone, timeIn(c)(row)-millisecond) })
		}
	}
	switch {
	case len(times) < 2:
		return nil
	case r.Op == Window:
		return []rowTime{timeIn(len(r.Types) - 1)}
	}
	return times
}

const millisecond = 1000

// passed returns the rows whose entire millisecond the watermark has passed.
func (w Wait) passed(rows []Row, at rowTime) []Row {
	return without(rows, func(row Row) bool { return at(row)+millisecond-1 > w.Watermark })
}

// without removes rows. It returns its argument if all remain.
func without(rows []Row, omit func(Row) bool) []Row {
	if kept := slices.DeleteFunc(slices.Clone(rows), omit); len(kept) < len(rows) {
		return kept
	}
	return rows
}
