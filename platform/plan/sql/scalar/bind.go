// Package scalar binds SQL expressions. It resolves names to columns, parses literals and infers
// types.
package scalar

import (
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Scope resolves column names.
type Scope interface {
	Column(parts []syntax.Name) (*expr.Node, *syntax.Error)
}

// TimeAttributes is a Scope whose rows can have a watermark.
type TimeAttributes interface {
	IsTimeAttribute(column string) bool
}

// Binder binds expressions of one scope.
type Binder struct {
	Scope Scope
	Zone  string // of the session, such as Europe/Oslo
	// LiteralZone is the zone in which string literals become instants. If it is empty, Zone applies.
	LiteralZone string
	// Before receives every expression first, if it is set. It binds those that require a query, such as aggregates and
	// subqueries, and returns nil for the others.
	Before func(e syntax.Expr) (*expr.Node, *syntax.Error)
	// Functions returns a UDF by its uppercase name. It can be nil.
	Functions func(name string) *Function
	// Strict makes overflows and invalid dates row errors.
	Strict bool
	// IsBounded, if set, reports whether the result of an aggregate that Before has returned cannot overflow.
	IsBounded func(aggregate *expr.Node) bool
	// Warn, if set, receives warnings about implicit casts.
	Warn func(at syntax.Node, message, hint string)
	// Collate is as in expr.Coercion.
	Collate func(call *expr.Node) *expr.Node
	// Meter, if set, is charged for the expressions.
	Meter *budget.Meter
	// Probing is set if the results are only compared, and do not become part of a plan.
	Probing bool

	guards     []guard
	bound      map[syntax.Expr]*expr.Node
	operands   []syntax.Expr       // see bindOnce
	marked     map[*expr.Node]bool // see markSite
	sizes      expr.Sizes
	depth      int // of the calls of Bind
	operations int // the number of subqueries and OVER functions so far
}

// Function is a user-defined scalar function.
type Function struct {
	Title  string // as its author wrote it
	Name   string // in expressions: module#function
	Takes  []sqltype.Type
	Gives  sqltype.Type
	Varies bool
	// Aggregate is set if it takes an array of the values of a group's rows.
	Aggregate bool
}

func (b *Binder) bind(e syntax.Expr) (*expr.Node, *syntax.Error) {
	if bound, ok := e.(*Bound); ok {
		return bound.Node, nil
	}
	if c, ok := e.(*syntax.Call); ok && !c.Operator {
		if err := b.CheckModifiers(c); err != nil {
			return nil, err
		}
	}
	if b.Before != nil {
		n, err := b.Before(e)
		if c, ok := e.(*syntax.Call); ok && n != nil && b.Strict {
			return b.strictTotal(c, n)
		}
		if n != nil || err != nil {
			return n, err
		}
	}
	switch e := e.(type) {
	case *syntax.Column:
		n, err := b.Scope.Column(e.Parts)
		if err != nil && len(e.Parts) == 1 && strings.EqualFold(e.Parts[0].Text, "PI") { // the only numeric function that requires no parentheses
			return b.call(&syntax.Call{Name: syntax.Name{Span: e.Parts[0].Span, Text: "PI"}})
		}
		return n, err
	case *syntax.Literal:
		return b.literal(e)
	case *syntax.Call:
		n, err := b.call(e)
		b.markSite(n, e)
		return n, err
	case *syntax.Cast:
		return b.cast(e)
	case *syntax.Case:
		return b.caseOf(e)
	case *syntax.In:
		return b.in(e)
	case *syntax.Subquery:
		return nil, refuse(e, "rewrite the subquery as a join", "subqueries are not supported here")
	case *syntax.Star:
		return nil, refuse(e, "", "* is allowed only in a select list and in COUNT(*)")
	case *syntax.Field:
		return b.part(e)
	case *syntax.Items:
		args, err := b.arguments(e.Kind, e.List)
		if err != nil {
			return nil, err
		}
		n, err := b.made(e, e.Kind, args...)
		return folded(n, err)
	}
	return nil, refuse(e, "", "this expression is not allowed here")
}

// Condition binds a boolean expression.
func (b *Binder) Condition(e syntax.Expr, what string) (*expr.Node, *syntax.Error) {
	n, err := b.Bind(e)
	if err == nil && n.Type.Kind != sqltype.Boolean && n.Type.Kind != sqltype.Null {
		err = refuse(e, "add a comparison", "the argument of %s must be BOOLEAN, got %s", what, n.Type.Plain())
	}
	return n, err
}

func refuse(at syntax.Node, hint, format string, args ...any) *syntax.Error {
	return &syntax.Error{Span: at.At(), Message: fmt.Sprintf(format, args...), Hint: hint}
}

// synonyms are aliases of functions.
var synonyms = map[string]string{
	"CHARACTER_LENGTH": "CHAR_LENGTH", "LENGTH": "CHAR_LENGTH", "SUBSTR": "SUBSTRING", "CEILING": "CEIL", "POW": "POWER", "LCASE": "LOWER", "UCASE": "UPPER",
	"NOW": "CURRENT_TIMESTAMP", "STATEMENT_TIMESTAMP": "CURRENT_TIMESTAMP", "CURRENT_ROW_TIMESTAMP": "CURRENT_TIMESTAMP", "LOCALTIME": "CURRENT_TIME", "SHA": "SHA1", "REGEXP_LIKE": "REGEXP", "RLIKE": "REGEXP", "TO_TIMESTAMP_NTZ": "TO_TIMESTAMP",
}

// shorthands are functions that extract a field of a time.
var shorthands = map[string]string{
	"YEAR": "YEAR", "QUARTER": "QUARTER", "MONTH": "MONTH", "WEEK": "WEEK", "DAYOFYEAR": "DOY", "DAYOFMONTH": "DAY", "DAYOFWEEK": "DOW", "HOUR": "HOUR", "MINUTE": "MINUTE", "SECOND": "SECOND",
}

// byParts compares two row constructors field by field, so that a NULL field can make the result unknown. It returns
// nil for other operands.
func byParts(at syntax.Span, left, right syntax.Expr) syntax.Expr {
	x, ok1 := left.(*syntax.Items)
	y, ok2 := right.(*syntax.Items)
	if !ok1 || !ok2 || x.Kind != "ROW" || y.Kind != "ROW" || len(x.List) != len(y.List) {
		return nil
	}
	var parts []syntax.Expr
	for i := range x.List {
		part := byParts(at, x.List[i], y.List[i])
		if part == nil {
			part = syntax.Operator(at, "=", x.List[i], y.List[i])
		}
		parts = append(parts, part)
	}
	if len(parts) == 1 {
		return parts[0]
	}
	return syntax.Operator(at, "AND", parts...)
}

func (b *Binder) call(e *syntax.Call) (*expr.Node, *syntax.Error) {
	name := e.Name.Text
	if e.Operator && name == "=" {
		if parts := byParts(e.Span, e.Args[0], e.Args[1]); parts != nil {
			return b.Bind(parts)
		}
	}
	if e.Operator && name == "<>" {
		if parts := byParts(e.Span, e.Args[0], e.Args[1]); parts != nil {
			return b.Bind(syntax.Operator(e.Span, "NOT", parts))
		}
	}
	switch {
	case e.Over != nil:
		return nil, refuse(e, "", "%s with OVER is not supported here", name)
	case (e.Filter != nil || e.Distinct) && !b.isAggregate(name):
		return nil, notAnAggregate(e)
	case e.Filter != nil, e.Distinct, len(e.Order) > 0, DerivedAggregates[name].Arity > 0 && !b.isUDF(name):
		return nil, refuse(e, "", "the aggregate function %s is not allowed here", name)
	}
	written := e.Args
	if strings.TrimPrefix(name, expr.PostgresPrefix) == "DATE_BIN" && len(written) > 0 && !b.isUDF(name) {
		written = append([]syntax.Expr{syntax.AsInterval(written[0])}, written[1:]...)
	}
	args, refused := b.arguments(name, written)
	if refused != nil {
		return nil, refused
	}
	if b.Functions != nil {
		if f := b.Functions(name); f != nil {
			return b.invoke(e, f, args)
		}
	}
	if name == "DATE_TRUNC" {
		return b.dateTrunc(e, args)
	}
	if s := synonyms[name]; s != "" {
		name = s
	}
	if part := shorthands[name]; part != "" && len(args) == 1 {
		name, args = "EXTRACT", []*expr.Node{expr.Text(part), args[0]}
	}
	n, err := b.callFunction(e, name, args...)
	if err != nil {
		return nil, b.refusedCall(e, err)
	}
	if name == expr.CurrentWatermark {
		if scope, ok := b.Scope.(TimeAttributes); !ok || !scope.IsTimeAttribute(args[0].Name) {
			return nil, refuse(e, "pass the column that has the watermark; regular joins and non-windowed aggregations do not preserve time attributes",
				"the argument of %s is not an event-time attribute", name)
		}
	}
	if expr.SearchSteps(n) > expr.MaxSearchSteps {
		return nil, refuse(e, "shorten the string, or reduce the repetition counts of the pattern", "searching this constant exceeds the limit of %d steps", expr.MaxSearchSteps)
	}
	if len(args) > 2 { // a written OR has two operands, and more are a list that a dialect has rewritten
		n = expr.PackLists(n)
	}
	return fold(n), nil
}

func (b *Binder) invoke(e *syntax.Call, f *Function, args []*expr.Node) (*expr.Node, *syntax.Error) {
	if len(args) != len(f.Takes) {
		return nil, refuse(e, "", "%s takes %d arguments, got %d", f.Title, len(f.Takes), len(args))
	}
	for i, arg := range args {
		var err *syntax.Error
		if args[i], err = b.argument(e, fmt.Sprintf("argument %d of %s", i+1, f.Title), arg, f.Takes[i]); err != nil {
			return nil, err
		}
	}
	n, err := expr.Invoke(f.Name, f.Varies, f.Gives, f.Takes, b.Zone, args...)
	if err != nil {
		return nil, refuse(e, "", "%v", err)
	}
	return n, nil
}

// part binds x.field and x[index].
func (b *Binder) part(e *syntax.Field) (*expr.Node, *syntax.Error) {
	of, err := b.Bind(e.Of)
	if err != nil {
		return nil, err
	}
	if e.Index == nil {
		return b.Fields(of, []syntax.Name{e.Name})
	}
	index, err := b.Bind(e.Index)
	if err != nil {
		return nil, err
	}
	if of.Type.Kind == sqltype.Row {
		return b.indexedField(e, of, index)
	}
	return folded(b.made(e, "ITEM", of, index))
}

// indexedField binds row['name'] and row[position].
func (b *Binder) indexedField(e *syntax.Field, row, index *expr.Node) (*expr.Node, *syntax.Error) {
	name, fields := syntax.Name{Span: e.Index.At()}, row.Type.Fields
	switch isConstant := index.Op == expr.OpConstant && !index.IsNull(); {
	case isConstant && index.Type.Kind.Text():
		name.Text = index.Value.Text
	case isConstant && index.Type.Kind.Integer() && index.Value.Int >= 1 && index.Value.Int <= int64(len(fields)):
		name.Text = fields[index.Value.Int-1].Name
	default:
		return nil, refuse(e.Index, "", "the subscript of a ROW must be a constant field name, or a position from 1 to %d", len(fields))
	}
	return b.Fields(row, []syntax.Name{name})
}

// Fields accesses the nested fields of a row by name.
func (b *Binder) Fields(of *expr.Node, names []syntax.Name) (*expr.Node, *syntax.Error) {
	for _, name := range names {
		n, err := expr.Call("FIELD", b.Zone, of, expr.Text(name.Text))
		if err != nil {
			return nil, refuse(name, "", "%v", err)
		}
		of = n
	}
	return of, nil
}

func folded(n *expr.Node, err *syntax.Error) (*expr.Node, *syntax.Error) {
	if err != nil {
		return nil, err
	}
	return fold(n), nil
}

func (b *Binder) refusedCall(e *syntax.Call, err error) *syntax.Error {
	var unknown *expr.UnknownError
	if !errors.As(err, &unknown) {
		return refuse(e, "", "%v", err)
	}
	var names []string
	for _, f := range expr.Functions() {
		names = append(names, f.Name)
	}
	hint := nearest.DidYouMean(e.Name.Text, names)
	if hint == "" {
		hint = "SHOW FUNCTIONS lists the available functions"
	}
	if here := otherDialects[strings.ToUpper(e.Name.Text)]; here != "" {
		hint = "use " + here + " instead"
	}
	if e.Name.Text == "GENERATE_SERIES" {
		return refuse(e.Name, "call it in FROM, as in FROM t, GENERATE_SERIES(1, t.n) AS s (i)", "GENERATE_SERIES is not supported here")
	}
	if e.Name.Text == "SOURCE_WATERMARK" {
		return refuse(e.Name, "use WATERMARK FOR ts AS ts - INTERVAL '5' SECOND", "SOURCE_WATERMARK is not supported, because no connector provides its own watermarks")
	}
	return refuse(e.Name, hint, "unknown function %s", e.Name.Text)
}

// otherDialects contains the names of functions in other SQL dialects.
var otherDialects = map[string]string{
	"GROUP_CONCAT": "LISTAGG", "NVL": "COALESCE", "ISNULL": "IFNULL", "DATEDIFF": "TIMESTAMPDIFF", "DATEADD": "TIMESTAMPADD", "DATE_ADD": "TIMESTAMPADD",
	"STRPOS": "POSITION", "JSON_EXTRACT": "JSON_QUERY", "ARBITRARY": "FIRST_VALUE", "ANY_VALUE": "FIRST_VALUE",
}

func (b *Binder) cast(e *syntax.Cast) (*expr.Node, *syntax.Error) {
	value, err := b.Bind(e.Value)
	if err != nil {
		return nil, err
	}
	to, err := Type(e.Type)
	if err != nil {
		return nil, err
	}
	if e.Argument != "" {
		if value, err = b.argument(e, e.Argument, value, to); err != nil {
			return nil, err
		}
	}
	coercion := b.Coercion(e)
	if b.LiteralZone != "" && isString(value) && to.Kind == sqltype.TimestampLTZ {
		coercion.Zone = b.LiteralZone
	}
	cast := coercion.Cast
	if e.Try {
		cast = coercion.TryCast
	}
	n, problem := cast(value, to.Or(value.Type.Nullable))
	if problem != nil {
		return nil, refuse(e, "", "%v", problem)
	}
	return fold(n), nil
}

func (b *Binder) caseOf(e *syntax.Case) (*expr.Node, *syntax.Error) {
	defer b.dropGuards(len(b.guards))
	defer b.bindOnce(e.Operand)()
	var args []*expr.Node
	for _, w := range e.Whens {
		condition := w.If
		if e.Operand != nil {
			condition = syntax.Operator(w.If.At(), "=", e.Operand, w.If)
		}
		c, err := b.Condition(condition, "WHEN")
		if err != nil {
			return nil, err
		}
		b.guards = append(b.guards, guard{"IS TRUE", c})
		v, err := b.Bind(w.Then)
		if err != nil {
			return nil, err
		}
		b.guards[len(b.guards)-1].test = "IS NOT TRUE"
		args = append(args, c, v)
	}
	last := expr.NullOf(sqltype.Type{})
	if e.Else != nil {
		var err *syntax.Error
		if last, err = b.Bind(e.Else); err != nil {
			return nil, err
		}
	}
	n, err := b.callFunction(e, "CASE", append(args, last)...)
	if err != nil {
		return nil, refuse(e, "", "%v", err)
	}
	return n, nil
}

// in rewrites a IN (x, y) to a = x OR a = y, or a long list to expr.InList.
func (b *Binder) in(e *syntax.In) (*expr.Node, *syntax.Error) {
	if e.Query != nil {
		return nil, refuse(e, "rewrite the subquery as a join", "IN with a subquery is not supported here")
	}
	value, err := b.Bind(e.Value)
	if err != nil {
		return nil, err
	}
	var any []*expr.Node
	for _, item := range e.List {
		n, err := b.Bind(item)
		if err != nil {
			return nil, err
		}
		if value.Type.Kind.Numeric() && n.Type.Kind.Text() && n.Op == expr.OpConstant { // the list can contain numbers as strings
			if cast, err := expr.Cast(n, value.Type.Or(false), b.Zone); err == nil {
				n = cast
			}
		}
		if value.Type.Kind.Text() && value.Op == expr.OpConstant && n.Type.Kind.Numeric() {
			if cast, err := expr.Cast(value, n.Type.Or(false), b.Zone); err == nil {
				value = cast
			}
		}
		if parts := byParts(e.Span, e.Value, item); parts != nil {
			equal, err := b.Bind(parts)
			if err != nil {
				return nil, err
			}
			any = append(any, equal)
			continue
		}
		equal, problem := b.callFunction(e, "=", value, n)
		if problem != nil {
			return nil, refuse(item, "", "%v", problem)
		}
		any = append(any, equal)
	}
	out := any[0]
	if len(any) > 1 {
		if out, err = b.made(e, "OR", any...); err != nil {
			return nil, err
		}
		out = expr.PackLists(out)
	}
	if e.Not {
		return b.made(e, "NOT", out)
	}
	return out, nil
}

func (b *Binder) made(at syntax.Node, name string, args ...*expr.Node) (*expr.Node, *syntax.Error) {
	n, err := b.callFunction(at, name, args...)
	if err != nil {
		return nil, refuse(at, "", "%v", err)
	}
	return n, nil
}

// fold evaluates constant expressions at planning time.
func fold(n *expr.Node) *expr.Node {
	if folded, ok := expr.Fold(n); ok {
		return folded
	}
	return n
}
