package model

import "time"

// isLate returns a function that reports whether the watermark had passed a time column, plus the allowed lateness, when a
// row of a scan arrived.
func (ev *Evaluator) isLate(scan *Relation, column int, lateness int64) func(Row) bool {
	watermarks := map[Value]int64{} // by ID
	if table := &ev.Tables[scan.Table]; scan.Op == Scan && table.Late {
		var latest int64
		for _, row := range ev.Rows(scan) {
			watermarks[row[ID]], latest = latest-int64(table.DelayMs)*1000, max(latest, row[EventTime].(int64))
		}
	}
	return func(row Row) bool { return len(watermarks) > 0 && row[column].(int64)+lateness <= watermarks[row[ID]] }
}

// localTime returns what the clocks of a zone show at an instant.
func localTime(zone *time.Location, instant int64) int64 {
	_, offset := time.UnixMicro(instant).In(zone).Zone()
	return instant + int64(offset)*1_000_000
}

// lastInstant returns the last millisecond at which the clocks of a zone are not past a local time.
func lastInstant(zone *time.Location, local int64) (instant int64) {
	for _, near := range []int64{local + microsPerDay, local - microsPerDay} {
		if instant = local - (localTime(zone, near) - near); localTime(zone, instant) == local {
			return instant
		}
	}
	transition, _ := time.UnixMicro(instant).In(zone).ZoneBounds() // it has skipped the local time
	return transition.UnixMicro() - 1000
}

// windows assigns rows to the windows of a window table function.
func (ev *Evaluator) windows(r *Relation, in []Row) []Row {
	size, step, zone := r.Size*1000, r.Step*1000, time.UTC
	if r.Inputs[0].Types[r.Time].Is(TimestampLTZ) {
		zone = ev.Zone
	}
	assign := func(row Row, start, end int64) Row { return extend(row, start, end, lastInstant(zone, end-1000)) }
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
					out = append(out, extend(row, localTime(zone, at(first)), localTime(zone, at(i)+size), at(i)+size-1000))
				}
				first = i + 1
			}
			return out
		})
	}
	return each(in, func(row Row) (out []Row) {
		at := localTime(zone, row[r.Time].(int64))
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
				v = orNull(ev.call(c, r.Types[len(row)], frame(r, group, i)))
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
