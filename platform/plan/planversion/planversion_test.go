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

func TestVersion3IsTheDefaultOnlyAtItsLevel(t *testing.T) {
	for level, want := range map[int]Version{0: V2, 32: V2, 36: V2, 37: V3} {
		if got := Default(level); got != want {
			t.Errorf("level %d: version %d, want %d", level, got, want)
		}
	}
}
