package query

import (
	"iter"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/expr"
)

// origins follows a column toward the relation that computes it, and yields each relation on the way together with the
// column's copy there. In a union, it follows the first input.
func origins(r *Relation, id string) iter.Seq2[*Relation, *Column] {
	return func(yield func(*Relation, *Column) bool) {
		for yield(r, r.Find(id)) {
			if op, ok := r.Op.(*Calc); ok {
				value := op.Values[slices.Index(IDs(r.Columns), id)]
				if value.Op != expr.OpColumn {
					return
				}
				id = value.Name
			}
			inputs := r.Op.Inputs()
			at := slices.IndexFunc(inputs, func(in *Relation) bool { return in.Find(id) != nil })
			if at < 0 {
				return
			}
			r = inputs[at]
		}
	}
}

// ScannedColumn returns the table and the name of the column that an operand of r passes on unchanged, or a nil table.
func (r *Relation) ScannedColumn(operand *expr.Node) (*Table, string) {
	for _, in := range r.Op.Inputs() {
		if operand.Op != expr.OpColumn || in.Find(operand.Name) == nil {
			continue
		}
		for from, c := range origins(in, operand.Name) {
			if scan, ok := from.Op.(*Scan); ok {
				return scan.Table, c.Name
			}
		}
	}
	return nil, ""
}

// StringSource is a table's column from which a string is derived.
type StringSource struct {
	*Field
	// Computed is set if a function is applied on the way.
	Computed bool
}

// normalizingFunctions return a string that is meant to be compared by bytes.
var normalizingFunctions = []string{"LOWER", "UPPER", expr.CollationKey, expr.CollationFold, expr.WithCollationKey}

// StringSources returns the columns from which a string is derived through string functions, aggregates and unions. The value
// refers to the columns of some relations.
func StringSources(value *expr.Node, in ...*Relation) []StringSource {
	s := &stringSearch{seen: map[stringStep]bool{}}
	s.value(in, value, false)
	return s.found
}

type stringSearch struct {
	found []StringSource
	seen  map[stringStep]bool
}

type stringStep struct {
	r        *Relation
	id       string
	call     *expr.Node
	computed bool
}

func (s *stringSearch) visits(step stringStep) bool {
	isNew := !s.seen[step]
	s.seen[step] = true
	return isNew
}

func (s *stringSearch) value(in []*Relation, n *expr.Node, computed bool) {
	switch {
	case n.Op == expr.OpColumn:
		for _, r := range in {
			s.column(r, n.Name, computed)
		}
	case n.Op == expr.OpCall && n.Type.Kind.Text() && !slices.Contains(normalizingFunctions, strings.TrimPrefix(n.Name, expr.PostgresPrefix)) && s.visits(stringStep{call: n}):
		for _, argument := range n.Args {
			s.value(in, argument, true)
		}
	}
}

func (s *stringSearch) column(r *Relation, id string, computed bool) {
	c := r.Find(id)
	if c == nil || !c.Type.Kind.Text() || !s.visits(stringStep{r: r, id: id, computed: computed}) {
		return
	}
	var calls []Call
	switch op := r.Op.(type) {
	case *Scan:
		if at := slices.IndexFunc(op.Table.Columns, func(f Field) bool { return f.Name == c.Name }); at >= 0 {
			s.found = append(s.found, StringSource{&op.Table.Columns[at], computed})
		}
	case *Calc:
		s.value(op.Inputs(), op.Values[slices.Index(IDs(r.Columns), id)], computed)
		return
	case *Group:
		calls = op.Calls
	case *Sessions:
		calls = op.Calls
	case *Over:
		calls = op.Calls
	}
	if at := slices.IndexFunc(calls, func(c Call) bool { return c.ID == id }); at >= 0 {
		id, computed = calls[at].Column, true
	}
	for _, in := range r.Op.Inputs() {
		s.column(in, id, computed)
	}
}
