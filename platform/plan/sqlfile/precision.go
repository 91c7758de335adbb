package sqlfile

import (
	"math"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
	"github.com/weirstream/weir/platform/record/timeprecision"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// precisions returns the limits to which the times in some columns of a declared table are truncated.
func (l *lowering) precisions(t *table, fields []query.Field, key []string) (limits []timeprecision.Limit) {
	if t.connector == nil || t.connector.Name == viewsource.Name { // it emits packed rows, whose times Weir has computed
		return nil
	}
	for _, f := range fields {
		for _, limit := range timeprecision.Limits(f.Name, f.Type) {
			limit.Key = len(limit.Path) == 0 && slices.Contains(key, f.Name)
			limits = append(limits, limit)
		}
	}
	if len(limits) == 0 || l.keepsDefault(pipelinespec.TruncateTimesDefault) {
		return nil
	}
	return limits
}

// timeKey returns the fields that are times in the primary key, separated by semicolons.
func (t *table) timeKey(fields []query.Field) string {
	var names []string
	for _, f := range fields {
		if k := f.Type.Kind; (k.Instant() || k == sqltype.Time) && slices.Contains(t.Key, f.Name) {
			names = append(names, f.Name)
		}
	}
	return strings.Join(names, ";")
}

// beforeTruncation extends ranges to the times that are truncated into them.
func beforeTruncation(ranges []valuerange.Range, limits []timeprecision.Limit) []valuerange.Range {
	for i := range ranges {
		for _, limit := range limits {
			if r, unit := &ranges[i], sqlvalue.PrecisionUnit(limit.Digits); r.Column == limit.Column && r.Max <= math.MaxInt64-unit {
				r.Max = sqlvalue.FloorTime(r.Max, limit.Digits) + unit - 1
			}
		}
	}
	return ranges
}
