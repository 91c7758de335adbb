package expr

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

// PostgresPrefix starts the names of the operations that have PostgreSQL's semantics. Each
// returns PostgreSQL's result or fails. The PostgreSQL port rewrites its queries to use them, and
// sharedWithPostgres expands to some. Stored plans contain their names, which must not change.
const PostgresPrefix = "PG "

// The functions that convert their first argument as PostgreSQL does when it is combined with the type of the second
// argument, either in one column or in a comparison.
const (
	PostgresUnify      = PostgresPrefix + "UNIFY"
	PostgresComparable = PostgresPrefix + "COMPARABLE"
)

// pgFunction is an operation with PostgreSQL's semantics.
type pgFunction struct {
	least, most int
	// bind resolves the argument types and returns the expression to evaluate.
	bind func(p *pgBinder, a []*Node) *Node
	// run evaluates the nodes that bind creates with pgBinder.node.
	run pgKernel
	// nulls means that run also receives NULL arguments. Otherwise they make the result NULL.
	nulls bool
}

// pgKernel computes one row.
type pgKernel func(c *pgCall, a []Constant) (Constant, error)

// pgCall is the state of one call in a program.
type pgCall struct {
	*Node
	zone    *time.Location
	args    []Constant
	pattern compiledPattern

	fields   []pgTimeField // see timePattern
	fieldsOf string
}

func (c *pgCall) arg(i int) sqltype.Type { return c.Args[i].Type }

func postgresFunctions() []Function {
	var out []Function
	for _, group := range []map[string]pgFunction{pgComparisons(), pgCasts(), pgNumbers(), pgAggregates(), pgStrings(), pgPatterns(), pgTimes(), pgArrays(), pgEncodings(), pgZones(), pgSeries(), pgJSON()} {
		for name, f := range group {
			out = append(out, Function{Name: PostgresPrefix + name, most: -1, prepare: f.prepare, expand: func(zone string, args []*Node) (*Node, error) {
				p := &pgBinder{name: name, zone: zone}
				if len(args) < f.least || f.most >= 0 && len(args) > f.most {
					p.mismatch(args...)
					return nil, p.err
				}
				if n := f.bind(p, args); p.err == nil {
					return n, nil
				}
				return nil, p.err
			}})
		}
	}
	return out
}

// HasPostgres reports whether an operator or function, named in uppercase, has a version with
// PostgreSQL's semantics.
func HasPostgres(name string) bool { return lookup(PostgresPrefix+name) != nil }

func (f pgFunction) prepare(u *unit) error {
	zone, err := timezone.Load(u.node.Zone)
	if err != nil {
		return fmt.Errorf("cannot load time zone %q: %w", u.node.Zone, err)
	}
	c := &pgCall{Node: u.node, zone: zone, args: make([]Constant, len(u.args))}
	row := func(e *Eval, u *unit, i int32, vectors []*Vector) {
		for k, v := range vectors {
			c.args[k] = v.item(u.args[k].storage, i)
		}
		result, err := f.run(c, c.args)
		if err != nil {
			e.fail(i, "%v", err)
			result.Null = true
		}
		u.give(e, i, &result)
	}
	if u.run = byRow(row); f.nulls {
		u.run = everyRow(row)
	}
	return nil
}

// pgBinder builds the expression for one call. It keeps the first error, after which its
// methods return placeholders.
type pgBinder struct {
	name, zone string
	err        error
}

func (p *pgBinder) fail(format string, args ...any) *Node {
	if p.err == nil {
		p.err = fmt.Errorf(format, args...)
	}
	return NullOf(text)
}

func (p *pgBinder) mismatch(args ...*Node) *Node {
	names := make([]string, len(args))
	for i, a := range args {
		if names[i] = pgTypeName(a.Type); untyped(a) {
			names[i] = "unknown"
		}
	}
	return p.fail("%s(%s) is not supported for these argument types", strings.ToLower(p.name), strings.Join(names, ", "))
}

func (p *pgBinder) checked(n *Node, err error) *Node {
	if err != nil {
		return p.fail("%w", err)
	}
	n, _ = Fold(n)
	return n
}

// call binds another operation.
func (p *pgBinder) call(name string, args ...*Node) *Node {
	if p.err != nil {
		return NullOf(text)
	}
	return p.checked(Call(name, p.zone, args...))
}

// node returns a call of the kernel of the operation that is being bound.
func (p *pgBinder) node(t sqltype.Type, args ...*Node) *Node { return p.kernel(p.name, t, args...) }

func (p *pgBinder) kernel(name string, t sqltype.Type, args ...*Node) *Node {
	if p.err != nil {
		return NullOf(t)
	}
	n := &Node{Op: OpCall, Name: PostgresPrefix + name, Type: t.Null(), Args: args}
	if p.zone != "UTC" {
		n.Zone = p.zone
	}
	return p.checked(n, nil)
}

// untyped reports whether n is a string literal or NULL, which take their type from the context.
func untyped(n *Node) bool {
	return n.Type.Kind == sqltype.Null || n.Op == OpConstant && n.Type.Kind == sqltype.Char
}

// resolve gives an untyped literal the type of another operand, without its length or scale.
func (p *pgBinder) resolve(n *Node, like sqltype.Type) *Node {
	switch {
	case !untyped(n):
		return n
	case like.Kind == sqltype.Decimal:
		return p.numeric(n)
	case like.Kind == sqltype.Null || like.Kind.Text():
		like = text
	case like.Kind.Blob():
		like = sqltype.Bytes()
	case like.Kind.Instant():
		like.Precision = 6
	case like.Kind == sqltype.TinyInt:
		like.Kind = sqltype.SmallInt
	}
	return p.cast(n, like)
}

// as converts an argument to the type of a parameter, if PostgreSQL does so implicitly.
func (p *pgBinder) as(n *Node, t sqltype.Type) *Node {
	from := n.Type.Kind
	switch {
	case untyped(n), from.Integer() && t.Kind.Numeric(), from.Numeric() && t.Kind == sqltype.Double, from.Text() && t.Kind.Text(), from == t.Kind:
		return p.cast(n, t)
	}
	return p.fail("%s requires an argument of type %s, got %s", strings.ToLower(p.name), pgTypeName(t), pgTypeName(n.Type))
}

// signature binds a kernel with fixed parameter types; the last one repeats.
func signature(result sqltype.Type, parameters ...sqltype.Type) func(*pgBinder, []*Node) *Node {
	return func(p *pgBinder, a []*Node) *Node {
		for i := range a {
			a[i] = p.as(a[i], parameters[min(i, len(parameters)-1)])
		}
		return p.node(result, a...)
	}
}

// unify converts values to their common type without rounding any decimal.
func (p *pgBinder) unify(values []*Node) []*Node {
	var like sqltype.Type
	for _, n := range values {
		if !untyped(n) && n.Type.Kind > like.Kind {
			like = n.Type
		}
	}
	out := make([]*Node, len(values))
	for i, n := range values {
		out[i] = p.resolve(n, like)
	}
	t := out[0].Type
	for _, n := range out[1:] {
		t = p.common(t, n.Type)
	}
	for i, n := range out {
		out[i] = p.cast(n, t)
	}
	return out
}

func (p *pgBinder) common(a, b sqltype.Type) sqltype.Type {
	kinds := []sqltype.Kind{a.Kind, b.Kind}
	exact := a.Kind.Numeric() && b.Kind.Numeric() && !a.Kind.Approximate() && !b.Kind.Approximate()
	switch {
	case exact && slices.Contains(kinds, sqltype.Decimal):
		a, b = a.AsDecimal(), b.AsDecimal()
		return decimalType(max(a.Precision-a.Scale, b.Precision-b.Scale), max(a.Scale, b.Scale))
	case slices.Contains(kinds, sqltype.Float) && slices.Contains(kinds, sqltype.Decimal):
		return sqltype.Of(sqltype.Float)
	case a.Kind == sqltype.Date && b.Kind.Instant():
		return b
	case b.Kind == sqltype.Date && a.Kind.Instant():
		return a
	case a.Kind.Text() && b.Kind.Text():
		return text
	case a.Kind == sqltype.Array && b.Kind == sqltype.Array && a.Elem.Scale != b.Elem.Scale:
		return sqltype.Type{Kind: sqltype.Array, Elem: new(p.common(*a.Elem, *b.Elem).Null()), Nullable: a.Nullable || b.Nullable}
	}
	t, ok := sqltype.Common(a, b)
	if !ok && a.Kind.Interval() && b.Kind.Interval() {
		p.fail("an interval in months or years cannot be matched with an interval in days or smaller units")
	} else if !ok {
		p.fail("types %s and %s cannot be matched", pgTypeName(a), pgTypeName(b))
	}
	return t
}

var pgTypeNames = map[sqltype.Kind]string{
	sqltype.Null: "unknown", sqltype.Boolean: "boolean", sqltype.TinyInt: "smallint", sqltype.SmallInt: "smallint", sqltype.Int: "integer", sqltype.BigInt: "bigint",
	sqltype.Float: "real", sqltype.Double: "double precision", sqltype.Decimal: "numeric", sqltype.Char: "text", sqltype.Varchar: "text", sqltype.Binary: "bytea",
	sqltype.Varbinary: "bytea", sqltype.Date: "date", sqltype.Time: "time", sqltype.Timestamp: "timestamp", sqltype.TimestampLTZ: "timestamp with time zone",
	sqltype.Months: "interval", sqltype.Millis: "interval", sqltype.Map: "json", sqltype.Multiset: "json", sqltype.Row: "record",
}

func pgTypeName(t sqltype.Type) string {
	if t.Kind == sqltype.Array {
		return pgTypeName(*t.Elem) + "[]"
	}
	return pgTypeNames[t.Kind]
}
