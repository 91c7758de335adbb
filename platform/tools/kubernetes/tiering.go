package kubernetes

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// tieringSpec is spec.tiering of a Topic resource.
type tieringSpec struct {
	LocalBytes         string `json:"localBytes,omitempty"`
	LocalAge           string `json:"localAge,omitempty"`
	Compact            bool   `json:"compact,omitempty"`
	TombstoneRetention string `json:"tombstoneRetention,omitempty"`
}

// request returns nil for nil.
func (s *tieringSpec) request() (*weirv1.Tiering, error) {
	if s == nil {
		return nil, nil
	}
	size, invalidSize := parseQuantity("tiering.localBytes", s.LocalBytes, sizeUnits, "500Mi or 10Gi")
	age, invalidAge := parseQuantity("tiering.localAge", s.LocalAge, ageUnits, "12h or 7d")
	retention, invalidRetention := parseQuantity("tiering.tombstoneRetention", s.TombstoneRetention, ageUnits, "12h or 7d")
	r := &weirv1.Tiering{LocalAgeMs: &age, Compact: &s.Compact}
	if s.LocalBytes != "" {
		r.LocalBytes = &size
	}
	if retention > 0 {
		r.TombstoneRetentionMs = &retention
	}
	return r, cmp.Or(invalidSize, invalidAge, invalidRetention)
}

// tieringMatches reports whether a request would leave a topic's tiering unchanged.
func tieringMatches(want, have *weirv1.Tiering) bool {
	if want == nil || have == nil {
		return want == nil
	}
	merged := proto.CloneOf(have)
	proto.Merge(merged, want)
	return proto.Equal(merged, have)
}
