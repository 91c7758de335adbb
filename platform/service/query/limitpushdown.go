package query

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
)

// limit specifies that a query needs only the first rows of a source that pass a calc operator.
type limit struct {
	rows int64
	calc *calc.Config
	// order defines the first rows by the source's columns. A computed column has an empty name.
	order []ordering.By

	operator string // the name of the top-N operator
	rank     *rank.Config
}

// limitAfter returns the limit of a chain of calc operators that starts at first and ends in LIMIT, or nil.
// Only the first operator may drop rows.
func limitAfter(f *pipelinespec.Pipeline, first *pipelinespec.Operator) *limit {
	o, last := first, calcOf(first)
	if last == nil {
		return nil
	}
	chain := []*calc.Config{last}
	for {
		o = onlyReader(f, o.Name.Value)
		c := calcOf(o)
		if c == nil {
			break
		}
		if c.Where != nil || slices.ContainsFunc(c.Columns, func(c calc.Column) bool { return c.Value.Op == expr.OpCall }) {
			return nil
		}
		last, chain = c, append(chain, c)
	}
	r := physical.As[rank.Config](o.Stored())
	if r == nil || r.Closes != "" || r.Last == 0 || r.LastWins || r.Changes {
		return nil
	}
	for _, key := range o.Key {
		if !slices.ContainsFunc(last.Columns, func(c calc.Column) bool { return c.Name == key.Value && c.Value.Op == expr.OpConstant }) {
			return nil
		}
	}
	return &limit{rows: r.Last, calc: chain[0], order: sourceOrder(chain, r.Order), operator: o.Name.Value, rank: r}
}

// sourceOrder traces the columns of an order to the input of a chain.
func sourceOrder(chain []*calc.Config, order []ordering.By) (out []ordering.By) {
	for _, by := range order {
		for _, c := range slices.Backward(chain) {
			at := slices.IndexFunc(c.Columns, func(c calc.Column) bool { return c.Name == by.Column })
			if at < 0 || withKeyColumns(c.Columns[at].Value).Op != expr.OpColumn {
				return append(out, ordering.By{})
			}
			by.Column = withKeyColumns(c.Columns[at].Value).Name
		}
		out = append(out, by)
	}
	return out
}

// cutoffOf returns nil unless a plan has one source, a LIMIT and otherwise only calc operators, and both the source and
// the result have the columns of the order.
func cutoffOf(f *pipelinespec.Pipeline) *Cutoff {
	if len(f.Sources) != 1 {
		return nil
	}
	l := limitAfter(f, onlyReader(f, f.Sources[0].Name.Value))
	if l == nil || slices.ContainsFunc(l.order, func(by ordering.By) bool { return by.Column == "" || by.Column != columnOfKeys(by.Column) }) {
		return nil
	}
	order, name := slices.Clone(l.rank.Order), l.operator
	for {
		operators, hasSink := readers(f, name)
		if hasSink && len(operators) == 0 {
			return &Cutoff{Rows: l.rows - max(l.rank.First, 1) + 1, Columns: f.Sources[0].Columns.Value, SourceOrder: l.order, ResultOrder: order}
		}
		c := calcOf(onlyReader(f, name))
		if c == nil {
			return nil
		}
		for i, by := range order {
			at := slices.IndexFunc(c.Columns, func(c calc.Column) bool { return c.Value.Op == expr.OpColumn && c.Value.Name == by.Column })
			if at < 0 {
				return nil
			}
			order[i].Column = c.Columns[at].Name
		}
		name = operators[0].Name.Value
	}
}

// counter returns a function that receives the source's batches and reports whether they contain enough rows. Without a
// limit, or if the operator's result is not predictable, they never do.
func (l *limit) counter(in *schema.Schema, nowMicros int64) func(*batch.Batch) bool {
	never := func(*batch.Batch) bool { return false }
	if l == nil {
		return never
	}
	nodes := []*expr.Node{l.calc.Where}
	for _, c := range l.calc.Columns {
		nodes = append(nodes, c.Value)
	}
	program, where, values := expr.NewProgram(in), -1, []int(nil)
	for i, n := range nodes {
		if n == nil {
			continue
		}
		switch number, err := program.Add(n); {
		case err != nil || !n.Pure():
			return never
		case i == 0:
			where = number
		default:
			values = append(values, number)
		}
	}
	missing := l.rows
	return func(b *batch.Batch) bool {
		program.Load(b, nowMicros)
		passed := b.Len()
		if where >= 0 {
			selected := program.Filter(where, make([]int32, 0, b.Physical()))
			program.Narrow(selected)
			if passed = len(selected); passed == 0 {
				return false
			}
		}
		for _, value := range values {
			program.Value(value)
		}
		missing -= int64(max(passed-len(program.Failed()), 0))
		return missing <= 0
	}
}
