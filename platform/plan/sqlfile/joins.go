package sqlfile

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/engine/operator/join/boundedtable"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// join lowers a join, and renames the right columns whose names the left input also has.
func (l *lowering) join(r *query.Relation, op *query.Join) *place {
	left, right := l.relation(op.Left), l.relation(op.Right)
	width := 0
	keys := op.Keys
	if len(keys[0]) == 0 {
		left, right = l.one(op.Left, left, "all"), l.one(op.Right, right, "every")
		keys, width = [2][]string{{""}, {""}}, 1
	}
	right = l.apart(op.Right, left, right)
	c := equijoin.Config{Join: op.Kind, RightKey: right.all(keys[1]), NullsMatch: op.NullsMatch}
	out := &place{names: map[string]string{}}
	for _, p := range []*place{left, right} {
		for id, name := range p.names {
			if id != "" {
				out.names[id] = name
			}
		}
	}
	if op.Condition != nil {
		c.Condition = out.rename(op.Condition)
	}
	if l.usesHashJoin(op) {
		hash := hashjoin.Config{Join: c.Join, RightKey: c.RightKey, NullsMatch: c.NullsMatch, Condition: c.Condition}
		out.from = l.add(hashjoin.Kind, hash, []string{left.from, right.from}, left.all(keys[0]), width)
		return out
	}
	if w := op.Within; w != nil {
		near := equijoin.IntervalConfig{Join: op.Kind, RightKey: c.RightKey, Times: [2]string{left.names[w.Times[0]], right.names[w.Times[1]]}, From: w.From, To: w.To, Delay: w.Delay, Condition: c.Condition}
		near.NullsMatch, near.AwaitsIdle = op.NullsMatch, op.JoinsSubqueryResults()
		out.from = l.add(equijoin.IntervalKind, near, []string{left.from, right.from}, left.all(keys[0]), width)
		return out
	}
	if op.Close[0] != "" {
		c.Closes = [2]string{left.names[op.Close[0]], right.names[op.Close[1]]}
	} else {
		c.DistinctPartners = op.Kind == equijoin.Semi || op.Kind == equijoin.Anti
		c.TTLMs = [2]int64{l.stateTTL(joinTTLHint(op, 0), op.Left), l.stateTTL(joinTTLHint(op, 1), op.Right)}
		c.JoinsTable = c.TTLMs != [2]int64{} &&
			(c.TTLMs[0] == 0 && op.Left.Changes || c.TTLMs[1] == 0 && op.Right.Changes)
		c.StampsRows = op.Kind != equijoin.Inner && c.TTLMs != [2]int64{}
	}
	out.from = l.add(equijoin.Kind, c, []string{left.from, right.from}, left.all(keys[0]), width)
	return out
}

func (l *lowering) apart(r *query.Relation, left, right *place) *place {
	taken := map[string]bool{}
	for _, name := range left.names {
		taken[name] = true
	}
	clash := false
	for _, name := range right.names {
		clash = clash || taken[name]
	}
	if !clash {
		return right
	}
	out := &place{names: map[string]string{}}
	c := calc.Config{}
	add := func(id string, t sqltype.Type) {
		from := right.names[id]
		name := from
		for n := 2; taken[name]; n++ {
			name = from + "_" + strconv.Itoa(n)
		}
		taken[name] = true
		c.Columns = append(c.Columns, calc.Column{Name: name, Value: expr.Column(from, t)})
		out.names[id] = name
	}
	for _, col := range r.Columns {
		add(col.ID, col.Type)
	}
	if right.names[""] != "" {
		add("", sqltype.Of(sqltype.Boolean))
	}
	out.from = l.add(calc.Kind, c, []string{right.from}, nil, 0)
	return out
}

// asks lowers a lookup join.
func (l *lowering) asks(op *query.Versions) *place {
	left := l.relation(op.Left)
	scan := op.Right.Op.(*query.Scan)
	t := scan.Table.Source.(*table)
	out, taken, names := &place{names: map[string]string{}}, map[string]bool{}, map[string]string{}
	for id, name := range left.names {
		out.names[id], taken[name] = name, true
	}
	c := lookupjoin.Config{Keep: op.Keep, Key: left.all(op.Keys[0])}
	var fields []query.Field
	for i, as := range named(op.Right.Columns, taken) {
		col := op.Right.Columns[i]
		out.names[col.ID], names[col.ID] = as, col.Name
		fields, c.As = append(fields, query.Field{Name: col.Name, Type: col.Type}), append(c.As, as)
	}
	for _, id := range op.Keys[1] {
		c.RightKey = append(c.RightKey, names[id])
	}
	c.Condition, c.Precisions = out.rename(op.Condition), l.precisions(t, fields, nil)
	if err := t.asked(fields, &c); err != nil {
		panic(refuse(t.at(), "", "table %s: %v", t.Name, err))
	}
	var key []string
	if op.Left.Changes {
		c.Changes, c.TTLMs = true, l.stateTTL(0, op.Left)
		key = slices.Compact(slices.Sorted(slices.Values(c.Key)))
	}
	out.from = l.add(lookupjoin.Kind, c, []string{left.from}, key, 0)
	return out
}

func (l *lowering) versions(op *query.Versions) *place {
	if op.Asks {
		return l.asks(op)
	}
	left, right := l.relation(op.Left), l.relation(op.Right)
	right = l.apart(op.Right, left, right)
	out := &place{names: map[string]string{}}
	for _, p := range []*place{left, right} {
		for id, name := range p.names {
			out.names[id] = name
		}
	}
	if op.Times[0] == "" {
		c := boundedtable.Config{RightKey: right.all(op.Keys[1]), Keep: op.Keep, Condition: out.rename(op.Condition)}
		out.from = l.add(boundedtable.Kind, c, []string{left.from, right.from}, left.all(op.Keys[0]), 0)
		return out
	}
	c := temporal.Config{RightKey: right.all(op.Keys[1]), Times: [2]string{left.names[op.Times[0]], right.names[op.Times[1]]}, Keep: op.Keep, Condition: out.rename(op.Condition)}
	if op.Left.Changes {
		c.Changes, c.TTLMs = true, l.stateTTL(0, op.Left)
	}
	out.from = l.add(temporal.Kind, c, []string{left.from, right.from}, left.all(op.Keys[0]), 0)
	return out
}
