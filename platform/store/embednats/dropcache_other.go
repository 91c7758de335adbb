//go:build !linux

package embednats

import "os"

// dropCache does nothing, because other kernels invalidate or keep rewriting the pages of a failed write.
func dropCache(*os.File) error { return nil }
