package procstats

import (
	"fmt"
	"os"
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

// memoryBytes returns the resident set size, because state and guests are outside the Go heap.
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
// statm stays open, because it is read ten times per second. It is nil without /proc, and reads then fail.
var statm, _ = os.Open("/proc/self/statm")

func residentBytes() (resident, shared int64) {
	var text [128]byte
	n, _ := statm.ReadAt(text[:], 0) // ends with io.EOF
	var total int64
	_, _ = fmt.Sscan(string(text[:n]), &total, &resident, &shared)
	page := int64(os.Getpagesize())
	return resident * page, shared * page
}

// MemoryLimit returns the memory limit of the container, or else the physical memory; 0 if neither is known.
func MemoryLimit() int64 { return limitBytes() }

// limitBytes returns the memory limit of the container, or else the machine's memory.
var limitBytes = sync.OnceValue(func() int64 {
	var info syscall.Sysinfo_t
	machine := int64(0)
	if syscall.Sysinfo(&info) == nil {
		machine = int64(uint64(info.Totalram) * uint64(info.Unit)) //nolint:unconvert // other architectures have other types
	}
	if own := cgroupLimit(ownCgroups()); own > 0 && (machine == 0 || own < machine) {
		return own
	}
	return machine
})
