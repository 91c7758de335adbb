package sqlfile

import (
	"cmp"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// inferredNumberComment marks the inferred columns of a database table that can be widened, other than DECIMAL columns.
const inferredNumberComment = "inferred size"

func canBeWidened(k sqltype.Kind) bool { return k.Numeric() || k == sqltype.Boolean }

// guardsWidening reports whether a connector has one of the options of guardInferredColumns.
func guardsWidening(kind string) bool {
	source, _ := connectors.SourceSpec(kind)
	sink, _ := connectors.SinkSpec(kind)
	return source.Has(connector.FailOnOverflow) || sink.Has(connector.RoundedColumns)
}

func isInferredNumber(c syntax.ColumnDefinition) bool {
	return c.Comment == inferredNumberComment || c.Comment == inferredDecimalComment
}

// guardInferredColumns sets the options that stop a pipeline if a widened column would make its result wrong.
func (t *table) guardInferredColumns(spec connector.Spec, with map[string]string) {
	if t.definition == nil {
		return
	}
	var rounded []string
	for _, c := range t.definition.Columns {
		if !isInferredNumber(c) {
			continue
		}
		if spec.Has(connector.FailOnOverflow) {
			with[connector.FailOnOverflow] = cmp.Or(with[connector.FailOnOverflow], "true")
		}
		if slices.Contains(t.rounded, c.Name.Text) {
			rounded = append(rounded, c.Name.Text)
		}
	}
	if _, given := with[connector.RoundedColumns]; !given && rounded != nil && spec.Has(connector.RoundedColumns) {
		with[connector.RoundedColumns] = strings.Join(rounded, ";")
	}
}

// rounds reports whether a conversion can round a number.
func rounds(from, to sqltype.Type) bool {
	switch to.Kind {
	case sqltype.Array:
		return from.Kind == sqltype.Array && rounds(*from.Elem, *to.Elem)
	case sqltype.Decimal:
		return from.Kind.Approximate() || from.Kind == sqltype.Decimal && from.Scale > to.Scale
	case sqltype.Float:
		return slices.Contains([]sqltype.Kind{sqltype.Int, sqltype.BigInt, sqltype.Decimal, sqltype.Double}, from.Kind)
	case sqltype.Double:
		return from.Kind == sqltype.BigInt || from.Kind == sqltype.Decimal
	}
	return false
}
