package dialect

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// typeUUIDLiterals casts the string literals among some operands to uuid if another operand has that cast. The engine has
// no UUID type, so it cannot resolve these literals.
func typeUUIDLiterals(operands []syntax.Expr) []syntax.Expr {
	for _, operand := range operands {
		model, ok := operand.(*syntax.Cast)
		if !ok || model.Type.Name != "UUID" {
			continue
		}
		typed := slices.Clone(operands)
		for i, e := range typed {
			if l, ok := e.(*syntax.Literal); ok && l.Kind == "TEXT" {
				cast := *model
				cast.Span, cast.Value = l.Span, l
				typed[i] = &cast
			}
		}
		return typed
	}
	return operands
}
