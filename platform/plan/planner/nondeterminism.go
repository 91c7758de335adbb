package planner

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// A retraction identifies its row by content. A non-deterministic value, such as the current time or a random number,
// would not match the second time. Such rows are therefore stored, or the value is computed last if the consumer
// requires only the latest row of each key.

const (
	rememberedPrefix = "remembered." // starts the ID of the operator that stores such rows by key
	chosenPrefix     = "chosen."     // the same for the operator that then applies their condition
	beforePrefix     = "before."     // the same for the part that is computed before the shuffle by a sink's key
	lastPrefix       = "last."       // the same for the part that is computed after it
)

// fickle reports whether an operator computes non-deterministic values over an updating stream. chooses is set if its
// condition is non-deterministic, so that a retraction could be lost.
func (n *node) fickle() (computes, chooses bool) {
	c, ok := calcOf(n)
	if !ok || len(n.Outputs) == 0 || !n.Outputs[0].Changelog {
		return false, false
	}
	for _, column := range c.Columns {
		computes = computes || n.varies(column.Value)
	}
	chooses = c.Where != nil && n.varies(c.Where)
	return computes || chooses, chooses
}

// varies reports whether an expression can return another value for a retraction. The code of a process can change at any time.
func (n *node) varies(e *expr.Node) bool {
	external := false
	e.Calls(func(call *expr.Node) { external = external || slices.Contains(n.external, call.Name) })
	return external || !e.Pure()
}

// asked returns the input of a sink. It changes only the output of a fickle operator.
func (l *logical) asked(sink *node, from port) port {
	computes, chooses := from.node.fickle()
	if !computes || from.output > 0 || l.file.KeptOperators {
		return from
	}
	if sink.chosen.Mode == connector.Upsert && !chooses {
		way, known := l.orderedKey(from, 0)
		if known && subset(way, sink.chosen.Key) {
			return from // retractions are not written
		}
		if out, ok := l.last(sink, from.node); ok {
			return out
		}
	}
	return port{node: l.remember(from.node)}
}

// last shuffles rows by a sink's key before it computes non-deterministic values. The key cannot contain such values.
func (l *logical) last(sink, n *node) (port, bool) {
	if len(n.modules) > 0 {
		return port{}, false // only built-in functions can be computed last
	}
	if l.file.SQL && l.readers(n) > 1 {
		return port{}, false // all readers must receive the same values
	}
	c, _ := calcOf(n)
	in := n.inputs[0]
	rows := columns{Schema: in.node.Outputs[in.output].Schema}
	before, after := calc.Config{Where: c.Where}, calc.Config{}
	var key []string
	read := map[string]bool{}
	for i, column := range c.Columns {
		if !column.Value.Pure() {
			if slices.Contains(sink.chosen.Key, column.Name) {
				return port{}, false
			}
			column.Value.Columns(func(name string) { read[name] = true })
			after.Columns = append(after.Columns, column)
			continue
		}
		name := fmt.Sprintf("c%d", i+1)
		for rows.Index(name) >= 0 {
			name += "_"
		}
		if slices.Contains(sink.chosen.Key, column.Name) {
			key = append(key, name)
		}
		before.Columns = append(before.Columns, calc.Column{Name: name, Value: column.Value})
		after.Columns = append(after.Columns, calc.Column{Name: column.Name, Value: expr.Column(name, column.Value.Type)})
	}
	for at, f := range rows.Fields {
		if !read[f.Name] {
			continue
		}
		column, err := rows.field(at)
		if err != nil {
			return port{}, false
		}
		before.Columns = append(before.Columns, calc.Column{Name: f.Name, Value: column})
	}
	n.replaced = true
	errors := n.operator.Errors
	from := l.beside(beforePrefix+sink.name, calc.Kind, before, nil, in, n.pos, errors)
	from = l.beside(keyPrefix+sink.name, rank.Kind, l.lastRowConfig(from), key, from, n.pos, errors)
	return l.beside(lastPrefix+sink.name, calc.Kind, after, nil, from, n.pos, errors), true
}

// readers returns the number of inputs of operators and sinks that read a node in the pipeline as it is written.
func (l *logical) readers(n *node) (count int) {
	for _, o := range l.file.Operators {
		for _, in := range o.Inputs {
			if in.From.Value == n.name {
				count++
			}
		}
	}
	for _, s := range l.file.Sinks {
		if s.Input.Value == n.name {
			count++
		}
	}
	return count
}

// prune removes the operators that have been replaced, unless they still have readers.
func (l *logical) prune() {
	read := map[*node]bool{}
	for _, n := range l.nodes {
		for _, in := range n.inputs {
			read[in.node] = true
		}
	}
	l.nodes = slices.DeleteFunc(l.nodes, func(n *node) bool { return n.replaced && !read[n] })
}

// remember stores the rows of a fickle operator as they were first computed, together with their key and the result of
// the condition.
func (l *logical) remember(n *node) *node {
	if n.table != nil {
		return n.table
	}
	c, _ := calcOf(n)
	all := calc.Config{Columns: slices.Clone(c.Columns), Where: c.Where}
	more := func(value *expr.Node) string {
		name := "c"
		for slices.ContainsFunc(all.Columns, func(of calc.Column) bool { return of.Name == name }) {
			name += "_"
		}
		all.Columns = append(all.Columns, calc.Column{Name: name, Value: value})
		return name
	}
	after := calc.Config{}
	if _, chooses := n.fickle(); chooses {
		after.Where, all.Where = expr.Column(more(c.Where), c.Where.Type), nil
	}
	key, known := l.apart(n.inputs[0], &all, more)
	if (!known || len(key) == 0) && len(n.external) > 0 {
		l.problem(n.pos, "declare the function as NOT DETERMINISTIC, which keeps the key of the input, or call it before the join",
			"a function in a process cannot be applied to an updating input without a unique key, because its code can change before a row is retracted")
		return n
	}
	if !known || len(key) == 0 {
		l.problem(n.pos, "call the function before the aggregation or join, or add a GROUP BY on columns that uniquely identify each row",
			"a non-deterministic function, such as CURRENT_TIMESTAMP, cannot be applied to an updating input without a unique key")
		return n
	}
	if len(all.Columns) > len(c.Columns) {
		whole := *n.operator // the file is not modified
		whole.Kind.Value, whole.Relational = calc.Kind, true
		n.operator, n.Config, n.inputs = &whole, all, nil
		l.native(n)
		n.derive()
	}
	n.table = l.beside(rememberedPrefix+n.name, changelognormalize.Kind, l.normalizeConfig(), key, port{node: n}, n.pos, n.operator.Errors).node
	if len(all.Columns) > len(c.Columns) {
		for _, column := range c.Columns {
			after.Columns = append(after.Columns, calc.Column{Name: column.Name, Value: expr.Column(column.Name, column.Value.Type)})
		}
		n.table = l.beside(chosenPrefix+n.name, calc.Kind, after, nil, port{node: n.table}, n.pos, n.operator.Errors).node
	}
	return n.table
}

// apart returns the columns that identify the rows of an operator, from the key of its input, and adds any that the
// operator omits. A single row is identified by a constant.
func (l *logical) apart(in port, c *calc.Config, more func(*expr.Node) string) (key []string, known bool) {
	way, known := l.orderedKey(in, native.ThroughUDF)
	if known && len(way) == 0 {
		return []string{more(expr.Literal(sqltype.Of(sqltype.Boolean), expr.Constant{Int: 1}))}, true
	}
	rows := columns{Schema: in.node.Outputs[in.output].Schema}
	for _, name := range way {
		at := slices.IndexFunc(c.Columns, func(of calc.Column) bool { return native.PreservedColumn(of.Value) == name })
		if at >= 0 {
			key = append(key, c.Columns[at].Name)
			continue
		}
		column, err := rows.field(rows.Index(name))
		if err != nil {
			return nil, false
		}
		key = append(key, more(column))
	}
	return key, known
}
