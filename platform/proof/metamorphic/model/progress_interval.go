package model

import (
	"fmt"
	"slices"
)

// intervalJoin returns the result of a join or a subquery with time bounds. Pairs are emitted immediately. An unmatched row, or
// one with the result of a subquery, waits until no partner can arrive.
func (p *partial) intervalJoin(r *Relation, in [2][]Row) (rows []Row, waits bool) {
	if r.Kind == "INNER" || len(r.comparedTimes(0)) == 0 || len(r.comparedTimes(1)) == 0 {
		return nil, false
	}
	w, waits := p.wait(IntervalWait, true)
	if !waits {
		return nil, false
	}
	if r.Op != Join {
		in[0] = without(in[0], p.isWaiting(r, 0, w))
		return p.apply(r, in), true
	}
	var waiting [2]func(Row) bool
	return p.ev.join(r, in[0], in[1], func(side int, row Row) bool {
		if waiting[side] == nil {
			waiting[side] = p.isWaiting(r, side, w)
		}
		return waiting[side](row)
	}), true
}

// isWaiting returns a function that reports whether an interval join still holds a row of one side. As in Flink, it holds the
// row for half the length of the interval after the time of its last possible partner.
func (p *partial) isWaiting(r *Relation, side int, w Wait) func(Row) bool {
	times := r.comparedTimes(side)
	at, reach := timeIn(times[p.choose(len(times))]), [2]int64{w.To, -w.From}[side]
	emitted := map[string]bool{} // by the result of nullOperands
	aggregated := w.Watermark    // the aggregation of a subquery can be ahead of the join, if an input is idle
	for _, group := range p.Waits[GroupWait] {
		aggregated = max(aggregated, group.Watermark)
	}
	return func(row Row) bool {
		if at(row)+reach+(w.To-w.From)/2 <= w.Watermark {
			return false
		}
		if nulls := p.nullOperands(r, side, row); nulls != "" { // a row with a NULL key does not wait
			if _, chosen := emitted[nulls]; !chosen {
				emitted[nulls] = p.either()
			}
			if emitted[nulls] {
				return false
			}
		}
		// Neither does a row that arrives after all of its partners, or whose subquery has a result.
		isComplete := reach <= 0 && at(row)+reach <= w.Watermark || r.Op == Subquery && at(row) <= aggregated
		return !isComplete || p.either()
	}
}

// nullOperands identifies the parts of a condition that read only one side, and that are NULL for a row of that side.
func (p *partial) nullOperands(r *Relation, side int, row Row) (nulls string) {
	first := side * len(r.Inputs[0].Types)
	pair := extend(make(Row, first), row...)
	for i, e := range r.operands() {
		readsOther := slices.ContainsFunc(e.parts(), func(e *Expr) bool { return e.Op == OpColumn && (e.Column < first || e.Column >= len(pair)) })
		if readsOther || !e.Contains(OpColumn) {
			continue
		}
		if p.ev.value(e, pair) == nil {
			nulls += fmt.Sprint(i, " ")
		}
	}
	return nulls
}

// parts returns an expression, which can be nil, and all expressions in it.
func (e *Expr) parts() (all []*Expr) {
	if e == nil {
		return nil
	}
	for _, arg := range e.Args {
		all = append(all, arg.parts()...)
	}
	return append(all, e)
}

// operands returns all parts of the condition of a Join, an Exists or a Subquery.
func (r *Relation) operands() []*Expr {
	all := r.Where.parts()
	for side, c := range r.Keys {
		all = append(all, Column(side*len(r.Inputs[0].Types)+c, r.Inputs[side].Types[c]))
	}
	return all
}

// comparedColumns returns the columns of one input that the condition reads.
func (r *Relation) comparedColumns(side int) (columns []int) {
	for _, e := range r.operands() {
		if c := e.Column - side*len(r.Inputs[0].Types); e.Op == OpColumn && c >= 0 && c < len(r.Inputs[side].Types) && !slices.Contains(columns, c) {
			columns = append(columns, c)
		}
	}
	return columns
}

// comparedTimes returns the timestamps among the compared columns.
func (r *Relation) comparedTimes(side int) []int {
	return slices.DeleteFunc(r.comparedColumns(side), func(c int) bool { return !r.Inputs[side].Types[c].Is(Timestamp, TimestampLTZ) })
}
