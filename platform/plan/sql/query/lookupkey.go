package query

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// lookupKey adapts a lookup join to a table that finds rows only by its whole key. The result has exactly the key
// columns, in their declared order. The equalities on other columns are added to rest, which filters the rows found.
func (b *Binder) lookupKey(t *syntax.Join, r *Relation, keys [2][]*expr.Node, equalities, rest []*expr.Node, hint string) ([2][]*expr.Node, []*expr.Node) {
	const declare = "add PRIMARY KEY (…) NOT ENFORCED to the table"
	table := scanOf(r).Table
	switch {
	case !table.LookupByKey || len(keys[1]) == 0 && len(table.LookupKey) == 0:
		return keys, rest
	case len(table.LookupKey) == 0 && len(keys[1]) == 1:
		b.Options.RejectInexact(t.On, "table "+table.Name+" has no primary key, so the lookup join would assume that its key is "+r.Find(keys[1][0].Name).Name, declare)
		return keys, rest
	case len(table.LookupKey) == 0:
		fail(t.On, declare, "a lookup join on several columns of table %s requires a primary key, which defines their order", table.Name)
	}
	var ordered [2][]*expr.Node
	for _, name := range table.LookupKey {
		var probe, column *expr.Node
		if i := slices.IndexFunc(keys[1], func(k *expr.Node) bool { return r.Find(k.Name).Name == name }); i >= 0 {
			probe, column = keys[0][i], keys[1][i]
		} else if i := slices.IndexFunc(r.Columns, func(c Column) bool { return c.Name == name }); i >= 0 {
			column = r.Columns[i].node()
			probe = b.constantProbe(column, rest)
		}
		if probe == nil {
			fail(t.On, cmp.Or(hint, "compare "+name+" with = in the ON clause"),
				"a lookup join with table %s requires an equality condition on every column of its key (%s)", table.Name, strings.Join(table.LookupKey, ", "))
		}
		ordered[0], ordered[1] = append(ordered[0], probe), append(ordered[1], column)
	}
	for i, k := range keys[1] {
		if !slices.Contains(ordered[1], k) && !slices.Contains(rest, equalities[i]) {
			rest = append(rest, equalities[i])
		}
	}
	return ordered, rest
}

// constantProbe returns the only value of a column that can satisfy a condition of the form column = constant, or nil.
// The condition must still be evaluated, because the constant may have been rounded to the column's type.
func (b *Binder) constantProbe(column *expr.Node, conditions []*expr.Node) *expr.Node {
	exact := func(t sqltype.Type) bool { return t.Kind.Integer() || t.Kind == sqltype.Decimal }
	for _, c := range conditions {
		if c.Op != expr.OpCall || c.Name != "=" {
			continue
		}
		for i, value := range c.Args {
			if value.Op != expr.OpConstant {
				continue
			}
			probe, stored := b.probeOf(value, c.Args[1-i])
			switch {
			case stored == nil || stored.Name != column.Name:
			case keyAlike(probe.Type, column.Type) && !exact(column.Type), probe.Type.Kind.Text() && column.Type.Kind == sqltype.Varchar:
				return probe
			case exact(probe.Type) && exact(column.Type):
				if probe, err := expr.TryCast(probe, column.Type, b.zone()); err == nil {
					return probe
				}
			}
		}
	}
	return nil
}
