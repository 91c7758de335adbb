package model

// windows assigns rows to the windows of a window table function.
func windows(r *Relation, in []Row) []Row {
	size, step := r.Size*1000, r.Step*1000
	assign := func(row Row, start, end int64) Row { return extend(row, start, end, end-1000) }
	if r.Kind == "SESSION" {
		return each(partition(in, r.Keys), func(group []Row) (out []Row) {
			group = sorted(group, []SortKey{{Column: r.Time}})
			at := func(i int) int64 { return group[i][r.Time].(int64) }
			first := 0
			for i := range group {
				if i+1 < len(group) && at(i+1) <= at(i)+size {
					continue
				}
				for _, row := range group[first : i+1] {
					out = append(out, assign(row, at(first), at(i)+size))
				}
				first = i + 1
			}
			return out
		})
	}
	return each(in, func(row Row) (out []Row) {
		at := row[r.Time].(int64)
		switch r.Kind {
		case "HOP":
			for start := floor(at, step); start+size > at; start -= step {
				out = append(out, assign(row, start, start+size))
			}
		case "CUMULATE":
			for end := floor(at, step) + step; end <= floor(at, size)+size; end += step {
				out = append(out, assign(row, floor(at, size), end))
			}
		default:
			out = append(out, assign(row, floor(at, size), floor(at, size)+size))
		}
		return out
	})
}

// rank returns the value of a ranking function for row i of a sorted partition.
func rank(function string, order []SortKey, group []Row, i int) Value {
	before, distinct, through := 0, 0, 0
	for j, row := range group {
		c := compareRows(order, row, group[i])
		if c < 0 {
			before++
			if j == 0 || compareRows(order, group[j-1], row) != 0 {
				distinct++
			}
		}
		if c <= 0 {
			through++
		}
	}
	switch function {
	case "ROW_NUMBER":
		return int64(i + 1)
	case "RANK":
		return int64(before + 1)
	case "DENSE_RANK":
		return int64(distinct + 1)
	case "PERCENT_RANK":
		return float64(before) / float64(max(len(group)-1, 1))
	}
	return float64(through) / float64(len(group)) // CUME_DIST
}

func topN(r *Relation, group []Row) (out []Row) {
	for i, row := range group {
		if n := rank(r.Kind, r.Order, group, i).(int64); n <= int64(r.Limit) {
			out = append(out, extend(row, n)[:len(r.Types)])
		}
	}
	return out
}

// IsAggregate reports whether a window function is computed over a frame.
func (c Call) IsAggregate() bool {
	return c.Function == "COUNT" || c.Column >= 0 && c.Function != "LAG" && c.Function != "LEAD"
}

func (ev *Evaluator) over(r *Relation, group []Row) (out []Row) {
	for i, row := range group {
		for _, c := range r.Calls {
			var v Value
			switch {
			case c.IsAggregate():
				v = ev.call(c, r.Types[len(row)], frame(r, group, i))
			case c.Column < 0:
				v = rank(c.Function, r.Order, group, i)
			case c.Function == "LAG" && i > 0:
				v = group[i-1][c.Column]
			case c.Function == "LEAD" && i+1 < len(group):
				v = group[i+1][c.Column]
			}
			row = extend(row, v)
		}
		out = append(out, row)
	}
	return out
}

// frame returns the rows of a sorted partition over which row i is aggregated.
func frame(r *Relation, group []Row, i int) (out []Row) {
	first := r.Order[0].Column
	for j, row := range group {
		inside := j <= i && (r.Size == 0 || int64(i-j) <= r.Size)
		if r.Kind == "RANGE" {
			inside = compareRows(r.Order, row, group[i]) <= 0 && (r.Size == 0 || group[i][first].(int64)-row[first].(int64) <= r.Size*1000)
		}
		if inside {
			out = append(out, row)
		}
	}
	return out
}
