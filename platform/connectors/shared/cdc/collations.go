package cdc

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/record/collation"
	"github.com/weirstream/weir/platform/record/connector"
)

// CollationsField is the option that stops a pipeline whose comparisons no longer match the database's.
var CollationsField = connector.Field{Name: connector.Collations, Type: connector.Text, Role: connector.RoleTuning, Public: true,
	Doc: "The string columns that the query compares, with their types, as JSON. The pipeline fails if one of them gets another collation. Weir sets this option in SQL."}

// ErrCollationChanged is the cause of such a failure.
var ErrCollationChanged = errors.New("apply the pipeline again with --backfill")

// Collations is the value of CollationsField, by column.
type Collations map[string]collation.Dependency

// CollationsOf parses the option.
func CollationsOf(spec connector.Spec, v connector.Values) (c Collations, _ error) {
	if err := json.Unmarshal([]byte(cmp.Or(v.Text(connector.Collations), "null")), &c); err != nil {
		return nil, spec.Fault(connector.Collations, "invalid JSON: %v", err)
	}
	return c, nil
}

// Check returns ErrCollationChanged if a column of a table compares differently by now.
func (c Collations) Check(table string, nativeType func(column string) (_ string, exists bool)) error {
	for _, column := range slices.Sorted(maps.Keys(c)) {
		if now, exists := nativeType(column); exists && !c[column].HoldsFor(now) {
			return connector.Permanentf(ErrCollationChanged, "the collation of column %s of table %s has changed: the query compares it as %.200s, but the database as %.200s; %v",
				column, table, cmp.Or(c[column].Type, "text"), cmp.Or(now, "text"), ErrCollationChanged)
		}
	}
	return nil
}
