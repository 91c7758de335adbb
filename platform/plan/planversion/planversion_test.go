package planversion

import (
	"testing"
)

// A feature without an entry in the table would change the plans of all released versions.
func TestEveryFeatureHasAFirstVersion(t *testing.T) {
	for f := range featureCount {
		if V1.Has(f) || !Latest.Has(f) {
			t.Errorf("feature %d starts with version %d", f, since[f])
		}
	}
}
