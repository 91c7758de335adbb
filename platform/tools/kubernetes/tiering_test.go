package kubernetes

import (
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestTieringIsUpdatedOnlyIfTheSpecDiffers(t *testing.T) {
	have := &weirv1.Tiering{LocalBytes: new(uint64(64 << 20)), LocalAgeMs: new(uint64(0)), Compact: new(true), TombstoneRetentionMs: new(uint64(3600_000))}
	for spec, matches := range map[*tieringSpec]bool{
		nil: true, {}: false, {Compact: true}: true, {Compact: true, LocalBytes: "64Mi", TombstoneRetention: "1h"}: true,
		{Compact: true, LocalBytes: "1Gi"}: false, {Compact: true, LocalAge: "1h"}: false,
	} {
		want, err := spec.request()
		if err != nil || tieringMatches(want, have) != matches || tieringMatches(want, nil) != (spec == nil) {
			t.Errorf("%+v: expected a match to be %v: %v", spec, matches, err)
		}
	}
}
