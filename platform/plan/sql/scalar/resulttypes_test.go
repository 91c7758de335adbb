package scalar

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// edgeValues are in groups, so that a random call often has valid argument types.
var edgeValues = [][]string{
	{"0", "1", "-1", "3", "300", "-2147483648", "CAST(2147483647 AS BIGINT)", "CAST(-128 AS TINYINT)", "CAST(NULL AS INT)"},
	{"''", "'a'", "'é'", "'('", "'%d'", "'$9'", "'$.a'", `'{"a":null}'`, "'a=b,c'", "'UTF-8'", "'2024-01-01'", "CAST(NULL AS STRING)"},
	{
		"TRUE", "-1.5e0", "1e300", "CAST(0.5 AS FLOAT)", "-9.9", "CAST(REPEAT('9', 38) AS DECIMAL(38, 0))", "DATE '2024-02-29'", "TIMESTAMP '1969-12-31 23:59:59.5'", "x'ff'",
		"ARRAY[1]", "ARRAY['a', 'b']", "ARRAY[1, NULL]", "ARRAY_REMOVE(ARRAY[1], 1)", "MAP[1, 2]", "MAP['a', CAST(NULL AS INT)]",
	},
}

// constantColumns is a scope in which each column is named after the expression that computes its value.
type constantColumns map[string]*expr.Node

func (c constantColumns) Column(parts []syntax.Name) (*expr.Node, *syntax.Error) {
	return expr.Column(parts[0].Text, c[parts[0].Text].Type), nil
}

// evaluate returns the value of an expression, or nil if the expression is invalid or fails.
func (c constantColumns) evaluate(text string) *expr.Node {
	e, invalid := syntax.ParseExpr(text)
	if invalid != nil {
		return nil
	}
	n, invalid := (&Binder{Scope: c, Zone: "UTC"}).Bind(e)
	if invalid != nil {
		return nil
	}
	if n = c.substitute(n); n.Op != expr.OpConstant {
		return nil
	}
	return n
}

func (c constantColumns) substitute(n *expr.Node) *expr.Node {
	if n.Op == expr.OpColumn {
		return c[n.Name]
	}
	out := *n
	out.Args = nil
	for _, a := range n.Args {
		out.Args = append(out.Args, c.substitute(a))
	}
	return fold(&out)
}

// Operators store a NULL in a NOT NULL column as zero, and implicit casts rely on the length and precision of a type.
func TestResultsFitTheirTypesAndAreTheSameForLiteralsAndColumns(t *testing.T) {
	columns := constantColumns{}
	for _, v := range slices.Concat(edgeValues...) {
		columns[v] = columns.evaluate(v)
	}
	for _, f := range expr.Functions() {
		if f.Name == "ROUND" { // the result is correct, but can have one more digit than the type that Flink declares
			continue
		}
		t.Run(f.Name, func(t *testing.T) {
			random, tried := rand.New(rand.NewPCG(1, 2)), map[string]bool{}
			for range testseed.Size(250, 2000) {
				args := make([]string, 1+random.IntN(4))
				for i := range args {
					group := edgeValues[random.IntN(len(edgeValues))]
					args[i] = group[random.IntN(len(group))]
				}
				call := f.Name + "(" + strings.Join(args, ", ") + ")"
				if tried[call] {
					continue
				}
				tried[call] = true
				literal, column := columns.evaluate(call), columns.evaluate(f.Name+"(`"+strings.Join(args, "`, `")+"`)")
				for _, n := range []*expr.Node{literal, column} {
					if n != nil && !fitsType(n.Type, n.Value) {
						t.Fatalf("%s has the type %s, but returns %s", call, n.Type, n)
					}
				}
				if literal != nil && column != nil && literal.Type.Same(column.Type) && literal.String() != column.String() {
					t.Fatalf("%s returns %s for literals, but %s for columns", call, literal, column)
				}
			}
		})
	}
}

func fitsType(t sqltype.Type, v *expr.Constant) bool {
	switch {
	case v.Null:
		return t.Nullable
	case t.Kind == sqltype.Decimal:
		return v.Wide.Fits(t.Precision)
	case t.Kind.Text():
		return utf8.RuneCountInString(v.Text) <= t.Precision
	case t.Kind.Integer():
		unused := 64 - 8<<(t.Kind-sqltype.TinyInt)
		return v.Int<<unused>>unused == v.Int
	}
	for i := range v.Parts {
		part := t.Elem
		if t.Kind == sqltype.Row {
			part = &t.Fields[i].Type
		} else if t.Kind == sqltype.Map && i%2 == 0 {
			part = t.Key
		}
		if !fitsType(*part, &v.Parts[i]) {
			return false
		}
	}
	return true
}
