package query

import (
	regexpsyntax "regexp/syntax"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// strictFunctions cannot fail, and return NULL if any argument is NULL.
var strictFunctions = []string{
	"=", "<>", "<", "<=", ">", ">=", "NOT", "NEGATE", "ABS", "SIGN", "GREATEST", "LEAST", "TRY_CAST", expr.Rescale,
	"ADD INTERVAL", "TIMESTAMPADD", expr.WideDifference, "EXTRACT", "DATE_FORMAT", "FLOOR", "CEIL", "ROUND",
	"||", "UPPER", "LOWER", "CHAR_LENGTH", "SUBSTRING", "TRIM", "LTRIM", "RTRIM", "LEFT", "RIGHT", "REPLACE",
	"POSITION", "STARTSWITH", "ENDSWITH", "SPLIT_INDEX", "FIELD", "ITEM", "CARDINALITY",
	expr.CollationKey, expr.CollationFold, expr.WithCollationKey, expr.WithoutCollationKey,
}

// totalFunctions are the other functions that cannot fail.
var totalFunctions = []string{
	"AND", "OR", expr.InList, "CASE", "IF", "COALESCE", "IFNULL", "CONCAT", "CONCAT_WS", "ARRAY_CONTAINS", "IS NULL", "IS NOT NULL",
	"IS TRUE", "IS NOT TRUE", "IS FALSE", "IS NOT FALSE", "IS DISTINCT FROM", "IS NOT DISTINCT FROM",
	"POWER", "SQRT", "EXP", "LN", "LOG10", "LOCATE", "INSTR", "TO_DATE", "TO_TIMESTAMP", "TO_TIMESTAMP_LTZ", "JSON_STRING", expr.KeyTextName,
	"TRY_TO_DATE", "TRY_TO_TIMESTAMP",
	expr.SortRecordName, expr.SortRecordValueName, expr.SortedValuesName,
}

// fallibleFunctions return NULL if any argument is NULL. Whether they can fail depends on their arguments.
var fallibleFunctions = []string{"+", "-", "*", "/", "%", "MOD", "CAST", "LIKE", "REGEXP", "SIMILAR TO", "TIMESTAMPDIFF"}

// CanFail reports whether evaluating an expression can turn a row into a dead letter. It assumes so for any
// function that it does not know.
func CanFail(n *expr.Node) bool {
	return n.Op == expr.OpCall && (n.Strict && n.Name != "TRY_CAST" || callCanFail(n) || slices.ContainsFunc(n.Operands(), CanFail))
}

func callCanFail(n *expr.Node) bool {
	// A decimal that does not fit its type is NULL if the type allows that.
	overflows := n.Type.Kind == sqltype.Decimal && !n.Type.Nullable && n.Type.Precision == sqltype.MaxPrecision
	switch n.Name {
	case "+", "-", "*":
		return overflows
	case "/", "%", "MOD":
		divisor := n.Args[1].Value
		return !n.Type.Kind.Approximate() && (overflows || divisor == nil || divisor.Int == 0 && divisor.Wide.Sign() == 0)
	case "CAST":
		return castCanFail(n.Args[0].Type, n.Type)
	case "TIMESTAMPDIFF": // 10,000 years in a longer unit fit in INT
		unit, _ := expr.ParseUnit(n.Args[0].Value.Text)
		return unit == expr.Minute || unit == expr.Second || unit == expr.Millisecond
	case "LIKE", "SIMILAR TO": // the pattern or the escape character can be invalid
		probe := *n
		probe.Args = append([]*expr.Node{expr.Text("")}, n.Args[1:]...)
		_, valid := expr.Fold(&probe)
		return !valid && (n.Name != "LIKE" || len(n.Args) > 2)
	case "REGEXP", "REGEXP_EXTRACT": // a pattern that requires backtracking can time out
		if n.Args[1].Value == nil {
			return true
		}
		_, err := regexpsyntax.Parse(n.Args[1].Value.Text, regexpsyntax.Perl)
		return err != nil
	case "JSON_VALUE", "JSON_QUERY", "JSON_EXISTS":
		return n.Name == "JSON_VALUE" && !n.Type.Kind.Text() ||
			slices.ContainsFunc(n.Args[2:], func(a *expr.Node) bool { return a.Value != nil && strings.Contains(a.Value.Text, "ERROR") })
	}
	return !slices.Contains(strictFunctions, n.Name) && !slices.Contains(totalFunctions, n.Name)
}

func castCanFail(from, to sqltype.Type) bool {
	switch {
	case to.Kind.Text():
		return false
	case from.Kind.Text():
		return true
	case to.Kind == sqltype.Decimal && !to.Nullable:
		if from.Kind != sqltype.Decimal && !from.Kind.Integer() {
			return true
		}
		from = from.AsDecimal()
		return to.Scale < from.Scale || to.Precision-to.Scale < from.Precision-from.Scale
	}
	return !to.Kind.Numeric() && !to.Kind.Temporal() && to.Kind != sqltype.Boolean
}

// Movable reports whether an expression can be evaluated for additional rows, or at another time, without
// any effect.
func Movable(n *expr.Node) bool { return n.Pure() && !CanFail(n) && !Correlated(n) }

// PropagatesNull reports whether an expression is NULL whenever the given columns are.
func PropagatesNull(n *expr.Node, null func(id string) bool) bool {
	switch n.Op {
	case expr.OpColumn:
		return null(n.Name)
	case expr.OpConstant:
		return n.IsNull()
	}
	return (slices.Contains(strictFunctions, n.Name) || slices.Contains(fallibleFunctions, n.Name)) &&
		slices.ContainsFunc(n.Args, func(a *expr.Node) bool { return PropagatesNull(a, null) })
}
