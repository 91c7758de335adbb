package sandbox

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/tetratelabs/wazero"

	"github.com/weirstream/weir/platform/base/testseed"
)

const (
	sampledConditions = 250 // the sample has one in so many
	maxReports        = 5   // per module
	trapped           = 2   // the outcome that is neither false nor true
)

// condition is one combination of the tables in model_test.go and shapes_test.go.
type condition struct {
	*numberType
	operation  *operation
	comparison *comparison
	comparand  *operand
	route      *route
	form       *branchForm
	swapped    bool // the comparand is on the left
	negated    bool
}

func (c *condition) String() string {
	return fmt.Sprintf("%s (%s) %s %s, swapped %t, negated %t, in %s",
		c.operation.name, c.route.name, c.comparison.name, c.comparand.name, c.swapped, c.negated, c.form.name)
}

func conditions(t *numberType, op *operation) iter.Seq[condition] {
	comparands, routes := t.comparands(), t.routes()
	return func(yield func(condition) bool) {
		for i := range len(t.comparisons) * len(comparands) * len(routes) * len(branchForms) * 2 * 2 {
			digit := func(base int) (d int) {
				d, i = i%base, i/base
				return d
			}
			c := condition{
				t, op, &t.comparisons[digit(len(t.comparisons))], &comparands[digit(len(comparands))], &routes[digit(len(routes))],
				&branchForms[digit(len(branchForms))], digit(2) == 1, digit(2) == 1,
			}
			duplicate := c.comparison.unary && (c.swapped || c.comparand != &comparands[0]) || op.unary && c.route.binary
			if !duplicate && !yield(c) {
				return
			}
		}
	}
}

func (c *condition) body() code {
	left, right := join(c.route.before, code{opLocalGet, localA}), c.comparand.code
	if !c.operation.unary {
		left = join(left, c.route.second.code)
	}
	left = join(left, c.operation.code, c.route.after)
	switch {
	case c.comparison.unary:
		right = nil
	case c.swapped:
		left, right = right, left
	}
	test := join(left, right, code{c.comparison.op})
	if c.negated {
		test = append(test, opI32Eqz)
	}
	return sized(join(code{2, 2, c.id, 3, typeI32}, c.form.before, test, c.form.after, code{opEnd}))
}

// outcome computes natively what the function returns.
func (c *condition) outcome(a, b, comparand uint64) uint32 {
	left, traps := c.operation.apply(a, c.route.second.value(b))
	if traps {
		return trapped
	}
	right := c.comparand.value(comparand)
	if c.swapped {
		left, right = right, left
	}
	if c.comparison.holds(left, right) != c.negated {
		return 1
	}
	return 0
}

// conditionModule exports a function for each condition. It claims to come from Go's toolchain, so that dispatch loops
// are restructured.
func conditionModule(t *numberType, all []condition) code {
	var types, exports, bodies []code
	for i := range all {
		types, exports, bodies = append(types, code{0}), append(exports, exportFunction(strconv.Itoa(i), i)), append(bodies, all[i].body())
	}
	return module(
		section(sectionType, code{typeFunction, 3, t.id, t.id, t.id, 1, typeI32}, code{typeFunction, 1, t.id, 1, t.id}),
		section(sectionFunction, types...),
		section(sectionMemory, code{0, 1}),
		section(sectionGlobal, code{typeI32, 1, opI32Const, 0, opEnd}, join(code{t.id, 1}, t.constant(0), code{opEnd})),
		section(sectionExport, exports...),
		section(sectionCode, bodies...),
		join(code{sectionCustom}, sized(join(sized(code("go:buildid")), code("id")))),
	)
}

func TestEveryConditionTakesTheSameBranchAsNativeCode(t *testing.T) {
	r, total := rand.New(rand.NewPCG(testseed.Next(t), 0)), 0
	for i := range numberTypes {
		typ := &numberTypes[i]
		for j := range typ.operations {
			var chosen []condition
			for c := range conditions(typ, &typ.operations[j]) {
				if *full || r.IntN(sampledConditions) == 0 {
					chosen = append(chosen, c)
				}
			}
			total += len(chosen)
			t.Run(typ.name+"."+typ.operations[j].name, func(t *testing.T) {
				wasm := conditionModule(typ, chosen)
				interpreted.checkConditions(t, wasm, chosen)
				rewritten.checkConditions(t, wasm, chosen)
			})
		}
	}
	t.Logf("%d conditions", total)
}

// inputs returns every pair of values for a and b. The value of c varies, and is sometimes the result of the operation.
func (c *condition) inputs() iter.Seq[[3]uint64] {
	return func(yield func([3]uint64) bool) {
		for i, a := range c.values {
			for j, b := range c.values {
				comparand := c.values[(i+3*j)%len(c.values)]
				if (i+j)%4 == 0 {
					comparand, _ = c.operation.apply(a, c.route.second.value(b))
				}
				if !yield([3]uint64{a, b, comparand}) {
					return
				}
			}
		}
	}
}

func (e engine) checkConditions(t *testing.T, wasm code, all []condition) {
	m, ctx, wrong := e.instantiate(t, wasm, wazero.NewModuleConfig()), t.Context(), 0
	stack := make([]uint64, 3)
	for i := range all {
		c, f := &all[i], m.ExportedFunction(strconv.Itoa(i))
		for in := range c.inputs() {
			copy(stack, in[:])
			got := uint32(trapped)
			if f.CallWithStack(ctx, stack) == nil {
				got = uint32(stack[0])
			}
			if want := c.outcome(in[0], in[1], in[2]); got != want {
				if wrong++; wrong <= maxReports {
					t.Errorf("%s: %s: f%#x = %d, want %d", e.name, c, in, got, want)
				}
				break
			}
		}
	}
	if wrong > 0 {
		t.Errorf("%s: %d of %d conditions are wrong", e.name, wrong, len(all))
	}
}
