package procstats

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

func processorTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// memoryBytes counts the pages that are in memory: state and guests stand outside of Go's heap.
func memoryBytes() (used, limit int64) {
	resident, _ := residentBytes()
	return resident, limitBytes()
}

// AnonymousBytes returns the resident memory that no file backs.
func AnonymousBytes() int64 {
	resident, shared := residentBytes()
	return resident - shared
}

// residentBytes returns zeros if the sizes are not available.
func residentBytes() (resident, shared int64) {
	text, _ := os.ReadFile("/proc/self/statm")
	var total int64
	_, _ = fmt.Sscan(string(text), &total, &resident, &shared)
	page := int64(os.Getpagesize())
	return resident * page, shared * page
}

// MemoryLimit returns the memory limit of the container, or else the physical memory; 0 if neither is known.
func MemoryLimit() int64 { return limitBytes() }

// limitBytes is what a container may have, or else what the machine has.
var limitBytes = sync.OnceValue(func() int64 {
	var info syscall.Sysinfo_t
	machine := int64(0)
	if syscall.Sysinfo(&info) == nil {
		machine = int64(uint64(info.Totalram) * uint64(info.Unit)) //nolint:unconvert // other architectures have other types
	}
	groups, _ := os.ReadFile("/proc/self/cgroup") // without it, only the root of the hierarchy is read
	if own := cgroupLimit(os.DirFS("/sys/fs/cgroup"), string(groups)); own > 0 && (machine == 0 || own < machine) {
		return own
	}
	return machine
})

// cgroupLimit returns the lowest memory limit of the cgroups (version 1 or 2) that /proc/self/cgroup lists and of their
// ancestors, or 0.
func cgroupLimit(hierarchy fs.FS, groups string) (limit int64) {
	for line := range strings.Lines(groups + "0::/") {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		mount, file := ".", "memory.max"
		if controllers == "memory" {
			mount, file = "memory", "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		for group = path.Clean("/" + group); ; group = path.Dir(group) {
			text, _ := fs.ReadFile(hierarchy, path.Join(mount, group, file)) // a missing file and "max" mean no limit
			if n, err := strconv.ParseInt(string(bytes.TrimSpace(text)), 10, 64); err == nil && (limit == 0 || n < limit) {
				limit = n
			}
			if group == "/" {
				break
			}
		}
	}
	return limit
}
