//go:build !linux && !darwin

package procstats

// MemoryLimit returns 0, because the limit is not known on this system.
func MemoryLimit() int64 { return 0 }
