package datagen

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// Normalize is the connector.Spec.Normalize of sources with RateFields, and with options for each column.
func Normalize(s connector.Settings, columns *schema.Schema) {
	if !s.Has("start_time") { // timestamps are processing time
		s.SetRole(connector.RoleTuning, "rows_per_second")
	}
	maps.DeleteFunc(s, func(name string, _ connector.Setting) bool {
		rest, ofColumn := strings.CutPrefix(name, "fields.")
		endsSource := strings.HasSuffix(name, ".end")
		return ofColumn && !endsSource && columns != nil &&
			!slices.ContainsFunc(columns.Names(), func(column string) bool { return strings.HasPrefix(rest, column+".") })
	})
}
