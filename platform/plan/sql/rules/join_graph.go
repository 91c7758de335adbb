package rules

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// maxJoinInputs is the largest number of relations that are reordered together.
const maxJoinInputs = 64

// inputSet is a set of the inputs of a joinGraph.
type inputSet uint64

func (s inputSet) contains(other inputSet) bool { return other&^s == 0 }

// joinGraph is a tree of regular inner joins, flattened so that its inputs can be joined in any order.
type joinGraph struct {
	inputs     []joinTree
	owner      map[string]int // the input of each column
	conditions []joinCondition
	values     map[string]*expr.Node // the columns of the result, over the columns of the inputs
	crossJoins int                   // the joins of the original tree that have no key
	ambiguous  bool                  // two inputs have a column with the same ID
}

// joinTree is the join of some inputs.
type joinTree struct {
	relation *query.Relation
	inputs   inputSet
	ttl      int64   // the STATE_TTL hint of a single input
	rows     float64 // the estimated size
}

type joinCondition struct {
	node     *expr.Node
	reads    inputSet
	operands [2]inputSet // the inputs that each operand of an equality reads
	movable  bool
	placed   bool
}

// link classifies the best condition between two trees.
type link int

const (
	unlinked    link = iota
	filtered         // a condition that is not a key
	fallibleKey      // an equality that can fail
	key
)

func reorderable(r *query.Relation) bool {
	j, ok := r.Op.(*query.Join)
	return ok && j.Kind == query.Inner && j.Regular()
}

// newJoinGraph flattens the joins at the root of a relation. It returns nil if they cannot be reordered.
func newJoinGraph(r *query.Relation) *joinGraph {
	if !reorderable(r) || joinInputs(r.Op.(*query.Join), maxJoinInputs) > maxJoinInputs {
		return nil
	}
	g := &joinGraph{owner: map[string]int{}}
	if g.values, _ = g.addJoin(r.Op.(*query.Join)); g.ambiguous {
		return nil
	}
	return g
}

// joinInputs returns the number of inputs that addJoin would add, or any number above limit.
func joinInputs(j *query.Join, limit int) (count int) {
	for side := 1; side >= 0 && count <= limit; side-- { // trees are usually deep on the left
		in := j.Inputs()[side]
		if j.TTL[side] != 0 || !containsJoins(in) {
			count++
			continue
		}
		for c, ok := in.Op.(*query.Calc); ok; c, ok = in.Op.(*query.Calc) {
			in = c.In
		}
		count += joinInputs(in.Op.(*query.Join), limit-count)
	}
	return count
}

// containsJoins reports whether a relation is an inner join, possibly renamed, whose conditions can be
// evaluated later.
func containsJoins(r *query.Relation) bool {
	if c, ok := r.Op.(*query.Calc); ok {
		return c.Where == nil && !slices.ContainsFunc(c.Values, func(v *expr.Node) bool { return v.Op == expr.OpCall }) && containsJoins(c.In)
	}
	j, _ := r.Op.(*query.Join)
	return reorderable(r) && (j.Condition == nil || j.Condition.Pure())
}

// add adds the inputs and conditions of a relation, and returns the definitions of its columns.
func (g *joinGraph) add(r *query.Relation, ttl int64) (map[string]*expr.Node, inputSet) {
	if ttl != 0 || !containsJoins(r) {
		values := map[string]*expr.Node{}
		for i, c := range r.Columns {
			_, taken := g.owner[c.ID]
			g.ambiguous = g.ambiguous || taken
			g.owner[c.ID], values[c.ID] = len(g.inputs), reference(&r.Columns[i])
		}
		own := inputSet(1) << len(g.inputs)
		g.inputs = append(g.inputs, joinTree{relation: r, inputs: own, ttl: ttl})
		return values, own
	}
	c, ok := r.Op.(*query.Calc)
	if !ok {
		return g.addJoin(r.Op.(*query.Join))
	}
	below, inputs := g.add(c.In, 0)
	values := definitions(r, c)
	for id, v := range values {
		values[id] = query.Substitute(v, below)
	}
	return values, inputs
}

func (g *joinGraph) addJoin(j *query.Join) (map[string]*expr.Node, inputSet) {
	values, left := g.add(j.Left, j.TTL[0])
	rightValues, right := g.add(j.Right, j.TTL[1])
	maps.Copy(values, rightValues)
	first := len(g.conditions)
	for _, n := range query.Conjuncts(query.Substitute(j.Condition, values)) {
		c := joinCondition{node: n, reads: g.readBy(n), movable: query.Movable(n)}
		if isCall(n, "=", "IS NOT DISTINCT FROM") && n.Pure() && !query.Correlated(n) && !n.Args[0].Type.Kind.Nested() {
			c.operands = [2]inputSet{g.readBy(n.Args[0]), g.readBy(n.Args[1])}
		}
		g.conditions = append(g.conditions, c)
	}
	if !slices.ContainsFunc(g.conditions[first:], func(c joinCondition) bool { return c.link(left, right) >= fallibleKey }) {
		g.crossJoins++
	}
	return values, left | right
}

func (g *joinGraph) readBy(n *expr.Node) (inputs inputSet) {
	n.Columns(func(id string) {
		if i, ok := g.owner[id]; ok {
			inputs |= 1 << i
		}
	})
	return inputs
}

func (c *joinCondition) link(a, b inputSet) link {
	if c.placed || !(a | b).contains(c.reads) || c.reads&a == 0 || c.reads&b == 0 {
		return unlinked
	}
	x, y := c.operands[0], c.operands[1]
	switch isKey := x != 0 && y != 0 && (a.contains(x) && b.contains(y) || a.contains(y) && b.contains(x)); {
	case isKey && c.movable:
		return key
	case isKey:
		return fallibleKey
	case c.movable:
		return filtered
	}
	return unlinked
}

func (g *joinGraph) link(a, b inputSet) (best link) {
	for i := range g.conditions {
		best = max(best, g.conditions[i].link(a, b))
	}
	return best
}

// rebuild joins the inputs greedily and returns a replacement for r, together with the number of its joins
// that have no key. Each step joins the two trees with the best link, and among those the pair with the
// smallest estimated result. The smaller tree becomes the right input. Ties keep the written order.
func (g *joinGraph) rebuild(r *query.Relation, estimate func(a, b *joinTree) float64) (out *query.Relation, crossJoins int) {
	trees := slices.Clone(g.inputs)
	for len(trees) > 1 {
		first, second, best, rows := 0, 0, link(-1), 0.0
		for a := range trees {
			for b := a + 1; b < len(trees); b++ {
				l := g.link(trees[a].inputs, trees[b].inputs)
				if l < best {
					continue
				}
				if size := estimate(&trees[a], &trees[b]); l > best || size < rows {
					first, second, best, rows = a, b, l, size
				}
			}
		}
		if best < fallibleKey {
			crossJoins++
		}
		trees[first] = g.join(trees[first], trees[second], best, len(trees) == 2)
		trees[first].rows = rows
		trees = slices.Delete(trees, second, second+1)
	}
	c := &query.Calc{In: trees[0].relation}
	for i := range r.Columns {
		c.Values = append(c.Values, expr.As(g.values[r.Columns[i].ID], r.Columns[i].Type))
	}
	return r.With(c), crossJoins
}

// join joins two trees. Conditions that can fail wait for the last join, unless they are the only key.
func (g *joinGraph) join(a, b joinTree, best link, last bool) joinTree {
	if a.rows < b.rows {
		a, b = b, a
	}
	var on []*expr.Node
	for i := range g.conditions {
		c := &g.conditions[i]
		if !c.placed && (last || c.movable && (a.inputs|b.inputs).contains(c.reads) || best == fallibleKey && c.link(a.inputs, b.inputs) == best) {
			on, c.placed = append(on, c.node), true
		}
	}
	j := &query.Join{Kind: query.Inner, Left: a.relation, Right: b.relation, Condition: query.And(on...), TTL: [2]int64{a.ttl, b.ttl}}
	return joinTree{relation: j.Relation(), inputs: a.inputs | b.inputs}
}
