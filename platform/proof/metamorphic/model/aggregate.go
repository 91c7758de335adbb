package model

import (
	"math"
	"math/big"
	"slices"
	"strings"
)

// groupingSets returns, for each grouping set, a bit mask of the keys that it omits.
func groupingSets(r *Relation) (omitted []int) {
	for mask := range 1 << len(r.Keys) {
		isSuffix := (mask+mask&-mask)&(1<<len(r.Keys)-1) == 0
		if mask == 0 || r.Kind == "CUBE" || r.Kind == "ROLLUP" && isSuffix {
			omitted = append(omitted, mask)
		}
	}
	return omitted
}

func (ev *Evaluator) aggregate(r *Relation, in []Row) []Row {
	for _, c := range r.Calls {
		if c.isStrict() { // a row that fails is left out of all aggregates
			in = slices.DeleteFunc(slices.Clone(in), func(row Row) bool { return row[c.Column] == rejectedNumber })
		}
	}
	return each(groupingSets(r), func(omitted int) []Row {
		var keys []int
		for i, key := range r.Keys {
			if omitted>>i&1 == 0 {
				keys = append(keys, key)
			}
		}
		groups := partition(in, keys)
		if len(keys) == 0 {
			groups = [][]Row{in}
		}
		return each(groups, func(group []Row) []Row {
			row := make(Row, len(r.Keys))
			for i, key := range r.Keys {
				if omitted>>i&1 == 0 {
					row[i] = group[0][key]
				}
			}
			for _, c := range r.Calls {
				row = append(row, ev.call(c, r.Types[len(row)], group))
			}
			return ev.unlessFailed(row)
		})
	})
}

// call applies an aggregate function, whose result has type t, to rows.
func (ev *Evaluator) call(c Call, t Type, rows []Row) Value {
	before := ev.overflows
	rows = ev.matches(c.Filter, nil, rows)
	if ev.avoidable += ev.overflows - before; c.Column < 0 {
		return int64(len(rows))
	}
	var values Row
	for _, row := range rows {
		v := row[c.Column]
		repeated := c.Distinct && slices.ContainsFunc(values, func(earlier Value) bool { return Key(earlier) == Key(v) })
		if !repeated && (v != nil || c.Function == "ARRAY_AGG") {
			values = append(values, v)
		}
	}
	switch {
	case c.Function == "COUNT":
		return int64(len(values))
	case c.Function == "COLLECT":
		entries := Entries{}
		for _, group := range partition(each(values, func(v Value) []Row { return []Row{{v}} }), []int{0}) {
			entries = append(entries, Row{group[0][0], int64(len(group))})
		}
		return entries
	case len(values) == 0:
		return nil
	}
	return ev.checked(aggregateValues(c, t, values))
}

func aggregateValues(c Call, t Type, values Row) Value {
	switch c.Function {
	case "MIN":
		return slices.MinFunc(values, compare)
	case "MAX":
		return slices.MaxFunc(values, compare)
	case "FIRST_VALUE", SingleValue:
		return values[0]
	case "LAST_VALUE":
		return values[len(values)-1]
	case "ARRAY_AGG":
		if c.Unordered {
			slices.SortFunc(values, func(a, b Value) int { return compareRows([]SortKey{{}}, Row{a}, Row{b}) })
		}
		return values
	case "LISTAGG":
		parts := make([]string, len(values))
		for i, v := range values {
			parts[i] = v.(string)
		}
		joined := strings.Join(parts, ",")
		return choose(c.Unordered, int64(len([]rune(joined))), joined)
	case "AVG":
		return sum(true, t, values)
	case "SUM": // the engine marks an overflow with the smallest BIGINT
		total := sum(false, t, values)
		return choose(total == int64(math.MinInt64), overflow(math.MinInt64), total)
	case Total, StrictTotal: // their code wraps around
		return (&Evaluator{Wraps: true}).checked(sum(false, t, values))
	}
	return statistic(c.Function, values)
}

func sum(average bool, t Type, values Row) Value {
	total := new(big.Rat)
	for _, v := range values {
		if f, ok := v.(float64); ok {
			v = new(big.Rat).SetFloat64(f)
		}
		total.Add(total, rational(v))
	}
	if average {
		total.Quo(total, big.NewRat(int64(len(values)), 1))
	}
	switch t.Kind {
	case Decimal:
		return round(total, t.Scale)
	case Double:
		f, _ := total.Float64()
		return f
	}
	return fit(new(big.Int).Quo(total.Num(), total.Denom()), t)
}

// statistic returns the median, a variance or a standard deviation of doubles.
func statistic(function string, values Row) Value {
	n := len(values)
	if function == "PERCENTILE" {
		slices.SortFunc(values, compare)
		return (values[(n-1)/2].(float64) + values[n/2].(float64)) / 2
	}
	mean, squares := sum(true, Of(Double), values).(float64), 0.0
	for _, v := range values {
		squares += (v.(float64) - mean) * (v.(float64) - mean)
	}
	if strings.HasSuffix(function, "_SAMP") {
		n--
	}
	switch {
	case n == 0:
		return nil
	case strings.HasPrefix(function, "STDDEV"):
		return math.Sqrt(squares / float64(n))
	}
	return squares / float64(n)
}
