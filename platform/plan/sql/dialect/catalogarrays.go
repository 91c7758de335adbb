package dialect

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// keyArrays rewrites the forms with which clients read the arrays of pg_index and pg_constraint. It applies only to statements
// that read those catalogs, because it identifies columns by name, and evaluates an array again for each element.
//
// The columns of pg_index have the types int2vector and oidvector, which print as "2 1" and have subscripts from 0. They are
// supplied as that text, and converted wherever a query uses them as arrays.
type keyArrays struct {
	vectors map[string]bool // the lowercase names of the vector columns and of their aliases
	pairs   map[string]bool // the lowercase aliases of the results of _pg_expandarray
}

const (
	// expandArray returns the fields x and n for each element and its position. They are represented as an array.
	expandArray = "_pg_expandarray"
	// positionColumn numbers the rows of the set-returning functions in a select list, from 1.
	positionColumn = "element_position"
)

func newKeyArrays(statement syntax.Statement) *keyArrays {
	k := &keyArrays{vectors: map[string]bool{"indkey": true, "indoption": true, "indclass": true, "indcollation": true}, pairs: map[string]bool{}}
	var items []syntax.Item
	syntax.Visitor{Select: func(s *syntax.Select) { items = append(items, s.Items...) }}.Walk(statement)
	for _, it := range slices.Backward(items) { // inner queries first
		switch name := strings.ToLower(itemName(it)); {
		case name == "":
		case k.isVector(it.Value):
			k.vectors[name] = true
		case k.isPair(it.Value):
			k.pairs[name] = true
		}
	}
	return k
}

func (k *keyArrays) isVector(e syntax.Expr) bool { return k.vectors[strings.ToLower(columnName(e))] }

func (k *keyArrays) isPair(e syntax.Expr) bool {
	return functionName(e) == expandArray || k.pairs[strings.ToLower(columnName(e))]
}

// array converts a vector, or its cast to an array type, and reports whether it did. It returns other values unchanged.
func (k *keyArrays) array(e syntax.Expr) (_ syntax.Expr, vector bool) {
	value, to := e, syntax.Type{Name: "ARRAY", Of: []syntax.Type{{Name: "INT"}}}
	if cast, ok := e.(*syntax.Cast); ok && cast.Type.Name == "ARRAY" {
		value, to = cast.Value, cast.Type
	}
	if !k.isVector(value) {
		return e, false
	}
	text := func(s string) syntax.Expr { return literalAt(e, "TEXT", s) }
	elements := callAt(e, "REPLACE", value, text(" "), text(","))
	out := &syntax.Cast{Value: syntax.Operator(e.At(), "||", syntax.Operator(e.At(), "||", text("{"), elements), text("}")), Type: to}
	out.Span = e.At()
	return out, true
}

// replacement is like resolver.replacement. It can also change the operands of e.
func (k *keyArrays) replacement(e syntax.Expr) syntax.Expr {
	switch e := e.(type) {
	case *syntax.Field:
		if e.Index == nil {
			return k.field(e)
		}
		if array, vector := k.array(e.Of); vector {
			return elementAt(e, array, syntax.Operator(e.Span, "+", e.Index, numberAt(e, 1)))
		}
	case *syntax.Cast:
		if array, vector := k.array(e); vector {
			return array
		}
	case *syntax.Call:
		switch name := e.Name.Text; {
		case len(e.Args) == 0:
		case e.Operator && (name == "ANY" || name == "ALL"):
			e.Args[2], _ = k.array(e.Args[2])
		case name == "ARRAY_LENGTH", name == "CARDINALITY", name == "ARRAY_TO_STRING":
			e.Args[0], _ = k.array(e.Args[0])
		case name == "ARRAY_POSITION":
			if array, vector := k.array(e.Args[0]); vector { // e can be shared, so it must not change
				return syntax.Operator(e.Span, "-", callAt(e, name, append([]syntax.Expr{array}, e.Args[1:]...)...), numberAt(e, 1))
			}
		case name == "ARRAY":
			return arrayOfQuery(e)
		}
	}
	return nil
}

// field returns the element for a field of a result of _pg_expandarray, or nil for any other field.
func (k *keyArrays) field(f *syntax.Field) syntax.Expr {
	at := slices.Index([]string{"x", "n"}, strings.ToLower(f.Name.Text))
	if at < 0 || !k.isPair(f.Of) {
		return nil
	}
	return elementAt(f, f.Of, numberAt(f, uint32(at+1)))
}

// expand replaces the set-returning functions in a select list with the elements at a position, and joins the positions to
// the FROM clause. As in PostgreSQL, the functions advance together until the longest array ends.
func (k *keyArrays) expand(s *syntax.Select) {
	unsupported := s.From == nil || s.Grouped || aggregates(s)
	for _, it := range s.Items {
		star, ok := it.Value.(*syntax.Star)
		unsupported = unsupported || ok && len(star.Table) == 0 || contains(it.Value, func(e syntax.Expr) bool { c, ok := e.(*syntax.Call); return ok && c.Over != nil })
	}
	if unsupported {
		return
	}
	var arrays []syntax.Expr
	list := &syntax.Select{Items: s.Items}
	syntax.Visitor{Expr: func(e *syntax.Expr) bool {
		if f, ok := (*e).(*syntax.Field); ok && f.Index == nil { // before the call is replaced
			if element := k.field(f); element != nil {
				*e = element
			}
		}
		if array, value := k.element(*e); value != nil {
			arrays, *e = append(arrays, array), value
			return false
		}
		return !hasQuery(*e)
	}}.Walk(list)
	if arrays != nil {
		join := &syntax.Join{Kind: "CROSS", Left: s.From, Right: positions(s, arrays)}
		join.Span, s.From = s.From.At(), join
	}
}

// element returns the array of a set-returning function and its value at positionColumn. Both are nil for other expressions.
func (k *keyArrays) element(e syntax.Expr) (array, value syntax.Expr) {
	c, ok := e.(*syntax.Call)
	name := functionName(e)
	single := ok && len(c.Args) == 1 && (name == "unnest" || name == expandArray)
	if subscripts := ok && len(c.Args) == 2 && name == "generate_subscripts"; !single && !subscripts || contains(c, hasQuery) {
		return nil, nil
	}
	array, vector := k.array(c.Args[0])
	position := columnAt(c, positionColumn)
	switch name {
	case "unnest":
		return array, elementAt(c, array, position)
	case expandArray:
		pair := &syntax.Items{Kind: "ARRAY", List: []syntax.Expr{elementAt(c, array, position), position}}
		pair.Span = c.Span
		return array, pair
	}
	subscript := position
	if vector {
		subscript = syntax.Operator(c.Span, "-", position, numberAt(c, 1))
	}
	out := &syntax.Case{Whens: []syntax.When{{If: syntax.Operator(c.Span, "<=", position, callAt(c, "ARRAY_LENGTH", array, c.Args[1])), Then: subscript}}}
	out.Span = c.Span
	return array, out
}

// table converts the vectors that UNNEST reads. With several arrays, which the engine does not support, UNNEST becomes a
// lateral subquery.
func (k *keyArrays) table(table syntax.Table) syntax.Table {
	call, ok := table.(*syntax.TableCall)
	if !ok || call.Name.Text != "UNNEST" || slices.ContainsFunc(call.Args, func(a syntax.TableArgument) bool { return a.Value == nil || contains(a.Value, hasQuery) }) {
		return table
	}
	var arrays []syntax.Expr
	var items []syntax.Item
	for i := range call.Args {
		a := &call.Args[i]
		a.Value, _ = k.array(a.Value)
		arrays, items = append(arrays, a.Value), append(items, syntax.Item{Value: elementAt(a, a.Value, columnAt(a, positionColumn))})
	}
	if len(arrays) < 2 {
		return table
	}
	if call.Number {
		items = append(items, namedItem(columnAt(call, positionColumn), "ordinality"))
	}
	out := &syntax.TableQuery{Query: constantQuery(call, nil, items...), Lateral: true}
	out.Span, out.As, out.Columns, plainSelect(out.Query).From = call.Span, call.As, call.Columns, positions(call, arrays)
	return out
}

// positions returns a table with the positions of the longest array.
func positions(at syntax.Node, arrays []syntax.Expr) syntax.Table {
	var lengths []syntax.Expr
	for _, array := range arrays {
		lengths = append(lengths, callAt(at, "CARDINALITY", array))
	}
	series := &syntax.TableCall{Name: syntax.Name{Span: at.At(), Text: "GENERATE_SERIES"}}
	series.Args = []syntax.TableArgument{{Span: at.At(), Value: numberAt(at, 1)}, {Span: at.At(), Value: callAt(at, "GREATEST", lengths...)}}
	series.Span, series.As = at.At(), &syntax.Name{Span: at.At(), Text: positionColumn}
	return series
}

// arrayOfQuery rewrites ARRAY(SELECT …) to an aggregate. It returns nil unless the query only filters, joins and sorts.
func arrayOfQuery(c *syntax.Call) syntax.Expr {
	subquery, ok := c.Args[0].(*syntax.Subquery)
	if !ok || isEmpty(subquery.Query) {
		return nil
	}
	q, s := subquery.Query, plainSelect(subquery.Query)
	if s == nil || len(s.Items) != 1 || s.Distinct || s.DistinctOn != nil || s.Grouped || aggregates(s) || q.Limit != nil || q.Skip != nil {
		return nil
	}
	item := s.Items[0]
	for i, o := range q.Order {
		number, _ := o.By.(*syntax.Literal)
		column, _ := o.By.(*syntax.Column)
		if number != nil && number.Text == "1" || column != nil && len(column.Parts) == 1 && columnName(column) == itemName(item) {
			q.Order[i].By = item.Value
		}
	}
	aggregate := callAt(c, "ARRAY_AGG", item.Value)
	aggregate.Order, q.Order, s.Items[0] = q.Order, nil, syntax.Item{Value: aggregate}
	return callAt(c, "COALESCE", subquery, literalAt(c, "TEXT", "{}"))
}

// hasQuery reports whether an expression is a subquery or has one as its operand.
func hasQuery(e syntax.Expr) bool {
	in, _ := e.(*syntax.In)
	_, subquery := e.(*syntax.Subquery)
	return subquery || in != nil && in.Query != nil
}

func callAt(at syntax.Node, name string, args ...syntax.Expr) *syntax.Call {
	c := &syntax.Call{Name: syntax.Name{Span: at.At(), Text: name}, Args: args}
	c.Span = at.At()
	return c
}

func elementAt(at syntax.Node, array, index syntax.Expr) syntax.Expr {
	f := &syntax.Field{Of: array, Index: index}
	f.Span = at.At()
	return f
}
