package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

const (
	defaultCachePercent = 50
	maxCachePercent     = 90
)

func blobCacheFlags(cmd *cobra.Command, mib, percent *int) {
	cmd.Flags().IntVar(mib, "blob-cache", DefaultCacheMiB, "size in MiB of the local disk cache for a remote object store (0: disabled)")
	cmd.Flags().IntVar(percent, "blob-cache-percent", defaultCachePercent, "percentage of the unused disk space to which that cache can grow; 0 if you set only --blob-cache")
}

// settleCachePercent validates the percentage. An explicit --blob-cache alone is an upper limit, which does not
// include state on disk.
func settleCachePercent(cmd *cobra.Command, percent *int) error {
	if *percent < 0 || *percent > maxCachePercent {
		return usageError(fmt.Errorf("invalid --blob-cache-percent %d", *percent), "use a number from 0 to %d", maxCachePercent)
	}
	if cmd.Flags().Changed("blob-cache") && !cmd.Flags().Changed("blob-cache-percent") {
		*percent = -1
	}
	return nil
}
