package model

import "slices"

// SkipPastLastRow is the strategy with which matches do not overlap.
const SkipPastLastRow = "SKIP PAST LAST ROW"

// match returns the matches in a sorted partition. A match is emitted when its last row arrives, and the earliest start
// wins. For each variable, the measures are the number of its rows and the IDs of its first and last row.
func (ev *Evaluator) match(r *Relation, group []Row) (out []Row) {
	counts := make([][]int, len(group)) // of the match that starts at each row
	for start := range group {
		rows := group[start:]
		if r.Size > 0 {
			limit := rows[0][r.Time].(int64) + r.Size*1000
			rows = slices.DeleteFunc(slices.Clone(rows), func(row Row) bool { return row[r.Time].(int64) >= limit })
		}
		counts[start] = ev.shortest(r.Pattern, rows)
	}
	for end, from := 0, 0; end < len(group); end++ {
		for start := from; start <= end; start++ {
			if counts[start] == nil || start+total(counts[start])-1 != end {
				continue
			}
			row, next := group[start].Pick(r.Keys), start
			for _, n := range counts[start] {
				if row = append(row, int64(n), nil, nil); n > 0 {
					row[len(row)-2], row[len(row)-1] = group[next][ID], group[next+n-1][ID]
				}
				next += n
			}
			if out = append(out, row); r.Kind == SkipPastLastRow {
				from = end + 1
				break
			}
		}
	}
	return out
}

// shortest returns how many of the first rows each variable takes in the match that ends first, or nil. A greedy
// variable takes every row that it can, without backtracking.
func (ev *Evaluator) shortest(pattern []Variable, rows []Row) (best []int) {
	if len(pattern) == 0 {
		return []int{}
	}
	v, most := pattern[0], 0
	for most < len(rows) && (v.Max == 0 || most < v.Max) && ev.value(v.Where, rows[most]) == true {
		most++
	}
	if v.Greedy() && most < len(rows) && ev.value(v.Where, rows[most]) == true {
		return nil // as in Flink, such a row cannot start the next variable even if this one is full
	}
	for n := v.Min; n <= most; n++ {
		if n < most && v.Greedy() {
			continue
		}
		if rest := ev.shortest(pattern[1:], rows[n:]); rest != nil && (best == nil || n+total(rest) < total(best)) {
			best = append([]int{n}, rest...)
		}
	}
	return best
}

// Greedy reports whether the variable takes every row that it can. As in Flink, the quantifier ? does not.
func (v Variable) Greedy() bool { return !v.Reluctant && v.Max != 1 && (v.Min != v.Max || v.Max == 0) }

func total(counts []int) (sum int) {
	for _, n := range counts {
		sum += n
	}
	return sum
}
