package query

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/service/views"
)

// maxIndexScans is the maximum number of value combinations that a query searches in an index.
const maxIndexScans = 1000

// indexPlan describes how a query reads an index. Its scans are disjoint, and a limit applies to each of them.
type indexPlan struct {
	index *views.Index
	scans []views.IndexScan

	residual []*expr.Node // the conditions that the scans do not enforce
	equal    int          // the number of leading columns that are constant in each scan
	bounded  bool         // the next column has a range
	sorted   bool         // the next column is the first one by which the query sorts a scan
}

// indexPlanner chooses among the indexes of a view.
type indexPlanner struct {
	input  *schema.Schema
	values []*frame.Builder // by column, to convert constants; created on demand
}

func newIndexPlanner(input *schema.Schema) *indexPlanner {
	return &indexPlanner{input, make([]*frame.Builder, input.Len())}
}

// choose returns the best plan for the rows that satisfy all conditions, or nil if no index helps. order is set if the
// query requires only the first of them.
func (p *indexPlanner) choose(indexes []*views.Index, conditions []*expr.Node, order []ordering.By) (best *indexPlan) {
	for _, x := range indexes {
		plan := &indexPlan{index: x, scans: []views.IndexScan{{}}, residual: slices.Clone(conditions)}
		for plan.equal < len(x.Columns) && p.fixColumn(plan) {
			plan.equal++
		}
		for i := range plan.scans {
			plan.scans[i].Ranges = []views.IndexRange{plan.scans[i].Prefix.Range()}
		}
		if plan.equal < len(x.Columns) {
			plan.residual = slices.DeleteFunc(plan.residual, func(n *expr.Node) bool { return p.bound(plan, n) })
		}
		if p.sort(plan, order); plan.score() > best.score() {
			best = plan
		}
	}
	return best
}

// score prefers an equality to a range, and a range to an order.
func (p *indexPlan) score() int {
	if p == nil {
		return 0
	}
	score := 4 * p.equal
	if p.bounded {
		score += 2
	}
	if p.sorted {
		score++
	}
	return score
}

func (p *indexPlan) note(name string) string {
	if p.sorted {
		return fmt.Sprintf("%s is read from index %s, in order up to the limit", name, p.index.Name)
	}
	return fmt.Sprintf("%s is read from index %s", name, p.index.Name)
}

// conjuncts appends the operands of AND. A nil operand is an unknown condition.
func conjuncts(dst []*expr.Node, n *expr.Node) []*expr.Node {
	if n == nil || n.Op != expr.OpCall || n.Name != "AND" {
		return append(dst, n)
	}
	for _, part := range n.Args {
		dst = conjuncts(dst, part)
	}
	return dst
}

// encode returns the sort key of a value, or nil if the column cannot hold it or a scan's position would be too long.
func (p *indexPlanner) encode(plan *indexPlan, value *expr.Constant) []byte {
	c := plan.index.Columns[plan.equal]
	at, encoded := p.input.Index(c.Name), []byte{view.SortedNull}
	if !value.Null {
		if p.values[at] == nil {
			column, _ := p.input.Project(c.Name) // the planner has validated the column
			p.values[at] = frame.NewBuilder(column)
		}
		b := p.values[at]
		if b.Reset(); !appendConstant(b.Column(0), value) {
			return nil
		}
		c.Collation = "" // the value is already a key
		encoded = c.Append(nil, &b.Columns()[0])
	}
	if slices.ContainsFunc(plan.scans, func(s views.IndexScan) bool { return !s.Prefix.With(encoded).Fits() }) {
		return nil
	}
	return encoded
}

func isColumn(n *expr.Node, name string) bool {
	n = bare(n)
	return n.Op == expr.OpColumn && n.Name == name
}

// valuesOf returns the sort keys of the values to which a condition restricts the next column, or nil.
func (p *indexPlanner) valuesOf(plan *indexPlan, n *expr.Node) (values [][]byte, exact bool) {
	name := indexedName(plan.index.Columns[plan.equal])
	d := disjunction{key: []string{name}, exact: true}
	terms := d.terms(n)
	if n != nil && n.Op == expr.OpCall && n.Name == "IS NULL" && isColumn(n.Args[0], columnOfKeys(name)) {
		terms, d.exact = []term{{name: {Null: true}}}, true
	}
	for _, t := range terms {
		if t[name] == nil || len(terms)*len(plan.scans) > maxIndexScans {
			return nil, false
		}
		value := p.encode(plan, t[name])
		if value == nil {
			return nil, false
		}
		values = append(values, value)
	}
	slices.SortFunc(values, bytes.Compare)
	return slices.CompactFunc(values, bytes.Equal), d.exact
}

// fixColumn splits the scans by the values of the next column, and reports whether a condition lists those values.
func (p *indexPlanner) fixColumn(plan *indexPlan) bool {
	for i, n := range plan.residual {
		values, exact := p.valuesOf(plan, n)
		if values == nil {
			continue
		}
		var scans []views.IndexScan
		for _, s := range plan.scans {
			for _, value := range values {
				scans = append(scans, views.IndexScan{Prefix: s.Prefix.With(value)})
			}
		}
		if plan.scans = scans; exact {
			plan.residual = slices.Delete(plan.residual, i, i+1)
		}
		return true
	}
	return false
}

// inequalities describes the comparisons of a column, on the left, with a bound.
var inequalities = map[string]struct{ lower, inclusive bool }{">": {true, false}, ">=": {true, true}, "<": {false, false}, "<=": {false, true}}

// bound narrows the scans if a condition compares the next column with a constant, and reports whether it does.
func (p *indexPlanner) bound(plan *indexPlan, n *expr.Node) bool {
	if n == nil || n.Op != expr.OpCall {
		return false
	}
	c := plan.index.Columns[plan.equal]
	how, ok := inequalities[n.Name]
	if !ok {
		return false
	}
	column, value := n.Args[0], n.Args[1]
	if !isColumn(column, indexedName(c)) {
		column, value, how.lower = value, column, !how.lower
	}
	value = folded(bare(value))
	if !isColumn(column, indexedName(c)) || value.Op != expr.OpConstant || value.Value.Null || !keyComparable(bare(column).Type, value.Type) {
		return false
	}
	encoded := p.encode(plan, value.Value)
	if encoded == nil {
		return false
	}
	for i := range plan.scans {
		narrowScan(&plan.scans[i], encoded, how.lower != c.Descending, how.inclusive)
	}
	plan.bounded = true
	return true
}

// narrowScan makes a scan start or end at a value of the next column, and excludes NULL.
func narrowScan(s *views.IndexScan, value []byte, start, inclusive bool) {
	r, equal := &s.Ranges[0], s.Prefix.With(value).Range()
	edge := equal.To
	if start == inclusive {
		edge = equal.From
	}
	from, to := nullsOf(s).To, edge
	if start {
		from, to = edge, r.To
	}
	r.From, r.To = slices.MaxFunc([][]byte{r.From, from}, bytes.Compare), slices.MinFunc([][]byte{r.To, to}, bytes.Compare)
}

func nullsOf(s *views.IndexScan) views.IndexRange {
	return s.Prefix.With([]byte{view.SortedNull}).Range()
}

// sort makes the scans follow as many columns of an order as possible. An index stores NULL first. A scan can move the
// NULLs of its first sorted column to its end, but not those of later columns.
func (p *indexPlanner) sort(plan *indexPlan, order []ordering.By) {
	columns, next := plan.index.Columns, plan.equal
	ties, moveNulls := false, false
	for _, by := range order {
		if slices.ContainsFunc(columns[:next], func(c view.IndexColumn) bool { return indexedName(c) == by.Column }) {
			continue
		}
		if ties = next == len(columns) || indexedName(columns[next]) != by.Column || columns[next].Descending != by.Descending; ties {
			break
		}
		nullsLast := by.NullsApart != by.Descending && p.input.Fields[p.input.Index(columns[next].Name)].Type.Nullable
		if ties = nullsLast && next > plan.equal; ties {
			break
		}
		moveNulls, next = moveNulls || nullsLast, next+1
	}
	plan.sorted = next > plan.equal
	for i := range plan.scans {
		s := &plan.scans[i]
		if s.Sorted, s.Ties = next, ties; moveNulls && !plan.bounded {
			s.Ranges = append(s.Ranges, nullsOf(s))
			s.Ranges[0].From = s.Ranges[1].To
		}
	}
}
