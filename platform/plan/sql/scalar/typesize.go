package scalar

import (
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// MaxTypeParts limits the fields and elements of a type at all depths. ROW(v, v) doubles them in each layer of subqueries.
const MaxTypeParts = 100_000

// typePartBytes estimates the memory of a part in a copy of its type.
const typePartBytes = 96

// AdmitType enforces MaxTypeParts, and charges a copy of a nested type to the meter.
func AdmitType(m *budget.Meter, t *sqltype.Type) {
	if !t.Kind.Nested() {
		return
	}
	parts := 0
	if t.Contains(func(sqltype.Kind) bool { parts++; return parts > MaxTypeParts }) {
		budget.Exceed("select only the required fields", "a nested type exceeds the limit of %d fields and elements", MaxTypeParts)
	}
	m.Hold(parts, typePartBytes)
}
