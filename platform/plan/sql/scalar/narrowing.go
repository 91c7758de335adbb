package scalar

import (
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Coercion returns the rules for the implicit casts in an expression.
func (b *Binder) Coercion(at syntax.Node) expr.Coercion {
	c := expr.Coercion{Zone: b.Zone, Strict: b.Strict, Collate: b.Collate}
	if b.Warn != nil {
		c.Warn = func(message, hint string) { b.Warn(at, message, hint) }
	}
	return c
}

// argument converts an argument of a UDF to a parameter type that cannot hold all of its values. A plain CAST would wrap
// around, round or return NULL. A conversion that would round is rejected, and one that can overflow goes through a string,
// which fails if the value is out of range. name identifies the argument in errors.
func (b *Binder) argument(at syntax.Expr, name string, arg *expr.Node, to sqltype.Type) (*expr.Node, *syntax.Error) {
	from, nested := arg.Type, arg.Type.Kind.Nested() && arg.Type.Kind == to.Kind
	var err error
	switch {
	case nested && sameColumns(from, to):
	case nested && Holds(to, from):
		arg, err = expr.Cast(arg, to.Or(from.Nullable), b.Zone)
	case nested:
		return nil, refuse(at, "add a CAST, or change the type of the parameter", "%s has type %s, expected %s", name, from.Plain(), to.Plain())
	case !from.Kind.Numeric() || !to.Kind.Numeric() || Holds(to, from):
	case from.Kind.Approximate() || from.Scale > to.Scale:
		return nil, refuse(at, "add a CAST to accept the loss of precision, or change the type of the parameter", "%s has type %s, expected %s", name, from.Plain(), to.Plain())
	default:
		if arg, err = expr.Cast(arg, sqltype.String().Or(from.Nullable), b.Zone); err == nil {
			arg, err = expr.Cast(arg, to.Or(from.Nullable), b.Zone)
		}
	}
	if err != nil {
		return nil, refuse(at, "", "%v", err)
	}
	return arg, nil
}

// sameColumns reports whether two types have the same representation, apart from nullability and field names.
func sameColumns(a, b sqltype.Type) bool {
	x, err1 := a.Columns()
	y, err2 := b.Columns()
	return err1 == nil && err2 == nil && expr.Alike(&x, &y)
}

var integerDigits = map[sqltype.Kind]int{sqltype.TinyInt: 3, sqltype.SmallInt: 5, sqltype.Int: 10, sqltype.BigInt: 19}

// Holds reports whether every value of type from can be passed as type to. As in Flink, an exact number can be passed as
// a floating-point number.
func Holds(to, from sqltype.Type) bool {
	switch {
	case from.Kind == sqltype.Null:
		return true
	case to.Kind.Approximate():
		return from.Kind.Numeric() && (to.Kind == sqltype.Double || from.Kind != sqltype.Double)
	case to.Kind.Integer():
		return from.Kind.Integer() && from.Kind <= to.Kind
	case to.Kind == sqltype.Decimal && from.Kind.Integer():
		return integerDigits[from.Kind] <= to.Precision-to.Scale
	case to.Kind == sqltype.Decimal:
		return from.Kind == sqltype.Decimal && from.Scale <= to.Scale && from.Precision-from.Scale <= to.Precision-to.Scale
	case to.Kind == sqltype.Varchar:
		return from.Kind.Text() && from.Precision <= to.Precision
	case to.Kind == sqltype.Varbinary:
		return from.Kind.Blob() && from.Precision <= to.Precision
	case to.Kind != from.Kind || len(to.Fields) != len(from.Fields):
		return false
	}
	for i, f := range to.Fields {
		if !Holds(f.Type, from.Fields[i].Type) {
			return false
		}
	}
	return from.Precision <= to.Precision && (to.Key == nil || Holds(*to.Key, *from.Key)) && (to.Elem == nil || Holds(*to.Elem, *from.Elem))
}
