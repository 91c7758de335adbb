//go:build !linux

package procstats

import (
	"runtime/metrics"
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

// memoryBytes is what Go has of the system: without state and guests, which no call tells of here.
func memoryBytes() (used, limit int64) {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64()), MemoryLimit()
}

// HasSpareMemory reports true, because the available memory is not known on this system.
func HasSpareMemory() bool { return true }

// AnonymousBytes returns 0, because the size is not known on this system.
func AnonymousBytes() int64 { return 0 }
