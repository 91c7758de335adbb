package expr

// epochUnit returns the microseconds per unit of TO_TIMESTAMP_LTZ's argument, and its range: the years 0 to 9999.
func epochUnit(u *unit) (micros, first, last int64) {
	const from, to = -62167219200 * microsPerSecond, 253402300800*microsPerSecond - 1
	if len(u.args) == 2 {
		switch u.args[1].node.Value.Int {
		case 0:
			return microsPerSecond, from / microsPerSecond, to / microsPerSecond
		case microsPrecision:
			return 1, from, to
		}
	}
	return microsPerMilli, from / microsPerMilli, to / microsPerMilli
}

// epochInstants computes TO_TIMESTAMP_LTZ for all rows, unless its argument is a string or is out of range.
func epochInstants(e *Eval, u *unit, sel []int32, a []*Vector) bool {
	if u.args[0].storage == inTexts {
		return false
	}
	micros, first, last := epochUnit(u)
	in, out := a[0].Ints, u.out.Ints
	for _, i := range e.listed(sel) {
		if in[i] < first || in[i] > last {
			return false
		}
		out[i] = in[i] * micros
	}
	return true
}
