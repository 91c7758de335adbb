package expr

import (
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// containsInstant reports whether a type is or contains TIMESTAMP_LTZ.
func containsInstant(t sqltype.Type) bool {
	return t.Contains(func(k sqltype.Kind) bool { return k == sqltype.TimestampLTZ })
}

// withLocalTimes returns a copy of a value in which every TIMESTAMP_LTZ is the local time of a zone.
func withLocalTimes(zone *time.Location, t sqltype.Type, v Constant) Constant {
	if t.Kind == sqltype.TimestampLTZ {
		v.Int = toLocal(zone, v.Int)
	}
	v.Parts = slices.Clone(v.Parts)
	for i := range v.Parts {
		v.Parts[i] = withLocalTimes(zone, part(t, i), v.Parts[i])
	}
	return v
}
