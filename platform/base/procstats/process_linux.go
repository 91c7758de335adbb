package procstats

import (
	"bytes"
	"os"
	"strconv"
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
	text, err := os.ReadFile("/proc/self/statm")
	if fields := bytes.Fields(text); err == nil && len(fields) > 1 {
		pages, _ := strconv.ParseInt(string(fields[1]), 10, 64) // 0 if it is no number
		used = pages * int64(os.Getpagesize())
	}
	return used, limitBytes()
}

// limitBytes is what a container may have, or else what the machine has.
var limitBytes = sync.OnceValue(func() int64 {
	var info syscall.Sysinfo_t
	machine := int64(0)
	if syscall.Sysinfo(&info) == nil {
		machine = int64(uint64(info.Totalram) * uint64(info.Unit)) //nolint:unconvert // other architectures have other types
	}
	text, err := os.ReadFile("/sys/fs/cgroup/memory.max")
	if own, parsed := strconv.ParseInt(string(bytes.TrimSpace(text)), 10, 64); err == nil && parsed == nil && (machine == 0 || own < machine) {
		return own // otherwise it says "max"
	}
	return machine
})
