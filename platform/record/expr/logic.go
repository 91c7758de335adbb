package expr

// current returns the unit that holds the result, which can be another unit with the same expression.
func (u *unit) current() *unit {
	if u.shared != nil && u.shared.turn >= u.turn && u.shared.turn > 0 {
		return u.shared
	}
	return u
}

// conjunction is AND and disjunction is OR, in three-valued logic. The second operand is evaluated only if the first
// does not decide.
func conjunction(e *Eval, u *unit, sel []int32) { decide(e, u, sel, false) }
func disjunction(e *Eval, u *unit, sel []int32) { decide(e, u, sel, true) }

func decide(e *Eval, u *unit, sel []int32, deciding bool) {
	u.out.allValid(e.rows)
	nulls := false
	rest := sel
	open, _ := u.memory.([]int32)
	for _, arg := range u.args {
		v := e.value(arg, rest)
		open = room(open, max(e.rows, len(rest))) // a row may be selected more than once
		if nulls = nulls || v.Valid != nil; nulls {
			rest = undecidedWithNulls(&u.out, v, e.listed(rest), open, deciding)
		} else {
			rest = undecided(u.out.Bools, v.Bools, e.listed(rest), open, deciding)
		}
		if len(rest) == 0 {
			break
		}
	}
	if !nulls {
		u.out.Valid = nil
	}
	u.memory = open[:0:cap(open)]
}

// undecided copies an operand to the result, and returns in open the rows that it does not decide.
func undecided(out, operand []bool, rows, open []int32, deciding bool) []int32 {
	n := 0
	for _, i := range rows {
		value := operand[i]
		out[i], open[n] = value, i
		n += truth(value != deciding)
	}
	return open[:n]
}

func undecidedWithNulls(out, operand *Vector, rows, open []int32, deciding bool) []int32 {
	n := 0
	for _, i := range rows {
		value := operand.Bools[i]
		switch {
		case operand.Null(i):
			value = !deciding
			out.setNull(i)
		case value == deciding:
			out.Valid[i>>3] |= 1 << (i & 7)
		}
		out.Bools[i], open[n] = value, i
		n += truth(value != deciding)
	}
	return open[:n]
}

func not(e *Eval, u *unit, sel []int32) {
	a := e.value(u.args[0], sel)
	u.out.Valid = a.Valid
	e.each(sel, func(i int32) { u.out.Bools[i] = !a.Bools[i] })
}

func isNull(want bool) kernel {
	return func(e *Eval, u *unit, sel []int32) {
		a := e.value(u.args[0], sel)
		u.out.Valid = nil
		e.each(sel, func(i int32) { u.out.Bools[i] = a.Null(i) == want })
	}
}

// isTruth is IS TRUE, IS FALSE or their negation, which are never NULL.
func isTruth(value, want bool) kernel {
	return func(e *Eval, u *unit, sel []int32) {
		a := e.value(u.args[0], sel)
		u.out.Valid = nil
		e.each(sel, func(i int32) { u.out.Bools[i] = (!a.Null(i) && a.Bools[i] == value) == want })
	}
}

// branches is CASE: condition, value, condition, value, …, value. Each part is evaluated only for the rows that reach
// it.
func branches(e *Eval, u *unit, sel []int32) {
	valid := u.out.allValid(e.rows)
	memory, _ := u.memory.(*[2][]int32)
	if memory == nil {
		memory = new([2][]int32)
		u.memory = memory
	}
	take := func(from *unit, rows []int32) {
		v := e.value(from, rows)
		rows = e.listed(rows)
		if u.out.copyRows(u.storage, v, rows); v.Valid == nil {
			return
		}
		for _, i := range rows {
			valid[i>>3] &= v.Valid[i>>3] | ^(1 << (i & 7))
		}
	}
	rest := sel
	for i := 0; i+1 < len(u.args); i += 2 {
		condition := e.value(u.args[i], rest)
		rows := e.listed(rest)
		memory[0], memory[1] = room(memory[0], len(rows)), room(memory[1], len(rows))
		taken, left := partition(condition, rows, memory[0], memory[1])
		if len(taken) > 0 {
			take(u.args[i+1], taken)
		}
		if rest = left; len(left) == 0 {
			return
		}
	}
	take(u.args[len(u.args)-1], rest)
}

// partition splits rows by whether a condition is TRUE, without branching on it. others may be rows itself.
func partition(condition *Vector, rows, accepted, others []int32) (_, _ []int32) {
	n := 0
	for i, row := range rows {
		accepted[n], others[i-n] = row, row
		n += truth(condition.Bools[row]) & truth(!condition.Null(row))
	}
	return accepted[:n], others[:len(rows)-n]
}

// coalesce takes the first argument that is not NULL.
func coalesce(e *Eval, u *unit, sel []int32) {
	valid := u.out.allValid(e.rows)
	open, _ := u.memory.([]int32)
	rest := sel
	for k, arg := range u.args {
		v := e.value(arg, rest)
		open = room(open, max(e.rows, len(rest))) // a row may be selected more than once
		n := 0
		e.each(rest, func(i int32) {
			if !v.Null(i) {
				u.out.copyRow(u.storage, v, i)
				return
			}
			open[n] = i
			n++
			if k == len(u.args)-1 {
				valid[i>>3] &^= 1 << (i & 7)
			}
		})
		if rest = open[:n]; n == 0 {
			break
		}
	}
	u.memory = open[:0:cap(open)]
}
