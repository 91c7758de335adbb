package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// inferredFloatComment marks an inferred column that contains floating-point values. The user has not chosen its type, so
// integers must not be rounded to fit it.
const inferredFloatComment = "inferred type"

// requestDefaults adds the automatic flags of a source that depend on how its table was declared. Their value is null,
// which leaves the decision to the planner, because only the planner has the previous revision.
func (t *table) requestDefaults(spec connector.Spec, options map[string]any) {
	request := func(flag string) {
		if options[flag] == nil && spec.Has(flag) {
			options[flag] = nil
		}
	}
	if options["empty_as_string"] != nil && t.with["empty_as_string"] == "" {
		request(formatoptions.ExactStrings)
	}
	if t.definition != nil && slices.ContainsFunc(t.definition.Columns, func(c syntax.ColumnDefinition) bool { return c.Comment == inferredFloatComment || isSampled(c) }) {
		request(formatoptions.ExactNumbers)
	}
}

// setStrictFlags enables the flags of strict mode that the table does not set itself. See ADR 159.
func (t *table) setStrictFlags(spec connector.Spec, with map[string]string) {
	for _, f := range spec.Fields {
		if t.strict && f.Strict && with[f.Name] == "" {
			with[f.Name] = "true"
		}
	}
}
