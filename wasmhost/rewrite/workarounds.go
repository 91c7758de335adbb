package rewrite

import "slices"

// workarounds avoids two miscompilations of wazero 1.12.0 in one function. Both replacements are equivalent WebAssembly,
// so they are applied on every architecture. See docs/adr/0108-the-rewriter-avoids-known-miscompilations.md.
//
// Bit tests. wazero merges an AND, its comparison with zero, and a branch in the same basic block into TEST or ANDS. The
// flags are then wrong for an ordered comparison if the zero is on the left and, on arm64, if the comparison is unsigned.
// The zero and the AND can reach the comparison through locals, block parameters and shifts by zero, so this code does not
// track values. It adds 0 to every AND that precedes an ordered comparison in its basic block, unless the comparison's
// right operand is a nonzero literal.
//
// Remainders. On arm64, wazero can reload the quotient from a stack slot that it has not written yet. A remainder is
// therefore computed from a division.
type workarounds struct {
	ands      []int // offsets of the ANDs to separate from a comparison, followed by the candidates of the current block
	confirmed int   // ands that are no longer candidates
	remainder bool  // the function contains a remainder instruction

	scratch uint32 // the first local of scratchLocals
	literal int64  // the value of the previous instruction if that is an integer constant, and otherwise 0
}

// scratchLocals declares a dividend and a divisor of each integer type.
var scratchLocals = []byte{2, valI32, 2, valI64}

// The distances from an i32 instruction to its i64 counterpart.
const (
	i64Comparison = opI64Ne - opI32Ne
	i64Arithmetic = opI64Add - opI32Add
)

func isOrderedComparison(op int) bool {
	return op >= opI32LtS && op <= opI32GeU || op >= opI32LtS+i64Comparison && op <= opI32GeU+i64Comparison
}

func isRemainder(op int) bool {
	return op == opI32RemS || op == opI32RemU || op == opI32RemS+i64Arithmetic || op == opI32RemU+i64Arithmetic
}

func endsBasicBlock(op int) bool {
	switch op {
	case opLoop, opIf, opElse, opEnd, opBr, opBrIf, opBrTable, opReturn, opUnreachable:
		return true
	}
	return false
}

func literalOf(in *instr) int64 {
	if in.op == opI32Const || in.op == opI64Const {
		return in.value
	}
	return 0
}

// scan must be called for each instruction of the function, in order, before the first call of replacement.
func (w *workarounds) scan(in *instr) {
	switch {
	case in.op == opI32And || in.op == opI32And+i64Arithmetic:
		w.ands = append(w.ands, in.start)
	case isOrderedComparison(in.op) && w.literal == 0:
		w.confirmed = len(w.ands)
	case endsBasicBlock(in.op):
		w.ands = w.ands[:w.confirmed]
	case isRemainder(in.op):
		w.remainder = true
	}
	w.literal = literalOf(in)
}

// replacement returns the code for an instruction, which is raw unless a workaround applies. It must be called for each
// instruction, in order.
func (w *workarounds) replacement(in *instr, raw []byte) []byte {
	divisor := w.literal
	w.literal = literalOf(in)
	switch {
	case len(w.ands) > 0 && w.ands[0] == in.start:
		w.ands = w.ands[1:]
		if in.op == opI32And {
			return []byte{opI32And, opI32Const, 0, opI32Add}
		}
		return []byte{opI32And + i64Arithmetic, opI64Const, 0, opI64Add}
	case isRemainder(in.op):
		return w.remainderByDivision(byte(in.op), divisor != 0 && divisor != -1)
	}
	return raw
}

// remainderByDivision returns the code for x - x/y*y. A signed division by -1 can overflow, whereas the remainder is 0, so
// that divisor is replaced with 1.
func (w *workarounds) remainderByDivision(op byte, safeDivisor bool) []byte {
	x, constant, notEqual, width := w.scratch, byte(opI32Const), byte(opI32Ne), byte(0)
	if op > opI32RemU {
		x, constant, notEqual, width = w.scratch+2, opI64Const, opI64Ne, i64Arithmetic
	}
	y := x + 1
	var a asm
	if op-width == opI32RemS && !safeDivisor {
		a = a.tee(y).op(constant, 1).get(y).op(constant, 0x7f, notEqual, opSelect)
	}
	return a.set(y).tee(x).get(x).get(y).op(op-opI32RemS+opI32DivS).get(y).op(opI32Mul+width, opI32Sub+width).out
}

// appendLocals appends a function's local declarations, followed by extra locals of type i32 and those of its workarounds.
func (info *funcInfo) appendLocals(out []byte, b body, extra int) []byte {
	groups, added := info.groups, []byte(nil)
	if extra > 0 {
		groups, added = groups+1, append(appendU32(added, uint32(extra)), valI32)
	}
	if info.workarounds.remainder {
		groups, added = groups+len(scratchLocals)/2, append(added, scratchLocals...)
		info.workarounds.scratch = uint32(info.locals + extra)
	}
	return append(append(appendU32(out, uint32(groups)), b.raw[info.groupAt:info.codeAt]...), added...)
}

// Patch applies only the workarounds for miscompilations, which Rewrite includes. It is for trusted modules that run
// without metering. Code offsets in the module's debug information are not updated.
func Patch(wasm []byte) ([]byte, error) {
	m, err := parse(wasm)
	if err != nil {
		return nil, err
	}
	infos := make([]funcInfo, len(m.codes))
	code := appendU32(nil, uint32(len(m.codes)))
	var function []byte
	for i, b := range m.codes {
		if err := m.survey(i, infos, &Report{}); err != nil {
			return nil, err
		}
		function = infos[i].appendLocals(function[:0], b, 0)
		var in instr
		for r := (reader{buf: b.raw, pos: infos[i].codeAt}); !r.done(); {
			r.next(&in)
			function = append(function, infos[i].workarounds.replacement(&in, b.raw[in.start:r.pos])...)
		}
		code = append(appendU32(code, uint32(len(function))), function...)
	}
	w := &writer{out: slices.Clone(wasm[:8])}
	for r := (reader{buf: wasm, pos: 8}); !r.done(); {
		id := r.byte()
		section := r.bytes(int(r.u32()))
		if id == secCode {
			section = code
		}
		w.section(id, section)
	}
	return w.out, nil
}
