package query

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// maxSets bounds the groupings of one query: CUBE doubles them with each column.
const maxSets = 256

// grouping binds GROUPING SETS, CUBE and ROLLUP. Keys outside them are in every set.
func (g *groups) grouping(c *syntax.Call) {
	sets := g.setsOf(c)
	g.setsAt = c.At().From
	if n := len(sets) * max(len(g.sets), 1); n > maxSets {
		fail(c, "compute some of the groupings in another query", "too many grouping sets: %d (the limit is %d)", n, maxSets)
	}
	if g.sets == nil {
		g.sets = sets
		return
	}
	var both [][]int // the cross product of the sets
	for _, a := range g.sets {
		for _, b := range sets {
			both = append(both, slices.Concat(a, b))
		}
	}
	g.sets = both
}

// setsOf expands GROUPING SETS, CUBE or ROLLUP to lists of key numbers.
func (g *groups) setsOf(c *syntax.Call) (out [][]int) {
	var parts [][]int
	for _, a := range c.Args {
		if inner, ok := a.(*syntax.Call); ok && inner.Operator && isGrouping(inner.Name.Text) {
			if parts = append(parts, g.setsOf(inner)...); len(parts) > maxSets {
				break // grouping reports it
			}
			continue
		}
		list := []syntax.Expr{a}
		if items, ok := a.(*syntax.Items); ok && items.Kind == "ROW" {
			list = items.List
		}
		set := []int{}
		for _, e := range list {
			set = append(set, g.key(e))
		}
		parts = append(parts, set)
	}
	switch c.Name.Text {
	case "GROUPING SETS":
		return parts
	case "ROLLUP":
		if len(parts) >= maxSets {
			fail(c, "use GROUPING SETS to list only the groupings that you need", "too many grouping sets: %d (the limit is %d)", len(parts)+1, maxSets)
		}
		for n := len(parts); n >= 0; n-- {
			out = append(out, slices.Concat(parts[:n]...))
		}
		return out
	}
	if len(parts) > 8 {
		fail(c, "use GROUPING SETS to list only the groupings that you need", "a CUBE with %d columns would exceed the limit of %d grouping sets", len(parts), maxSets)
	}
	for mask := 1<<len(parts) - 1; mask >= 0; mask-- {
		set := []int{}
		for i, p := range parts {
			if mask>>(len(parts)-1-i)&1 != 0 {
				set = append(set, p...)
			}
		}
		out = append(out, set)
	}
	return out
}

func isGrouping(name string) bool {
	return name == "GROUPING SETS" || name == "CUBE" || name == "ROLLUP"
}

// unionOfSets repeats each row for every set, with NULL for the keys that the set omits.
func (g *groups) unionOfSets(rows *Relation, ids []string) *Relation {
	inSets := map[int]bool{}
	for _, set := range g.sets {
		for _, k := range set {
			inSets[k] = true
		}
	}
	which := Column{ID: g.setNumber(), Type: sqltype.Of(sqltype.Int)}
	u := &Union{}
	var columns []Column
	for n, set := range g.sets {
		var values []*expr.Node
		columns = nil
		for _, c := range rows.Columns {
			v := c.node()
			at := slices.IndexFunc(g.keys, func(k key) bool { return k.column.ID == c.ID })
			if at >= 0 && inSets[at] {
				for _, other := range g.sets {
					c.Type.Nullable = c.Type.Nullable || !slices.Contains(other, at)
				}
				if !slices.Contains(set, at) {
					v = expr.NullOf(c.Type)
				}
			}
			columns, values = append(columns, c), append(values, v)
		}
		columns, values = append(columns, which), append(values, expr.Integer(int64(n)))
		u.In = append(u.In, g.b.calc(rows, nil, slices.Clone(columns), values))
	}
	all := &Relation{Columns: columns, Changes: rows.Changes, Bounded: rows.Bounded, Window: u.In[0].Window, Op: u}
	if totals := g.totals(); len(totals) > 0 {
		all = g.withTotals(all, totals)
	}
	return g.b.groupedByCollation(all, append(slices.Clone(ids), which.ID), g)
}

// includeInAllSets adds the keys that GROUP BY also lists outside the grouping sets to every set.
func (g *groups) includeInAllSets(keys []int) {
	for i, set := range g.sets {
		g.sets[i] = slices.Concat(set, keys)
	}
}

// alwaysGroupsBy reports whether a column is a key of every grouping set.
func (g *groups) alwaysGroupsBy(id string) bool {
	at := slices.IndexFunc(g.keys, func(k key) bool { return k.column.ID == id })
	omitted := g.inSets(at) && slices.ContainsFunc(g.sets, func(set []int) bool { return !slices.Contains(set, at) })
	return at >= 0 && !omitted
}

// totals returns the numbers of the empty grouping sets, which have a row even if the input is empty.
func (g *groups) totals() (numbers []int) {
	for n, set := range g.sets {
		if len(set) == 0 && g.window == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// withTotals adds a placeholder row for each empty grouping set to a union of sets. The placeholder creates the group.
// All its other columns are NULL, and the aggregates ignore it.
func (g *groups) withTotals(sets *Relation, totals []int) *Relation {
	which := *sets.Find(g.which)
	numbers := &Values{}
	for _, n := range totals {
		numbers.Rows = append(numbers.Rows, []*expr.Node{expr.Integer(int64(n))})
	}
	isInput := Column{ID: g.b.id("is_input"), Type: boolean.Null()}
	columns := append(slices.Clone(sets.Columns), isInput)
	values := make([]*expr.Node, len(columns))
	for i := range columns {
		c := &columns[i]
		if c.ID == which.ID {
			values[i] = which.node()
			continue
		}
		c.Type, c.Time = c.Type.Null(), false
		values[i] = expr.NullOf(c.Type)
	}
	u := &Union{}
	for _, set := range sets.Op.Inputs() {
		u.In = append(u.In, g.b.extend(set, []Column{isInput}, []*expr.Node{expr.Literal(isInput.Type, expr.Constant{Int: 1})}))
	}
	u.In = append(u.In, g.b.calc(&Relation{Columns: []Column{which}, Bounded: true, Op: numbers}, nil, slices.Clone(columns), values))
	for i := range g.calls {
		if c := &g.calls[i]; c.Filter == "" && (c.Column == "" || !ignoresNull(c.Fn)) {
			c.Filter = isInput.ID
		}
	}
	return &Relation{Columns: columns, Changes: sets.Changes, Bounded: sets.Bounded, Op: u}
}

// setNumber returns the column that identifies the grouping set of a group.
func (g *groups) setNumber() string {
	if g.which == "" {
		g.which = g.b.id("grouping")
	}
	return g.which
}

// groupingOf binds GROUPING(key, …): a bit for each key, 1 where its set lacks it.
func (g *groups) groupingOf(c *syntax.Call) *expr.Node {
	var keys []int
	for _, a := range c.Args {
		text := must(g.b.binder(g.inner).Bind(a)).String()
		at := slices.IndexFunc(g.keys, func(k key) bool { return k.text == text })
		if at < 0 {
			fail(a, "", "the arguments of %s must be grouping expressions", c.Name.Text)
		}
		keys = append(keys, at)
	}
	if len(keys) == 0 || len(keys) > 62 {
		fail(c, "", "%s requires 1 to 62 arguments", c.Name.Text)
	}
	numbers := make([]int64, len(g.sets))
	for n, set := range g.sets {
		for _, k := range keys {
			if numbers[n] <<= 1; g.inSets(k) && !slices.Contains(set, k) {
				numbers[n]++
			}
		}
	}
	return g.bySet(c, numbers)
}

// groupID binds GROUP_ID(), which numbers equal grouping sets from 0.
func (g *groups) groupID(c *syntax.Call) *expr.Node {
	numbers, seen := make([]int64, len(g.sets)), map[string]int64{}
	for n, set := range g.sets {
		keys := fmt.Sprint(slices.Compact(slices.Sorted(slices.Values(set))))
		numbers[n] = seen[keys]
		seen[keys]++
	}
	if len(seen) == len(g.sets) {
		numbers = nil
	}
	return g.bySet(c, numbers)
}

// bySet returns an expression whose value is numbers[n] for a group of set n, or 0 if there are no numbers.
func (g *groups) bySet(at syntax.Node, numbers []int64) *expr.Node {
	long := sqltype.Of(sqltype.BigInt)
	if len(numbers) == 0 {
		return expr.Literal(long, expr.Constant{})
	}
	var args []*expr.Node
	for n, number := range numbers {
		if n < len(numbers)-1 {
			args = append(args, g.b.call(at, "=", expr.Column(g.setNumber(), sqltype.Of(sqltype.Int)), expr.Integer(int64(n))))
		}
		args = append(args, expr.Literal(long, expr.Constant{Int: number}))
	}
	if len(args) == 1 {
		return args[0]
	}
	return g.b.call(at, "CASE", args...)
}
