// Package plantest checks the invariants of planning: the logical plan is valid after every rule, the physical plan agrees with
// it, and the loader restores the physical plan from its stored form. Only tests import it.
package plantest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/plan/twophase"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Checker checks the planning of one script. Compile the script with its Observer, and then call Check.
type Checker struct {
	errs    []error
	lowered []lowered
}

// lowered is a relation and the operator that emits its rows.
type lowered struct {
	*query.Relation
	operator string
	names    map[string]string
}

func (c *Checker) failf(format string, args ...any) {
	c.errs = append(c.errs, fmt.Errorf(format, args...))
}

// Observer returns the observer for sqlfile.Compile.
func (c *Checker) Observer() sqlfile.Observer {
	return sqlfile.Observer{AfterRule: c.afterRule, Lowered: func(r *query.Relation, operator string, names map[string]string) {
		c.lowered = append(c.lowered, lowered{r, operator, maps.Clone(names)})
	}}
}

func (c *Checker) afterRule(rule string, before, after *query.Relation) {
	if before == after {
		return
	}
	for _, v := range violations(after) {
		if !slices.Contains(violations(before), v) { // a clause of a correlated subquery reads the columns of the outer query
			c.failf("after rule %s: %s", rule, v)
		}
	}
	if !slices.EqualFunc(before.Visible(), after.Visible(), func(a, b query.Column) bool { return a.ID == b.ID && sameValues(a.Type, b.Type) }) {
		c.failf("rule %s changes the columns from %v to %v", rule, before.Visible(), after.Visible())
	}
}

// Check returns all violations that it finds in a script and its plan.
func (c *Checker) Check(script *sqlfile.Script, p *planner.Plan) error {
	for _, r := range script.Plans {
		for _, v := range violations(r) {
			c.failf("in the optimized plan: %s", v)
		}
	}
	for _, l := range c.lowered {
		id := l.operator
		if final := p.IDs[id]; final != "" && final != id {
			if p.Reused[final] {
				continue // it can have the columns of the previous revision
			}
			id = final
		}
		if n := p.Physical.Node(id); n != nil && !p.Reused[id] {
			c.compare(l, n, script.Once)
		}
	}
	return errors.Join(append(c.errs, CheckLoader(p))...)
}

// compare checks the output of a node against the relation that it implements.
func (c *Checker) compare(l lowered, n *physical.Node, batch bool) {
	out := n.Output(0)
	hasRank := func(matches func(*query.Rank) bool) bool {
		return l.Contains(func(r *query.Relation) bool { op, ok := r.Op.(*query.Rank); return ok && matches(op) })
	}
	// Lowering avoids retractions with a hash join, and if it numbers all rows in the order of their time.
	mayAppend := batch || hasRank(func(op *query.Rank) bool { return op.Number != "" && op.Last == 0 })
	// Watermarks have no effect on rows that are emitted at the end of the input.
	atEnd := batch || hasRank(func(op *query.Rank) bool {
		return op.AtEnd
	})
	if out.Changelog != l.Changes && (out.Changelog || !mayAppend) {
		c.failf("%s: changelog is %t, but %t for %s", n.Kind, out.Changelog, l.Changes, l.Op)
	}
	for _, column := range l.Columns {
		at := out.Schema.Index(l.names[column.ID])
		if at < 0 {
			c.failf("%s lacks column %q of %s", n.Kind, column.ID, l.Op)
			continue
		}
		f := out.Schema.Fields[at]
		if t, err := column.Type.Or(f.Type.Nullable).Columns(); err != nil || !t.Equal(&f.Type) {
			c.failf("%s: column %s is a %s, but a %s in %s", n.Kind, f.Name, f.Type, column.Type, l.Op)
		}
		if column.Time && !column.Now && !atEnd && !slices.Contains(out.Times, f.Name) {
			c.failf("%s: column %s is a time attribute only in %s", n.Kind, f.Name, l.Op)
		}
	}
	for _, key := range out.Keys {
		covers := func(ids []string) bool {
			return !slices.ContainsFunc(ids, func(id string) bool { return !slices.Contains(key.Columns, l.names[id]) })
		}
		if key.Origin == 0 && !slices.ContainsFunc(l.AllUniqueKeys(), covers) {
			c.failf("%s has the key %q, but the keys of %s are %q", n.Kind, key.Columns, l.Op, l.AllUniqueKeys())
		}
	}
	if slices.ContainsFunc(l.Expressions(), func(e *expr.Node) bool { return e != nil && !e.Pure() }) && len(n.Nondeterminism()) == 0 {
		c.failf("%s is deterministic, unlike %s", n.Kind, l.Op)
	}
}

// CheckLoader returns an error unless the loader restores the physical plan from the stored job graph.
func CheckLoader(p *planner.Plan) error {
	stored, err := jobgraph.Encode(p.Graph)
	if err != nil {
		return err
	}
	var g jobgraph.Graph
	if err := json.Unmarshal(stored, &g); err != nil {
		return err
	}
	loaded := physical.LoadPlan(twophase.Merge(&g))
	if len(loaded.Nodes) != len(p.Physical.Nodes) {
		return fmt.Errorf("loaded %d nodes, but planned %d", len(loaded.Nodes), len(p.Physical.Nodes))
	}
	// A graph does not record the changelog mode of a function.
	exact := !slices.ContainsFunc(loaded.Nodes, func(n *physical.Node) bool { return registry.Of(n.Kind).Lineage == registry.Function })
	for i, want := range p.Physical.Nodes {
		got := loaded.Nodes[i]
		if t := registry.Of(want.Kind).Config; t != nil && (reflect.TypeOf(got.Config) != t || reflect.TypeOf(want.Config) != t) {
			return fmt.Errorf("%s: loaded a %T and planned a %T, but the registry declares a %s", want.Stored.ID, got.Config, want.Config, t)
		}
		a, errA := summary(got, exact)
		b, errB := summary(want, exact)
		if err := errors.Join(errA, errB); err != nil || !bytes.Equal(a, b) {
			return errors.Join(err, fmt.Errorf("%s:\nloaded  %s\nplanned %s", want.Stored.ID, a, b))
		}
	}
	return nil
}

// summary encodes what a stored graph determines about a node.
func summary(n *physical.Node, withMode bool) ([]byte, error) {
	parts := []any{n.Kind, n.Config, n.Key, n.State, n.StateBound(), n.Title()}
	for _, from := range n.Producers {
		parts = append(parts, from.Node.Stored.ID, from.Output)
	}
	for _, out := range n.Outputs {
		keys := slices.DeleteFunc(slices.Clone(out.Keys), func(k native.Key) bool { return k.Origin&native.Alternate != 0 })
		parts = append(parts, out.Schema.String(), withMode && out.Changelog, fmt.Sprint(keys, out.Times), out.ComputedTime, out.RetractionMs)
	}
	text, err := json.Marshal(parts)
	var sorted any // a graph stores the fields of a nested json.RawMessage in another order
	if err := cmp.Or(err, json.Unmarshal(text, &sorted)); err != nil {
		return nil, err
	}
	return json.Marshal(sorted)
}
