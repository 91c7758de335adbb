package expr

import (
	"fmt"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

var boolean = sqltype.Of(sqltype.Boolean)

// operators returns the operations with their own syntax, which are not documented as functions.
func operators() []Function {
	return []Function{
		{Name: "+", least: 2, most: 2, bind: bindArithmetic, run: arithmetic('+')},
		{Name: "-", least: 2, most: 2, bind: bindArithmetic, run: arithmetic('-')},
		{Name: "*", least: 2, most: 2, bind: bindArithmetic, run: arithmetic('*')},
		{Name: "/", least: 2, most: 2, bind: bindArithmetic, run: arithmetic('/')},
		{Name: "%", least: 2, most: 2, bind: bindArithmetic, run: arithmetic('%')},
		{Name: "NEGATE", least: 1, most: 1, bind: bindSigned, run: negate},

		{Name: "=", least: 2, most: 2, bind: bindComparison, run: compare("=")},
		{Name: "<>", least: 2, most: 2, bind: bindComparison, run: compare("<>")},
		{Name: "<", least: 2, most: 2, bind: bindComparison, run: compare("<")},
		{Name: "<=", least: 2, most: 2, bind: bindComparison, run: compare("<=")},
		{Name: ">", least: 2, most: 2, bind: bindComparison, run: compare(">")},
		{Name: ">=", least: 2, most: 2, bind: bindComparison, run: compare(">=")},
		{Name: "IS DISTINCT FROM", least: 2, most: 2, bind: bindNeverNull, run: distinct(true)},
		{Name: "IS NOT DISTINCT FROM", least: 2, most: 2, bind: bindNeverNull, run: distinct(false)},

		{Name: "AND", least: 2, most: -1, bind: bindLogic, run: conjunction, lazy: true},
		{Name: "OR", least: 2, most: -1, bind: bindLogic, run: disjunction, lazy: true},
		{Name: "NOT", least: 1, most: 1, bind: bindLogic, run: not},
		{Name: "IS NULL", least: 1, most: 1, bind: bindAnything, run: isNull(true)},
		{Name: "IS NOT NULL", least: 1, most: 1, bind: bindAnything, run: isNull(false)},
		{Name: "IS TRUE", least: 1, most: 1, bind: bindTruth, run: isTruth(true, true)},
		{Name: "IS NOT TRUE", least: 1, most: 1, bind: bindTruth, run: isTruth(true, false)},
		{Name: "IS FALSE", least: 1, most: 1, bind: bindTruth, run: isTruth(false, true)},
		{Name: "IS NOT FALSE", least: 1, most: 1, bind: bindTruth, run: isTruth(false, false)},

		{Name: "PRESENT", least: 1, most: 1, run: byRow(present), bind: func(b *binding) (sqltype.Type, error) { return b.args[0].Type.Null(), nil }},
		{Name: "REQUIRED", least: 2, most: 2, run: everyRow(required), bind: func(b *binding) (sqltype.Type, error) { return b.args[0].Type.Or(false), nil }},
		{Name: SingleRow, least: 2, most: 2, run: everyRow(singleRow), bind: func(b *binding) (sqltype.Type, error) { return b.args[0].Type.Null(), nil }},
		{Name: CheckedSum, least: 1, most: 1, run: checkedSum, bind: func(b *binding) (sqltype.Type, error) { return b.args[0].Type, nil },
			prepare: func(u *unit) error { u.view = true; return nil }},
		{Name: CheckedTotal, least: 3, most: 3, run: everyRow(checkedTotal), bind: func(b *binding) (sqltype.Type, error) { return b.args[0].Type, nil }},

		{Name: Rescale, least: 1, most: 1, bind: notByName, run: byRow(rescale)},
		{Name: CheckedCast, least: 1, most: 1, bind: notByName, prepare: prepareCast},
		{Name: sortEntriesName, least: 1, most: 1, bind: notByName, run: byRow(sortEntries)},
		{Name: KeyTextName, least: 1, most: 1, bind: notByName, run: byRow(keyText)},
		{Name: rowDigestName, least: 1, most: -1, bind: notByName, run: everyRow(rowDigest)},
		{Name: castName, least: 1, most: 1, bind: notByName, prepare: prepareCast},
		{Name: tryCastName, least: 1, most: 1, bind: notByName, prepare: prepareCast},
	}
}

// SingleRow is the function that returns the value of a scalar subquery, given that value and the number of rows that the
// subquery returned. It fails if there are several rows.
const SingleRow = "SINGLE ROW"

func singleRow(e *Eval, u *unit, i int32, a []*Vector) {
	switch {
	case !a[1].Null(i) && a[1].Ints[i] > 1:
		e.fail(i, "a scalar subquery returned %d rows", a[1].Ints[i])
		u.null(e, i)
	case a[0].Null(i):
		u.null(e, i)
	default:
		u.out.copyRow(u.storage, a[0], i)
	}
}

// required fails a row that has NULL for a NOT NULL column.
func required(e *Eval, u *unit, i int32, a []*Vector) {
	if a[0].Null(i) {
		e.fail(i, "NULL value in NOT NULL column %s", a[1].Texts[i])
		u.null(e, i)
		return
	}
	u.out.copyRow(u.storage, a[0], i)
}

func notByName(b *binding) (sqltype.Type, error) {
	return sqltype.Type{}, fmt.Errorf("use the syntax %s(value AS type)", b.name)
}

// bare rejects an untyped NULL literal.
func (b *binding) bare() error {
	for i, a := range b.args {
		if a.Type.Kind == sqltype.Null {
			return fmt.Errorf("argument %d of %s is an untyped NULL; use CAST(NULL AS type)", i+1, b.name)
		}
	}
	return nil
}

func bindLogic(b *binding) (sqltype.Type, error) {
	if err := b.bare(); err != nil {
		return boolean, err
	}
	return gives(boolean, boolean)(b)
}

func bindArithmetic(b *binding) (sqltype.Type, error) {
	x, y := b.args[0].Type, b.args[1].Type
	if x.Kind.Temporal() || y.Kind.Temporal() || x.Kind.Interval() || y.Kind.Interval() {
		return b.spans()
	}
	if err := b.bare(); err != nil {
		return x, err
	}
	t, ok := sqltype.Arithmetic(b.name[0], x, y)
	if !ok && x.Kind.Numeric() && y.Kind.Numeric() {
		return t, fmt.Errorf("cannot evaluate %s %s %s: both operands must be integers or decimals; CAST the floating-point operand to DECIMAL", x.Plain(), b.name, y.Plain())
	}
	if !ok {
		return t, fmt.Errorf("cannot evaluate %s %s %s: both operands must be numeric", x.Plain(), b.name, y.Plain())
	}
	if b.coercion.Strict && y.Kind == sqltype.Double {
		t.Kind = sqltype.Double // Flink would round it to the FLOAT on its left
	}
	if b.name == "%" && t.Kind.Integer() {
		return t, nil // the remainder has the type of the divisor, for which the dividend may be too large
	}
	for i, a := range b.args {
		to := t
		if t.Kind == sqltype.Decimal { // decimals keep their own scale, integers become decimals
			to = a.Type.AsDecimal()
		}
		n, err := Cast(a, to.Or(a.Type.Nullable), b.zone)
		if err != nil {
			return t, err
		}
		b.args[i] = n
	}
	// A decimal that does not fit is NULL.
	return t.Or(t.Nullable), nil
}

func bindSigned(b *binding) (sqltype.Type, error) {
	t := b.args[0].Type
	if !t.Kind.Numeric() && !t.Kind.Interval() {
		return t, fmt.Errorf("unary minus requires a number, got %s", t.Plain())
	}
	return t, nil
}

func bindComparison(b *binding) (sqltype.Type, error) {
	x, y := b.args[0].Type, b.args[1].Type
	alignScales(b.args)
	for i, a := range b.args { // as in Flink, a string is converted to the date or time that it is compared with
		if to := b.args[1-i].Type; a.Type.Kind.Text() && a.Op != OpConstant && to.Kind.Temporal() {
			if to.Kind != sqltype.Date {
				to.Precision = microsPrecision
			}
			var err error
			if b.args[i], err = b.coercion.Cast(a, to.Or(a.Type.Nullable)); err != nil {
				return boolean, err
			}
		}
	}
	// An exact and an approximate number are compared as DOUBLE.
	if _, err := b.common(0, 1); err != nil {
		return boolean, fmt.Errorf("cannot compare %s %s %s; CAST one of the operands", x.Plain(), b.name, y.Plain())
	}
	if x.Kind.Nested() && b.name != "=" && b.name != "<>" && b.name[0] != 'I' {
		return boolean, fmt.Errorf("values of type %s cannot be ordered", x.Plain())
	}
	if (x.Kind == sqltype.Date) != (y.Kind == sqltype.Date) && (x.Kind.Instant() || y.Kind.Instant()) {
		return boolean, fmt.Errorf("cannot compare %s %s %s; CAST one of the operands", x.Plain(), b.name, y.Plain())
	}
	return boolean.Or(b.nullable()), nil
}

func bindNeverNull(b *binding) (sqltype.Type, error) {
	_, err := bindComparison(b)
	return boolean, err
}

func bindAnything(*binding) (sqltype.Type, error) { return boolean, nil }

func bindTruth(b *binding) (sqltype.Type, error) { return boolean, b.want(0, boolean) }

// conditionals returns the conditional functions.
func conditionals() []Function {
	return []Function{
		{Name: "CASE", least: 3, most: -1, bind: bindCase, run: branches, lazy: true},
		{Name: "IF", Args: "condition, then, else", Doc: "Returns the second argument if the condition is TRUE, otherwise the third.", Example: "IF(1 < 2, 'yes', 'no')", Answer: "yes",
			least: 3, most: 3, bind: bindCase, run: branches, lazy: true},
		{Name: "COALESCE", Args: "value, …", Doc: "Returns the first argument that is not NULL.", Example: "COALESCE(NULL, 'b', 'c')", Answer: "b",
			least: 1, most: -1, bind: bindCoalesce, run: coalesce, lazy: true},
		{Name: "IFNULL", Args: "value, replacement", Doc: "Returns the value, or the replacement if the value is NULL.", Example: "IFNULL(NULL, 5)", Answer: "5",
			least: 2, most: 2, bind: bindCoalesce, run: coalesce, lazy: true},
		{Name: "NULLIF", Args: "a, b", Doc: "Returns NULL if the arguments are equal, otherwise the first argument.", Example: "NULLIF(3, 3)", Answer: "NULL",
			least: 2, most: 2, bind: bindNullIf, run: branches, lazy: true},
		{Name: "TYPEOF", Args: "value", Doc: "Returns the data type of the value as a string.", Example: "TYPEOF(1 + 1.5)", Answer: "DECIMAL(12, 1) NOT NULL", least: 1, most: 2,
			bind: func(b *binding) (sqltype.Type, error) { return text.Null(), nil },
			run: everyRow(func(_ *Eval, u *unit, i int32, _ []*Vector) {
				if u.out.Texts[i] = "NULL"; u.args[0].node.Type.Kind != sqltype.Null {
					u.out.Texts[i] = u.args[0].node.Type.String()
				}
			})},
		{Name: "GREATEST", Args: "value, …", Doc: "Returns the largest argument, or NULL if any argument is NULL.", Example: "GREATEST(1, 3, 2)", Answer: "3",
			least: 1, most: -1, bind: bindExtreme, run: extreme(1)},
		{Name: "LEAST", Args: "value, …", Doc: "Returns the smallest argument, or NULL if any argument is NULL.", Example: "LEAST(2, 1, 3)", Answer: "1",
			least: 1, most: -1, bind: bindExtreme, run: extreme(-1)},
	}
}

// bindCase binds condition, value, …, value.
func bindCase(b *binding) (sqltype.Type, error) {
	n := len(b.args)
	if n%2 == 0 {
		return boolean, fmt.Errorf("%s expression is missing a result value", b.name)
	}
	for i := 0; i+1 < n; i += 2 {
		if err := b.want(i, boolean); err != nil {
			return boolean, err
		}
	}
	values := binding{name: b.name, zone: b.zone, coercion: b.coercion}
	for i := 1; i < n; i += 2 {
		values.args = append(values.args, b.args[i])
	}
	values.args = append(values.args, b.args[n-1])
	t, err := values.common(0, 1)
	if err != nil {
		return t, err
	}
	for i := range values.args[:n/2] {
		b.args[2*i+1] = values.args[i]
	}
	b.args[n-1] = values.args[n/2]
	return t.Or(values.nullable() || b.name == "IF" && b.args[0].Type.Nullable), nil
}

func bindCoalesce(b *binding) (sqltype.Type, error) {
	if first := b.args[0]; b.name == "IFNULL" && !first.Type.Nullable {
		b.coercion = Coercion{Zone: b.zone} // the common type is only checked
		_, err := b.common(0, 1)
		if first.Op != OpConstant { // released plans contain this cast to the value's own type
			first = As(b.args[0], first.Type)
		}
		b.args = []*Node{first}
		return first.Type, err
	}
	nullable := true
	for _, a := range b.args {
		nullable = nullable && a.Type.Nullable
	}
	t, err := b.common(0, 1)
	return t.Or(nullable), err
}

// bindNullIf rewrites NULLIF to CASE WHEN a = b THEN NULL ELSE a END.
func bindNullIf(b *binding) (sqltype.Type, error) {
	equal, err := b.coercion.Call("=", b.args...)
	if err != nil {
		return boolean, err
	}
	value := b.args[0]
	b.name, b.args = "CASE", []*Node{equal, NullOf(value.Type), value}
	return value.Type.Null(), nil
}

func bindExtreme(b *binding) (sqltype.Type, error) {
	t, err := b.common(0, 1)
	if err == nil && t.Kind.Nested() {
		err = fmt.Errorf("%s cannot compare values of type %s", b.name, t.Plain())
	}
	return t.Or(b.nullable()), err
}

func extreme(sign int) kernel {
	return byRow(func(_ *Eval, u *unit, i int32, args []*Vector) {
		best := args[0].item(u.storage, i)
		for _, a := range args[1:] {
			if v := a.item(u.storage, i); sqlvalue.Compare(&u.node.Type, &v, &best)*sign > 0 {
				best = v
			}
		}
		u.out.put(u.storage, i, &best)
	})
}
