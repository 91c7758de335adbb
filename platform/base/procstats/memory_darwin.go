package procstats

import "golang.org/x/sys/unix"

// MemoryLimit returns the physical memory, or 0 if it is not known.
func MemoryLimit() int64 {
	size, _ := unix.SysctlUint64("hw.memsize")
	return int64(size)
}
