package model

import (
	"slices"
	"strings"
	"time"
)

// Evaluator computes the results of queries after all events.
type Evaluator struct {
	Tables []Table
	Events []Event
	Now    int64          // microseconds
	Zone   *time.Location // of windows
	// Constant evaluates the template of an OpCall for a literal, and reports whether that succeeded. Such functions are
	// therefore compared only with their own results for a single row.
	Constant func(template, literal string, strict bool) (Value, bool)
	// Wraps is set if integers wrap around, as in Flink.
	Wraps bool

	results map[*Relation][]Row
	serial  int64 // the last result of a non-deterministic call

	failures             map[*Relation]failures
	failed               [][]int // the failures.columns of the current node
	overflows, avoidable int     // how often a value has overflowed, and how often an engine could have skipped that value
}

// Rows returns the result of a query, which must not be modified. The order is that of arrival, or of a Sort.
func (ev *Evaluator) Rows(r *Relation) []Row {
	rows, known := ev.results[r]
	if !known {
		if rows = ev.compute(r); ev.results == nil {
			ev.results = map[*Relation][]Row{}
		}
		ev.results[r] = rows
	}
	return rows
}

// Specified reports whether SQL defines the result. As in Flink, an outermost aggregate of no rows may be missing.
func (ev *Evaluator) Specified(r *Relation) (specified bool) {
	if !ev.RequiresOverflows(r) {
		return false
	}
	for ; len(r.Inputs) == 1; r = r.Inputs[0] {
		if r.Op == Aggregate && r.IsGlobal() && len(ev.Rows(r.Inputs[0])) == 0 {
			return false
		}
	}
	return true
}

func (ev *Evaluator) compute(r *Relation) []Row {
	var in, second []Row
	if len(r.Inputs) > 0 {
		in, second = ev.Rows(r.Inputs[0]), ev.Rows(r.Inputs[len(r.Inputs)-1])
	}
	return ev.apply(r, in, second)
}

// apply returns the result of a node for the rows of its inputs.
func (ev *Evaluator) apply(r *Relation, in, second []Row) []Row {
	return ev.noting(r, func() []Row { return ev.operation(r, in, second) })
}

func (ev *Evaluator) operation(r *Relation, in, second []Row) []Row {
	switch r.Op {
	case Scan:
		return ev.scan(r.Table)
	case Values:
		return r.Rows
	case Filter:
		return ev.matches(r.Where, nil, in)
	case Project:
		return ev.project(r.Exprs, in)
	case Aggregate:
		return ev.aggregate(r, in)
	case Join:
		return ev.join(r, in, second, neverWaits)
	case Exists:
		return ev.exists(r, in, second)
	case Subquery:
		return each(in, func(row Row) []Row {
			return []Row{extend(row, orNull(ev.call(r.Calls[0], r.Types[len(row)], ev.matches(r.Where, row, second))))}
		})
	case AsOf:
		return each(in, func(row Row) []Row { return ev.join(r, []Row{row}, ev.versions(r, row), neverWaits) })
	case Set:
		return setOperation(r.Kind, in, second)
	case Unnest:
		return unnest(r, in)
	case TopN:
		return each(partition(in, r.partitionKeys()), func(group []Row) []Row { return topN(r, sorted(group, r.Order)) })
	case Sort:
		if in = sorted(in, r.Order); r.Limit > 0 {
			return in[:min(r.Limit, len(in))]
		}
	case Over:
		return each(partition(in, r.partitionKeys()), func(group []Row) []Row { return ev.over(r, sorted(group, r.Order)) })
	case Window:
		return slices.DeleteFunc(ev.windows(r, in), ev.isLate(r.Inputs[0], len(r.Types)-1, int64(r.Limit)*1000))
	case OnTime:
		return slices.DeleteFunc(slices.Clone(in), ev.isLate(r.Inputs[0], EventTime, 0))
	case Predict:
		return each(in, func(row Row) []Row {
			if v := bracket(row[r.Keys[0]], r.Kind == StrictModel); v != Value(errRow) {
				return []Row{extend(row, v)}
			}
			return nil
		})
	case Match:
		return each(partition(in, r.Keys), func(group []Row) []Row { return ev.match(r, sorted(group, r.Order)) })
	case Recursive:
		return halves(in)
	}
	return in
}

// each concatenates the rows that f returns for the items.
func each[T any](items []T, f func(T) []Row) (out []Row) {
	for _, item := range items {
		out = append(out, f(item)...)
	}
	return out
}

func (ev *Evaluator) scan(table int) []Row {
	t := &ev.Tables[table]
	c := Contents{Table: t, Rows: slices.Clone(t.Rows)}
	for _, e := range ev.Events {
		if e.Table == table && !e.Bad {
			c.change(e)
		}
	}
	return c.Rows
}

// versions returns the contents of a table at the time of a row. Versions are ordered by event time, then by arrival.
func (ev *Evaluator) versions(r *Relation, at Row) []Row {
	if r.Time < 0 {
		return ev.scan(r.Table)
	}
	var earlier []Row
	for _, e := range ev.Events {
		if e.Table == r.Table && !e.Bad && compare(e.Row[EventTime], at[r.Time]) <= 0 {
			earlier = append(earlier, e.Row)
		}
	}
	return each(partition(sorted(earlier, []SortKey{{Column: EventTime}}), ev.Tables[r.Table].Key), func(all []Row) []Row { return all[len(all)-1:] })
}

// matches returns the rows for which a condition holds when they follow the columns of prefix.
func (ev *Evaluator) matches(where *Expr, prefix Row, rows []Row) (out []Row) {
	for _, row := range rows {
		if where == nil || ev.value(where, extend(prefix, row...)) == true {
			out = append(out, row)
		}
	}
	return out
}

func (ev *Evaluator) project(exprs []*Expr, in []Row) []Row {
	return each(in, func(row Row) []Row {
		out := make(Row, len(exprs))
		for i, e := range exprs {
			out[i] = ev.value(e, row)
		}
		return ev.unlessFailed(out)
	})
}

func neverWaits(int, Row) bool { return false }

// join omits the unmatched rows that still wait for a partner.
func (ev *Evaluator) join(r *Relation, left, right []Row, waits func(side int, row Row) bool) (out []Row) {
	width := len(r.Inputs[0].Types)
	matched := make([]bool, len(right))
	for _, l := range left {
		before := len(out)
		for i := range right {
			if n := int64(r.Limit); n > 0 {
				if apart := l[ID].(int64)/n - right[i][ID].(int64)/n; max(apart, -apart) > 1 {
					continue
				}
			}
			if both := extend(l, right[i]...); ev.value(r.Where, both) == true {
				out, matched[i] = append(out, both), true
			}
		}
		if len(out) == before && (r.Kind == "LEFT" || r.Kind == "FULL") && !waits(0, l) {
			out = append(out, extend(l, make(Row, len(r.Types)-width)...))
		}
	}
	for i := range right {
		if !matched[i] && (r.Kind == "RIGHT" || r.Kind == "FULL") && !waits(1, right[i]) {
			out = append(out, extend(make(Row, width), right[i]...))
		}
	}
	return out
}

func (ev *Evaluator) exists(r *Relation, left, right []Row) []Row {
	return slices.DeleteFunc(slices.Clone(left), func(l Row) bool {
		var found Value = false
		for _, row := range ev.matches(r.Where, l, right) {
			if len(r.Keys) == 0 {
				found = true
			} else {
				found = logic(true, found, equal(l[r.Keys[0]], row[r.Keys[1]]))
			}
		}
		return found != !strings.HasPrefix(r.Kind, "NOT")
	})
}

func setOperation(kind string, left, right []Row) (out []Row) {
	counts := [2]map[string]int{{}, {}}
	var distinct []Row
	for side, rows := range [][]Row{left, right} {
		for _, row := range rows {
			key := Key(row)
			if counts[side][key]++; counts[0][key]+counts[1][key] == 1 {
				distinct = append(distinct, row)
			}
		}
	}
	return each(distinct, func(row Row) []Row {
		l, r := counts[0][Key(row)], counts[1][Key(row)]
		return slices.Repeat([]Row{row}, map[string]int{
			"UNION ALL": l + r, "INTERSECT ALL": min(l, r), "EXCEPT ALL": max(l-r, 0),
			"UNION": 1, "INTERSECT": min(l, r, 1), "EXCEPT": min(l, 1-min(r, 1)),
		}[kind])
	})
}

func unnest(r *Relation, in []Row) []Row {
	return each(in, func(row Row) []Row {
		elements, _ := row[r.Keys[0]].(Row)
		if len(elements) == 0 && r.Kind == "LEFT" {
			elements = Row{nil}
		}
		return each(elements, func(element Value) []Row { return []Row{extend(row, element)} })
	})
}

func halves(in []Row) []Row {
	var all []Row
	for _, row := range in {
		all = append(all, row)
		for n, _ := row[0].(int64); n != 0; n /= 2 {
			all = append(all, Row{n / 2})
		}
	}
	return setOperation("UNION", all, nil)
}
