package query

import (
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/weirstream/weir/platform/record/expr"
)

// Tree formats a plan with one operation per line, and each input indented below its consumer. It omits
// projections, which hold no state and do not change the number of rows.
func (r *Relation) Tree() string {
	var b strings.Builder
	var write func(r *Relation, depth int)
	write = func(r *Relation, depth int) {
		if c, ok := r.Op.(*Calc); ok && c.Where == nil {
			write(c.In, depth)
			return
		}
		b.WriteString(strings.Repeat(" ", depth) + r.Op.String())
		if _, ok := r.Op.(*Scan); ok {
			b.WriteString(" (" + list(IDs(r.Columns)) + ")")
		}
		if r.Changes {
			b.WriteString(" *")
		}
		b.WriteByte('\n')
		for _, in := range r.Op.Inputs() {
			write(in, depth+1)
		}
	}
	write(r, 0)
	return b.String()
}

// describe formats a name and pairs of labels and values. It omits empty values.
func describe(name string, pairs ...string) string {
	parts := []string{name}
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			parts = append(parts, pair[0]+"["+pair[1]+"]")
		}
	}
	return strings.Join(parts, " ")
}

// Format returns an expression in infix notation, without casts. It returns an empty string for nil.
func Format(n *expr.Node) string {
	switch {
	case n == nil:
		return ""
	case n.Op == expr.OpColumn:
		return formatID(n.Name)
	case n.Op == expr.OpConstant:
		if text, err := expr.Answer(n); err == nil && !n.Type.Kind.Text() {
			return text
		}
		return n.String()
	case n.Name == "CAST", n.Name == expr.CheckedCast, n.Name == expr.Rescale:
		return Format(n.Args[0])
	}
	infix := func(n *expr.Node) bool {
		return n.Op == expr.OpCall && (n.Name == "AND" || n.Name == "OR" || len(n.Args) == 2 && !unicode.IsLetter(rune(n.Name[0])))
	}
	args := make([]string, len(n.Args))
	for i, a := range n.Args {
		if args[i] = Format(a); infix(n) && infix(a) && (a.Name == "OR" || n.Name != "AND" && n.Name != "OR") {
			args[i] = "(" + args[i] + ")"
		}
	}
	if infix(n) {
		return strings.Join(args, " "+n.Name+" ")
	}
	return n.Name + "(" + strings.Join(args, ", ") + ")"
}

// formatID removes the marker that keeps generated IDs distinct from column names.
func formatID(id string) string { return strings.TrimPrefix(id, "\x00") }

func list(ids []string) string { return strings.ReplaceAll(strings.Join(ids, ", "), "\x00", "") }

func formatSpan(micros int64) string { return (time.Duration(micros) * time.Microsecond).String() }

func formatCalls(calls []Call) string {
	var out []string
	for _, c := range calls {
		if c.Distinct {
			c.Column = "DISTINCT " + c.Column
		}
		out = append(out, c.Fn+"("+c.Column+")")
	}
	return list(out)
}

func formatOrder(order []Sort) string {
	var out []string
	for _, by := range order {
		if by.Descending {
			by.Column += " DESC"
		}
		out = append(out, by.Column)
	}
	return list(out)
}
