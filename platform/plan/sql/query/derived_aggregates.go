package query

import (
	"math/big"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// isDerived reports whether a call is an aggregate with ORDER BY, or one of scalar.DerivedAggregates.
func (b *Binder) isDerived(c *syntax.Call) bool {
	_, ok := scalar.DerivedAggregates[c.Name.Text]
	return ok && b.value(c.Name.Text) == nil || len(c.Order) > 0
}

// derivation plans such a call as an aggregate that the operators implement. See ADR 179.
type derivation struct {
	*Binder
	at        *syntax.Call
	rows      *scalar.Binder                // binds expressions over the aggregated rows
	aggregate func(*syntax.Call) *expr.Node // binds a call for which isDerived is false
}

func (d *derivation) bind(e syntax.Expr) *expr.Node { return must(d.rows.Bind(e)) }

// plain returns another function over the rows, filter and window of the call.
func (d *derivation) plain(fn string, args ...*expr.Node) *syntax.Call {
	c := *d.at
	c.Name.Text, c.Args, c.Order, c.WithinGroup, c.IgnoreNulls = fn, nil, nil, false, false
	for _, n := range args {
		c.Args = append(c.Args, &scalar.Bound{Expr: d.at, Node: n})
	}
	return &c
}

func (d *derivation) result() *expr.Node {
	c, name := d.at, d.at.Name.Text
	if f, ok := scalar.DerivedAggregates[name]; ok && len(c.Args) != f.Arity {
		fail(c, "use "+name+"("+f.Args+")", "wrong number of arguments for %s: expected %d, got %d", name, f.Arity, len(c.Args))
	}
	if c.Fold != nil {
		fail(c, "change the function to accept all the values as an array", "%s is a stateful aggregate and does not support ORDER BY", c.Fold.Name.Text)
	}
	keys := d.sortKeys()
	switch name {
	case "BOOL_AND":
		return d.aggregate(d.plain("MIN", must(d.rows.Condition(c.Args[0], name))))
	case "BOOL_OR":
		return d.aggregate(d.plain("MAX", must(d.rows.Condition(c.Args[0], name))))
	case "PERCENTILE_CONT":
		return d.percentile(keys)
	case "MAX_BY", "MIN_BY":
		key := d.bind(c.Args[1])
		return d.extreme("MIN", d.value(c.Args[:1]), key, slices.Insert(keys, 0, expr.SortKey{Value: d.sortKey(key), Descending: name == "MAX_BY"}))
	case "FIRST_VALUE", "LAST_VALUE":
		value := d.value(c.Args)
		d.checkRespectNulls(c, name, value.Type)
		return d.extreme(map[string]string{"FIRST_VALUE": "MIN", "LAST_VALUE": "MAX"}[name], value, value, keys)
	case "ARRAY_AGG":
		return d.sorted(d.value(c.Args), nil, keys)
	case "LISTAGG", "STRING_AGG":
		return d.concatenation(keys)
	}
	unordered := d.plain(name) // the order does not affect the other functions
	unordered.Args = c.Args
	return d.aggregate(unordered)
}

func (d *derivation) value(args []syntax.Expr) *expr.Node {
	if len(args) != 1 {
		fail(d.at, "", "%s takes one argument", d.at.Name.Text)
	}
	n := d.bind(args[0])
	if n.Type.Kind == sqltype.Null {
		fail(args[0], "use CAST(NULL AS type)", "cannot determine the type of NULL")
	}
	return n
}

func (d *derivation) sortKeys() (keys []expr.SortKey) {
	for _, o := range d.at.Order {
		n := d.bind(o.By)
		key := expr.SortKey{Value: d.sortKey(n), Descending: o.Descending, NullsFirst: !o.Descending}
		if o.NullsLast != nil {
			key.NullsFirst = !*o.NullsLast
		}
		keys = append(keys, key)
	}
	return keys
}

// records aggregates the sort records of the rows that pass the filter, and in which required, if set, is not NULL.
func (d *derivation) records(fn string, value, required *expr.Node, keys []expr.SortKey) *expr.Node {
	record := expr.SortRecord(value, keys)
	if required != nil && required.Type.Nullable {
		record = d.onlyIf(d.call(d.at, "IS NOT NULL", required), record)
	}
	if d.at.Filter != nil { // the arguments must not fail for other rows
		record = d.onlyIf(must(d.rows.Condition(d.at.Filter, "FILTER")), record)
	}
	c := d.plain(fn, record)
	c.Filter = nil
	return d.aggregate(c)
}

func (d *derivation) onlyIf(condition, n *expr.Node) *expr.Node {
	return d.call(d.at, "CASE", condition, n, expr.NullOf(n.Type))
}

func (d *derivation) extreme(fn string, value, required *expr.Node, keys []expr.SortKey) *expr.Node {
	record := d.records(fn, value, required, keys)
	d.inheritCollation(record.Name, value)
	return expr.SortRecordValue(record, value.Type)
}

func (d *derivation) sorted(value, required *expr.Node, keys []expr.SortKey) *expr.Node {
	for i, k := range keys {
		if d.at.Distinct && k.Value.String() != d.sortKey(value).String() {
			fail(d.at.Order[i].By, "", "in an aggregate with DISTINCT, the ORDER BY expression must be the argument")
		}
	}
	return expr.SortedValues(d.records("COLLECT", value, required, keys), value.Type)
}

func (d *derivation) concatenation(keys []expr.SortKey) *expr.Node {
	var constants Call
	value := d.value(parameters(&constants, d.at, "LISTAGG", d.bind))
	if !value.Type.Kind.Text() {
		fail(d.at, "add an explicit CAST", "%s does not support type %s", d.at.Name.Text, value.Type.Plain())
	}
	separator := expr.Text(constants.Separator)
	if len(keys) > 0 {
		return d.call(d.at, "ARRAY_JOIN", d.sorted(value, value, keys), separator)
	}
	if !value.Type.Nullable { // LISTAGG of no rows could not be NULL
		value = d.onlyIf(expr.Literal(boolean, expr.Constant{Int: 1}), value)
	}
	return d.aggregate(d.plain("LISTAGG", value, separator))
}

func (d *derivation) percentile(keys []expr.SortKey) *expr.Node {
	c := d.at
	if !c.WithinGroup || len(keys) != 1 || c.Distinct || !keys[0].Value.Type.Kind.Numeric() {
		fail(c, "use PERCENTILE_CONT(0.5) WITHIN GROUP (ORDER BY value)", "PERCENTILE_CONT requires WITHIN GROUP with one numeric expression")
	}
	fraction := d.bind(c.Args[0])
	if fraction.IsNull() { // as a parameter is while its statement is being described
		return d.onlyIf(expr.Literal(boolean, expr.Constant{}), d.aggregate(d.plain("PERCENTILE", keys[0].Value, expr.Integer(0))))
	}
	if keys[0].Descending {
		fraction = fractionsFromEnd(fractions(c.Args[0], fraction))
	}
	return d.aggregate(d.plain("PERCENTILE", keys[0].Value, fraction))
}

// fractionsFromEnd subtracts fractions from 1 in decimal arithmetic, because 1 - 0.9 is not 0.1 in floating point.
func fractionsFromEnd(list []float64, several bool) *expr.Node {
	parts := make([]expr.Constant, len(list))
	for i, f := range list {
		r, _ := new(big.Rat).SetString(strconv.FormatFloat(f, 'g', -1, 64)) // constants are finite
		parts[i].Real, _ = r.Sub(big.NewRat(1, 1), r).Float64()
	}
	if several {
		return expr.Literal(percentilesType(), expr.Constant{Parts: parts})
	}
	return expr.Literal(sqltype.Of(sqltype.Double), parts[0])
}
