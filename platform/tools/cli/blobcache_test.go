package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestAnExplicitCacheSizeAloneKeepsTheLocalCopyOfState(t *testing.T) {
	for args, want := range map[string]int{"": 50, "--blob-cache 9": -1, "--blob-cache 9 --blob-cache-percent 0": 0, "--blob-cache-percent 91": 91} {
		var cmd cobra.Command
		var size, percent int
		blobCacheFlags(&cmd, &size, &percent)
		if err := errors.Join(cmd.ParseFlags(strings.Fields(args)), settleCachePercent(&cmd, &percent)); percent != want || (err != nil) != (want > 90) {
			t.Errorf("%q: got %d and %v, want %d", args, percent, err, want)
		}
	}
}
