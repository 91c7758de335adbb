package sandbox

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// dialect is the syntax of a language, as formats for fmt.Sprintf. Both languages use Go's names for integer types.
type dialect struct {
	template string // in testdata; the generated functions replace its marker line

	function string // name, body; the parameters are a and b
	declare  string // type, name, value
	convert  string // type, value
	not      string // value
	loop     string // counter, limit, body
	choose   string // value, three bodies
	special  []string
}

var (
	goDialect = dialect{
		template: "program.go.txt",
		function: "//go:noinline\nfunc %s(a, b uint64) (h uint64) {\nvar frame [8]uint64\np := &frame\n%s\n}\n",
		declare:  "var %[2]s %[1]s = %[3]s",
		convert:  "%s(%s)",
		not:      "(^%s)",
		loop:     "for %[1]s := uint64(0); %[1]s < %[2]s; %[1]s++ {\n%[3]s}",
		choose:   "switch %s {\ncase 0:\n%scase 1, 5:\n%sfallthrough\ncase 2:\n%s}",
		special:  []string{"runtime.Gosched()", "h += recovered(h)", "h += recurse(h & 255)", "p = pick(p, h)", "h += shift(h, a, b)"},
	}
	cDialect = dialect{
		template: "program.c",
		function: "__attribute__((noinline)) static uint64 %s(uint64 a, uint64 b) {\nuint64 h = 0, frame[8] = {0}, *p = frame;\n%s\n}\n",
		declare:  "%s %s = %s;",
		convert:  "((%s)(%s))",
		not:      "(~%s)",
		loop:     "for (uint64 %[1]s = 0; %[1]s < %[2]s; %[1]s++) {\n%[3]s}",
		choose:   "switch (%s) {\ncase 0:\n%sbreak;\ncase 1: case 5:\n%scase 2:\n%s}",
		special:  []string{"h += recurse(h & 255);", "p = pick(p, h);", "h += shift(h, a, b);"},
	}
)

var integerTypes = []string{"int8", "uint8", "int16", "uint16", "int32", "uint32", "int32", "uint32", "int64", "uint64", "int64", "uint64"}

// leafFunctions is the number of functions that others call. They make no such calls themselves, which bounds the run time.
const leafFunctions = 4

// generator writes random functions that terminate and have no undefined behavior. A function has up to 40 variables, so
// that registers are spilled, and returns a hash of the variables and of the branches that it took.
type generator struct {
	*rand.Rand
	*dialect

	types  []string // of the variables v0, v1 and so on
	calls  bool
	loops  int // that enclose the current statement
	labels int
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// functions returns the definitions of n functions, and the comma-separated list of their names.
func (g *generator) functions(n int) (definitions, names string) {
	for i := range n {
		g.types, g.calls = nil, i >= leafFunctions
		var body strings.Builder
		for v := range 2 + g.IntN(pick(g.Rand, 6, 39)) {
			g.types = append(g.types, pick(g.Rand, integerTypes...))
			value := g.cast(g.types[v], fmt.Sprintf("%s >> %d", pick(g.Rand, "a", "b", "(a ^ b)"), pick(g.Rand, 0, 0, g.IntN(64))))
			fmt.Fprintf(&body, g.declare+"\n", g.types[v], fmt.Sprint("v", v), value)
		}
		body.WriteString(g.block(3) + g.block(3))
		for v := range g.types {
			fmt.Fprintf(&body, "h = h*31 + %s;\n", g.cast("uint64", fmt.Sprint("v", v)))
		}
		body.WriteString("return h + p[h&7];")
		definitions += fmt.Sprintf(g.function, fmt.Sprint("f", i), body.String())
		names += fmt.Sprintf("f%d, ", i)
	}
	return definitions, names
}

func (g *generator) cast(typ, value string) string { return fmt.Sprintf(g.convert, typ, value) }

func (g *generator) block(depth int) string {
	out := fmt.Sprintf("h = h*33 + %d;\n", g.IntN(1000))
	for range 1 + g.IntN(3) {
		out += g.statement(depth) + "\n"
	}
	return out
}

func (g *generator) statement(depth int) string {
	kind := g.IntN(12)
	if depth == 0 {
		kind %= 6
	}
	switch v := g.IntN(len(g.types)); {
	case kind == 0:
		return fmt.Sprintf("%s = %s;", g.element(), g.value("uint64", 2))
	case kind == 1 && g.calls:
		return fmt.Sprintf("h += f%d(%s, h);", g.IntN(leafFunctions), g.value("uint64", 1))
	case kind == 2 && g.loops > 0:
		return fmt.Sprintf("if (%s) {\n%s;\n}", g.condition(1), pick(g.Rand, "break", "continue"))
	case kind == 3 && g.calls:
		return pick(g.Rand, g.special...)
	case kind < 6:
		return fmt.Sprintf("v%d = %s;", v, g.value(g.types[v], 3))
	case kind == 6:
		return fmt.Sprintf("if (%s) {\n%s}", g.condition(1), g.block(depth-1))
	case kind <= 8:
		return fmt.Sprintf("if (%s) {\n%s} else {\n%s}", g.condition(1), g.block(depth-1), g.block(depth-1))
	case kind == 9:
		g.loops++
		defer func() { g.loops-- }()
		return fmt.Sprintf(g.loop, fmt.Sprint("i", g.loops), "("+pick(g.Rand, "a", "b")+" & 3) + 1", g.block(depth-1))
	case kind == 10:
		return fmt.Sprintf(g.choose, g.value("uint32", 1)+" & 7", g.block(depth-1), g.block(0), g.block(0))
	}
	g.labels++
	return fmt.Sprintf("if (%s) {\ngoto l%d;\n}\n%sl%[2]d:\nh++;", g.condition(0), g.labels, g.block(0))
}

func (g *generator) element() string {
	return fmt.Sprintf("%s[%s & 7]", pick(g.Rand, "p", "frame", "shared"), g.value("uint32", 0))
}

func (g *generator) condition(depth int) string {
	if depth > 0 && g.IntN(4) == 0 {
		return fmt.Sprintf(pick(g.Rand, "(%s && %s)", "(%s || %s)", "!(%s && %s)"), g.condition(depth-1), g.condition(depth-1))
	}
	typ := pick(g.Rand, integerTypes...)
	left, right := g.value(typ, 1+g.IntN(2)), pick(g.Rand, "0", "0", g.literal(), g.value(typ, 1))
	if g.IntN(2) == 0 {
		left, right = right, left
	}
	return fmt.Sprintf("(%s %s %s)", left, pick(g.Rand, "==", "!=", "<", "<=", ">", ">="), right)
}

// literal returns a positive number that fits every type.
func (g *generator) literal() string {
	return fmt.Sprint(pick(g.Rand, 1, 2, 7, 60, 127, 1+g.IntN(127)))
}

// value returns an expression of a type. It is never a constant, because Go rejects constants that overflow.
func (g *generator) value(typ string, depth int) string {
	if depth == 0 {
		return g.cast(typ, fmt.Sprint("v", g.IntN(len(g.types))))
	}
	x, y := g.value(typ, depth-1), g.value(typ, g.IntN(depth))
	if g.IntN(4) == 0 {
		y = g.cast(typ, g.literal())
	}
	switch g.IntN(12) {
	case 0:
		return g.cast(typ, g.element())
	case 1:
		return g.cast(typ, g.value(pick(g.Rand, integerTypes...), depth-1))
	case 2:
		return g.cast(typ, fmt.Sprintf(g.not, x))
	case 3: // the divisor is neither 0 nor -1
		return g.cast(typ, fmt.Sprintf("%s %s ((%s & 63) + 1)", x, pick(g.Rand, "/", "%", "%"), y))
	case 4:
		return g.cast(typ, fmt.Sprintf("%s << (%s & 63)", g.cast("uint64", x), y))
	case 5:
		return g.cast(typ, fmt.Sprintf("%s >> (%s & 7)", x, y))
	}
	return g.cast(typ, fmt.Sprintf("%s %s %s", x, pick(g.Rand, "+", "-", "*", "&", "&", "&", "|", "^"), y))
}
