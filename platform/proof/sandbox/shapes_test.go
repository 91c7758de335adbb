package sandbox

// A generated function has the parameters a, b and c, and branches on "(a operation b) comparison c". The tables in this
// file list the ways to write each part.

// The parameters and locals of a generated function.
const (
	localA = iota
	localB
	localC
	localZero // never set
	localValue
	localCondition // this local and the following ones have the type i32
	localPC
	localSP
)

// typeIdentity is the index of the block type that takes and returns one value.
const typeIdentity = 1

// operand is a source for the second operand of the operation or of the comparison.
type operand struct {
	name  string
	code  code
	value func(parameter uint64) uint64
}

func parameter(local byte) operand {
	return operand{"parameter", code{opLocalGet, local}, func(v uint64) uint64 { return v }}
}

func fixed(name string, v uint64, c code) operand {
	return operand{name, c, func(uint64) uint64 { return v }}
}

// comparands are the values with which the result of the operation is compared.
func (t *numberType) comparands() []operand {
	return []operand{
		parameter(localC),
		fixed("literal 0", 0, t.constant(0)),
		fixed("literal 2", t.values[2], t.constant(t.values[2])),
		fixed("literal -1", t.minusOne, t.constant(t.minusOne)),
		fixed("0 from an unset local", 0, code{opLocalGet, localZero}),
		fixed("0 from a block", 0, join(code{opBlock, t.id}, t.constant(0), code{opEnd})),
	}
}

// route is a way in which the operation receives its second operand and passes its result to the comparison.
type route struct {
	name          string
	second        operand
	binary        bool // the route differs from the direct one only in the second operand
	before, after code
}

func (t *numberType) routes() []route {
	b := parameter(localB)
	with := func(second operand, before ...byte) route {
		return route{name: "with " + second.name, second: second, binary: true, before: before}
	}
	through := func(name string, after ...byte) route { return route{name: "through " + name, second: b, after: after} }
	routes := []route{
		{name: "direct", second: b},
		with(fixed("a literal", t.values[3], t.constant(t.values[3]))),
		with(fixed("the literal -1", t.minusOne, t.constant(t.minusOne))),
		with(operand{"a load", code{opI32Const, 8, t.load, 0, 0}, b.value}, opI32Const, 8, opLocalGet, localB, t.store, 0, 0),
		through("a local", opLocalSet, localValue, opLocalGet, localValue),
		through("a global", opGlobalSet, 1, opGlobalGet, 1),
		through("a block parameter", opBlock, typeIdentity, opEnd),
		through("a loop parameter", opLoop, typeIdentity, opEnd),
	}
	if t.shiftLeft != 0 {
		routes = append(routes, through("a shift by 64", append(t.constant(64), t.shiftLeft)...))
	}
	return routes
}

// branchForm encloses a condition in code that returns 1 if the condition is true, and otherwise 0.
type branchForm struct {
	name          string
	before, after code
}

var branchForms = []branchForm{
	{"value", nil, nil},
	{"if", nil, code{opIf, typeNone, opI32Const, 1, opReturn, opEnd, opI32Const, 0}},
	{"if and else", nil, code{opIf, typeI32, opI32Const, 1, opElse, opI32Const, 0, opEnd}},
	{"if on a local", nil, code{opLocalSet, localCondition, opLocalGet, localCondition, opIf, typeI32, opI32Const, 1, opElse, opI32Const, 0, opEnd}},
	{"if on a value that is used again", nil, code{opLocalTee, localCondition, opIf, typeI32, opLocalGet, localCondition, opElse, opI32Const, 0, opEnd}},
	{"br_if", code{opBlock, typeNone}, code{opBrIf, 0, opI32Const, 0, opReturn, opEnd, opI32Const, 1}},
	{"br_if with a result", code{opI32Const, 1}, code{opBrIf, 0, opDrop, opI32Const, 0}},
	{
		"br_if to a loop",
		code{opLoop, typeNone, opLocalGet, localCondition, opIf, typeNone, opI32Const, 1, opReturn, opEnd, opI32Const, 1, opLocalSet, localCondition},
		code{opBrIf, 0, opEnd, opI32Const, 0},
	},
	{"br_table", code{opBlock, typeNone, opBlock, typeNone}, code{opBrTable, 1, 0, 1, opEnd, opI32Const, 0, opReturn, opEnd, opI32Const, 1}},
	{"select", code{opI32Const, 1, opI32Const, 0}, code{opSelect}},
	{
		"Go's dispatch loop",
		code{
			opGlobalGet, 0, opLocalSet, localSP, opBlock, typeNone, opLoop, typeNone, opBlock, typeNone, opBlock, typeNone, opBlock, typeNone,
			opLocalGet, localPC, opBrTable, 2, 0, 1, 2, opEnd,
		},
		code{
			opIf, typeNone, opI32Const, 2, opLocalSet, localPC, opBr, 3, opEnd, opEnd,
			opI32Const, 0, opReturn, opEnd,
			opI32Const, 1, opReturn, opEnd, opEnd, opUnreachable,
		},
	},
}
